#!/usr/bin/env python3
"""Checks that every header under src/ compiles alone, and twice in a row.

Nearly all the time would go into the headers that it includes, so a few sets of those are precompiled. A header is
only given a set that it includes anyway, so a missing include is still an error.
"""

import argparse
import functools
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
COMPILER = ["clang++-19", "-std=gnu++23", "-Wall", "-Wextra", "-Werror", "-Wno-deprecated-declarations"]
COMPILER += ["-Wno-gnu-statement-expression", "-Wno-missing-field-initializers", "-Wno-missing-braces"]
PREAMBLES = 12
# Rough costs of parsing, relative to a typical header.
HEAVY = {"fmt/format.h": 30, "boost/json.hpp": 40, "gtest/gtest.h": 40, "string": 10, "memory": 10, "functional": 10}

Includes = frozenset[str]


@functools.cache
def includes_of(path: Path, folders: tuple[Path, ...]) -> Includes:
    """Returns the headers that a file includes, directly or through headers of ours."""
    text = re.sub(r"^#if.*?^#endif", "", path.read_text(), flags=re.MULTILINE | re.DOTALL)
    found = {name for name in re.findall(r'^#include [<"]([^>"]+)', text, re.MULTILINE) if not name.endswith(".inc")}
    for header in [folder / name for name in found for folder in folders]:
        if header.is_file():
            found |= includes_of(header, folders)
    return frozenset(found)


def choose_preambles(includes: dict[str, Includes], count: int) -> dict[str, Includes]:
    """Picks up to `count` sets of headers, and gives each header the most valuable set that it includes entirely."""

    @functools.cache
    def cost(preamble: Includes) -> int:
        return sum(HEAVY.get(name, 1) for name in preamble)

    chosen: dict[str, Includes] = dict.fromkeys(includes, frozenset())
    users = {preamble: [name for name in includes if preamble <= includes[name]] for preamble in includes.values()}

    def gains(preamble: Includes) -> dict[str, int]:
        return {name: gain for name in users[preamble] if (gain := cost(preamble) - cost(chosen[name])) > 0}

    for _ in range(count):
        best = max(users, key=lambda preamble: sum(gains(preamble).values()))
        chosen.update(dict.fromkeys(gains(best), best))
    return chosen


def compile_all(commands: dict[str, list[str]]) -> list[str]:
    """Runs the commands on every core. Returns the output of those that fail, after their keys."""

    def compile_one(name: str) -> str:
        done = subprocess.run(commands[name], capture_output=True, text=True, check=False)
        return f"{name}: {done.stderr.strip()[:1500]}" if done.returncode != 0 else ""

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return [finding for finding in pool.map(compile_one, commands) if finding]


def check_headers(source: Path, generated: Path) -> list[str]:
    compiler = [*COMPILER, f"-I{source}", f"-I{generated}"]
    includes = {str(path): includes_of(path, (source, generated)) for path in sorted(source.rglob("*.h"))}
    preamble_of = choose_preambles(includes, PREAMBLES)
    with tempfile.TemporaryDirectory() as folder:
        files = {preamble: f"{folder}/{number}.h" for number, preamble in enumerate(set(preamble_of.values()))}
        for preamble, file in files.items():
            Path(file).write_text("".join(f'#include "{name}"\n' for name in sorted(preamble)))
        precompile = [*compiler, "-fpch-instantiate-templates", "-x", "c++-header"]
        if findings := compile_all({file: [*precompile, file, "-o", f"{file}.pch"] for file in files.values()}):
            return findings
        check = [*compiler, "-fsyntax-only", "-x", "c++", os.devnull]
        return compile_all(
            {
                header: [*check, "-include-pch", f"{files[preamble]}.pch", "-include", header, "-include", header]
                for header, preamble in preamble_of.items()
            }
        )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build/dev", help="a build with generated headers")
    parser.add_argument("--source", type=Path, default=ROOT / "src")
    args = parser.parse_args()
    findings = check_headers(args.source.resolve(), args.build.resolve() / "generated")
    print("\n".join(findings) or "lint: every header compiles alone")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
