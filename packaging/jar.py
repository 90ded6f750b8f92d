#!/usr/bin/env python3
"""Packs cordwood binaries and the Java library into a jar, and prints the paths of the jar, its POM and its sources.

THIRD-PARTY-NOTICES.txt is included if it is in a binary's directory. The same files and the same JDK give the same
bytes. CORDWOOD_JUNIT_API names the folder with the jars of java/pom.xml; the default is build/tools/junit-api.
"""

import argparse
import os
import re
import sys
import tempfile
from pathlib import Path

import elf
import notices
from common import SOURCE, PackagingError, run, source_date
from file_tree import FileTree

JAVA_SOURCES = SOURCE / "java/src/main/java"
# Concatenation through invokedynamic would add tens of milliseconds to a JVM's first start of a broker.
JAVAC = ["javac", "--release", "11", "-encoding", "UTF-8", "-proc:none", "-g", "-XDstringConcat=inline"]


def project_version() -> str:
    return str(re.findall(r"project\(cordwood\s+VERSION\s+([\d.]+)", (SOURCE / "CMakeLists.txt").read_text())[0])


def compile_library() -> dict[str, bytes]:
    """Returns the class files by their path in the jar."""
    junit = Path(os.environ.get("CORDWOOD_JUNIT_API", SOURCE / "build/tools/junit-api"))
    if not any(junit.glob("junit-jupiter-api-*.jar")):
        raise PackagingError(f"{junit} lacks JUnit's API; ./dev package fetches it")
    with tempfile.TemporaryDirectory(prefix="cordwood-classes-") as classes:
        run(*JAVAC, "-cp", junit / "*", "-d", classes, *sorted(JAVA_SOURCES.rglob("*.java")))
        return {str(file.relative_to(classes)): file.read_bytes() for file in Path(classes).rglob("*.class")}


def new_jar(mtime: int, attributes: dict[str, str]) -> FileTree:
    jar = FileTree(mtime)
    lines = (f"{name}: {value}\r\n" for name, value in {"Manifest-Version": "1.0", **attributes}.items())
    jar.add_file("META-INF/MANIFEST.MF", "".join(lines) + "\r\n")
    jar.add_file("META-INF/LICENSE", SOURCE / "LICENSE")
    return jar


def write_jars(binaries: list[Path], out: Path, mtime: int) -> list[Path]:
    """Writes one jar for all the binaries, which must be for different architectures."""
    version = project_version()
    pom = (SOURCE / "java/pom.xml").read_text().replace("0-SNAPSHOT", version)
    library = new_jar(mtime, {"Automatic-Module-Name": "io.cordwood", "Implementation-Version": version})
    library.add_file("META-INF/maven/io.cordwood/cordwood/pom.xml", pom)
    for name, data in compile_library().items():
        library.add_file(name, data)
    stored: set[str] = set()
    for binary in binaries:
        platform = f"linux-{elf.architecture(binary).name}"
        name = f"io/cordwood/{platform}/cordwood"
        if name in stored:
            raise PackagingError(f"{binary} is the second binary for {platform}, but a jar holds only one")
        stored.add(name)
        library.add_file(name, binary, 0o755)
        if binary.with_name(notices.FILE_NAME).is_file():
            library.add_file(f"META-INF/{platform}/{notices.FILE_NAME}", binary.with_name(notices.FILE_NAME))

    sources = new_jar(mtime, {})
    for file in JAVA_SOURCES.rglob("*.java"):
        sources.add_file(str(file.relative_to(JAVA_SOURCES)), file)

    files = {
        # Every JVM unpacks a binary, and inflating it would take longer than ten starts of a broker.
        out / f"cordwood-{version}.jar": library.to_zip(uncompressed=stored),
        out / f"cordwood-{version}.pom": pom.encode(),
        out / f"cordwood-{version}-sources.jar": sources.to_zip(),
    }
    out.mkdir(parents=True, exist_ok=True)
    for path, data in files.items():
        path.write_bytes(data)
    return list(files)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--binary", type=Path, action="append", required=True, help="packed as it is; repeat it for each architecture"
    )
    parser.add_argument("--out", type=Path, required=True, help="the output directory")
    args = parser.parse_args()
    try:
        print(*write_jars(args.binary, args.out, source_date()), sep="\n")
    except (PackagingError, OSError) as error:
        print(f"jar: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
