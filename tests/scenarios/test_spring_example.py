"""examples/spring-kafka passes outside the checkout with only the built package, by the commands of its README.

Maven's local repository is build/tools/spring-repository. It keeps the downloads of other projects between runs.
"""

import contextlib
import fcntl
import os
import re
import shlex
import shutil
import sys
from pathlib import Path

import harness
import probes
import pytest
from package_testing import ROOT, output_of

pytestmark = pytest.mark.long

EXAMPLE = ROOT / "examples/spring-kafka"
README = (EXAMPLE / "README.md").read_text()
INSTALL, ON_THREADS, IN_FORKS = (shlex.split(line, comments=True) for line in re.findall(r"^mvn .*", README, re.M))
REPOSITORY = ROOT / "build/tools/spring-repository"
TEST_CLASSES = {"CancellationTest", "LostResponseTest", "ShippingTest"}
# The producer of LostResponseTest reports its retry.
EXPECTED_WARNING = re.compile(r"Got error produce response .* retrying|Received invalid metadata error in produce")


def maven(command, cwd, **variables):
    options = f"{os.environ.get('MAVEN_OPTS', '')} -Dmaven.repo.local={REPOSITORY} -XX:TieredStopAtLevel=1"
    return output_of(*command, "--batch-mode", cwd=cwd, env={**os.environ, "MAVEN_OPTS": options, **variables})


@pytest.fixture(scope="module")
def installed_package(tmp_path_factory):
    """Installs a new package and deletes it afterwards. Maven does not lock its repository, so this does."""
    harness.skip_if(probes.why_no_programs("mvn", "javac"))
    folder = tmp_path_factory.mktemp("package")
    output_of(sys.executable, ROOT / "packaging/jar.py", "--binary", harness.release_binary(), "--out", folder / "dist")
    REPOSITORY.mkdir(parents=True, exist_ok=True)
    with (REPOSITORY / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(REPOSITORY / "io/cordwood", ignore_errors=True)
        maven(INSTALL, folder)
        shutil.rmtree(folder)
        yield
        shutil.rmtree(REPOSITORY / "io/cordwood")


def copy_with_probe(project):
    shutil.copytree(EXAMPLE, project, ignore=shutil.ignore_patterns("target"))
    shutil.copy(ROOT / "tests/scenarios/java/ParallelProbe.java", project / "src/test/java")
    resources = project / "src/test/resources"
    (resources / "META-INF/services").mkdir(parents=True)
    (resources / "META-INF/services/org.junit.jupiter.api.extension.Extension").write_text("ParallelProbe\n")
    with (resources / "junit-platform.properties").open("a") as properties:
        properties.write("junit.jupiter.extensions.autodetection.enabled=true\n")
    return project


def move_to_boot_3(pom):
    instruction = re.search(r"Boot 3, .*`(.+)`, and replace `(.+)` with `(.+)` and `(.+):(.+)`", README)
    version, old_starter, starter, group, artifact = instruction.groups()
    text = re.sub(r"(starter-parent</artifactId>\s*<version>)[^<]+", rf"\g<1>{version}", pom.read_text())
    added = f"<dependency><groupId>{group}</groupId><artifactId>{artifact}</artifactId></dependency>"
    pom.write_text(text.replace(old_starter, starter).replace("</dependencies>", f"{added}</dependencies>"))


def processes_with(text):
    """Returns the ids of the processes that have the text in their command line."""
    found = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if text.encode() in path.read_bytes():
                found.append(path.parent.name)
    return found


@pytest.mark.usefixtures("installed_package")
@pytest.mark.parametrize(
    ("boot", "junit", "command", "jvms"),
    [(4, 6, ON_THREADS, 1), (4, 6, IN_FORKS, 2), (3, 5, ON_THREADS, 1)],
    ids=["boot-4-threads", "boot-4-forks", "boot-3-threads"],
)
def test_the_example_passes_in_parallel(boot, junit, command, jvms, tmp_path):
    project = copy_with_probe(tmp_path / "project")
    if boot == 3:
        move_to_boot_3(project / "pom.xml")
    probe, temporary, log = tmp_path / "probe", tmp_path / "tmp", tmp_path / "spring.log"
    probe.mkdir()
    temporary.mkdir()
    output = maven(
        command,
        project,
        PROBE_DIR=str(probe),
        TMPDIR=str(temporary),
        JAVA_TOOL_OPTIONS=f"-Djava.io.tmpdir={temporary} -XX:TieredStopAtLevel=1",
        LOGGING_FILE_NAME=str(log),  # Unlike Maven's output, the file includes the JVM's shutdown.
    )

    assert f"Tests run: {len(TEST_CLASSES)}, Failures: 0, Errors: 0, Skipped: 0\n" in output
    assert {path.name for path in probe.iterdir()} == TEST_CLASSES
    pids, class_paths, listings = zip(*(path.read_text().splitlines() for path in probe.iterdir()), strict=True)
    assert len(set(pids)) == jvms

    jars = [Path(entry) for entry in class_paths[0].split(":") if entry.endswith(".jar")]
    assert all(jar.is_relative_to(REPOSITORY) for jar in jars)
    assert [jar.parent.parent.name for jar in jars if "/org/apache/kafka/" in str(jar)] == ["kafka-clients"]
    for name in (f"spring-boot-{boot}.", f"junit-jupiter-api-{junit}."):
        assert any(jar.name.startswith(name) for jar in jars), name

    # Surefire reports an error if it has to kill a JVM whose shutdown hangs.
    assert "[ERROR]" not in output
    lines = log.read_text().splitlines()
    assert sum("Consumer stopped" in line for line in lines) >= len(TEST_CLASSES)
    assert [line for line in lines if re.search(" (WARN|ERROR) ", line) and not EXPECTED_WARNING.search(line)] == []

    assert all("cordwood-" in listing for listing in listings)
    harness.wait_until(lambda: not processes_with(str(temporary)), "the brokers to exit")
    harness.wait_until(lambda: not any(temporary.iterdir()), lambda: f"the removal of {list(temporary.iterdir())}")


def test_the_diffs_of_the_readme_end_in_the_example():
    files = ["pom.xml", "src/test/java/com/example/shipping/ShippingTest.java"]
    for diff, name in zip(re.findall(r"```diff\n(.*?)```", README, re.DOTALL), files, strict=True):
        after = "".join(line[1:] for line in diff.splitlines(keepends=True) if not line.startswith("-"))
        assert after in (EXAMPLE / name).read_text()
