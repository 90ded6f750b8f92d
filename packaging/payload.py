"""The files that every kind of package is made from: the stripped binary, its symbols, notices and generated texts."""

import os
import shutil
from dataclasses import dataclass
from pathlib import Path

import dpkg
import elf
import notices
from build_tree import BuildTree
from common import PackagingError, run

# Packages that are built on Debian 12 must run on RHEL 9 and Amazon Linux 2023.
BUILD_GLIBC = "glibc 2.36"
OLDEST_GLIBC = "2.34"


@dataclass(frozen=True)
class Settings:
    out: Path
    mtime: int  # The time of every packaged file, in seconds since 1970.
    maintainer: str
    development: bool  # Accept a binary that is unfit for users, and prefer fast compression.

    @property
    def gzip_level(self) -> int:
        return 1 if self.development else 6


@dataclass(frozen=True)
class CommandFiles:
    """Files that the binary writes about its own commands. They are the same for every architecture."""

    kafka_names: list[str]  # kafka-topics, kafka-topics.sh, ...
    man_pages: dict[str, bytes]  # By file name.
    completions: dict[str, str]  # By shell.


@dataclass(frozen=True)
class Payload:
    build: BuildTree
    scratch: Path  # A directory that is deleted after packaging.
    binary: Path  # Stripped, with a link to `symbols`. The notices are in a file beside it.
    symbols: Path
    notices: str
    library_packages: list[str]
    static_sources: list[str]  # The Debian source packages of the code in the binary: "openssl (= 3.0.17-1)".
    commands: CommandFiles

    @property
    def base_name(self) -> str:
        return f"cordwood-{self.build.version}-linux-{self.build.architecture.name}"


def check_fit_for_users(build: BuildTree) -> None:
    problems = []
    if libraries := elf.libraries_beyond_glibc(build.binary):
        problems.append(f"needs libraries other than glibc ({', '.join(libraries)})")
    if not build.has_page:
        problems.append("lacks the inspector's page (configure with -DCORDWOOD_PAGE=ON)")
    # The headers of a later glibc select new versions of common functions, which a build there cannot avoid.
    if os.confstr("CS_GNU_LIBC_VERSION") == BUILD_GLIBC and (symbols := elf.symbols_after(build.binary, OLDEST_GLIBC)):
        shown = ", ".join(symbols)
        problems.append(f"does not run on glibc {OLDEST_GLIBC} (avoid {shown}, or extend cmake/older_glibc.cc)")
    if problems:
        raise PackagingError(f"{build.binary} {' and '.join(problems)}; use --development to package it anyway")


def generate_command_files(build: BuildTree, scratch: Path) -> CommandFiles:
    architecture = build.architecture
    emulator = [] if architecture.is_native else [f"qemu-{architecture.name}", "-L", f"/usr/{architecture.triplet}"]

    def cordwood(*arguments: str | Path) -> str:
        return run(*emulator, build.binary, *arguments)

    (scratch / "man").mkdir()
    cordwood("install-links", scratch / "links")
    cordwood("man", "--dir", scratch / "man")
    return CommandFiles(
        kafka_names=sorted(os.listdir(scratch / "links")),
        man_pages={page.name: page.read_bytes() for page in (scratch / "man").iterdir()},
        completions={shell: cordwood("completion", shell) for shell in ("bash", "zsh", "fish")},
    )


def prepare(build: BuildTree, commands: CommandFiles, scratch: Path) -> Payload:
    scratch.mkdir()
    binary, symbols = scratch / "cordwood", scratch / "cordwood.debug"
    objcopy = build.architecture.tool("objcopy")
    run(objcopy, "--only-keep-debug", build.binary, symbols)
    run(objcopy, "--strip-all", "--remove-section=.comment", f"--add-gnu-debuglink={symbols}", build.binary, binary)
    shutil.copymode(build.binary, binary)

    libraries = dpkg.library_packages(build)
    contained = libraries + dpkg.runtime_packages()
    collected = notices.of_debian_packages(contained)
    if build.has_page:
        collected |= notices.of_page()
    text = notices.to_text("The cordwood binary contains code from the following packages.", collected)
    (scratch / notices.FILE_NAME).write_text(text)
    sources = dpkg.static_sources(build.architecture, contained)
    return Payload(build, scratch, binary, symbols, text, libraries, sources, commands)
