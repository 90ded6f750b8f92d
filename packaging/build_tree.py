"""Reads from a CMake build tree what went into its cordwood binary."""

import os
import re
import shlex
from functools import cached_property
from pathlib import Path

import elf
from common import SOURCE, PackagingError, run


class BuildTree:
    """A Ninja build tree in which the target `cordwood` has been built."""

    def __init__(self, path: Path) -> None:
        self.path = path.resolve()
        self.binary = self.path / "cordwood"
        cache = self.path / "CMakeCache.txt"
        if not (cache.is_file() and self.binary.is_file()):
            raise PackagingError(f"{path} is not a build tree with a cordwood binary; run ./dev build first")
        self._cache = dict(re.findall(r"^(\w+):\w+=(.*)$", cache.read_text(), re.MULTILINE))
        self.version: str = self._cache["CMAKE_PROJECT_VERSION"]
        self.architecture = elf.architecture(self.binary)

    @cached_property
    def has_page(self) -> bool:
        """Whether the binary contains the inspector's web page."""
        files = list(self.path.glob("generated/inspector/page_files/*.gz"))
        binary = self.binary.read_bytes()
        return bool(files) and all(file.read_bytes() in binary for file in files)

    def linked_libraries(self) -> list[Path]:
        """Returns the third-party libraries that the link command names. The compiler adds its own runtime."""
        libraries = []
        for word in shlex.split(self._ninja_tool("commands", "-s", "cordwood").replace(",--no-whole-archive", "")):
            if word.startswith("-l"):
                libraries.append(Path(f"lib{word[2:]}.so"))
            elif re.search(r"lib[^/]+\.(a|so[.\d]*)$", word) and "libcordwood" not in word:
                libraries.append(self.path / word.removeprefix("-Wl,--whole-archive,"))
        return libraries

    def included_headers(self) -> list[str]:
        """Returns the system headers that were compiled in, relative to /usr/include."""
        objects = [line for line in self._ninja_tool("inputs", "cordwood").splitlines() if line.endswith((".o", "ch"))]
        paths = {os.path.normpath(line.strip()) for line in set(self._ninja_tool("deps", *objects).splitlines())}
        return sorted({path.partition("usr/include/")[2] for path in paths} - {""})

    def install(self, component: str, root: Path) -> None:
        """Installs one CMake component below root/usr."""
        command = ["cmake", "--install", str(self.path), "--prefix", "/usr", "--component", component]
        run(*command, env={**os.environ, "DESTDIR": str(root)})

    def mentions_own_path(self, data: bytes) -> bool:
        return any(os.fsencode(f"{path}/") in data for path in (SOURCE, self.path))

    def _ninja_tool(self, *arguments: str) -> str:
        # -n keeps ninja from opening its logs for writing.
        return run("ninja", "-n", "-t", *arguments, cwd=self.path)
