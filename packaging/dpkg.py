"""Finds the Debian packages from which third-party code comes."""

import platform
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path

from build_tree import BuildTree
from common import SOURCE, Architecture, PackagingError, run

# These provide the compiler's and the kernel's interfaces, which any C++ development machine has.
TOOLCHAIN_PREFIXES = ("libc6", "libstdc++", "libgcc", "libclang", "linux-libc-dev")


def owners(paths: Iterable[str]) -> set[str]:
    """Returns the installed packages that contain the paths. Raises PackagingError if a path is in none."""
    done = subprocess.run(["dpkg-query", "--search", *paths], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise PackagingError(f"cannot find the licence of a file that is not from a Debian package:\n{done.stderr}")
    return {line.replace(",", ":").partition(":")[0] for line in done.stdout.splitlines()}


def library_packages(build: BuildTree) -> list[str]:
    """Returns the -dev packages whose libraries or headers are in the binary, without those of the toolchain.

    A cross build uses the same packages for another architecture, so its files are looked up under their native paths.
    """
    native = f"{platform.machine()}-linux-gnu"
    paths = set()
    for library in build.linked_libraries():
        stem = library.name.partition(".")[0]
        candidates = [Path(f"/usr/lib/{native}/{stem}{suffix}") for suffix in (".a", ".so")]
        paths.add(str(next((path for path in candidates if path.exists()), library)))
    # One header stands for each directory. This finds header-only libraries, which the link command does not name.
    headers = {header.partition("/")[0]: header for header in build.included_headers()}
    paths |= {f"/usr/include/{header}" for top, header in headers.items() if top != build.architecture.triplet}
    return sorted(name for name in owners(sorted(paths)) if not name.startswith(TOOLCHAIN_PREFIXES))


def runtime_packages() -> list[str]:
    """Returns the packages of the C++ runtime, which is linked statically, and of glibc's startup code."""
    names = ("libstdc++.a", "libgcc.a", "libc_nonshared.a")
    return sorted(owners(str(Path(run("g++", f"-print-file-name={name}").strip()).resolve()) for name in names))


def static_sources(architecture: Architecture, packages: list[str]) -> list[str]:
    """Returns "SOURCE (= VERSION)" for the source packages of the libraries that a binary contains."""
    listing = run(
        "dpkg-query", "--show", "--showformat=${Package} ${source:Package} (= ${source:Version})\n", *packages
    )
    # A cross build's libraries were downloaded at another time, so their versions may differ from this machine's.
    if not architecture.is_native:
        listing += (SOURCE / f"build/tools/{architecture.debian}-sysroot/.sources").read_text()
    sources = dict(line.split(maxsplit=1) for line in listing.splitlines())
    return sorted({sources[package] for package in packages})


def root_with(architecture: Architecture, packages: list[str]) -> Path:
    """Returns a directory that holds the files of the packages: / if they are native, or else an unpacked download."""
    if architecture.is_native:
        return Path("/")
    cache = SOURCE / "build/tools" / f"image-packages-{architecture.debian}"
    root, complete = cache / "root", cache / "complete"
    if complete.exists() and complete.read_text().split() == packages:
        return root
    shutil.rmtree(cache, ignore_errors=True)
    (cache / "lists/partial").mkdir(parents=True)
    (cache / "status").touch()
    # apt keeps its state in the cache, so the machine does not need the architecture and the call does not need root.
    settings = {
        "APT::Architecture": architecture.debian,
        "APT::Architectures": architecture.debian,
        "Dir::State::Lists": cache / "lists",
        "Dir::State::status": cache / "status",
        "Dir::Cache": cache,
    }
    apt = ["apt-get", "-qq", *(f"-o{name}={value}" for name, value in settings.items())]
    # A third-party source may fail without harm. If Debian's fails, the download reports it.
    subprocess.run([*apt, "update"], capture_output=True, check=False)
    run(*apt, "download", *packages, cwd=cache)
    for archive in cache.glob("*.deb"):
        run("dpkg-deb", "--extract", archive, root)
    shutil.rmtree(cache / "lists")
    complete.write_text(" ".join(packages))
    return root


def source_of(root: Path, package: str) -> str:
    """Returns "NAME VERSION" of a package in a directory that root_with() returned."""
    fields = "--showformat=${Package} ${Version}\n"
    if root == Path("/"):
        return run("dpkg-query", "--show", fields, package).splitlines()[0]
    return run("dpkg-deb", "--show", fields, next(root.parent.glob(f"{package}_*.deb"))).strip()
