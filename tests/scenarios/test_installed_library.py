"""Programs written against an earlier release still compile against the installed library.

tests/compat/api-COMMIT.txt lists the headers and public declarations of each release. The test e2e.embed builds and
runs two programs of 3ac6aae.
"""

import os
import re
import subprocess
from pathlib import Path

import harness
import pytest

ROOT = Path(harness.ROOT)
RELEASES = sorted((ROOT / "tests/compat").glob("api-*.txt"))


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def public_api(folder):
    return set(run("/usr/bin/python3", ROOT / "tests/compat/public_api.py", folder).splitlines())


def breaking_changes(released, current):
    """Declarations that are gone or changed, and pure virtual methods that a released class has gained."""
    classes = {line.removesuffix(": type") for line in released if line.endswith(": type")}
    new_pure = {line for line in current - released if line.endswith(" pure")}
    # A constructor may gain noexcept. Clang shows it on a defaulted constructor only once some header has needed it.
    kept = current | {line.replace(" noexcept", "") for line in current if re.search(r"\b(\w+)::\1: ", line)}
    return sorted(released - kept | {line for line in new_pure if line.split(": ")[0].rpartition("::")[0] in classes})


@pytest.fixture(scope="module")
def include_folder(tmp_path_factory):
    build = Path(os.environ.get("CORDWOOD_RELEASE_BINARY", ROOT / "build/release/cordwood")).parent
    prefix = tmp_path_factory.mktemp("installed")
    run("cmake", "--install", build, "--prefix", prefix)
    return prefix / "include/cordwood"


def test_every_released_declaration_is_still_there(include_folder):
    assert RELEASES
    current = public_api(include_folder)
    for release in RELEASES:
        assert breaking_changes(set(release.read_text().splitlines()), current) == [], release.name


def test_gcc_compiles_every_released_header_under_its_old_path(include_folder):
    lines = [line for release in RELEASES for line in release.read_text().splitlines() if line.startswith("#include")]
    assert "#include <storage/partition_log.h>" in lines
    run("g++", "-std=gnu++23", "-fsyntax-only", f"-I{include_folder}", "-x", "c++", "-", input="\n".join(lines))


@pytest.mark.parametrize(
    ("changed", "breaks"),
    [
        ("struct Log { int read(int a, int b = 0); void added(); };", False),
        ("struct Log { };", True),
        ("struct Moved { int read(int a, int b = 0); }; using Log = Moved;", False),
        ("struct Moved { }; using Log = Moved;", True),
        ("struct Log { int read(long a, int b = 0); };", True),
        ("struct Log { int read(int a, int b); };", True),
        ("class Log { int read(int a, int b = 0); };", True),
        ("struct Log { int read(int a, int b = 0); virtual void added() = 0; };", True),
    ],
)
def test_the_comparison_finds_breaking_changes(tmp_path, changed, breaks):
    def api_of(text):
        (tmp_path / "log.h").write_text(f"namespace cordwood {{ {text} }}")
        return public_api(tmp_path)

    released = api_of("struct Log { int read(int a, int b = 0); };")
    assert bool(breaking_changes(released, api_of(changed))) == breaks


def test_only_a_constructor_may_gain_noexcept():
    plain = {"Log::Log: void () requires 0", "Log::read: void () requires 0"}
    with_noexcept = {line.replace("()", "() noexcept") for line in plain}
    assert breaking_changes(plain, with_noexcept) == ["Log::read: void () requires 0"]
    assert breaking_changes(with_noexcept, plain) == sorted(with_noexcept)
