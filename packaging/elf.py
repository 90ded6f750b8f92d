"""Reads what an ELF executable needs from the system that runs it."""

import os
import re
from pathlib import Path

from common import ARCHITECTURES, Architecture, PackagingError, run

# The shared libraries of glibc itself.
GLIBC_LIBRARY = re.compile(r"(lib(c|m|dl|rt|pthread|resolv)|ld-linux-[\w-]+)\.so\.\d+")


def architecture(binary: Path) -> Architecture:
    with binary.open("rb") as file:
        header = file.read(20)
    for candidate in ARCHITECTURES:
        if header.startswith(b"\x7fELF") and int.from_bytes(header[18:], "little") == candidate.elf_machine:
            return candidate
    raise PackagingError(f"{binary} is not a Linux executable for x86-64 or arm64")


def _readelf(option: str, binary: Path) -> str:
    return run("readelf", "--wide", option, binary, env={**os.environ, "LC_ALL": "C"})


def needed_libraries(binary: Path) -> list[str]:
    return re.findall(r"\(NEEDED\).*\[(.+)\]", _readelf("--dynamic", binary))


def libraries_beyond_glibc(binary: Path) -> list[str]:
    return [name for name in needed_libraries(binary) if not GLIBC_LIBRARY.fullmatch(name)]


def interpreter(binary: Path) -> str:
    """Returns the absolute path of the dynamic loader."""
    return str(re.findall(r"program interpreter: (.+)\]", _readelf("--program-headers", binary))[0])


def minimum_glibc(binary: Path) -> str:
    """Returns the newest glibc version, such as "2.36", from which the binary uses a symbol."""
    versions: list[str] = re.findall(r"Name: GLIBC_([\d.]+)", _readelf("--version-info", binary))
    return max(versions, key=_numbers)


def symbols_after(binary: Path, glibc: str) -> list[str]:
    """Returns the symbols, such as "arc4random@GLIBC_2.36", that the binary needs and that this version lacks."""
    symbols = re.findall(r"UND (\w+@GLIBC_([\d.]+))", _readelf("--dyn-syms", binary))
    return sorted(symbol for symbol, version in symbols if _numbers(version) > _numbers(glibc))


def _numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]
