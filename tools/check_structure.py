#!/usr/bin/env python3
"""Checks the shape of src/: the size of folders, the spread of classes, and the layers within storage and broker."""

import re
import sys
from collections import Counter, defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
MAX_FILES_PER_FOLDER = 40
MAX_FILES_PER_CLASS = 2
ONE_FILE_PER_API = "broker/handlers"

# Folders in layers, lowest first. A folder may include those of its own layer and of lower ones.
LAYERS = [
    [
        {"storage/index", "storage/segment", "storage/producer", "storage/recovery", "storage/health"},
        {"storage/log", "storage/repair"},
        {"storage/cleaner", "storage/check"},
        {"storage/manager"},
    ],
    [
        {"broker/metadata", "broker/configs"},
        {"broker/preflight", "broker/replication"},
        {"broker/coordinator"},
        {"broker/groups", "broker/transactions", "broker/share_state", "broker/telemetry"},
        {"broker/share_fetch"},
        {"broker/handlers", "broker/pipeline", "broker/cluster", "broker/controller_node"},
        {"broker/simulation"},
    ],
]
# Includes that point upwards, as (including file, header). Do not add to this list: move what is shared down instead.
UPWARD_INCLUDES = {
    ("storage/index/lookup_trace.cc", "storage/log/retention.h"),
    ("storage/recovery/log_loader.h", "storage/log/partition_log.h"),
    ("storage/recovery/unfinished_files.cc", "storage/check/finished_directory.h"),
    ("storage/log/partition_log.cc", "storage/cleaner/cleanable.h"),
    ("storage/log/maintenance/cleaner_access.cc", "storage/cleaner/cleanable.h"),
}

# The start of an out-of-line method definition. The group is the outermost class.
METHOD = re.compile(r"^(?:[A-Za-z][^\n(=;]*[ &*])?([A-Z]\w+)::(?:[A-Z]\w+::)*~?\w+\(", re.MULTILINE)
NAMESPACE = re.compile(r"^namespace ([\w:]+) \{", re.MULTILINE)


def is_test(path: str) -> bool:
    return Path(path).stem.endswith(("_test", "_testing"))


def is_product(path: str) -> bool:
    return not is_test(path) and not path.startswith("compat/")


def crowded_folders(sources: dict[str, str]) -> list[str]:
    counts = Counter(str(Path(path).parent) for path in sources)
    return [
        f"src/{folder}: {count} files; split it into folders of at most {MAX_FILES_PER_FOLDER}"
        for folder, count in counts.items()
        if count > MAX_FILES_PER_FOLDER and folder != ONE_FILE_PER_API
    ]


def scattered_classes(sources: dict[str, str]) -> list[str]:
    files = defaultdict(set)
    for path, text in sources.items():
        if path.endswith(".cc") and is_product(path) and (namespace := NAMESPACE.search(text)):
            for name in METHOD.findall(text):
                files[f"{namespace[1]}::{name}"].add(path)
    return [
        f"{name} is implemented in {', '.join(sorted(paths))}; split it into classes that own their state"
        for name, paths in files.items()
        if len(paths) > MAX_FILES_PER_CLASS
    ]


def points_upwards(path: str, header: str) -> bool:
    for layers in LAYERS:
        rank = {folder: number for number, layer in enumerate(layers) for folder in layer}
        own, other = (rank.get("/".join(name.split("/")[:2])) for name in (path, header))
        if own is not None and other is not None:
            return other > own
    return False


def upward_includes(sources: dict[str, str]) -> list[str]:
    return [
        f"src/{path}: {header} is in a higher layer"
        for path, text in sources.items()
        for header in re.findall(r'^#include "([^"]+)"', text, re.MULTILINE)
        if not is_test(path) and points_upwards(path, header) and (path, header) not in UPWARD_INCLUDES
    ]


def check_structure(sources: dict[str, str]) -> list[str]:
    """`sources` maps paths below src/ to their text."""
    return crowded_folders(sources) + scattered_classes(sources) + upward_includes(sources)


def main() -> int:
    paths = sorted(path for path in (ROOT / "src").rglob("*") if path.suffix in (".h", ".cc"))
    findings = check_structure({str(path.relative_to(ROOT / "src")): path.read_text() for path in paths})
    print("\n".join(findings) or "lint: the structure is sound")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
