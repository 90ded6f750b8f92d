"""Builds the Debian packages: cordwood (the broker as a service) and libcordwood-dev (the C++ library)."""

import gzip
import hashlib
import os
from email.utils import formatdate
from pathlib import Path
from string import Template

import elf
import notices
from common import PACKAGING, SOURCE, PackagingError, run
from file_tree import FileTree
from payload import Payload, Settings

FILES = PACKAGING / "debian"
COMPLETION_PATHS = {
    "bash": "usr/share/bash-completion/completions/cordwood",
    "zsh": "usr/share/zsh/vendor-completions/_cordwood",
    "fish": "usr/share/fish/vendor_completions.d/cordwood.fish",
}
# Only the binary links these. A program that embeds the library chooses its own allocator, and decodes no records.
BINARY_ONLY_PACKAGES = {"libjemalloc-dev", "libprotobuf-dev"}


def build_debs(payload: Payload, settings: Settings) -> list[Path]:
    return [_broker_package(payload, settings), _library_package(payload, settings)]


def _broker_package(payload: Payload, settings: Settings) -> Path:
    tree = FileTree(settings.mtime)
    tree.add_file("usr/bin/cordwood", payload.binary, 0o755)
    tree.add_file("lib/systemd/system/cordwood.service", FILES / "cordwood.service")
    # Administrators put passwords here. The postinst script gives the file to the service's group.
    tree.add_file("etc/cordwood/server.properties", FILES / "server.properties", 0o640)
    # Confluent's packages own /usr/bin/kafka-*, so these names get their own directory at the end of PATH.
    tree.add_file("etc/profile.d/cordwood.sh", FILES / "profile.sh")
    for name in payload.commands.kafka_names:
        tree.add_link(f"usr/lib/cordwood/bin/{name}", "../../../bin/cordwood")
    for name, page in payload.commands.man_pages.items():
        tree.add_file(f"usr/share/man/man1/{name}.gz", _gzip(page))
    for shell, script in payload.commands.completions.items():
        tree.add_file(COMPLETION_PATHS[shell], script)
    tree.add_file(f"usr/share/doc/cordwood/{notices.FILE_NAME}.gz", _gzip(payload.notices.encode()))
    tree.add_file("usr/share/doc/cordwood/examples/alerts.yml", SOURCE / "examples/prometheus/alerts.yml")
    tree.add_file("usr/share/doc/cordwood/examples/grafana.json", SOURCE / "examples/grafana/cordwood.json")
    tree.add_file("usr/share/lintian/overrides/cordwood", FILES / "cordwood.lintian-overrides")
    depends = [f"libc6 (>= {elf.minimum_glibc(payload.binary)})", "passwd"]
    return _finish("cordwood", tree, depends, payload, settings)


def _library_package(payload: Payload, settings: Settings) -> Path:
    root = payload.scratch / "development"
    payload.build.install("development", root)
    archives = sorted(root.rglob("*.a"))
    if not archives:
        raise PackagingError(f"the CMake component `development` of {payload.build.path} installed no library")
    run(payload.build.architecture.tool("strip"), "--strip-debug", "-D", "--remove-section=.comment", *archives)
    tree = FileTree(settings.mtime)
    for file in root.rglob("*"):
        if file.is_file():
            tree.add_file(str(file.relative_to(root)), file)
    for path, content in tree.files().items():
        if path.endswith(".cmake") and payload.build.mentions_own_path(content):
            raise PackagingError(f"/{path} refers to the build directory, which users do not have")
    depends = ["libc6-dev", *(name for name in payload.library_packages if name not in BINARY_ONLY_PACKAGES)]
    return _finish("libcordwood-dev", tree, depends, payload, settings)


def _finish(name: str, tree: FileTree, depends: list[str], payload: Payload, settings: Settings) -> Path:
    """Adds the documentation and control files that every package has, and builds the package."""
    version, architecture = payload.build.version, payload.build.architecture.debian
    author = settings.maintainer if "<" in settings.maintainer else f"{settings.maintainer} <>"
    changelog = (
        f"cordwood ({version}) unstable; urgency=medium\n\n  * Cordwood {version}.\n\n"
        f" -- {author}  {formatdate(settings.mtime).replace('-0000', '+0000')}\n"
    )
    tree.add_file(f"usr/share/doc/{name}/changelog.gz", _gzip(changelog.encode()))
    tree.add_file(f"usr/share/doc/{name}/copyright", FILES / "copyright")

    files = tree.files()
    conffiles = [path for path in files if path.startswith("etc/")]
    sums = [f"{hashlib.md5(data).hexdigest()}  {path}\n" for path, data in files.items() if path not in conffiles]
    control = Template((FILES / f"{name}.control").read_text()).substitute(
        version=version,
        architecture=architecture,
        maintainer=settings.maintainer,
        installed_size=sum(len(entry.content) // 1024 + 1 for entry in tree.entries.values()),
        depends=", ".join(depends),
        static_built_using=", ".join(payload.static_sources),
    )
    tree.add_file("DEBIAN/control", control)
    tree.add_file("DEBIAN/md5sums", "".join(sums))
    if conffiles:
        tree.add_file("DEBIAN/conffiles", "".join(f"/{path}\n" for path in conffiles))
    for script in ("postinst", "prerm", "postrm"):
        if (FILES / f"{name}.{script}").exists():
            tree.add_file(f"DEBIAN/{script}", FILES / f"{name}.{script}", 0o755)

    stage = payload.scratch / f"{name}.stage"
    tree.write_to(stage)
    package = settings.out / f"{name}_{version}_{architecture}.deb"
    # One thread, because xz's output depends on how the input is divided among threads.
    compression = ["-Zgzip", "-z1"] if settings.development else ["-Zxz", "--threads-max=1"]
    environment = {**os.environ, "SOURCE_DATE_EPOCH": str(settings.mtime)}
    run("dpkg-deb", "--root-owner-group", *compression, "--build", stage, package, env=environment)
    return package


def _gzip(data: bytes) -> bytes:
    return gzip.compress(data, 9, mtime=0)
