"""The build backend (PEP 517) that pip calls. docs/guide/testing.md describes its settings, `binary` and `page`.

A general CMake backend would write the wheel itself. This one leaves that to build_wheel.py, so that pip and
`./dev package` give the same files and the same manylinux tag.
"""

from __future__ import annotations

import io
import os
import subprocess
import tarfile
from collections.abc import Mapping
from pathlib import Path

import source_build
from build_wheel import source_date, write_wheel
from wheel_metadata import BASE_NAME, DIST_INFO, SOURCE, BuildError, core_metadata, dist_info_files


class UnsupportedOperation(Exception):
    """PEP 517 reserves this name for a source distribution that cannot be built."""


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: object = None) -> str:
    for name, data in dist_info_files().items():
        path = Path(metadata_directory, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    return DIST_INFO


def build_wheel(
    wheel_directory: str, config_settings: Mapping[str, object] | None = None, metadata_directory: str | None = None
) -> str:
    try:
        return _build_wheel(Path(wheel_directory).resolve(), config_settings or {}).name
    except (BuildError, OSError) as error:
        # pip shows this output, in which a traceback would bury the message.
        raise SystemExit(f"cordwood: {error}") from None


def _build_wheel(out: Path, settings: Mapping[str, object]) -> Path:
    if unknown := sorted(set(settings) - {"binary", "page"}):
        raise BuildError(f"unknown setting '{unknown[0]}' in --config-settings; use binary=PATH or page=off")
    page = str(settings.get("page", "on")).lower()
    if page not in ("on", "off"):
        raise BuildError(f"the setting 'page' must be on or off, not '{page}'")
    if "binary" in settings:
        binary = SOURCE / os.path.expanduser(str(settings["binary"]))
        if not binary.is_file():
            raise BuildError(f"the setting 'binary' must be the absolute path of a file, but {binary} is not a file")
        return write_wheel(binary, out)
    source_build.configure(with_page=page == "on")
    source_build.compile_binary()
    return source_build.package(out)


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    """Packs the files that git tracks, without the tests."""
    if not (SOURCE / ".git").exists():
        raise UnsupportedOperation("a source distribution can only be built from a git checkout")
    listing = subprocess.check_output(["git", "ls-files", "-z", "--", ":!tests"], cwd=SOURCE)
    paths = {name: SOURCE / name for name in os.fsdecode(listing).split("\0")}
    files = {name: path.read_bytes() for name, path in paths.items() if path.is_file()}
    files["PKG-INFO"] = core_metadata().encode()
    archive_name = f"{BASE_NAME}.tar.gz"
    with tarfile.open(Path(sdist_directory, archive_name), "w:gz") as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(f"{BASE_NAME}/{name}")
            entry.size, entry.mtime = len(data), source_date()
            entry.mode = 0o755 if os.access(SOURCE / name, os.X_OK) else 0o644
            archive.addfile(entry, io.BytesIO(data))
    return archive_name
