"""Samples what a process holds, and finds the series that grow."""

import contextlib
import os
import re
import statistics
from pathlib import Path

# name -> by how much its median may rise. The I/O pool starts up to eight threads on demand, each with a stack and a
# guard page. Segments come and go with up to four files each.
TOLERANCES = {
    "memory_kib": 2048,
    "descriptors": 10,
    "mappings": 30,
    "threads": 8,
    "disk_kib": 2048,
    "files": 20,
}
ON_DISK = ("disk_kib", "files")


def sample(pid, directory):
    """Memory is the resident and swapped heap and stacks. Mapped files are left out, because they are page cache."""
    status = dict(re.findall(r"^(\w+):\s+(\d+)", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE))
    sizes = []
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                sizes.append(os.stat(os.path.join(folder, name)).st_blocks // 2)
    return {
        "memory_kib": int(status["RssAnon"]) + int(status["VmSwap"]),
        "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
        "mappings": Path(f"/proc/{pid}/maps").read_text().count("\n"),
        "threads": int(status["Threads"]),
        "disk_kib": sum(sizes),
        "files": len(sizes),
    }


def medians(samples):
    """Medians ignore the sawtooth of segments and the peaks of compaction."""
    return {name: statistics.median(each[name] for each in samples) for name in TOLERANCES}


def growth(earlier, later, names=tuple(TOLERANCES)):
    """Maps each series whose median is higher in `later` than its tolerance allows to the two medians."""
    before, after = medians(earlier), medians(later)
    return {name: (before[name], after[name]) for name in names if after[name] - before[name] > TOLERANCES[name]}


def growth_within(samples):
    """Compares the last third of the samples with the first."""
    third = len(samples) // 3
    return growth(samples[:third], samples[-third:])
