"""Looks at the files of a running broker, which may delete or rename any of them between a listing and a read.

If a file vanishes, these functions start again with a new listing. Skipping the file would hide its replacement. The
result is still no snapshot, so poll for the state that you expect. A directory that does not exist has no files.
"""

import contextlib
import os
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")
MAX_ATTEMPTS = 1000


def retrying(look: Callable[[], T]) -> T:
    """Repeats look(), which lists files and then uses them, until none vanishes in between."""
    for _ in range(MAX_ATTEMPTS - 1):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The second comes from /proc.
            return look()
    return look()


def each(directory: Path | str, pattern: str, read: Callable[[Path], T]) -> dict[Path, T]:
    """Maps the paths that match a glob pattern, in ascending order, to read(path)."""
    return retrying(lambda: {path: read(path) for path in sorted(Path(directory).glob(pattern))})


def paths(directory: Path | str, pattern: str) -> list[Path]:
    """Unlike Path.glob(), this does not fail if a subdirectory vanishes."""
    return list(each(directory, pattern, lambda _: None))


def sizes(directory: Path | str, pattern: str) -> dict[Path, int]:
    return each(directory, pattern, lambda path: path.stat().st_size)


def contents(directory: Path | str, pattern: str) -> dict[Path, bytes]:
    return each(directory, pattern, Path.read_bytes)


def joined(directory: Path | str, pattern: str) -> bytes:
    return b"".join(contents(directory, pattern).values())


def copy(source: Path, target: Path, copy_file: Callable[[Path, Path], object] = shutil.copy2) -> None:
    """Copies a directory tree. The target must not exist."""

    def copy_entries(old: Path, new: Path) -> None:
        new.mkdir()
        for path in sorted(old.iterdir()):
            (copy_entries if path.is_dir() else copy_file)(path, new / path.name)

    def attempt() -> None:
        shutil.rmtree(target)
        copy_entries(source, target)

    target.mkdir(parents=True)
    retrying(attempt)


def open_by(pid: int) -> list[str]:
    """Returns the targets of a process's descriptors, without those that it closes meanwhile."""
    targets = []
    for link in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            targets.append(os.readlink(link))
    return targets
