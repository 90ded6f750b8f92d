"""The tarballs, the Debian packages, the wheel and the jar. `./dev test packages` runs the long tests on dist/."""

import contextlib
import gzip
import os
import re
import shlex
import shutil
import socket
import subprocess
import zipfile

import harness
import probes
import pytest
from chroots import ROOT, Chroot, debian_root, stop
from package_testing import (
    BASE_NAME,
    DEBIAN_MACHINE,
    DIST,
    MACHINE,
    RELEASE_TREE,
    SOURCES,
    VERSION,
    check_round_trip,
    consume,
    documented_commands,
    members_of,
    needs_root,
    output_of,
    package_command,
    packages_from,
    unpack,
)

DEB = f"cordwood_{VERSION}_{DEBIAN_MACHINE}.deb"
DEV_DEB = f"libcordwood-dev_{VERSION}_{DEBIAN_MACHINE}.deb"
UNIT = "lib/systemd/system/cordwood.service"
JAR = f"cordwood-{VERSION}.jar"
JAVA_PROGRAM = """class Start {
  public static void main(String[] arguments) {
    try (var broker = io.cordwood.CordwoodBroker.builder().start()) {
      System.out.println(broker.version());
    }
  }
}
"""


@pytest.fixture(scope="module", params=SOURCES)
def packages(request, tmp_path_factory):
    harness.skip_if(probes.why_no_programs("dpkg-deb", "dpkg-query"))
    return packages_from(request.param, tmp_path_factory.mktemp("packages"), "tarball", "deb", "jar")


@pytest.fixture(scope="module")
def tarball(packages, tmp_path_factory):
    """The directory into which the tarball and its debug symbols unpack."""
    directory = unpack(packages / f"{BASE_NAME}.tar.gz", tmp_path_factory.mktemp("tarball"))
    return unpack(packages / f"{BASE_NAME}-debug.tar.gz", directory) / BASE_NAME


@pytest.fixture(scope="module")
def deb(packages, tmp_path_factory):
    """The files of the cordwood package, with its control files in DEBIAN."""
    directory = tmp_path_factory.mktemp("deb") / "root"
    output_of("dpkg-deb", "--raw-extract", packages / DEB, directory)
    return directory


def unit_setting(root, name):
    return re.search(rf"^{name}=(.*)$", (root / UNIT).read_text(), re.MULTILINE)[1]


def system_calls_in(names):
    """Expands systemd's groups, such as @system-service."""
    calls = set()
    for name in names:
        if name.startswith("@"):
            lines = output_of("systemd-analyze", "syscall-filter", name).splitlines()[1:]
            calls |= system_calls_in(line.strip() for line in lines if line.strip() and "#" not in line)
        else:
            calls.add(name)
    return calls


def test_checksums_cover_every_package(packages):
    checked = output_of("sha256sum", "--check", "SHA256SUMS", cwd=packages)
    assert set(re.findall(r"(.*): OK", checked)) == set(os.listdir(packages)) - {"SHA256SUMS"}


def test_tarball_has_one_stripped_binary_that_root_owns(packages, tarball):
    members = members_of(packages / f"{BASE_NAME}.tar.gz")
    modes = {name.removeprefix(BASE_NAME): member.mode for name, member in members.items()}
    assert modes == {"": 0o755, "/cordwood": 0o755, "/LICENSE": 0o644, "/THIRD-PARTY-NOTICES.txt": 0o644}
    assert {(member.uid, member.gid) for member in members.values()} == {(0, 0)}
    assert output_of(tarball / "cordwood", "--version").startswith(f"cordwood {VERSION}")
    sections = output_of("readelf", "--wide", "--sections", "--debug-dump=no-follow-links", tarball / "cordwood")
    assert ".symtab" not in sections and ".debug_info" not in sections


def test_debug_symbols_are_found_beside_the_binary(tarball):
    address = re.search(r"^(\w+) [Tt] main$", output_of("nm", tarball / "cordwood.debug"), re.MULTILINE)[1]
    assert output_of("addr2line", "--functions", "-e", tarball / "cordwood", address).split()[0] == "main"


def test_notices_name_the_code_in_the_binary(tarball):
    notices = (tarball / "THIRD-PARTY-NOTICES.txt").read_text()
    contents = notices.partition("=====")[0]
    libraries = ("boost", "cjose", "fmt", "jansson", "protobuf", "re2", "ssl", "stdc++", "xxhash")
    for name in (*libraries, "libdeflate", "lz4", "snappy", "zlib", "zstd", "Apache-2.0"):
        assert name in contents
    assert "gtest" not in contents and "Boost Software License" in notices
    has_page = "CORDWOOD_PAGE:BOOL=ON" in (RELEASE_TREE / "CMakeCache.txt").read_text()
    assert not has_page or ("svelte" in contents and "uplot" in contents and "typescript" not in contents)


def test_jar_has_the_binaries_and_notices_of_the_tarballs(packages, tmp_path):
    with zipfile.ZipFile(packages / JAR) as jar:
        platforms = re.findall(r"^io/cordwood/(linux-\w+)/cordwood$", "\n".join(jar.namelist()), re.MULTILINE)
        assert f"linux-{MACHINE}" in platforms
        for platform in platforms:
            name = f"cordwood-{VERSION}-{platform}"
            tarball = unpack(packages / f"{name}.tar.gz", tmp_path) / name
            for folder, file in (("io/cordwood", "cordwood"), ("META-INF", "THIRD-PARTY-NOTICES.txt")):
                assert jar.read(f"{folder}/{platform}/{file}") == (tarball / file).read_bytes()
        assert jar.read("META-INF/LICENSE") == (ROOT / "LICENSE").read_bytes()
    assert f"<version>{VERSION}</version>" in (packages / f"cordwood-{VERSION}.pom").read_text()
    with zipfile.ZipFile(packages / f"cordwood-{VERSION}-sources.jar") as sources:
        assert "io/cordwood/CordwoodBroker.java" in sources.namelist()


def test_jar_starts_a_broker_without_another_library(packages, tmp_path):
    (tmp_path / "Start.java").write_text(JAVA_PROGRAM)
    assert output_of("java", "-cp", packages / JAR, tmp_path / "Start.java").startswith(VERSION)


def test_binary_that_is_unfit_for_users_is_rejected(tmp_path):
    shutil.copy("/bin/bash", tmp_path / "cordwood")
    (tmp_path / "CMakeCache.txt").write_text(f"CMAKE_PROJECT_VERSION:STATIC={VERSION}\n")
    done = subprocess.run(package_command(tmp_path / "out", tree=tmp_path), capture_output=True, text=True)
    assert done.returncode == 1
    assert "other than glibc (libtinfo.so.6) and lacks the inspector's page" in done.stderr
    if os.confstr("CS_GNU_LIBC_VERSION") == "glibc 2.36":
        assert "does not run on glibc 2.34 (avoid arc4random@GLIBC_2.36" in done.stderr
    assert not (tmp_path / "out").exists()


def test_directory_that_is_no_build_tree_is_rejected(tmp_path):
    done = subprocess.run(package_command(tmp_path / "out", tree=tmp_path), capture_output=True, text=True)
    assert (done.returncode, done.stderr.count("\n")) == (1, 1) and "run ./dev build" in done.stderr


def test_deb_has_the_commands_without_taking_kafkas_names(deb, tarball):
    assert os.listdir(deb / "usr/bin") == ["cordwood"]
    assert (deb / "usr/bin/cordwood").read_bytes() == (tarball / "cordwood").read_bytes()
    for name in ("kafka-topics", "kafka-console-consumer.sh"):
        assert (deb / "usr/lib/cordwood/bin" / name).samefile(deb / "usr/bin/cordwood")
    for page in ("cordwood", "cordwood-broker", "cordwood-topics", "cordwood-verify"):
        assert b".SH NAME" in gzip.decompress((deb / f"usr/share/man/man1/{page}.1.gz").read_bytes())
    script = f"source {deb}/usr/share/bash-completion/completions/cordwood; COMP_WORDS=(cordwood topi) COMP_CWORD=1"
    assert output_of("bash", "-c", script + '; _cordwood; echo "${COMPREPLY[@]}"') == "topics\n"
    assert (deb / "usr/share/zsh/vendor-completions/_cordwood").read_text().startswith("#compdef cordwood")
    assert "complete -c cordwood" in (deb / "usr/share/fish/vendor_completions.d/cordwood.fish").read_text()


def test_deb_owns_its_configuration_but_not_the_data(deb):
    assert "/etc/cordwood/server.properties" in (deb / "DEBIAN/conffiles").read_text().split()
    assert not (deb / "var").exists()
    output_of("md5sum", "--check", "--quiet", "DEBIAN/md5sums", cwd=deb)


def test_deb_hides_its_configuration_from_other_users(deb):
    assert (deb / "etc/cordwood/server.properties").stat().st_mode & 0o777 == 0o640


def test_deb_names_the_versions_of_the_code_in_the_binary(packages, tarball):
    sources = dict(re.findall(r"(\S+) \(= (\S+)\)", output_of("dpkg-deb", "-f", packages / DEB, "Static-Built-Using")))
    assert {"libzstd", "zlib", "glibc"} <= set(sources)
    assert f"OpenSSL {sources['openssl'].partition('-')[0]}\n" in output_of(tarball / "cordwood", "--version")


def test_dev_package_has_the_library_and_its_dependencies(packages):
    listing = output_of("dpkg-deb", "--contents", packages / DEV_DEB)
    assert {line.split()[1] for line in listing.splitlines()} == {"root/root"}
    for path in ("cmake/cordwood/cordwoodConfig.cmake", "libcordwood_storage.a", "include/cordwood/base/result.h"):
        assert path in listing
    assert "usr/bin" not in listing
    depends = set(output_of("dpkg-deb", "--field", packages / DEV_DEB, "Depends").strip().split(", "))
    # The archives need the version of Boost with which they were compiled.
    (boost,) = re.findall(r"libboost([\d.]+)-dev", " ".join(depends))
    assert {f"libboost-json{boost}-dev", "libfmt-dev", "libssl-dev", "libzstd-dev"} <= depends
    assert {"libcjose-dev", "libdeflate-dev", "libjansson-dev"} <= depends
    assert not {"libgtest-dev", "libjemalloc-dev", "libprotobuf-dev"} & depends


def test_systemd_accepts_the_unit_and_rates_it_as_hardened(deb, tmp_path):
    harness.skip_if(probes.why_no_programs("systemd-analyze"))
    unit = tmp_path / "cordwood.service"
    unit.write_text((deb / UNIT).read_text().replace("=/usr/bin/", f"={deb}/usr/bin/"))
    verified = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True)
    assert verified.returncode == 0 and "cordwood.service" not in verified.stderr, verified.stderr
    output_of("systemd-analyze", "security", "--offline=yes", "--threshold=25", unit)


def test_unit_allows_the_system_calls_that_the_broker_makes(deb, tmp_path, cordwood, release_binary):
    """Traces a start, requests with a host name, a roll, a deletion and a stop."""
    harness.skip_if(probes.why_no_programs("strace", "systemd-analyze", "kcat") or probes.why_no_ptrace())
    trace = tmp_path / "trace"
    command = ["strace", "-f", "-qq", "-o", trace, deb / "usr/bin/cordwood", "broker", "--data-dir", tmp_path / "data"]
    for setting in ("listeners=PLAINTEXT://localhost:0", "cordwood.inspector.listener=127.0.0.1:0"):
        command += ["--override", setting]
    broker = harness.Process(tmp_path / "broker.log")
    try:
        ready = broker.launch(command, r"ready.*?://([\w.]+:\d+).*\n")
        topic = ["--bootstrap-server", ready[1], "--topic", "orders"]
        cordwood("topics", *topic, "--create", "--config", "segment.bytes=1048576", "--config", "flush.messages=1")
        cordwood("console-producer", *topic, input=("x" * 100_000 + "\n") * 15)
        assert output_of("kcat", "-C", "-q", "-e", "-b", ready[1], "-t", "orders").count("\n") == 15
        cordwood("topics", *topic, "--delete")
    finally:
        stop(broker.process)  # The signal must go to the broker, not to strace.
        assert broker.wait_for_exit() == 0, broker.tail()
    made = set(re.findall(r"^\d+ +(\w+)\(", trace.read_text(), re.MULTILINE))
    made = {"cachestat" if name == "syscall_0x1c3" else name for name in made}  # strace 6.1 knows only its number.
    assert {"sendfile", "fsync"} <= made
    # Whether the broker calls these two depends on the kernel and the file system.
    made |= {"cachestat", "mincore"}
    assert made - system_calls_in(unit_setting(deb, "SystemCallFilter").split()) == set()


@pytest.mark.long
def test_packages_are_reproducible(tmp_path):
    for name, umask in (("first", 0o022), ("second", 0o077)):
        command = package_command(tmp_path / name)
        output_of(*command, "--development", umask=umask, env={**os.environ, "SOURCE_DATE_EPOCH": "1700000000"})
    assert (tmp_path / "first/SHA256SUMS").read_text() == (tmp_path / "second/SHA256SUMS").read_text()
    assert {member.mtime for member in members_of(tmp_path / f"first/{BASE_NAME}.tar.gz").values()} == {1700000000}


@pytest.mark.long
def test_dist_has_no_path_of_this_machine():
    for package in (DIST / name for name in (DIST / "SHA256SUMS").read_text().split()[1::2]):
        if package.suffix in (".whl", ".jar"):
            with zipfile.ZipFile(package) as wheel:
                content = b"".join(wheel.read(name) for name in wheel.namelist())
        elif package.suffix == ".deb":
            content = subprocess.check_output(["dpkg-deb", "--fsys-tarfile", package])
        else:
            content = gzip.decompress(package.read_bytes()) if package.suffix == ".gz" else package.read_bytes()
        assert content.find(os.fsencode(ROOT)) == -1, package.name


@pytest.mark.long
def test_documented_glibc_version_is_sufficient(tmp_path):
    documented = int(re.search(r"glibc 2\.(\d+) or later", (ROOT / "docs/guide/installing.md").read_text())[1])
    archives = list(DIST.glob("cordwood-*-linux-*64.tar.gz"))
    assert archives
    for archive in archives:
        binary = unpack(archive, tmp_path) / archive.name.removesuffix(".tar.gz") / "cordwood"
        needed = re.findall(r"GLIBC_2\.(\d+)", output_of("readelf", "--version-info", binary))
        assert max(map(int, needed)) <= documented
    assert all(f"manylinux_2_{documented}_" in wheel.name for wheel in DIST.glob("*.whl"))


@pytest.fixture
def debian(tmp_path):
    """A fresh Debian 12 without a compiler or a network. Its working directory has dist/, as a checkout would."""
    root = tmp_path / "debian"
    root.mkdir()
    with Chroot(root, template=debian_root(), mounts={"/root/dist": DIST}, workdir="/root") as chroot:
        (chroot.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        assert chroot.run("sh", "-c", "command -v cc || command -v g++ || command -v java", check=False).stdout == ""
        yield chroot


def run_documented(chroot, heading, block=0):
    commands = documented_commands(heading)[block].replace("x86_64", MACHINE).replace("amd64", DEBIAN_MACHINE)
    # The commands run as root, and the answer to each question is yes.
    return chroot.run("bash", "-ec", 'sudo() { "$@"; }\n' + commands, input="y\n").stdout


def permissions(chroot):
    return chroot.run("stat", "--printf=%U:%G %a", "/etc/cordwood/server.properties").stdout


@contextlib.contextmanager
def running(chroot, command, wait_until, **identity):
    """Runs a broker, and checks that it stops cleanly."""
    before = len(chroot.output())
    broker = chroot.start(*command, **identity)
    wait_until(lambda: "ready in" in chroot.output()[before:] or broker.poll() is not None, "the broker")
    assert broker.poll() is None, chroot.output()
    yield
    assert stop(broker) == 0, chroot.output()


@contextlib.contextmanager
def running_service(chroot, wait_until):
    """Runs the unit's command as the unit's user, and checks the notifications that systemd would get."""
    user = ":".join(chroot.run("getent", "passwd", unit_setting(chroot.root, "User")).stdout.split(":")[2:4])
    path = chroot.root / "run/notify"
    path.unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
        with contextlib.chdir(path.parent):
            notifications.bind(path.name)  # The absolute path can be too long for a socket.
        notifications.settimeout(harness.TIMEOUT_SECONDS)
        path.chmod(0o666)
        command = shlex.split(unit_setting(chroot.root, "ExecStart"))
        with running(chroot, command, wait_until, user=user, env={"NOTIFY_SOCKET": "/run/notify"}):
            assert b"READY=1" in notifications.recv(4096).split()
            chroot.run("cordwood", "health", "/etc/cordwood/server.properties")
            yield
        assert b"STOPPING=1" in notifications.recv(4096).split()


@pytest.mark.long
@needs_root
def test_tarball_serves_in_a_bare_debian(debian, wait_until):
    assert f"{BASE_NAME}.tar.gz: OK" in run_documented(debian, "Build the packages", block=1)
    assert f"cordwood {VERSION}" in run_documented(debian, "Tarball")
    run_documented(debian, "Tarball", block=1)
    with running(debian, ["cordwood"], wait_until):
        check_round_trip(debian)
        assert "orders" in debian.run("kafka-topics.sh", "--bootstrap-server", "localhost:9092", "--list").stdout
        fetch = "import urllib.request as r; print(r.urlopen('http://127.0.0.1:9192/').read())"
        assert "/assets/" in debian.run("python3", "-c", fetch).stdout, "the inspector's page is missing"


@pytest.mark.long
@needs_root
def test_deb_serves_in_a_bare_debian_and_never_removes_data(debian, wait_until, fingerprint):
    root = debian.root
    configuration, data = root / "etc/cordwood/server.properties", root / "var/lib/cordwood"
    enabled = root / "etc/systemd/system/multi-user.target.wants/cordwood.service"
    run_documented(debian, "Debian package")
    assert enabled.is_symlink() and data.stat().st_uid != 0 and data.stat().st_mode & 0o777 == 0o750
    assert permissions(debian) == "root:cordwood 640"
    with running_service(debian, wait_until):
        check_round_trip(debian)
        assert "orders" in debian.run("bash", "-lc", "kafka-topics --bootstrap-server localhost:9092 --list").stdout
    # How full this machine's disk is does not matter here.
    assert [line for line in debian.output().splitlines() if "WARN" in line and "file system's" not in line] == []
    stored = fingerprint(data)

    # An installed Kafka keeps its names.
    (root / "usr/bin/kafka-topics").symlink_to("true")
    assert debian.run("bash", "-lc", "command -v kafka-topics").stdout == "/usr/bin/kafka-topics\n"

    # An upgrade keeps the administrator's settings, and does not enable a disabled service.
    configuration.write_text(configuration.read_text() + "num.partitions=2\n")
    enabled.unlink()
    os.chown(configuration, 0, 0)  # As earlier releases installed it.
    configuration.chmod(0o644)
    debian.run("dpkg", "--install", f"dist/{DEB}")
    assert "num.partitions=2" in configuration.read_text() and not enabled.is_symlink()
    assert permissions(debian) == "root:cordwood 640"
    debian.run("dpkg-statoverride", "--update", "--add", "root", "root", "644", "/etc/cordwood/server.properties")
    debian.run("dpkg", "--install", f"dist/{DEB}")
    assert permissions(debian) == "root:root 644"

    debian.run("apt", "remove", "-y", "cordwood")
    assert configuration.exists() and not (root / "usr/bin/cordwood").exists()
    debian.run("apt", "purge", "-y", "cordwood")
    assert not configuration.parent.exists() and fingerprint(data) == stored

    run_documented(debian, "Debian package")
    with running_service(debian, wait_until):
        assert consume(debian) == ["first", "second"]


@pytest.mark.long
@needs_root
def test_wheel_serves_in_a_bare_debian(debian, wait_until):
    run_documented(debian, "Python wheel")
    program = """if True:
        import cordwood, signal
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        with cordwood.Broker(topics={"orders": 3}) as broker:
            print("ready in Python at", broker.bootstrap_servers, flush=True)
            signal.sigwait([signal.SIGTERM])
    """
    with running(debian, [".venv/bin/python", "-c", program], wait_until):
        address = wait_until(lambda: re.search(r"Python at (\S+)\n", debian.output()), "the address")[1]
        check_round_trip(debian, [".venv/bin/cordwood"], address)
    assert "cordwood" not in debian.run("sh", "-c", "cat /proc/[0-9]*/comm").stdout


@pytest.mark.long
def test_program_builds_against_the_dev_package(tmp_path):
    output_of("dpkg-deb", "--extract", DIST / DEV_DEB, tmp_path / "root")
    output_of(
        "cmake", "-GNinja", "-S", ROOT / "examples/embed", "-B", tmp_path, f"-DCMAKE_PREFIX_PATH={tmp_path}/root/usr"
    )
    output_of("ninja", "-C", tmp_path, "one_log")
    assert "hello" in output_of(tmp_path / "one_log", tmp_path / "greetings-0", "hello")
    output_of("apt-get", "install", "--simulate", DIST / DEV_DEB)


@pytest.mark.long
@needs_root
@pytest.mark.skipif(MACHINE == "aarch64", reason="the other tests run this tarball without an emulator")
def test_arm64_tarball_serves_under_qemu_and_x86_64_reads_its_data(debian, wait_until):
    harness.skip_if(probes.why_no_programs("qemu-aarch64"))
    emulator = shutil.which("qemu-aarch64")
    shutil.copy(emulator, debian.root / "usr/local/bin")
    for library in re.findall(r"=> (/\S+)", output_of("ldd", emulator)):
        if not (debian.root / library[1:]).exists():
            shutil.copy(library, debian.root / library[1:])
    for library in ("ld-linux-aarch64.so.1", "libc.so.6", "libm.so.6"):
        output_of("install", "-D", f"/usr/aarch64-linux-gnu/lib/{library}", debian.root / "glibc/lib" / library)
    name = f"cordwood-{VERSION}-linux-aarch64"
    debian.run("tar", "-xf", f"dist/{name}.tar.gz")
    arm64 = ["qemu-aarch64", "-L", "/glibc", f"{name}/cordwood"]
    with running(debian, arm64, wait_until):
        check_round_trip(debian, arm64)
    run_documented(debian, "Tarball")
    notices = [(debian.root / "root" / folder / "THIRD-PARTY-NOTICES.txt").read_text() for folder in (name, BASE_NAME)]
    assert notices[0].partition("=====")[0] == notices[1].partition("=====")[0]
    debian.run("cordwood", "verify", "cordwood-data")
    with running(debian, ["cordwood"], wait_until):
        assert consume(debian) == ["first", "second"]
