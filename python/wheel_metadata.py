"""The package's metadata, from pyproject.toml and from the version in CMakeLists.txt."""

import re
import sys
from pathlib import Path

if sys.version_info >= (3, 11):
    import tomllib
else:
    import tomli as tomllib

SOURCE = Path(__file__).resolve().parent.parent
PROJECT = tomllib.loads((SOURCE / "pyproject.toml").read_text("utf-8"))["project"]
VERSION = re.findall(r"project\(cordwood\s+VERSION\s+([\d.]+)", (SOURCE / "CMakeLists.txt").read_text("utf-8"))[0]
BASE_NAME = f"{PROJECT['name']}-{VERSION}"
DIST_INFO = f"{BASE_NAME}.dist-info"


class BuildError(Exception):
    """A problem that the person who builds the wheel can fix. The message says how."""


def core_metadata() -> str:
    """Returns the content of METADATA. pip asks for it before the build, so it must not depend on the binary."""
    fields = [
        ("Metadata-Version", "2.4"),
        ("Name", PROJECT["name"]),
        ("Version", VERSION),
        ("Summary", PROJECT["description"]),
        ("License-Expression", PROJECT["license"]),
        ("License-File", "LICENSE"),
        *(("Classifier", classifier) for classifier in PROJECT["classifiers"]),
        ("Requires-Python", PROJECT["requires-python"]),
    ]
    return "".join(f"{name}: {value}\n" for name, value in fields)


def dist_info_files() -> dict[str, bytes]:
    """Returns the files in the .dist-info directory that are the same for every binary, by their path in the wheel."""
    lines = []
    for group, entries in {"console_scripts": PROJECT["scripts"], **PROJECT["entry-points"]}.items():
        lines += [f"[{group}]", *(f"{name} = {target}" for name, target in entries.items()), ""]
    return {
        f"{DIST_INFO}/METADATA": core_metadata().encode(),
        f"{DIST_INFO}/entry_points.txt": "\n".join(lines).encode(),
        f"{DIST_INFO}/licenses/LICENSE": (SOURCE / "LICENSE").read_bytes(),
    }
