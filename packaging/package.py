#!/usr/bin/env python3
"""Makes Cordwood's packages from build trees. `./dev package` builds the trees and then runs this program.

The same trees give the same bytes. Files are dated SOURCE_DATE_EPOCH, or else by the last commit.
"""

import argparse
import hashlib
import os
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import deb
import elf
import image
import jar
import notices
from build_tree import BuildTree
from common import SOURCE, PackagingError, run, source_date
from file_tree import FileTree
from payload import Payload, Settings, check_fit_for_users, generate_command_files, prepare

CHECKSUMS = "SHA256SUMS"


def build_tarballs(payload: Payload, settings: Settings) -> list[Path]:
    """Both tarballs unpack into the same directory, where a debugger finds the symbols beside the binary."""
    name = payload.base_name
    main, debug = FileTree(settings.mtime), FileTree(settings.mtime)
    main.add_file(f"{name}/cordwood", payload.binary, 0o755)
    main.add_file(f"{name}/LICENSE", SOURCE / "LICENSE")
    main.add_file(f"{name}/{notices.FILE_NAME}", payload.notices)
    debug.add_file(f"{name}/{payload.symbols.name}", payload.symbols)
    trees = {settings.out / f"{name}.tar.gz": main, settings.out / f"{name}-debug.tar.gz": debug}
    for path, tree in trees.items():
        path.write_bytes(tree.to_tar_gz(settings.gzip_level))
    return list(trees)


def build_wheel(payload: Payload, settings: Settings) -> list[Path]:
    options = ["--binary", str(payload.binary), "--arch", payload.build.architecture.name, "--out", str(settings.out)]
    environment = {**os.environ, "SOURCE_DATE_EPOCH": str(settings.mtime)}
    return [Path(run(sys.executable, SOURCE / "python/build_wheel.py", *options, env=environment).strip())]


FORMATS: dict[str, Callable[[Payload, Settings], list[Path]]] = {
    "tarball": build_tarballs,
    "deb": deb.build_debs,
    "wheel": build_wheel,
    "image": image.build_image,
    "rootfs": image.build_rootfs,
}
JAR = "jar"  # Unlike the other formats, it holds all architectures in one file.
DEFAULT_FORMATS = ["tarball", "deb", "wheel", "image", JAR]


def write_checksums(directory: Path) -> None:
    """Covers every package in the directory, including those of earlier runs."""
    packages = sorted(directory.glob("*cordwood[-_]*"))
    lines = [f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in packages if file.is_file()]
    (directory / CHECKSUMS).write_text("".join(lines))


def print_files(paths: list[Path]) -> None:
    for path in paths:
        print(f"  {path.stat().st_size / 1e6:5.1f} MB  {os.path.relpath(path)}", flush=True)


def package(builds: list[BuildTree], formats: list[str], settings: Settings) -> None:
    if not settings.development:
        for build in builds:
            check_fit_for_users(build)
    settings.out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="cordwood-package-") as scratch:
        # A native binary saves running the other one in an emulator.
        commands = generate_command_files(max(builds, key=lambda build: build.architecture.is_native), Path(scratch))
        payloads = [prepare(build, commands, Path(scratch, str(number))) for number, build in enumerate(builds)]
        for payload in payloads:
            build = payload.build
            print(f"{payload.base_name} needs glibc {elf.minimum_glibc(payload.binary)} or later")
            if not settings.development and build.mentions_own_path(build.binary.read_bytes()):
                print(f"warning: {build.binary} contains its build path, so it is not reproducible", file=sys.stderr)
            for name in formats:
                if name != JAR:
                    print_files(FORMATS[name](payload, settings))
        if JAR in formats:
            print(f"the Java library, for {' and '.join(build.architecture.name for build in builds)}")
            print_files(jar.write_jars([payload.binary for payload in payloads], settings.out, settings.mtime))
    write_checksums(settings.out)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("trees", nargs="+", type=Path, metavar="TREE", help="a build tree, such as build/release")
    parser.add_argument("--out", type=Path, default=SOURCE / "dist", help="the output directory (default: dist)")
    parser.add_argument(
        "--format",
        action="append",
        choices=[*FORMATS, JAR],
        help=f"may be repeated (default: {', '.join(DEFAULT_FORMATS)})",
    )
    parser.add_argument(
        "--development",
        action="store_true",
        help="accept a binary that needs more than glibc or lacks the inspector's page, and compress less",
    )
    args = parser.parse_args()
    try:
        maintainer = os.environ.get("DEB_MAINTAINER") or "The Cordwood project"
        settings = Settings(args.out.resolve(), source_date(), maintainer, args.development)
        package([BuildTree(tree) for tree in args.trees], args.format or DEFAULT_FORMATS, settings)
    except (PackagingError, OSError) as error:
        print(f"package: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
