"""tests/runner gives every test one home, and its summary hides no failure and no skip."""

import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import harness
import pytest
import results
import run_part
import select_cases
from results import Outcome
from tiers import Part, Tiers

TIERS = Tiers(
    {
        "test": Part("test", ["unit.*", "scenarios.a::test_x[java]"]),
        "again": Part("again", ["scenarios.a", "scenarios.b"], long=True, repeats=True),
        "rest": Part("rest", ["scenarios.a"], long=True),
    },
    [{"test": "unit::Cache.*", "reason": "keeps all pages"}],
)


@pytest.mark.parametrize(
    ("case", "is_long", "parts"),
    [
        ("test_x[java]", False, ["test", "again"]),
        ("test_x[j]", False, ["again", "rest"]),
        ("test_x[java]", True, ["rest"]),
    ],
)
def test_a_case_has_one_home(case, is_long, parts):
    assert [name for name in TIERS.parts if TIERS.runs(name, "scenarios.a", case, is_long)] == parts


def test_a_test_without_a_home_and_an_entry_without_a_test_are_errors():
    assert run_part.table_errors(TIERS, TIERS.parts["test"], ["unit.1", "scenarios.a", "scenarios.b"]) == []
    assert run_part.table_errors(TIERS, TIERS.parts["test"], ["scenarios.a", "scenarios.c"]) == [
        "scenarios.c is in no part",
        "unit.* in the part test matches no test",
        "scenarios.b in the part again matches no test",
    ]
    assert select_cases.table_errors(TIERS, [("scenarios.a", "test_x[java]", False)]) == []
    assert select_cases.table_errors(TIERS, [("scenarios.a", "test_y", False), ("scenarios.b", "test_z", False)]) == [
        "scenarios.b::test_z is in no part",
        "scenarios.a::test_x[java] in the part test matches no case",
    ]


def test_a_part_builds_and_runs_nothing_that_it_leaves_to_another(tmp_path):
    table = tmp_path / "tiers.toml"
    table.write_text('parts.units = {tests = ["*"], without = ["@slow"]}\nparts.slow = {tests = ["crash_test.*"]}')
    parts = Tiers.load(table).parts
    tests = ["base_test.1", "base_test.2", "crash_test.1", "fuzz.batch"]
    assert [test for test in tests if not parts["units"].patterns(test)] == ["crash_test.1"]
    assert run_part.programs(parts["units"], tests) == ["base_test"]
    assert run_part.programs(parts["slow"], tests) == ["crash_test"]


def test_a_part_can_name_another_and_keeps_the_tests_that_it_names_exactly(tmp_path):
    table = tmp_path / "tiers.toml"
    table.write_text("""
        parts.first = {tests = ["s.*", "s.a::test_x"], without = ["s.a", "s.b"]}
        parts.again = {tests = ["@first"], without = ["s.c"], repeats = true}
    """)
    tiers = Tiers.load(table)
    cases = [("s.a", "test_x"), ("s.a", "test_y"), ("s.b", "test_x"), ("s.c", "test_x"), ("s.d", "test_x")]
    assert [case for case in cases if tiers.runs("again", *case, False)] == [cases[0], cases[4]]
    errors = run_part.table_errors(tiers, tiers.parts["first"], ["s.a", "s.c"])
    assert errors == ["s.b in the part first matches no test"]
    table.write_text('parts.again = {tests = ["@frist"]}')
    with pytest.raises(SystemExit, match="@frist in the part again names no part"):
        Tiers.load(table)


@pytest.mark.parametrize(("file", "long_part"), [("new", "broker"), ("cluster_new", "cluster")])
def test_a_new_scenario_needs_no_entry(file, long_part):
    homes = [Tiers.load().home(f"scenarios.{file}", "test_x", is_long).name for is_long in (False, True)]
    assert homes == ["test", long_part]


@pytest.mark.parametrize(
    ("name", "advice"), [("asan-node", "run ./dev test long asan\n"), ("checks", "--list"), ("3000", "SEED_BUDGET")]
)
def test_an_old_or_unknown_part_is_rejected(name, advice):
    done = subprocess.run([f"{harness.ROOT}/dev", "test", "long", name], capture_output=True, text=True)
    assert done.returncode == 1 and advice in done.stderr


def test_only_a_long_part_gets_a_new_seed_and_its_failures_name_it(tmp_path, monkeypatch):
    for name in ("CORDWOOD_SEED", "CORDWOOD_SEED_BUDGET"):
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "CTestTestfile.cmake").write_text("add_test(t /bin/sh -c [[echo $CORDWOOD_SEED >seed && false]])")

    def run(**fields):
        (outcome,) = run_part.run(Part("p", ["*"], **fields), tmp_path, ["t"], 1, "*")
        return (tmp_path / "seed").read_text().strip(), outcome.reason

    assert run() == run(long=True, repeats=True) == ("", "")
    seed, reason = run(long=True)
    assert reason == f"repeat it with CORDWOOD_SEED={seed} CORDWOOD_SEED_BUDGET=1 ./dev test long p --only t"
    assert run(long=True)[0] != seed
    monkeypatch.setenv("CORDWOOD_SEED", seed)
    assert run(long=True) == (seed, reason)


@pytest.fixture
def clone(tmp_path):
    """The real scripts, with nothing to install or build, and one test that never ends and starts a daemon."""
    for folder in (".ci", "tools/dev", "tests/runner"):
        shutil.copytree(Path(harness.ROOT, folder), tmp_path / folder)
    for file in ("dev", "tests/supervise.py"):
        shutil.copy(Path(harness.ROOT, file), tmp_path / file)
    with (tmp_path / "tools/dev/test.sh").open("a") as script:
        script.write("prepare_dev_tree() { :; }\nwant_browser() { :; }\n")
    (tmp_path / "tests/tiers.toml").write_text('parts.test.tests = ["*"]')
    (tmp_path / "build/dev").mkdir(parents=True)
    test = 'setsid sleep 3600 & ln -s "$PPID $$ $!" ../../pids && wait'
    (tmp_path / "build/dev/CTestTestfile.cmake").write_text(f"add_test(t /bin/sh -c [[{test}]])")
    return tmp_path


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
@pytest.mark.parametrize("send", [os.kill, os.killpg])
@pytest.mark.parametrize("command", ["./dev test", ".ci/run"])
def test_an_interrupted_run_ends_ctest_and_its_tests(clone, command, send, number):
    options = {"cwd": clone, "stdout": subprocess.PIPE, "text": True, "start_new_session": True}
    process = subprocess.Popen(["env", "--default-signal", *command.split()], **options)
    harness.wait_until((clone / "pids").is_symlink, "the test to start")
    send(process.pid, number)
    output, _ = process.communicate(timeout=harness.TIMEOUT_SECONDS)
    assert [pid for pid in os.readlink(clone / "pids").split() if Path("/proc", pid).exists()] == []
    assert process.returncode != 0 and re.search(r"ended early.*\n0 passed, [12] failed", output)


def test_outcomes_come_from_a_real_ctest_run(tmp_path):
    (tmp_path / "test_cases.py").write_text(
        "import pytest\ndef test_passes(): pass\ndef test_skips(): pytest.skip('no browser')\n"
    )
    pytest_command = f"{sys.executable} -m pytest -p no:cacheprovider test_cases.py --junitxml=reports"
    scripts = {
        "passes": "true",
        "fails": "false",
        "skips": "echo SKIPPED: no mounts && exit 77",
        "skips_silently": "exit 77",
        "skips_a_part": "echo SKIPPED: ext4: no loop device",
        "cases": f"{pytest_command}/cases.xml",
        "dies_after_its_cases": f"{pytest_command}/dies_after_its_cases.xml -k passes && kill -ABRT $$",
    }
    lines = [f"add_test({name} /bin/sh -c [[{script}]])" for name, script in scripts.items()]
    lines += [
        "add_test(missing /no/such/program)",
        f"set_tests_properties({' '.join(scripts)} PROPERTIES SKIP_RETURN_CODE 77)",
    ]
    (tmp_path / "CTestTestfile.cmake").write_text("\n".join(lines))
    outcomes = run_part.run(Part("", ["*"]), tmp_path, run_part.registered_tests(tmp_path), 2, "*")
    assert sorted((o.name, o.status, o.reason) for o in outcomes) == [
        ("cases::test_passes", "passed", ""),
        ("cases::test_skips", "skipped", "no browser"),
        ("dies_after_its_cases", "failed", ""),
        ("dies_after_its_cases::test_passes", "passed", ""),
        ("fails", "failed", ""),
        ("missing", "failed", ""),
        ("passes", "passed", ""),
        ("skips", "skipped", "no mounts"),
        ("skips_a_part", "passed", ""),
        ("skips_a_part", "skipped", "ext4: no loop device"),
        ("skips_silently", "failed", ""),
    ]


@pytest.mark.parametrize(
    ("skip", "last_line", "passed"),
    [
        (
            Outcome("skipped", "unit::Cache.Evicts", "the file system keeps all pages"),
            "1 passed, 0 failed, 1 skipped",
            True,
        ),
        (Outcome("skipped", "unit::Cache.Evicts", "another reason"), "1 passed, 1 failed, 0 skipped", False),
        (
            Outcome("skipped", "unit::Other.Case", "the file system keeps all pages"),
            "1 passed, 1 failed, 0 skipped",
            False,
        ),
    ],
)
def test_ci_accepts_only_expected_skips(skip, last_line, passed):
    lines, verdict = results.summarize([Outcome("passed", "a"), skip], TIERS.expects_skip)
    assert (lines[-1], verdict) == (last_line, passed)
    assert skip.name in lines[0] and skip.reason in lines[0]


def test_a_run_without_tests_fails(tmp_path):
    (tmp_path / "results").touch()
    done = subprocess.run([sys.executable, results.__file__, tmp_path / "results"], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (1, "0 passed, 0 failed, 0 skipped\n")
