"""Compiles Cordwood for pip. It uses the preset, directory and compiler cache of `./dev build`, so both share work."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from build_wheel import write_wheel
from wheel_metadata import SOURCE, BuildError

TREE = SOURCE / "build/release"


def boost_packages(os_release: Path = Path("/etc/os-release")) -> tuple[str, str]:
    """Returns the packages of Boost's headers and of Boost.JSON. Debian 12's default Boost is too old."""
    is_debian_12 = os_release.exists() and "VERSION_CODENAME=bookworm" in os_release.read_text("utf-8").split()
    version = "1.81" if is_debian_12 else ""
    return f"libboost{version}-dev", f"libboost-json{version}-dev"


BOOST, BOOST_JSON = boost_packages()  # The second has no header of its own.
# The Debian package that provides each program or header.
PROGRAMS = {"cmake": "cmake", "ninja": "ninja-build", "pkg-config": "pkgconf", "strip": "binutils"}
PAGE_PROGRAMS = {"node": "nodejs", "npm": "npm"}
HEADERS = {
    "boost/json.hpp": BOOST,
    "cjose/cjose.h": "libcjose-dev",
    "fmt/format.h": "libfmt-dev",
    "google/protobuf/compiler/parser.h": "libprotoc-dev",
    "google/protobuf/descriptor.h": "libprotobuf-dev",
    "jansson.h": "libjansson-dev",
    "jemalloc/jemalloc.h": "libjemalloc-dev",
    "libdeflate.h": "libdeflate-dev",
    "lz4frame.h": "liblz4-dev",
    "openssl/evp.h": "libssl-dev",
    "re2/re2.h": "libre2-dev",
    "snappy.h": "libsnappy-dev",
    "xxhash.h": "libxxhash-dev",
    "zlib.h": "zlib1g-dev",
    "zstd.h": "libzstd-dev",
}


def _compiler(*arguments: str, source: str = "") -> str:
    """Returns the output of the compiler that CMake will choose, or nothing if there is no such compiler."""
    command = [*shlex.split(os.environ.get("CXX") or "c++"), *shlex.split(os.environ.get("CXXFLAGS", "")), *arguments]
    try:
        return subprocess.run(command, input=source, capture_output=True, text=True, check=False).stdout.strip()
    except FileNotFoundError:
        return ""


def missing_packages(with_page: bool) -> list[str]:
    """Looks for programs and headers instead of asking dpkg, so that other distributions can build too."""
    programs = {**PROGRAMS, **(PAGE_PROGRAMS if with_page else {})}
    missing = [package for program, package in programs.items() if not shutil.which(program)]
    if not _compiler("-dumpversion"):
        missing += [package for header, package in HEADERS.items() if not Path("/usr/include", header).exists()]
        if not any(Path("/usr/lib").glob("*/libboost_json.a")):
            missing.append(BOOST_JSON)
        return ["g++", *missing]
    probe = "".join(f'#if !__has_include(<{header}>)\n"{package}"\n#endif\n' for header, package in HEADERS.items())
    missing += _compiler("-E", "-P", "-x", "c++", "-", source=probe).replace('"', "").split()
    if not os.path.isabs(_compiler("-print-file-name=libboost_json.a")):
        missing.append(BOOST_JSON)
    return missing


def _environment() -> dict[str, str]:
    # pip's PYTHONPATH is meant for this interpreter only.
    inherited = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    jobs = os.environ.get("JOBS") or str(len(os.sched_getaffinity(0)))
    return {"CMAKE_BUILD_PARALLEL_LEVEL": jobs, **inherited, "CCACHE_BASEDIR": str(SOURCE), "CCACHE_NOHASHDIR": "1"}


def _succeeds(*command: str | Path) -> bool:
    return subprocess.run(command, cwd=SOURCE, env=_environment(), check=False).returncode == 0


def _tools_python() -> str:
    """Returns an interpreter for the build's own scripts, which are written for Python 3.11.

    CMake remembers the path, so it must not lead into a virtual environment that may be deleted.
    """
    if sys.version_info < (3, 11) and shutil.which("/usr/bin/python3"):
        return "/usr/bin/python3"
    return os.path.realpath(sys.executable)


def configure(with_page: bool) -> None:
    if sys.platform != "linux":
        raise BuildError(
            "Cordwood runs only on Linux; on other systems, use its container image (docs/guide/installing.md)"
        )
    if missing := missing_packages(with_page):
        message = "build tools or libraries are missing. On Debian or Ubuntu, run: sudo apt-get install " + " ".join(
            missing
        )
        if set(missing) & set(PAGE_PROGRAMS.values()):
            message += "\nOnly the inspector's web page needs npm. To leave it out, add: --config-settings page=off"
        raise BuildError(message)
    options = [f"-DCORDWOOD_PAGE={'ON' if with_page else 'OFF'}"]
    cache = TREE / "CMakeCache.txt"
    # A tree that `./dev` has configured keeps its options. A tree that was copied from another checkout is replaced.
    if not (cache.exists() and f"CMAKE_HOME_DIRECTORY:INTERNAL={SOURCE}\n" in cache.read_text("utf-8")):
        options += ["--fresh", "-DCORDWOOD_TESTS=OFF", f"-DPython3_EXECUTABLE={_tools_python()}"]
    if not shutil.which("ccache"):
        options.append("-DCMAKE_CXX_COMPILER_LAUNCHER=")
    if not _succeeds("cmake", "--preset", "release", *options):
        raise BuildError(
            "CMake failed; see its output above. The build needs CMake 3.25, g++ 12 and Boost 1.81, or later versions. "
            "On Debian, `./dev build` installs them."
        )


def compile_binary() -> None:
    if not _succeeds("cmake", "--build", TREE, "--target", "cordwood"):
        raise BuildError(
            "the build failed; see its output above. If memory ran out, set JOBS=1. "
            "If npm cannot reach a registry, add: --config-settings page=off"
        )


def package(out: Path) -> Path:
    """Makes the wheel from the build tree, with the same program as `./dev package` where that is possible."""
    with tempfile.TemporaryDirectory(prefix="cordwood-wheel-") as scratch:
        # That program takes the third-party notices from Debian's package database.
        command = [_tools_python(), "packaging/package.py", "--development", "--format=wheel", f"--out={scratch}"]
        if shutil.which("dpkg-query") and _succeeds(*command, TREE):
            (wheel,) = Path(scratch).glob("*.whl")
            return Path(shutil.move(wheel, out / wheel.name))
        print("warning: this wheel lacks the third-party licence notices, so do not distribute it", file=sys.stderr)
        if not _succeeds("cmake", "--install", TREE, "--component", "runtime", "--strip", "--prefix", scratch):
            raise BuildError("CMake could not install the binary; see its output above")
        return write_wheel(Path(scratch, "bin/cordwood"), out)
