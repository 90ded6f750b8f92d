#!/usr/bin/env python3
"""Checks every C++, Python and Java file that is not exempt (tools/lint_exempt.txt, and EXEMPT in lint_java.py).

C++: clang-format, and clang-tidy with clang's thread-safety analysis. Python: ruff, and mypy for files that are not
tests. Java: google-java-format, and javac's warnings. Run it with the Python of build/tools/venv, or through
`./dev lint`. Exits with 1 if there are findings.
"""

import argparse
import functools
import hashlib
import os
import re
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lint_java

ROOT = Path(__file__).resolve().parent.parent
SOURCE_FOLDERS = ("src", "tests", "bench", "tools", "examples", "packaging", "python", "java")
EXEMPT_LIST = "tools/lint_exempt.txt"
# SHA-256 of the first column of the list. Never update it: that would let the list grow.
EXEMPT_CHECKSUM = "fcff2396174ca217a4055e8560336a10bde83e22963ba819c152ca5262cc0035"
# Since version 22, clang-tidy skips system headers, which makes it three times as fast.
CLANG_TIDY = "clang-tidy-22"
CLANG_FLAGS = ["-std=gnu++23", "-Wthread-safety", '-DCORDWOOD_VERSION=""', '-DCORDWOOD_BINARY=""']
# Libraries that are not named here share one batch. Two libraries in one namespace must not share one.
TIDY_BATCH_OF = {"storage": "storage", "broker": "broker", "cli": "tools", "offline": "tools"}
# Each folder at or below these is one batch. Any other file outside src/ is a program, and a batch of its own.
TIDY_FOLDERS = ("tests/crash/", "tests/simulation/", "bench/broker/")
MYPY_FLAGS = ["--disallow-untyped-defs", "--disallow-any-generics", "--follow-imports=silent"]


def read_exemptions(root: Path) -> tuple[set[str], list[str]]:
    """Returns the current paths of the exempt files, and any findings about the list itself."""
    rows = [line.split() for line in (root / EXEMPT_LIST).read_text().splitlines() if line and line[0] != "#"]
    findings = []
    if hashlib.sha256("".join(row[0] + "\n" for row in rows).encode()).hexdigest() != EXEMPT_CHECKSUM:
        findings.append(f"{EXEMPT_LIST}: the first column has changed; new files cannot be exempted")
    exempt = {row[-1] for row in rows} - {"-"}
    for path in sorted(exempt):
        if not (root / path).exists():
            findings.append(f'{EXEMPT_LIST}: {path} does not exist; write its new path or "-" in the second column')
    return exempt, findings


def new_files(root: Path, exempt: set[str]) -> list[str]:
    paths = (path for folder in SOURCE_FOLDERS for path in (root / folder).rglob("*"))
    names = (str(path.relative_to(root)) for path in paths if path.suffix in (".h", ".cc", ".py", ".java"))
    return sorted(name for name in set(names) - exempt - lint_java.EXEMPT if "/node_modules/" not in name)


def is_test(path: str) -> bool:
    return path.startswith("tests/") or Path(path).stem.endswith(("_test", "_testing"))


def run_on(root: Path, command: list[str], files: list[str]) -> list[str]:
    """Runs a checker on the files. Returns its output as one finding if it fails."""
    if not files:
        return []
    done = subprocess.run([*command, *files], cwd=root, capture_output=True, text=True, check=False)
    return [(done.stdout + done.stderr).strip() or f"{command[0]} failed"] if done.returncode != 0 else []


def tidy_batches(files: list[str]) -> dict[str, list[str]]:
    """Groups the files that can share a unit, because most of clang-tidy's time goes into their common headers."""
    batches = defaultdict(list)
    for path in files:
        name = path.replace("/", "_")
        if path.startswith("src/"):
            name = TIDY_BATCH_OF.get(path.split("/")[1], "other") + ("_test" if is_test(path) else "")
        elif path.startswith(TIDY_FOLDERS):
            name = str(Path(path).parent).replace("/", "_")
        batches[name].append(path)
    return batches


def tidy(root: Path, build: Path, name: str, files: list[str]) -> list[str]:
    """Runs clang-tidy on one batch, unless the same input has passed before."""
    cache = root / "build/lint/tidy"
    cache.mkdir(parents=True, exist_ok=True)
    unit = cache / f"{name}.cc"
    unit.write_text("".join(f'#include "{root / path}"  // NOLINT(bugprone-suspicious-include)\n' for path in files))
    flags = [*CLANG_FLAGS, f"-I{root}/src", f"-I{root}", f"-I{build}/generated"]
    expand = ["clang++-19", *flags, "-E", "-frewrite-includes", str(unit)]
    source = subprocess.run(expand, capture_output=True, check=False).stdout
    settings = (root / ".clang-tidy").read_bytes() + repr([CLANG_TIDY, *flags]).encode()
    passed = cache / hashlib.sha256(source + settings).hexdigest()
    if passed.exists():
        return []
    only_these = "(" + "|".join(re.escape(path) for path in files) + ")$"
    command = [CLANG_TIDY, "--quiet", f"--config-file={root}/.clang-tidy", f"--header-filter={only_these}"]
    findings = run_on(root, [*command, "--checks=clang-diagnostic-thread-safety*", str(unit), "--"], flags)
    if not findings:
        passed.touch()
    return findings


def check_cpp(root: Path, build: Path, files: list[str]) -> list[str]:
    findings = run_on(root, ["clang-format-19", "--dry-run", "-Werror"], files)
    # The largest batches start first, so that none runs alone at the end.
    batches = sorted(tidy_batches(files).items(), key=lambda batch: -len(batch[1]))
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for found in pool.map(lambda batch: tidy(root, build, *batch), batches):
            findings += found
    return findings


def check_python(root: Path, files: list[str]) -> list[str]:
    ruff = [sys.executable, "-m", "ruff"]
    mypy = [sys.executable, "-m", "mypy", *MYPY_FLAGS, "--cache-dir=build/lint/mypy"]
    return [
        *run_on(root, [*ruff, "check"], files),
        *run_on(root, [*ruff, "format", "--diff"], files),
        *run_on(root, mypy, [path for path in files if not is_test(path)]),
    ]


def check_java(root: Path, files: list[str]) -> list[str]:
    return lint_java.check(functools.partial(run_on, root), files)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build/dev", help="a build with generated headers")
    parser.add_argument("--fix", action="store_true", help="format the files instead of checking them")
    args = parser.parse_args()
    exempt, findings = read_exemptions(ROOT)
    files = new_files(ROOT, exempt)
    python = [path for path in files if path.endswith(".py")]
    java = [path for path in files if path.endswith(".java")]
    cpp = [path for path in files if path.endswith((".h", ".cc"))]
    if args.fix:
        findings += run_on(ROOT, ["clang-format-19", "-i"], cpp)
        findings += run_on(ROOT, [sys.executable, "-m", "ruff", "check", "--fix-only"], python)
        findings += run_on(ROOT, [sys.executable, "-m", "ruff", "format"], python)
        findings += run_on(ROOT, lint_java.formatter("--replace"), java)
    else:
        findings += check_python(ROOT, python) + check_java(ROOT, java) + check_cpp(ROOT, args.build.resolve(), cpp)
    checked = f"{len(cpp)} C++, {len(python)} Python and {len(java)} Java files"
    print("\n".join(findings) or f"lint: no findings in {checked}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
