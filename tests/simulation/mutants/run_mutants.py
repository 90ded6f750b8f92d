#!/usr/bin/env python3
"""Checks that the randomized simulation finds the bug in each patch of this folder.

For each patch, it compiles the affected translation unit from a patched copy, and links simulation_test with that
object in front of the libraries. It changes neither the sources nor the build directory. Without CORDWOOD_LONG=1 it
only checks that the patches still apply.
"""

import argparse
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SEEDS = "1-200"
DISK_SEEDS = "100000-100999"
TIERED_SEEDS = "300000-300499"
# Only disk faults reach the code in these folders.
REPAIR_FOLDERS = {"repair", "health"}
# A mutant that only keeps the cluster from recovering would prove little about the safety checks.
LIVENESS = "the cluster recovers"


def apply_patch(patch, root):
    """Returns the file that a patch of one hunk changes, and its new text. Line numbers are ignored."""
    head, hunk = re.split(r"^@@.*\n", patch.read_text(), flags=re.MULTILINE)
    source = root / re.search(r"^\+\+\+ b/(.*)", head, re.MULTILINE)[1]
    lines = hunk.splitlines(keepends=True)
    before = "".join(line[1:] for line in lines if line[0] != "+")
    after = "".join(line[1:] for line in lines if line[0] != "-")
    text = source.read_text()
    if text.count(before) != 1:
        sys.exit(f"{patch} does not apply to {source}; write the same bug for the present code")
    return source, text.replace(before, after)


def with_output(command, output):
    """Redirects a compiler command, and drops the dependency file that it would write."""
    arguments = shlex.split(command)
    arguments[arguments.index("-o") + 1] = str(output)
    return [argument for argument in arguments if "--dependency-file" not in argument]


def compile_mutant(build, source, text, scratch):
    mutant = scratch / source.name
    mutant.write_text(text)
    included = f'"{source.relative_to(source_root(build) / "src")}"'
    for entry in json.loads((build / "compile_commands.json").read_text()):
        unit = Path(entry["file"])
        if unit == source:
            replacement = mutant
        elif "units" in unit.parts and included in unit.read_text():
            replacement = scratch / unit.name
            replacement.write_text(unit.read_text().replace(included, f'"{mutant}"'))
        else:
            continue
        command = with_output(entry["command"], scratch / "mutant.o")
        command[command.index(str(unit))] = str(replacement)
        subprocess.run([*command, "-Wno-error"], cwd=entry["directory"], check=True)
        return scratch / "mutant.o"
    sys.exit(f"{build}/compile_commands.json has no command for {source}")


def link_mutant(build, mutant_object, scratch, program):
    commands = subprocess.check_output(["ninja", "-C", build, "-t", "commands", program], text=True)
    link = next(part for part in commands.splitlines()[-1].split("&&") if " -o " in part)
    command = with_output(link, scratch / program)
    command.insert(command.index("-o"), str(mutant_object))
    subprocess.run(command, cwd=build, check=True)
    return scratch / program


def find_violation(program, seeds):
    """Returns the first line of the first report about safety, or None."""
    environment = {**os.environ, "CORDWOOD_SIMULATION_SEEDS": seeds}
    with subprocess.Popen(
        [program, "--gtest_filter=*ChosenSeeds"],
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
    ) as process:
        found = next((line.strip() for line in process.stdout if " violates " in line and LIVENESS not in line), None)
        process.kill()
    return found


def find_broken_rule(program: Path) -> str | None:
    """Returns the first report of the sample of small clusters, or None."""
    environment = {key: value for key, value in os.environ.items() if key != "CORDWOOD_LONG"}
    output = subprocess.run([program], env=environment, capture_output=True, text=True, check=False).stdout
    return next((line for line in output.splitlines() if line.startswith("broken rule")), None)


def seeds_for(patch: Path, source: Path) -> str:
    if patch.name.startswith("tiered_"):
        return TIERED_SEEDS
    return DISK_SEEDS if source.parent.name in REPAIR_FOLDERS else SEEDS


def source_root(build):
    cache = (build / "CMakeCache.txt").read_text()
    return Path(re.search(r"^cordwood_SOURCE_DIR:STATIC=(.*)", cache, re.MULTILINE | re.IGNORECASE)[1])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, required=True, help="a Ninja build directory with simulation_test")
    build = parser.parse_args().build.resolve()
    missed = 0
    for patch in sorted(HERE.glob("*.patch")):
        source, text = apply_patch(patch, source_root(build))
        if not os.environ.get("CORDWOOD_LONG"):
            print(f"{patch.stem}: applies")
            continue
        with tempfile.TemporaryDirectory() as directory:
            scratch = Path(directory)
            mutant = compile_mutant(build, source, text, scratch)
            if source.parent.name == "plan":
                found = find_broken_rule(link_mutant(build, mutant, scratch, "small_clusters_test"))
            else:
                found = find_violation(link_mutant(build, mutant, scratch, "simulation_test"), seeds_for(patch, source))
        print(f"{patch.stem}: {found or 'NOT FOUND'}", flush=True)
        missed += found is None
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
