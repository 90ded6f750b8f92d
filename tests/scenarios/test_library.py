"""The library as another project uses it, installed or fetched, with the examples of docs/reference/embedding.md."""

import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import harness
import pytest
import wire

ROOT = Path(harness.ROOT)
BINARY = Path(harness.binary()).resolve()
BLOCKS = re.findall(
    r"^```(\w*)\n(.*?)^```", (ROOT / "docs/reference/embedding.md").read_text(), re.DOTALL | re.MULTILINE
)
PROGRAM, *FRAGMENTS = [text for language, text in BLOCKS if language == "cpp"]
FIND_PACKAGE, FETCH_CONTENT = [text for language, text in BLOCKS if language == "cmake"]
(OUTPUT,) = [text for language, text in BLOCKS if not language]
PRINTS_THE_COMMIT = (
    "#include <base/build_info.h>\n#include <cstdio>\nint main() { std::puts(cordwood::build_commit()); }\n"
)


def run(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout


def commit_all(repository):
    git = ("git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@example.invalid")
    run(*git, "init", "-q")
    run(*git, "add", "-A")
    run(*git, "commit", "-q", "--allow-empty", "--no-gpg-sign", "--no-verify", "-m", "test")
    return run(*git, "rev-parse", "HEAD")[:12]


def copy_sources(to):
    for folder in ("cmake", "src", "tools"):
        shutil.copytree(ROOT / folder, to / folder)
    for name in ("CMakeLists.txt", ".gitattributes"):
        shutil.copy(ROOT / name, to)
    (to / "cmake/archive_commit.txt").write_text("$Format:%H$\n")  # In case ROOT came from an archive.
    return to


def configure(project, cmake_lists, *options):
    (project / "CMakeLists.txt").write_text(cmake_lists)
    run("cmake", "-S", project, "-B", project / "build", "-G", "Ninja", *options)
    return project / "build"


def fetching_project(tmp_path, program, target):
    """The documented project with its find_package line replaced. Returns its build tree and the fetched commit."""
    origin, project = copy_sources(tmp_path / "origin"), tmp_path / "project"
    commit = commit_all(origin)
    project.mkdir()
    (project / "orders.cc").write_text(program)
    text = re.sub(r"find_package.*\n", FETCH_CONTENT.replace("/path/to/cordwood", str(origin)), FIND_PACKAGE)
    text += (
        'file(WRITE ${CMAKE_BINARY_DIR}/settings "${CMAKE_CXX_STANDARD}${CMAKE_BUILD_TYPE}${CMAKE_PROJECT_VERSION}")\n'
    )
    return configure(project, text.replace("cordwood::cordwood", target)), commit


@pytest.fixture(scope="module")
def prefix(tmp_path_factory):
    folder = tmp_path_factory.mktemp("library")
    run("cmake", "--install", BINARY.parent, "--prefix", folder / "first", "--component", "development")
    return (folder / "first").rename(folder / "moved here")


@pytest.fixture(scope="module")
def programs(prefix, tmp_path_factory):
    project = tmp_path_factory.mktemp("project")
    (project / "orders.cc").write_text(PROGRAM)
    shutil.copy(ROOT / "examples/embed/serve.cc", project)
    body = "".join(FRAGMENTS) + "(void)next;\nreturn {};"
    (project / "fragments.cc").write_text(
        f"#include <cordwood/cordwood.h>\n#include <iostream>\ncordwood::Result<void> run() {{\n{body}\n}}\n"
        "int main() { run().value(); }\n"
    )
    more = "".join(
        f"add_executable({name} {name}.cc)\ntarget_link_libraries({name} cordwood::cordwood)\n"
        for name in ("serve", "fragments")
    )
    build = configure(
        project, FIND_PACKAGE + more, f"-DCMAKE_PREFIX_PATH={prefix}", "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror"
    )
    run("cmake", "--build", build)
    return build


def test_the_program_needs_only_glibc():
    needed = set(re.findall(r"\(NEEDED\).*\[(.+?)\.so", run("readelf", "--dynamic", BINARY)))
    assert {name for name in needed if not name.startswith("ld-linux")} == {"libc", "libm"}


def test_the_program_runs_on_glibc_2_34():
    """That holds for a build on Debian 12. The headers of a later glibc select new versions of common functions."""
    own = os.confstr("CS_GNU_LIBC_VERSION")
    oldest = 34 if own == "glibc 2.36" else int(own.split(".")[1])
    symbols = re.findall(r"UND (\w+)@GLIBC_2\.(\d+)", run("readelf", "--wide", "--dyn-syms", BINARY))
    assert symbols and [name for name, version in symbols if int(version) > oldest] == []
    assert not {"_dl_find_object", "arc4random"} & {name for name, _ in symbols}


def test_the_components_split_the_installation(prefix, tmp_path):
    run("cmake", "--install", BINARY.parent, "--prefix", tmp_path, "--component", "runtime")
    assert [path for path in tmp_path.rglob("*") if path.is_file()] == [tmp_path / "bin/cordwood"]
    assert sorted(path.name for path in prefix.iterdir()) == ["include", "lib"]


def test_the_installed_cmake_files_name_no_absolute_path(prefix):
    files = list(prefix.rglob("*.cmake"))
    assert files
    for path in files:
        assert re.findall(r'[";:( ]/\w[^";]*', path.read_text()) == [], path


def test_the_documented_programs_run(programs, tmp_path):
    assert (ROOT / "examples/embed/orders.cc").read_text() == PROGRAM
    first = subprocess.run([programs / "orders"], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert (first.stdout, first.stderr) == (OUTPUT, "")
    assert run(programs / "orders", cwd=tmp_path).endswith("\n5 eve: 6 plums\n")
    assert run(programs / "fragments", cwd=tmp_path).startswith("127.0.0.1:")


def test_the_tools_and_a_broker_take_over_a_store(programs, tmp_path, cordwood, start_broker):
    run(programs / "orders", cwd=tmp_path)
    (commands,) = [text for _, text in BLOCKS if text.startswith("cordwood find")]
    for command in commands.splitlines()[:2]:
        assert "2 apples" in cordwood(*shlex.split(command)[1:]).stdout
    cordwood("verify", "data")

    broker = start_broker()
    with wire.Connection(broker.port) as connection:
        assert wire.produce(connection, "orders", 0, wire.batch([(b"kim", b"3 figs")])) == (0, 3)
    locked = subprocess.run([programs / "orders"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert locked.returncode == 1
    assert str(tmp_path / "data") in locked.stderr
    broker.stop()
    assert run(programs / "orders", cwd=tmp_path).startswith(OUTPUT + "3 kim: 3 figs\n4 ada")


@pytest.fixture
def host(programs, tmp_path):
    """The running example `serve`, which stops at the end of its input."""
    with harness.Process(tmp_path / "serve.log") as process:
        process.launch([programs / "serve"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        address = process.process.stdout.readline()
        assert address, process.tail()
        process.port = int(address.split(":")[1])
        yield process


def finish(host):
    """Returns the rest of the program's output."""
    output, _ = host.process.communicate(timeout=harness.TIMEOUT_SECONDS)
    assert host.wait_for_exit() == 0, host.tail()
    return output


def test_an_embedded_broker_shares_records_with_clients(host, cordwood):
    target = ("--bootstrap-server", f"127.0.0.1:{host.port}", "--topic", "greetings")
    cordwood("console-producer", *target, input="hello from a client\n")
    consumed = cordwood("console-consumer", *target, "--partition", 0, "--offset", 0, "--max-messages", 2).stdout
    assert consumed == "hello from the host program\nhello from a client\n"
    assert finish(host) == consumed


def test_consumers_that_hang_up_do_not_kill_the_host(host):
    with wire.Connection(host.port) as connection:
        wire.create_topic(connection, "large")
        assert wire.produce(connection, "large", 0, wire.batch([(b"k", bytes(900_000))])) == (0, 0)
    # The response goes out with sendfile(), which raises SIGPIPE.
    for _ in range(20):
        with wire.Connection(host.port) as consumer:
            consumer.send("Fetch", 4, wire.fetch_request("large", 0, 0))
    with wire.Connection(host.port) as connection:
        assert wire.produce(connection, "large", 0, wire.batch([(b"k", b"v")])) == (0, 1)
    finish(host)


def test_a_fetched_cordwood_adds_only_what_is_linked(tmp_path):
    build, _ = fetching_project(tmp_path, PROGRAM, "cordwood::record")
    commands = run("ninja", "-C", build, "-t", "commands")
    assert set(re.findall(r"libcordwood_(\w+)\.a", commands)) == {"base", "build_info", "record"}
    (own,) = [line for line in commands.splitlines() if line.endswith("orders.cc")]
    assert re.findall(r" -[WfO]\S*", own) == []
    assert "-fuse-ld" not in commands
    assert (build / "settings").read_text() == ""
    assert not (build / "compile_commands.json").exists()
    everything = (build / "build.ninja").read_text()
    assert [word for word in ("-Werror", "npm", "gtest", "cordwood_cli") if word in everything] == []
    run("cmake", "--install", build, "--prefix", tmp_path / "installed")
    assert not (tmp_path / "installed").exists()


def test_a_subproject_has_the_installed_targets_and_follows_its_own_commit(prefix, tmp_path):
    sources = copy_sources(tmp_path / "cordwood")
    commit_all(tmp_path)
    (tmp_path / "main.cc").write_text(PRINTS_THE_COMMIT)
    exported = re.findall(r"add_library\((\S+)", next(prefix.rglob("cordwoodTargets.cmake")).read_text())
    assert "cordwood::storage" in exported
    build = configure(
        tmp_path,
        "cmake_minimum_required(VERSION 3.25)\nproject(parent CXX)\nadd_subdirectory(cordwood)\n"
        "add_executable(main main.cc)\ntarget_link_libraries(main cordwood::build_info cordwood::settings)\n"
        f"add_library(unbuilt EXCLUDE_FROM_ALL main.cc)\ntarget_link_libraries(unbuilt {' '.join(exported)})\n",
    )

    def built_commit():
        compiled = re.findall(r"Building CXX object \S*/(\w+\.cc)", run("cmake", "--build", build))
        return run(build / "main").strip(), sorted(compiled)

    assert built_commit() == ("", ["commit.cc", "main.cc"])  # Not the commit of the parent's repository.
    for _ in range(2):
        commit = commit_all(sources)
        assert built_commit() == (commit, ["commit.cc"])
    assert built_commit() == (commit, [])

    run("git", "-C", sources, "archive", "-o", tmp_path / "sources.tar", "HEAD", "cmake")
    shutil.rmtree(sources / ".git")
    assert built_commit()[0] == ""
    run("tar", "-xmf", tmp_path / "sources.tar", "-C", sources, "cmake/archive_commit.txt")
    assert built_commit()[0] == commit


@pytest.mark.long
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("target", ["base", "cordwood"])
def test_a_program_builds_from_a_git_url(tmp_path, target):
    build, commit = fetching_project(
        tmp_path, PRINTS_THE_COMMIT if target == "base" else PROGRAM, f"cordwood::{target}"
    )
    run("cmake", "--build", build, "--parallel", os.cpu_count())
    assert run(build / "orders", cwd=tmp_path) == (commit + "\n" if target == "base" else OUTPUT)
