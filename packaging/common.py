"""The error type, the architectures, the subprocess call and the date that all packaging modules share."""

import os
import platform
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

PACKAGING = Path(__file__).resolve().parent
SOURCE = PACKAGING.parent


class PackagingError(Exception):
    """A problem that the person who builds the packages can fix. The message says how."""


@dataclass(frozen=True)
class Architecture:
    name: str  # As `uname -m` prints it.
    debian: str  # Debian's name, which container images use too.
    elf_machine: int

    @property
    def triplet(self) -> str:
        return f"{self.name}-linux-gnu"

    @property
    def is_native(self) -> bool:
        return self.name == platform.machine()

    def tool(self, name: str) -> str:
        """Returns the command of a binutils program, such as objcopy, that handles this architecture."""
        return name if self.is_native else f"{self.triplet}-{name}"


ARCHITECTURES = (Architecture("x86_64", "amd64", 62), Architecture("aarch64", "arm64", 183))


def run(*command: str | Path, cwd: Path | None = None, env: Mapping[str, str] | None = None) -> str:
    """Runs a command and returns its standard output."""
    try:
        done = subprocess.run(command, cwd=cwd, env=env, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        raise PackagingError(f"{command[0]} is not installed; ./dev package installs it") from None
    if done.returncode != 0:
        shown = " ".join(map(str, command[:6]))
        raise PackagingError(f"`{shown}` exited with {done.returncode}:\n{done.stderr or done.stdout}".rstrip())
    return done.stdout


def source_date() -> int:
    if value := os.environ.get("SOURCE_DATE_EPOCH"):
        if not value.isdecimal():
            raise PackagingError(f"SOURCE_DATE_EPOCH must be a number of seconds since 1970, not '{value}'")
        return int(value)
    try:
        return int(run("git", "log", "-1", "--format=%ct", cwd=SOURCE))
    except PackagingError:
        return int((SOURCE / "CMakeLists.txt").stat().st_mtime)  # The sources are not a git checkout.
