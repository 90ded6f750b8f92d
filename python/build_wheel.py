#!/usr/bin/env python3
"""Packs a cordwood binary and the Python package into a wheel, and prints the wheel's path.

THIRD-PARTY-NOTICES.txt is included if it is in the binary's directory. The same files give the same bytes. They are
dated SOURCE_DATE_EPOCH, or else 1980.
"""

from __future__ import annotations

import argparse
import base64
import hashlib
import os
import stat
import sys
import time
import zipfile
from pathlib import Path

from wheel_metadata import BASE_NAME, DIST_INFO, SOURCE, BuildError, dist_info_files
from wheel_platform import ARCHITECTURES, read_executable

BINARY_IN_WHEEL = "cordwood/bin/cordwood"
NOTICES = "THIRD-PARTY-NOTICES.txt"
OLDEST_ZIP_TIME = 315532800  # 1980-01-01


def source_date() -> int:
    value = os.environ.get("SOURCE_DATE_EPOCH") or "0"
    if not value.isdecimal():
        raise BuildError(f"SOURCE_DATE_EPOCH must be a number of seconds since 1970, not '{value}'")
    return max(int(value), OLDEST_ZIP_TIME)


def record_of(files: dict[str, bytes]) -> bytes:
    lines = []
    for name, data in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        lines.append(f"{name},sha256={digest},{len(data)}\n")
    return "".join([*lines, f"{DIST_INFO}/RECORD,,\n"]).encode()


def write_zip(path: Path, files: dict[str, bytes]) -> None:
    date = time.gmtime(source_date())[:6]
    partial = path.with_name(f".{os.getpid()}.partial")
    try:
        with zipfile.ZipFile(partial, "w") as archive:
            for name, data in files.items():
                entry = zipfile.ZipInfo(name, date)
                entry.external_attr = (stat.S_IFREG | (0o755 if name == BINARY_IN_WHEEL else 0o644)) << 16
                archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)


def write_wheel(binary: Path, out: Path, architecture: str | None = None) -> Path:
    """Writes the wheel into the directory `out`. If `architecture` is given, the binary must be built for it."""
    data = binary.read_bytes()
    try:
        executable = read_executable(data)
    except ValueError as error:
        raise BuildError(f"cannot use {binary}: {error}") from None
    if architecture not in (None, executable.architecture):
        raise BuildError(f"{binary} is built for {executable.architecture}, not for {architecture}")
    if libraries := executable.libraries_beyond_glibc:
        print(f"warning: the wheel is not portable, because {binary} needs {', '.join(libraries)}", file=sys.stderr)
    tag = f"py3-none-{executable.platform_tag}"

    package = SOURCE / "python/cordwood"
    sources = sorted([*package.glob("*.py"), package / "py.typed"])
    files = {f"cordwood/{file.name}": file.read_bytes() for file in sources}
    files[BINARY_IN_WHEEL] = data
    files.update(dist_info_files())
    if binary.with_name(NOTICES).is_file():
        files[f"{DIST_INFO}/licenses/{NOTICES}"] = binary.with_name(NOTICES).read_bytes()
    description = f"Wheel-Version: 1.0\nGenerator: cordwood\nRoot-Is-Purelib: false\nTag: {tag}\n"
    files[f"{DIST_INFO}/WHEEL"] = description.encode()
    files[f"{DIST_INFO}/RECORD"] = record_of(files)

    out.mkdir(parents=True, exist_ok=True)
    path = out / f"{BASE_NAME}-{tag}.whl"
    write_zip(path, files)
    return path


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, required=True, help="the cordwood binary, which is packed as it is")
    parser.add_argument("--arch", choices=ARCHITECTURES.values(), help="check that the binary has this architecture")
    parser.add_argument("--out", type=Path, required=True, help="the output directory")
    args = parser.parse_args()
    try:
        print(write_wheel(args.binary, args.out, args.arch))
    except (BuildError, OSError) as error:
        print(f"build_wheel: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
