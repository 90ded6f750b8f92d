"""Builds the adapter for each release of Kafka, and finds the tests in that release's jars."""

import hashlib
import os
import shutil
import subprocess
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
CHEAP_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
# The variable and the folder of tools/dev/kafka_suite.sh, newest release first.
JAR_FOLDERS = {
    "4.4.0": ("CORDWOOD_KAFKA_TESTS", "kafka-tests"),
    "4.0.2": ("CORDWOOD_KAFKA_CLIENT_TESTS", "kafka-client-tests"),
}


@dataclass(frozen=True)
class Test:
    name: str  # CLASS.METHOD, with the package only if two classes share a name
    selector: str  # PACKAGE.CLASS#METHOD
    release: str
    class_path: str

    @property
    def class_name(self):
        return self.name.rpartition(".")[0]


def prepare(release, work):
    """Returns the class path and the selectors of the tests. Both are cached in `work`."""
    variable, folder = JAR_FOLDERS[release]
    jars = sorted(map(str, Path(os.environ.get(variable, ROOT / "build/tools" / folder)).resolve().glob("*.jar")))
    if not jars:
        raise SystemExit(f"the test jars of Kafka {release} are missing; run ./dev test long kafka")
    sources = sorted((HERE / "adapter").glob("*.java"))
    digest = hashlib.sha256("".join([*jars, *map(Path.read_text, sources)]).encode()).hexdigest()
    classes = work / f"classes-{release}"
    class_path = os.pathsep.join([str(classes), *jars])
    listing = classes / f"tests-{digest}.txt"
    if not listing.exists():
        shutil.rmtree(classes, ignore_errors=True)
        javac = ["javac", *(f"-J{option}" for option in CHEAP_JVM), "-proc:none", "-cp", class_path]
        java = ["java", *CHEAP_JVM, "-cp", class_path]
        test_jars = [jar for jar in jars if jar.endswith("-test.jar") and "kafka-clients-" not in Path(jar).name]
        try:
            subprocess.check_call([*javac, "-d", classes, *sources])
            subprocess.check_call([*java, "adapter.Patches", classes])
            listing.write_bytes(subprocess.check_output([*java, "adapter.Discovery", *test_jars]))
        except subprocess.CalledProcessError:
            raise SystemExit(f"the adapter could not be built for Kafka {release}") from None
    return class_path, listing.read_text().split()


def without_package(class_name):
    return class_name.rpartition(".")[2]


def find_tests(work):
    """Returns all tests. An older release adds only the classes that the newer one lacks."""
    tests, known = [], set()
    for release in JAR_FOLDERS:
        class_path, selectors = prepare(release, work)
        uses = Counter(map(without_package, {selector.partition("#")[0] for selector in selectors}))
        for selector in selectors:
            full, method = selector.split("#")
            short = without_package(full)
            if short not in known:
                tests.append(Test(f"{short if uses[short] == 1 else full}.{method}", selector, release, class_path))
        known.update(uses)
    return tests
