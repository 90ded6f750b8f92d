"""Translates between names and addresses in a running process, and names system calls."""

import functools
import os
import re
import shutil
import subprocess
from collections import defaultdict
from pathlib import Path

C_ALLOCATORS = {"malloc", "calloc", "realloc", "posix_memalign", "aligned_alloc", "memalign", "valloc", "pvalloc"}
# jemalloc has an operator new that does not call malloc. Its array and aligned forms end up in these functions.
JEMALLOC_ALLOCATORS = C_ALLOCATORS | {"mallocx", "rallocx", "_Znwm", "_ZnwmRKSt9nothrow_t"}


def output_of(*command, stdin=""):
    return subprocess.run(command, input=stdin, capture_output=True, text=True, check=True).stdout


@functools.cache
def system_call_names():
    macros = output_of("cc", "-E", "-dM", "-include", "sys/syscall.h", "-")
    # The headers of Debian 12 predate cachestat.
    return {451: "cachestat"} | {int(number): name for name, number in re.findall(r"__NR_(\w+) (\d+)\n", macros)}


@functools.cache
def _symbols(path, names, *options):
    """Maps those of `names` that the file defines to their addresses in it."""
    listing = output_of("nm", "--no-sort", "--defined-only", "--without-symbol-versions", *options, path)
    pattern = rf"^([0-9a-f]+) \w ({'|'.join(names)})$"
    return {name: int(address, 16) for address, name in re.findall(pattern, listing, re.MULTILINE)}


class Symbols:
    """The program and the shared libraries of one process. All of them must be position independent."""

    def __init__(self, pid):
        self._program = os.readlink(f"/proc/{pid}/exe")
        self._bases = {}
        self._code = []
        for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
            extent, permissions, _, _, _, *path = line.split(maxsplit=5)
            if path and path[0].startswith("/"):
                start, end = (int(address, 16) for address in extent.split("-"))
                self._bases.setdefault(path[0], start)
                if "x" in permissions:
                    self._code.append((range(start, end), path[0]))

    def exported(self, library, names):
        """Returns the addresses of `names` in the shared library with this file name."""
        [path] = [path for path in self._bases if Path(path).name == library]
        return {self._bases[path] + offset for offset in _symbols(path, frozenset(names), "--dynamic").values()}

    def allocators(self):
        """Returns the addresses of the functions through which every heap allocation passes."""
        own = _symbols(self._program, frozenset(JEMALLOC_ALLOCATORS))
        if "malloc" not in own:
            return self.exported("libc.so.6", C_ALLOCATORS)
        assert "_Znwm" in own, f"{self._program} is stripped"
        return {self._bases[self._program] + offset for offset in own.values()}

    def locate(self, address):
        """Returns (file, address in the file), or None if there is no code at `address`."""
        return next(((path, address - self._bases[path]) for code, path in self._code if address in code), None)


def describe(locations):
    """Maps each result of Symbols.locate() to lines of the form `file:line function`, one per inlined function."""
    by_file = defaultdict(list)
    for path, offset in set(locations):
        by_file[path].append(offset)
    addr2line = shutil.which("llvm-addr2line-19") or "addr2line"  # The former is much faster.
    described = {}
    for path, offsets in by_file.items():
        # A return address points after its call.
        text = output_of(addr2line, "-afiCe", path, stdin="".join(f"{offset - 1:#x}\n" for offset in offsets))
        for offset, block in zip(offsets, re.split(r"^0x[0-9a-f]+\n", text, flags=re.MULTILINE)[1:], strict=True):
            lines = block.splitlines()
            described[path, offset] = [
                f"{_short_place(place, path)} {function.replace('cordwood::', '')[:110]}"
                for function, place in zip(lines[::2], lines[1::2], strict=True)
            ]
    return described


def _short_place(place, path):
    if place.startswith("??") or place.endswith((":0", ":?")):
        return Path(path).name
    place = place.split(" (discriminator")[0]
    return re.sub(r"^.*/include/.*/", "std/", re.sub(r"^.*/(?=(src|generated)/)", "", place))
