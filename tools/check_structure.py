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

# Layers, lowest first. A file may include those of its own layer and of lower ones. A name stands for a folder, for a
# header with its .cc file, or for a single file.
LAYERS = {
    "storage": [
        "index segment producer recovery health manifest plan",
        "log repair",
        "cleaner check",
        "manager",
    ],
    "broker": [
        "metadata configs api common config dynamic_settings directory_claim topic_creation replication_health "
        "exchange authorizer request_meter storage_errors",
        "role security",
        "replication admin preflight",
        "coordinator",
        "groups transactions share_state telemetry tiering",
        "produce fetch share_fetch",
        "broker.h handlers pipeline controller_node view totals maintenance local_connection integrity",
        "broker.cc lifecycle cluster",
        "simulation",
    ],
}
RANKS = {
    f"{library}/{name}": rank
    for library, layers in LAYERS.items()
    for rank, layer in enumerate(layers)
    for name in layer.split()
}
# Includes that point upwards, as (including file, header). Do not add to this list: move what is shared down instead.
UPWARD_INCLUDES = {
    ("storage/index/lookup_trace.cc", "storage/log/retention.h"),
    ("storage/recovery/log_loader.h", "storage/log/partition_log.h"),
    ("storage/recovery/unfinished_files.cc", "storage/check/finished_directory.h"),
    ("storage/log/partition_log.cc", "storage/cleaner/cleanable.h"),
    ("storage/log/maintenance/cleaner_access.cc", "storage/cleaner/cleanable.h"),
}

# The files in broker/handlers/, apart from tests.
HANDLER_FILE = re.compile(r"\d\d_\w+\.cc|api_table\.(h|cc)")

# The files that may use is_cluster_member. Other code asks ClusterRole for the difference that matters to it.
KNOW_THE_ROLE = (
    # They read or check the settings, before a role exists.
    "broker/config.h",
    "broker/configs/broker_configs.cc",
    "broker/configs/cluster_settings.",
    "broker/configs/listeners.cc",
    "broker/dynamic_settings.cc",
    "broker/preflight/preflight.cc",
    "offline/check/explain.cc",
    "offline/check/start_forecast.cc",
    "offline/check/trial_start.",
    "server/prepared/prepared_data.cc",
    # They choose the role.
    "broker/broker.",
    "broker/simulation/machine.cc",
    "cordwood/host_program.cc",
    "node/cluster/cluster_layout.cc",
    # Released structs have a field of this name, which is set from ClusterRole.
    "broker/groups/environments.h",
    "broker/groups/group_shard.",
    "broker/groups/share/state_tracker.cc",
    "broker/transactions/transaction_rules.",
    "broker/transactions/transaction_shard.cc",
)

INCLUDE = re.compile(r'^#include "([^"]+)"', re.MULTILINE)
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


def rank_of(path: str) -> int | None:
    name = "/".join(path.split("/")[:2])
    return RANKS.get(name, RANKS.get(name.partition(".")[0]))


def unranked_parts(sources: dict[str, str]) -> list[str]:
    paths = [path for path in sources if path.startswith("broker/") and not is_test(path) and rank_of(path) is None]
    return [
        f"src/{name} has no rank; add it to LAYERS in tools/check_structure.py"
        for name in sorted({"/".join(path.split("/")[:2]) for path in paths})
    ]


def points_upwards(path: str, header: str) -> bool:
    own, other = rank_of(path), rank_of(header)
    return path.split("/")[0] == header.split("/")[0] and own is not None and other is not None and other > own


def upward_includes(sources: dict[str, str]) -> list[str]:
    return [
        f"src/{path}: {header} is in a higher layer"
        + ("; pass in the parts that this code needs" if header == "broker/broker.h" else "")
        for path, text in sources.items()
        for header in INCLUDE.findall(text)
        if not is_test(path) and points_upwards(path, header) and (path, header) not in UPWARD_INCLUDES
    ]


def machinery_among_handlers(sources: dict[str, str]) -> list[str]:
    folder = ONE_FILE_PER_API + "/"
    names = [path.removeprefix(folder) for path in sources if path.startswith(folder) and not is_test(path)]
    return [
        f"src/{folder}{name} is not a handler; move it to the folder of its subject"
        for name in names
        if not HANDLER_FILE.fullmatch(name)
    ]


def role_questions(sources: dict[str, str]) -> list[str]:
    return [
        f"src/{path}: uses is_cluster_member; ask ClusterRole for the difference that matters"
        for path, text in sources.items()
        if is_product(path) and "is_cluster_member" in text and not path.startswith(KNOW_THE_ROLE)
    ]


def check_structure(sources: dict[str, str]) -> list[str]:
    """`sources` maps paths below src/ to their text."""
    rules = (
        crowded_folders,
        scattered_classes,
        unranked_parts,
        upward_includes,
        machinery_among_handlers,
        role_questions,
    )
    return [finding for rule in rules for finding in rule(sources)]


def main() -> int:
    paths = sorted(path for path in (ROOT / "src").rglob("*") if path.suffix in (".h", ".cc"))
    findings = check_structure({str(path.relative_to(ROOT / "src")): path.read_text() for path in paths})
    print("\n".join(findings) or "lint: the structure is sound")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
