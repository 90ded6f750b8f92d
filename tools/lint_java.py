"""The Java checks of tools/lint_new_code.py: google-java-format, and javac with all warnings as errors."""

import os
import tempfile
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# The Java files of commit 3ac6aae, like the C++ and Python files in tools/lint_exempt.txt. Do not add to this list.
EXEMPT = {
    "bench/kafka/KafkaCleanerBench.java",
    "bench/kafka/KafkaEngineBench.java",
    "tests/differential/ConfigTables.java",
    "tests/differential/ConfigTexts.java",
    "tests/differential/KafkaDumps.java",
    "tests/differential/LeaderEpochCases.java",
    "tests/differential/MessageBytes.java",
    "tests/differential/ProducerStateCases.java",
    "tests/differential/assignors/Assignors.java",
    "tests/differential/cli/java/ClusterSteps.java",
    "tests/differential/cli/java/ToolRunner.java",
    "tests/differential/cli/java/org/slf4j/impl/StaticLoggerBinder.java",
    "tests/differential/histories/HistoryBatches.java",
    "tests/differential/histories/HistoryDriver.java",
    "tests/e2e/MoveReplica.java",
}
LIBRARY = "java/src/main/"
USES_SPRING = ("examples/spring-kafka/", "bench/junit/")
FAST_START = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# The manifests of other projects' jars name files that do not exist, which `path` reports.
JAVAC = ["javac", *(f"-J{option}" for option in FAST_START), "-proc:none", "-Xlint:all,-path", "-Werror"]

# Runs a command on the files, and returns its findings.
Checker = Callable[[list[str], list[str]], list[str]]


def jars(variable: str, folder: str, pattern: str = "*.jar") -> list[str]:
    """Returns the jars that ./dev has fetched."""
    directory = Path(os.environ.get(variable, ROOT / "build/tools" / folder))
    if found := sorted(map(str, directory.glob(pattern))):
        return found
    raise SystemExit(f"{directory} has no {pattern}; run ./dev lint")


def formatter(*options: str) -> list[str]:
    (jar,) = jars("CORDWOOD_JAVA_FORMATTER", "java-formatter")
    # After splitting a string, the formatter may reject its own output.
    return ["java", *FAST_START, "-jar", jar, "--skip-reflowing-long-strings", *options]


def check(run_on: Checker, files: list[str]) -> list[str]:
    unformatted = run_on(formatter("--dry-run", "--set-exit-if-changed"), files)
    findings = [f"./dev fmt would change these files, or cannot parse them:\n{text}" for text in unformatted]
    library = [path for path in files if path.startswith(LIBRARY)]
    with_spring = [path for path in files if path.startswith(USES_SPRING)]
    others = [path for path in files if path not in library + with_spring]
    with tempfile.TemporaryDirectory(prefix="cordwood-lint-") as classes:

        def javac(sources: list[str], libraries: list[str], *options: str) -> list[str]:
            return run_on([*JAVAC, *options, "-d", classes, "-cp", os.pathsep.join([classes, *libraries])], sources)

        if library:
            junit_api = jars("CORDWOOD_JUNIT_API", "junit-api")
            findings += javac(library, junit_api, "--release=11", "-Xdoclint:all/protected")
        if with_spring:
            findings += javac(with_spring, jars("CORDWOOD_SPRING_API", "spring-api"))
        if others:
            libraries = jars("CORDWOOD_KAFKA_LIBS", "kafka-libs") + jars("CORDWOOD_AVRO_LIBS", "avro-libs")
            libraries += jars("CORDWOOD_JUNIT_LIBS", "junit", "*-1.14.*.jar")
            # A test driver uses sun.misc.Unsafe, and only this option turns off the warning about that.
            findings += javac(others, libraries, "-XDignore.symbol.file")
    return findings
