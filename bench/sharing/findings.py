"""Turns the JSON of sharing_trace into findings: the locks and cache lines that event loops share."""

import re
import shutil
import subprocess
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Json = dict[str, Any]
Stack = tuple[str, ...]

SYMBOLIZERS = ("llvm-addr2line-19", "addr2line")
# The frames of libraries, of the tracer and of our lock classes do not say what is shared.
UNINFORMATIVE_FILES = re.compile(r"^/usr/|/include/c\+\+/|^\?|sharing/(hooks|trace)\.cc|base/mutex\.h")


@dataclass
class Finding:
    """All locks, or all cache lines, that are shared at the same place in the code."""

    kind: str  # "lock", "true sharing" or "false sharing"
    instances: int = 0
    max_loops: int = 0  # the most loops that use one instance
    count: int = 0  # acquisitions of the locks, or transfers of the lines
    max_count: int = 0  # of one instance, without the acquisitions of the loop that takes it most
    hold_ns: int = 0
    sites: dict[tuple[str, Stack], int] = field(default_factory=lambda: defaultdict(int))  # by access and stack

    def add_instance(self, loop_mask: int, count: int, shared_count: int) -> None:
        self.instances += 1
        self.max_loops = max(self.max_loops, loop_mask.bit_count())
        self.count += count
        self.max_count = max(self.max_count, shared_count)

    def busiest_sites(self) -> list[tuple[str, Stack]]:
        return sorted(self.sites, key=lambda site: -self.sites[site])


def function_name(signature: str) -> str:
    """Shortens a demangled name to its class and function."""
    name = signature.replace("(anonymous namespace)::", "")
    while (shorter := re.sub(r"<[^<>]*>|\([^()]*\)", "", name)) != name:
        name = shorter
    words = [word for word in name.split() if word != "const"] or ["?"]
    return "::".join(words[-1].split("::")[-2:])


def symbolize(program: Path, addresses: set[int]) -> dict[int, list[str]]:
    """Returns the informative frames of each return address, innermost first. Inlining can give it several."""
    tool = next(filter(shutil.which, SYMBOLIZERS), SYMBOLIZERS[-1])
    calls = "".join(f"{address - 1:#x}\n" for address in addresses)
    command = [tool, "-a", "-f", "-i", "-C", "-e", str(program)]
    lines = iter(subprocess.run(command, input=calls, capture_output=True, text=True, check=True).stdout.splitlines())
    frames: dict[int, list[str]] = {}
    current: list[str] = []
    for line in lines:
        if line.startswith("0x"):
            current = frames[int(line, 16) + 1] = []
            continue
        place = next(lines).split(" (discriminator")[0]
        if not UNINFORMATIVE_FILES.search(place):
            current.append(f"{function_name(line)} ({Path(place).name})")
    return frames


def shared_locks(trace: Json) -> list[list[Json]]:
    """Returns the sites of each lock that several loops took."""
    by_lock = defaultdict(list)
    for site in trace["locks"]:
        by_lock[site["lock"]].append(site)
    return [sites for sites in by_lock.values() if len({site["loop_mask"] for site in sites}) > 1]


def find_sharing(program: Path, trace: Json) -> list[Finding]:
    """Returns the findings of a trace, the most frequent first."""
    locks = shared_locks(trace)
    all_sites = [site for sites in [*locks, *(line["sites"] for line in trace["lines"])] for site in sites]
    frames = symbolize(program, {address for site in all_sites for address in site["stack"]}) if all_sites else {}
    findings: dict[tuple[str, Stack], Finding] = {}

    def stack_of(site: Json) -> Stack:
        return tuple(frame for address in site["stack"] for frame in frames[address]) or ("(a library)",)

    def finding_of(kind: str, sites: list[Json], weight: str) -> Finding:
        # The innermost frame of a busy site names the finding. min() makes the same choice for each instance.
        most = max(site[weight] for site in sites)
        name = min(stack_of(site)[:1] for site in sites if 2 * site[weight] >= most)
        finding = findings.setdefault((kind, name), Finding(kind))
        for site in sites:
            finding.sites[site.get("access", "lock"), stack_of(site)] += site[weight]
        return finding

    for sites in locks:
        by_loop: dict[int, int] = defaultdict(int)
        for site in sites:
            by_loop[site["loop_mask"]] += site["count"]
        count = sum(by_loop.values())
        finding = finding_of("lock", sites, "count")
        finding.add_instance(sum(by_loop), count, count - max(by_loop.values()))
        finding.hold_ns += sum(site["count"] * site["median_ns"] for site in sites)
    for line in trace["lines"]:
        transfers = sum(site["transfers"] for site in line["sites"])
        is_true = 2 * line["true_transfers"] >= transfers
        finding = finding_of("true sharing" if is_true else "false sharing", line["sites"], "transfers")
        finding.add_instance(line["loop_mask"], transfers, transfers)
    return sorted(findings.values(), key=lambda finding: -finding.count)
