"""Derives a wheel's platform tag (PEP 600) from the ELF executable in it."""

import re
import struct
from typing import NamedTuple

ARCHITECTURES = {62: "x86_64", 183: "aarch64"}  # By ELF machine number.
GLIBC_LIBRARY = re.compile(r"(lib(c|m|dl|rt|pthread|resolv)|ld-linux-[\w-]+)\.so\.\d+")
OLDEST_GLIBC = (2, 17)  # pip accepts no older tag on aarch64.
SHT_DYNAMIC, SHT_GNU_VERNEED, DT_NEEDED = 6, 0x6FFFFFFE, 1


class Executable(NamedTuple):
    architecture: str
    libraries: list[str]  # The shared libraries that it loads.
    symbol_versions: list[str]  # The versions that it needs from them, such as GLIBC_2.34.

    @property
    def libraries_beyond_glibc(self) -> list[str]:
        return [name for name in self.libraries if not GLIBC_LIBRARY.fullmatch(name)]

    @property
    def platform_tag(self) -> str:
        """A manylinux tag promises that glibc is enough. Any other binary gets the tag of a local build."""
        if self.libraries_beyond_glibc:
            return f"linux_{self.architecture}"
        needed = [OLDEST_GLIBC]
        for name in self.symbol_versions:
            if match := re.match(r"GLIBC_(\d+)\.(\d+)", name):
                needed.append((int(match[1]), int(match[2])))
            elif name == "GLIBC_ABI_DT_RELR":
                needed.append((2, 36))
        major, minor = max(needed)
        return f"manylinux_{major}_{minor}_{self.architecture}"


def read_executable(data: bytes) -> Executable:
    """Raises ValueError unless `data` is a complete 64-bit ELF file for one of the ARCHITECTURES."""
    machine = int.from_bytes(data[18:20], "little")
    if not data.startswith(b"\x7fELF\x02\x01") or machine not in ARCHITECTURES:
        raise ValueError("it is not a Linux executable for x86-64 or arm64")
    try:
        return Executable(ARCHITECTURES[machine], *_read_requirements(data))
    except (struct.error, IndexError, ValueError):
        raise ValueError("it is truncated or has no section headers") from None


def _read_requirements(data: bytes) -> tuple[list[str], list[str]]:
    table, entry_size, count = struct.unpack_from("<40xQ10xHH", data)
    if count == 0:
        raise ValueError
    # Each is (type, offset, size, index of its string table, number of entries).
    sections = [struct.unpack_from("<4xI16xQQII", data, table + index * entry_size) for index in range(count)]

    def string(section: int, offset: int) -> str:
        start = sections[section][1] + offset
        return data[start : data.index(b"\0", start)].decode()

    libraries, versions = [], []
    for kind, offset, size, strings, entries in sections:
        if kind == SHT_DYNAMIC:
            tags = struct.iter_unpack("<qQ", data[offset : offset + size])
            libraries += [string(strings, value) for tag, value in tags if tag == DT_NEEDED]
        elif kind == SHT_GNU_VERNEED:
            # A linked list of libraries, each with a linked list of versions.
            for _ in range(entries):
                version_count, to_version, to_next_library = struct.unpack_from("<2xH4xII", data, offset)
                for _ in range(version_count):
                    name, to_next_version = struct.unpack_from("<8xII", data, offset + to_version)
                    versions.append(string(strings, name))
                    to_version += to_next_version
                offset += to_next_library
    return libraries, versions
