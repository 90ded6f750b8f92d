"""Lists the public API of Java sources. CORDWOOD_JUNIT_API names the folder with JUnit's jars."""

import os
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
FAST_START = "-XX:TieredStopAtLevel=1"


def facts(sources=ROOT / "java/src/main/java"):
    junit = os.environ.get("CORDWOOD_JUNIT_API", ROOT / "build/tools/junit-api")
    with tempfile.TemporaryDirectory(prefix="cordwood-classes-") as classes:
        class_path = ["-cp", f"{classes}:{junit}/*"]
        javac = ["javac", f"-J{FAST_START}", "-encoding", "UTF-8", "-proc:none", *class_path, "-d", classes]
        subprocess.run([*javac, HERE / "JavaApi.java", *sources.rglob("*.java")], check=True)
        names = [".".join(path.relative_to(classes).with_suffix("").parts) for path in Path(classes).rglob("*.class")]
        return set(
            subprocess.check_output(["java", FAST_START, *class_path, "JavaApi", *names], text=True).splitlines()
        )
