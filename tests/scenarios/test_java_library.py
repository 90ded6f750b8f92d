"""The Java library: its tests in java/src/test, the guide's examples, and what only another process can observe."""

import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import zipfile
from pathlib import Path

import harness
import live_files
import probes
import pytest
from package_testing import MACHINE, ROOT, VERSION, documented_commands, output_of
from processes import processes_using

PAGE = (ROOT / "docs/guide/testing-java.md").read_text()
# Each example starts with a comment that names its file.
EXAMPLES = {name: code for code, name in re.findall(r"```java\n(// (\S+)\n.*?)```", PAGE, re.DOTALL)}
JUNIT_LIBS = Path(os.environ.get("CORDWOOD_JUNIT_LIBS", ROOT / "build/tools/junit"))
OLDEST_JUNIT, JUNIT_5, JUNIT_6 = "1.10", "1.14", "6"  # Versions of the platform; Jupiter's are 5.10, 5.14 and 6.
FAST_START = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
# None of this may affect the library. Nothing listens on port 1.
ODD_PROPERTIES = ["-Dfile.encoding=US-ASCII", "-Duser.language=tr", "-Duser.country=TR"]
ODD_PROPERTIES += ["-Dhttp.proxyHost=127.0.0.1", "-Dhttp.proxyPort=1", "-Dhttp.nonProxyHosts="]
ODD_VARIABLES = {"KAFKA_NUM_PARTITIONS": "7", "LC_ALL": "C"}


def junit(version):
    (path,) = JUNIT_LIBS.glob(f"junit-platform-console-standalone-{version}.*.jar")
    return path


def clients():
    libs = Path(harness.kafka_libs())
    return [*libs.glob("kafka-clients-*.jar"), *libs.glob("slf4j-*.jar")]


def class_path(*entries):
    return os.pathsep.join(map(str, entries))


@pytest.fixture(scope="module")
def jar(tmp_path_factory):
    """The jar with the binary under test, in a folder named dist."""
    directory = tmp_path_factory.mktemp("jar")
    output_of("strip", "-o", directory / "stripped", harness.binary())
    output_of(sys.executable, ROOT / "packaging/jar.py", f"--binary={directory}/stripped", f"--out={directory}/dist")
    yield directory / f"dist/cordwood-{VERSION}.jar"
    shutil.rmtree(directory)


@pytest.fixture(scope="module")
def classes(jar, tmp_path_factory):
    """The compiled tests and examples."""
    directory = tmp_path_factory.mktemp("classes")
    for name, code in EXAMPLES.items():
        (directory / name).write_text(code)
    sources = [*directory.glob("*.java"), *(ROOT / "java/src/test").rglob("*.java")]
    options = ["-proc:none", "-cp", class_path(jar, junit(OLDEST_JUNIT), *clients()), "-d", directory]
    output_of("javac", *(f"-J{option}" for option in FAST_START), *options, *sources)
    return directory


@pytest.fixture(autouse=True)
def temporary(tmp_path, wait_until):
    """The java.io.tmpdir of every JVM. Each test fails if it leaves a file there, or a process."""
    directory = tmp_path / "it's $tmp"
    directory.mkdir()
    yield directory
    wait_until(lambda: not processes_using(tmp_path), "the processes to exit")
    assert os.listdir(directory) == []


@pytest.fixture
def java(jar, classes, temporary, tmp_path, monkeypatch):
    """java(*arguments, libraries=()): a command line with the jar and the compiled tests on the class path."""
    # Every process of the library inherits this variable, so processes_using() finds it.
    monkeypatch.setenv("STARTED_BY_TEST", f"{tmp_path}/")
    for name, value in ODD_VARIABLES.items():
        monkeypatch.setenv(name, value)

    def command(*arguments, libraries=()):
        options = [*FAST_START, *ODD_PROPERTIES, *harness.QUIET, f"-Djava.io.tmpdir={temporary}"]
        return ["java", *options, "-cp", class_path(jar, classes, *libraries), *arguments]

    return command


def run_junit(java, version, *classes):
    """Returns the number of tests, which must all pass."""
    arguments = ["execute", "--disable-banner", "--details=summary", "--include-classname=.*"]
    arguments.append(f"--config=junit.jupiter.execution.timeout.default={harness.TIMEOUT_SECONDS:.0f}s")
    arguments += [f"--select-class={name}" for name in classes]
    command = java("org.junit.platform.console.ConsoleLauncher", *arguments, libraries=[junit(version), *clients()])
    return int(re.search(r"(\d+) tests successful", output_of(*command))[1])


@pytest.mark.parametrize("name", ["JsonTest", "BrokerTest", "ControlTest"])
def test_the_library(java, name):
    source = (ROOT / f"java/src/test/java/io/cordwood/{name}.java").read_text()
    assert run_junit(java, JUNIT_6, f"io.cordwood.{name}") == source.count("@Test\n")


@pytest.mark.parametrize("version", [OLDEST_JUNIT, JUNIT_5, JUNIT_6])
def test_the_extension(java, version):
    assert run_junit(java, version, "io.cordwood.ExtensionTest") == 5


def test_the_documented_examples(java):
    assert set(EXAMPLES) == {"DuplicateTest.java", "SharedBrokerTest.java", "Example.java"}
    assert len(EXAMPLES) == PAGE.count("```java")
    assert run_junit(java, JUNIT_5, "DuplicateTest", "SharedBrokerTest") == 3
    assert "clients connect to 127.0.0.1:" in output_of(*java("Example"))


def start(command):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    # A background job's children would ignore SIGINT.
    return subprocess.Popen(["env", "--default-signal=INT", *command], start_new_session=True, **pipes)


def test_nothing_remains_however_the_jvm_ends(java, temporary):
    """The JVMs share the temporary directory, and unpack their binaries at the same time."""
    endings = [
        (lambda jvm: jvm.stdin.close(), 0),
        (lambda jvm: os.killpg(jvm.pid, signal.SIGINT), 130),
        (lambda jvm: jvm.kill(), -signal.SIGKILL),
        (lambda jvm: os.killpg(jvm.pid, signal.SIGKILL), -signal.SIGKILL),
    ]
    jvms = [start(java("io.cordwood.Ending")) for _ in endings]
    try:
        assert [jvm.stdout.readline() for jvm in jvms] == ["started\n"] * len(jvms)
        assert len(live_files.paths(temporary, "*/cordwood")) == len(jvms)
        for jvm, (end, code) in zip(jvms, endings, strict=True):
            end(jvm)
            assert jvm.stdout.read() == ("closed in the hook\n" if code >= 0 else "")
            assert jvm.wait() == code
    finally:
        for jvm in jvms:
            with jvm:
                jvm.kill()


def test_nothing_remains_of_a_start_that_the_jvm_did_not_survive(java, tmp_path, temporary, wait_until):
    """This binary stands for a broker that does not watch its parent yet."""
    binary = tmp_path / "slow"
    binary.write_text('#!/bin/sh\ntouch "$TMPDIR/running"\nexec sleep 3600\n')
    binary.chmod(0o755)
    with start(java("io.cordwood.Ending", binary)) as jvm:
        try:
            wait_until(lambda: live_files.paths(temporary, "*/*/running"), "the binary to run")
        finally:
            os.killpg(jvm.pid, signal.SIGKILL)


def error_of(command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=harness.TIMEOUT_SECONDS, check=False)
    assert done.returncode == 1, done
    return re.search(r"io.cordwood.CordwoodException: (.*)", done.stderr)[1]


OTHER_MACHINE, OTHER_LOADER = {
    "x86_64": ("aarch64", "/lib/ld-linux-aarch64.so.1"),
    "aarch64": ("x86_64", "/lib64/ld-linux-x86-64.so.2"),
}[MACHINE]


@pytest.mark.parametrize(
    ("option", "message"),
    [
        ("-Dos.name=Mac OS X", "runs only on Linux, not on Mac OS X"),
        ("-Dos.arch=riscv64", "runs only on x86-64 and arm64, not on riscv64"),
        (f"-Dos.arch={OTHER_MACHINE}", f"this jar has no binary for {OTHER_MACHINE}"),
        ("-Djava.io.tmpdir=/no/such/directory", "/no/such/directory (java.io.tmpdir): No such file or directory"),
        ("-Djava.io.tmpdir=/\u00e9", "(java.io.tmpdir); use a UTF-8 locale"),
    ],
)
def test_an_unsupported_platform_is_named(java, option, message):
    assert message in error_of(java(option, "Example"))


def test_advice_about_tmpdir_names_the_property(java, tmp_path):
    directory = tmp_path / "a,b"
    directory.mkdir()
    error = error_of(java(f"-Djava.io.tmpdir={directory}", "Example"))
    assert "comma" in error
    assert "java.io.tmpdir takes the place of TMPDIR" in error


def test_a_system_without_glibc_is_named(java, tmp_path):
    """Like Alpine, this machine lacks the loader that the other architecture's binary needs."""
    harness.skip_if(os.path.exists(OTHER_LOADER) and f"this machine has {OTHER_LOADER}")
    binary = tmp_path / f"more/io/cordwood/linux-{OTHER_MACHINE}/cordwood"
    binary.parent.mkdir(parents=True)
    binary.touch()
    error = error_of(java(f"-Dos.arch={OTHER_MACHINE}", "Example", libraries=[tmp_path / "more"]))
    assert error.startswith(f"{OTHER_LOADER} does not exist. Cordwood needs glibc")


def test_a_noexec_directory_is_named(java, temporary):
    unshare = ["unshare", "--map-root-user", "--mount"]
    harness.skip_if(probes.why_no_namespaces(*unshare))
    mount = ["sh", "-c", 'mount -t tmpfs -o noexec tmpfs "$0" && exec "$@"', temporary]
    assert "mounted noexec" in error_of([*unshare, *mount, *java("Example")])


def test_the_jar_is_a_module_for_java_11(jar):
    with zipfile.ZipFile(jar) as archive:
        assert b"Automatic-Module-Name: io.cordwood\r\n" in archive.read("META-INF/MANIFEST.MF")
        assert {archive.read(name)[7] for name in archive.namelist() if name.endswith(".class")} == {55}
        assert archive.getinfo(f"io/cordwood/linux-{MACHINE}/cordwood").compress_type == zipfile.ZIP_STORED


@pytest.mark.long
def test_the_documented_command_installs_it(jar, tmp_path):
    command = shlex.split(documented_commands("Java library")[0].replace("\\\n", ""))
    output_of(*command, "-q", "-B", f"-Dmaven.repo.local={tmp_path}/repository", cwd=jar.parent.parent)
    installed = tmp_path / f"repository/io/cordwood/cordwood/{VERSION}"
    for file in jar.parent.iterdir():
        assert (installed / file.name).read_bytes() == file.read_bytes()
    assert re.findall("<scope>(.*)</scope>", (installed / f"cordwood-{VERSION}.pom").read_text()) == ["provided"]
    assert f"io.cordwood:cordwood:{VERSION}" in PAGE
