"""Helpers for the tests of the packages."""

import os
import platform
import re
import subprocess
import sys
import tarfile
from pathlib import Path

import probes
import pytest
from chroots import ROOT

RELEASE_TREE = Path(os.environ.get("CORDWOOD_RELEASE_BINARY", ROOT / "build/release/cordwood")).resolve().parent
DIST = Path(os.environ.get("CORDWOOD_DIST", ROOT / "dist")).resolve()
MACHINE = platform.machine()
DEBIAN_MACHINE = {"x86_64": "amd64", "aarch64": "arm64"}[MACHINE]
VERSION = re.search(r"project\(cordwood VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())[1]
BASE_NAME = f"cordwood-{VERSION}-linux-{MACHINE}"

# A test of the packages runs on those that it makes itself, and as a long test on those that `./dev package` made.
SOURCES = ["fresh", pytest.param("dist", marks=pytest.mark.long)]
WHY_NO_CHROOT = (
    "a chroot needs root"
    if os.geteuid() != 0
    else probes.why_no_namespaces("unshare", "--mount", "--net", "--pid", "--fork")
)
needs_root = pytest.mark.skipif(bool(WHY_NO_CHROOT), reason=str(WHY_NO_CHROOT))


def output_of(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=1800, check=False, **options)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def package_command(out, *formats, tree=RELEASE_TREE):
    return [sys.executable, ROOT / "packaging/package.py", tree, f"--out={out}", *(f"--format={f}" for f in formats)]


def packages_from(source, directory, *formats):
    """Returns the directory with the packages of one of SOURCES."""
    if source == "dist":
        assert (DIST / "SHA256SUMS").exists(), f"{DIST} has no packages; run ./dev package"
        return DIST
    output_of(*package_command(directory, *formats), "--development")
    return directory


def unpack(archive, directory):
    directory.mkdir(exist_ok=True)
    output_of("tar", "-xpf", archive, "-C", directory)
    return directory


def members_of(archive):
    with tarfile.open(archive) as tar:
        return {member.name: member for member in tar}


def documented_commands(heading):
    """Returns the code blocks of one section of docs/guide/installing.md."""
    section = (ROOT / "docs/guide/installing.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```\w*\n(.*?)```", section, re.DOTALL)


def consume(chroot, topic="orders", address="localhost:9092"):
    """Reads a topic with kcat, a client that shares no code with Cordwood."""
    return sorted(chroot.run_on_host("kcat", "-C", "-q", "-e", "-b", address, "-t", topic).split())


def check_round_trip(chroot, cordwood=("cordwood",), address="localhost:9092"):
    """Writes "first" with the installed binary and "second" with kcat, and reads both with each of them."""
    options = ["--bootstrap-server", address, "--topic", "orders"]
    chroot.run(*cordwood, "console-producer", *options, input="first\n")
    chroot.run_on_host("kcat", "-P", "-z", "zstd", "-b", address, "-t", "orders", input="second\n")
    consumed = chroot.run(*cordwood, "console-consumer", *options, "--from-beginning", "--max-messages", "2")
    assert sorted(consumed.stdout.split()) == consume(chroot, address=address) == ["first", "second"]
