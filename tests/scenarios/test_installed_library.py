"""Programs written against an earlier release still compile against the installed library, which grows only on purpose.

tests/compat/README.md describes the lists of each release. The test e2e.embed builds and runs two programs of 3ac6aae.
"""

import functools
import os
import re
import subprocess
from pathlib import Path

import harness
import pytest

ROOT = Path(harness.ROOT)
COMPAT = ROOT / "tests/compat"
SYSTEM_PYTHON = "/usr/bin/python3"


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def released(kind):
    """The lines of one kind of list, from all releases."""
    lines = {line for path in COMPAT.glob(f"{kind}-*.txt") for line in path.read_text().splitlines()}
    assert lines
    return lines


def is_internal(header):
    return re.search(r"^broker/handlers/|_impl\.h$|\bdetail/", header) is not None


def listed_headers():
    """Maps each path in cmake/installed_headers.txt to the word that follows it, if any."""
    lines = (ROOT / "cmake/installed_headers.txt").read_text().splitlines()
    return dict(line.partition(" ")[::2] for line in lines if line and not line.startswith("#"))


def accidental_headers(listed, already_released):
    return [
        header
        for header, word in listed.items()
        if header not in already_released and "detail" not in Path(header).parent.parts and word != "public"
    ]


def missing_includes(folder):
    """Returns (header, included path) for each of our own files that an installed header includes in vain."""
    own_folders = {path.name for path in (ROOT / "src").iterdir() if path.is_dir()}
    missing = []
    for header in sorted(path for path in folder.rglob("*") if path.is_file()):
        for bracket, name in re.findall(r'^\s*#\s*include\s*(["<])(.+?)[">]', header.read_text(), re.MULTILINE):
            # The system has <net/if.h>, for example, which is none of ours.
            is_ours = bracket == '"' or (name.partition("/")[0] in own_folders and (ROOT / "src" / name).exists())
            if is_ours and not any((base / name).is_file() for base in (header.parent, folder, folder.parent)):
                missing.append((str(header.relative_to(folder)), name))
    return missing


@functools.cache
def has_clang_bindings():
    probe = [SYSTEM_PYTHON, "-c", "import clang.cindex"]
    return os.path.exists(SYSTEM_PYTHON) and subprocess.run(probe, capture_output=True, check=False).returncode == 0


def public_api(folder):
    if not has_clang_bindings():
        pytest.skip("the package python3-clang-19 is not installed")
    return set(run(SYSTEM_PYTHON, COMPAT / "public_api.py", folder).splitlines())


def breaking_changes(old, current):
    """Declarations that are gone or changed, and pure virtual methods that a released class has gained."""
    classes = {line.removesuffix(": type") for line in old if line.endswith(": type")}
    new_pure = {line for line in current - old if line.endswith(" pure")}
    # A constructor may gain noexcept.
    kept = current | {line.replace(" noexcept", "") for line in current if re.search(r"\b(\w+)::\1: ", line)}
    return sorted(old - kept | {line for line in new_pure if line.split(": ")[0].rpartition("::")[0] in classes})


@pytest.fixture(scope="module")
def prefix(tmp_path_factory):
    folder = tmp_path_factory.mktemp("installed")
    run("cmake", "--install", Path(harness.binary()).parent, "--prefix", folder, "--component", "development")
    return folder


@pytest.fixture(scope="module")
def include_folder(prefix):
    return prefix / "include/cordwood"


def test_exactly_the_listed_headers_are_installed(include_folder):
    files = [path for path in include_folder.parent.rglob("*") if path.is_file()]
    assert sorted(os.path.relpath(path, include_folder) for path in files) == list(listed_headers())


def test_every_header_that_an_installed_one_includes_is_installed(include_folder):
    assert missing_includes(include_folder) == [], "move it below detail/ and add it to cmake/installed_headers.txt"


def test_a_missing_include_is_found(tmp_path):
    includes = ['"base/private.h"', "<base/result.h>", '"log.h"', "<net/if.h>", "<vector>"]
    (tmp_path / "log.h").write_text("".join(f"#include {name}\n" for name in includes))
    assert missing_includes(tmp_path) == [("log.h", "base/private.h"), ("log.h", "base/result.h")]


def test_a_new_installed_header_is_internal_or_declared_public():
    assert accidental_headers(listed_headers(), released("headers")) == [], "see cmake/installed_headers.txt"


def test_an_accidental_header_is_found():
    listed = {"io/old.h": "", "io/detail/new.h": "", "io/meant.h": "public", "io/new.h": "", "io/detail.h": ""}
    assert accidental_headers(listed, {"io/old.h"}) == ["io/new.h", "io/detail.h"]


def test_every_released_header_is_still_listed():
    assert {name for name in released("headers") if not is_internal(name)} - listed_headers().keys() == set()


def test_only_internal_headers_are_installed_empty(include_folder):
    rows = [line.split() for line in (ROOT / "cmake/moved_headers.txt").read_text().splitlines()]
    emptied = [row[0] for row in rows if row[1:] == ["-"]]
    assert "broker/handlers/dispatch.h" in emptied
    assert [name for name in emptied if not is_internal(name)] == []
    for name in emptied:
        assert re.sub(r"//.*", "", (include_folder / name).read_text()).split() == ["#pragma", "once"], name


def test_installed_headers_keep_their_released_includes(include_folder):
    lines = (ROOT / "cmake/kept_includes.txt").read_text().splitlines()
    for header, *kept in (line.split() for line in lines if not line.startswith("#")):
        assert set(kept) <= set(re.findall(r'#include "(.+)"', (include_folder / header).read_text())), header
    program = "#include <net/event_loop.h>\nauto* function = &cordwood::set_wakeups;"
    run("g++", "-std=gnu++23", "-fsyntax-only", f"-I{include_folder}", "-x", "c++", "-", input=program)


def test_find_package_accepts_every_released_version_and_has_its_targets(prefix, tmp_path):
    major, minor = map(int, re.search(r"(\d+)\.(\d+)", run(harness.binary(), "--version")).groups())
    accepted = ["0.1", "0.1.0", "0.2", "0.2.0", "0.3", "0.3.0", f"{major}.{minor}"]
    (tmp_path / "main.cc").write_text("int main() {}\n")
    (tmp_path / "CMakeLists.txt").write_text(f"""
        cmake_minimum_required(VERSION 3.25)
        project(user CXX)
        foreach(version {major}.{minor + 1} {" ".join(accepted)})
          unset(cordwood_DIR CACHE)
          find_package(cordwood ${{version}} QUIET PATHS "{prefix}" NO_DEFAULT_PATH)
          message(STATUS "found: ${{cordwood_FOUND}}")
        endforeach()
        add_executable(main main.cc)
        target_link_libraries(main {" ".join(sorted(released("targets")))})
    """)
    # CMake fails if a name with :: is not a target.
    output = run("cmake", "-S", tmp_path, "-B", tmp_path / "build", "-G", "Ninja")
    assert re.findall(r"-- found: (.*)", output) == ["0"] + ["1"] * len(accepted)


def test_every_released_declaration_is_still_there(include_folder):
    assert breaking_changes(released("api"), public_api(include_folder)) == []


def test_gcc_compiles_every_released_header_under_its_old_path(include_folder):
    lines = sorted(line for line in released("api") if line.startswith("#include"))
    assert {"#include <storage/partition_log.h>", "#include <cordwood.h>"} <= set(lines)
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

    old = api_of("struct Log { int read(int a, int b = 0); };")
    assert bool(breaking_changes(old, api_of(changed))) == breaks


def test_only_a_constructor_may_gain_noexcept():
    plain = {"Log::Log: void () requires 0", "Log::read: void () requires 0"}
    with_noexcept = {line.replace("()", "() noexcept") for line in plain}
    assert breaking_changes(plain, with_noexcept) == ["Log::read: void () requires 0"]
    assert breaking_changes(with_noexcept, plain) == sorted(with_noexcept)


def test_the_listing_omits_internal_headers_and_what_clang_deduces(tmp_path):
    (tmp_path / "detail").mkdir()
    (tmp_path / "detail/part.h").write_text("namespace cordwood { struct Part {}; }")
    (tmp_path / "log.h").write_text("""
        #include "detail/part.h"
        namespace cordwood {
        struct Log {
          Log() = default;
          Log(Log&&) noexcept = default;
          bool operator==(const Log&) const = default;
        };
        constexpr auto is_same(int) { return Log() == Log(); }
        }
    """)
    assert public_api(tmp_path) == {
        "#include <log.h>",
        "Log: type",
        "Log::Log: void () requires 0",
        "Log::Log: void (Log &&) noexcept requires 1",
        "Log::operator==: bool (const Log &) const requires 1",
        "is_same: auto (int) requires 1",
    }
