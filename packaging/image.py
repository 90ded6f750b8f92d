"""Builds the container image without a container engine: its root file system, and an archive that engines load."""

import gzip
import hashlib
import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import containerfile
import dpkg
import elf
import notices
from common import PACKAGING, SOURCE, Architecture, PackagingError, run
from file_tree import FileTree
from payload import Payload, Settings

FILES = PACKAGING / "container"
# The user of the apache/kafka image, so that volumes pass between the two images.
UID = 1000
# Health checks and init containers written for apache/kafka use bash and the commands of Alpine's BusyBox.
PACKAGES = ["bash", "busybox", "ca-certificates", "coreutils", "libc-bin", "libc6", "libtinfo6", "netcat-traditional"]
PROGRAMS = ["bash", "busybox", "getent", "nc.traditional", "nohup", "printenv"]
# Start scripts written for apache/kafka call these by name.
START_SCRIPTS = ["bash-config", "configure", "configureDefaults", "launch", "run"]
# The files in /opt/kafka/config, which such scripts edit in place. Kafka 3 has its server.properties in kraft/.
SAMPLES = {
    "consumer.properties": "client.properties",
    "kraft/server.properties": "server.properties",
    "producer.properties": "client.properties",
    "server.properties": "server.properties",
}
# ssl.principal.mapping.rules needs it to change the case of a name that is not ASCII.
LOCALE = "usr/lib/locale/C.utf8/LC_CTYPE"
# Group root can write here too, because OpenShift runs a container as an arbitrary user in that group.
WRITABLE_DIRECTORIES = [
    "etc/kafka",
    "etc/kafka/secrets",
    "home/appuser",
    "mnt/shared/config",
    "opt/kafka",
    "opt/kafka/config",
    "opt/kafka/config/kraft",
    "var/lib/kafka",
    "var/lib/kafka/data",
]
OCI = "application/vnd.oci.image"


def build_rootfs(payload: Payload, settings: Settings) -> list[Path]:
    """Writes the root file system alone. The Containerfile unpacks it."""
    path = settings.out / f"{payload.base_name}-rootfs.tar.gz"
    path.write_bytes(root_file_system(payload, settings).to_tar_gz(settings.gzip_level))
    return [path]


def build_image(payload: Payload, settings: Settings) -> list[Path]:
    """Writes an OCI image layout. It also has the manifest.json that older versions of `docker load` need."""
    archive = FileTree(settings.mtime)

    def add_blob(media_type: str, data: bytes) -> dict[str, Any]:
        digest = hashlib.sha256(data).hexdigest()
        archive.add_file(f"blobs/sha256/{digest}", data)
        return {"mediaType": f"{OCI}.{media_type}", "digest": f"sha256:{digest}", "size": len(data)}

    def path_of(blob: dict[str, Any]) -> str:
        return "blobs/" + str(blob["digest"]).replace(":", "/")

    files = root_file_system(payload, settings).to_tar()
    platform = {"os": "linux", "architecture": payload.build.architecture.debian}
    created = datetime.fromtimestamp(settings.mtime, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    description = {
        **platform,
        "created": created,
        "config": containerfile.read_config(SOURCE / "Containerfile"),
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(files).hexdigest()}"]},
        "history": [{"created": created, "created_by": "packaging/package.py"}],
    }
    layer = add_blob("layer.v1.tar+gzip", gzip.compress(files, settings.gzip_level, mtime=0))
    config = add_blob("config.v1+json", _json(description))
    contents = {"schemaVersion": 2, "mediaType": f"{OCI}.manifest.v1+json", "config": config, "layers": [layer]}
    manifest = add_blob("manifest.v1+json", _json(contents))
    # With the host name, Docker and Podman give the image the same name, and never try to pull it from elsewhere.
    name = f"localhost/cordwood:{payload.build.version}"
    annotations = {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name}
    index = {"schemaVersion": 2, "manifests": [{**manifest, "platform": platform, "annotations": annotations}]}
    archive.add_file("index.json", _json(index))
    archive.add_file("oci-layout", _json({"imageLayoutVersion": "1.0.0"}))
    archive.add_file(
        "manifest.json", _json([{"Config": path_of(config), "RepoTags": [name], "Layers": [path_of(layer)]}])
    )
    path = settings.out / f"{payload.base_name}-image.tar"
    path.write_bytes(archive.to_tar())
    return [path]


def root_file_system(payload: Payload, settings: Settings) -> FileTree:
    architecture = payload.build.architecture
    debian = dpkg.root_with(architecture, PACKAGES)
    tree = FileTree(settings.mtime)
    for directory in ("dev", "proc", "run", "sys", "usr/bin", "usr/lib"):
        tree.add_directory(directory)
    tree.add_directory("tmp", 0o1777)
    for link in ("bin", "lib", "lib64"):
        tree.add_link(link, "usr/" + link.removesuffix("64"))
    for directory in WRITABLE_DIRECTORIES:
        tree.add_directory(directory, 0o775, UID)
    tree.add_file("etc/passwd", f"root:x:0:0::/:/bin/bash\nappuser:x:{UID}:{UID}::/home/appuser:/bin/bash\n")
    tree.add_file("etc/group", f"root:x:0:\nappuser:x:{UID}:\n")
    tree.add_file("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
    tree.add_file("etc/ssl/certs/ca-certificates.crt", _ca_bundle(debian))
    tree.add_file(LOCALE, debian / LOCALE)

    # Every architecture's BusyBox has the same commands, so the native one can list them.
    for command in run("busybox", "--list").split():
        tree.add_link(f"usr/bin/{command}", "busybox")
    # Debian's BusyBox lacks `nc -z`, which is a common health check.
    tree.add_link("usr/bin/nc", "nc.traditional")
    # Its shell drops variables with a hyphen or a dot in their names, such as the settings of a listener SSL-EXT.
    for shell in ("ash", "sh"):
        tree.add_link(f"usr/bin/{shell}", "bash")
    tree.add_file("usr/bin/pgrep", FILES / "pgrep.sh", 0o755)
    tree.add_link("usr/bin/pkill", "pgrep")
    programs = [payload.binary, *(_find(debian, ["bin", "usr/bin"], name) for name in PROGRAMS)]
    for program in programs:
        tree.add_file(f"usr/bin/{program.name}", program, 0o755)
    _add_libraries(tree, programs, debian, architecture)

    for name in payload.commands.kafka_names:
        tree.add_link(f"opt/kafka/bin/{name}", "../../../usr/bin/cordwood")
    tree.add_file("usr/bin/container-entrypoint", FILES / "entrypoint.sh", 0o755)
    for name in START_SCRIPTS:
        tree.add_file(f"etc/kafka/docker/{name}", FILES / f"{name}.sh", 0o755)
    for name, sample in SAMPLES.items():
        tree.add_file(f"opt/kafka/config/{name}", FILES / sample, 0o664, UID)
    # The entry point of apache/kafka, which some compose files call by name.
    tree.add_link("__cacert_entrypoint.sh", "usr/bin/container-entrypoint")

    versions = "".join(f"\n  {dpkg.source_of(debian, package)}" for package in PACKAGES)
    introduction = f"This image contains unmodified files of these Debian 12 packages:\n{versions}\n\n"
    introduction += "`apt-get source NAME=VERSION` fetches their source code. Their notices follow."
    tree.add_file("usr/share/doc/cordwood/LICENSE", SOURCE / "LICENSE")
    tree.add_file(f"usr/share/doc/cordwood/{notices.FILE_NAME}", payload.notices)
    tree.add_file(
        "usr/share/doc/cordwood/IMAGE-NOTICES.txt",
        notices.to_text(introduction, notices.of_debian_packages(PACKAGES, debian)),
    )
    return tree


def _ca_bundle(debian: Path) -> bytes:
    """Joins Mozilla's root certificates. The build machine's own bundle may hold private ones, so it is not used."""
    directory = debian / "usr/share/ca-certificates/mozilla"
    certificates = sorted(directory.glob("*.crt"))
    if not certificates:
        raise PackagingError(f"{directory} has no certificates; run: apt-get install --reinstall ca-certificates")
    return b"".join(file.read_bytes().rstrip() + b"\n" for file in certificates)


def _add_libraries(tree: FileTree, programs: list[Path], debian: Path, architecture: Architecture) -> None:
    """Adds the dynamic loader and the shared libraries that the programs need, directly or through each other."""
    directories = [f"lib/{architecture.triplet}", f"usr/lib/{architecture.triplet}"]
    pending = [Path(elf.interpreter(programs[0])).name]
    pending += [name for program in programs for name in elf.needed_libraries(program)]
    while pending:
        name = pending.pop()
        if f"usr/lib/{name}" not in tree.entries:
            library = _find(debian, directories, name)
            tree.add_file(f"usr/lib/{name}", library, 0o755)
            pending += elf.needed_libraries(library)


def _find(root: Path, directories: list[str], name: str) -> Path:
    for directory in directories:
        if (root / directory / name).is_file():
            return root / directory / name
    raise PackagingError(f"the image needs {name}, which is not in {root / directories[0]}")


def _json(value: object) -> bytes:
    return json.dumps(value, sort_keys=True).encode()
