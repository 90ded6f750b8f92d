"""The harness hides nothing: a broker that ends badly fails its test, and a test that cannot run is skipped."""

import os
import subprocess
import sys
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import harness
import probes
import processes
import pytest

# The helpers of the planted tests below. A planted broker's own crash must leave no core file.
PREAMBLE = """
import contextlib, os, resource, signal, subprocess
import harness

resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

def start(folder):
    return harness.Cordwood(str(folder), overrides={"cordwood.inspector.listener": ""}).start()

def last_request(broker, then=None):
    subprocess.run([harness.binary(), "topics", "--bootstrap-server", broker.address(), "--list"], check=True)
    if then:
        os.kill(broker.pid, then)
    return broker

def dead(broker):
    os.waitid(os.P_PID, broker.pid, os.WEXITED | os.WNOWAIT)
    return broker
"""
# The body of each planted test, and the text that its failure must contain. None means that it passes.
CASES = {
    "healthy": ("last_request(start(folder))", None),
    "paused": ("last_request(start(folder), signal.SIGSTOP)", None),
    "killed_on_purpose": ("last_request(start(folder)).kill()", None),
    "expected_exit": ("assert last_request(start(folder), signal.SIGTERM).wait_for_exit() == 0", None),
    "abort": ("last_request(start(folder), signal.SIGABRT)", " -6"),
    "abort_in_with": ("with start(folder) as broker: last_request(broker, signal.SIGABRT)", " -6"),
    "abort_before_kill": ("dead(last_request(start(folder), signal.SIGABRT)).kill()", " -6"),
    "abort_before_restart": ("dead(last_request(start(folder), signal.SIGABRT)).start()", " -6"),
    "abort_as_expected_exit": ("last_request(start(folder), signal.SIGABRT).wait_for_exit()", " -6"),
    "abort_swallowed": (
        "with contextlib.suppress(Exception): last_request(start(folder), signal.SIGABRT).stop()",
        " -6",
    ),
    "unexpected_clean_exit": ("dead(last_request(start(folder), signal.SIGTERM)).stop()", "unexpectedly with 0"),
}
FIXTURE_TESTS = """
def test_abort_in_fixture(broker):
    last_request(broker, signal.SIGABRT)

def test_skipped():
    harness.skip("no such right")
"""


def run_python(*arguments, **variables):
    folders = [Path(harness.ROOT, "tests", name) for name in ("e2e", "differential", "scenarios")]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(map(str, folders)), **variables}
    options = {"capture_output": True, "text": True, "timeout": harness.TIMEOUT_SECONDS}
    return subprocess.run([sys.executable, *map(str, arguments)], env=environment, check=False, **options)


def run_script(folder, body, ending="harness.run(main)"):
    script = folder / "planted.py"
    script.write_text(f"{PREAMBLE}\nfolder = {str(folder)!r}\ndef main():\n    {body}\n{ending}\n")
    return run_python(script, TMPDIR=str(folder))


def test_a_pytest_test_fails_exactly_if_its_broker_ends_badly(tmp_path):
    tests = "".join(
        f"def test_{name}(tmp_path):\n    folder = tmp_path\n    {body}\n" for name, (body, _) in CASES.items()
    )
    (tmp_path / "test_planted.py").write_text(PREAMBLE + tests + FIXTURE_TESTS)
    report = tmp_path / "report.xml"
    options = ["-p", "conftest", "-p", "no:cacheprovider", f"--basetemp={tmp_path}/temp", f"--junitxml={report}"]
    done = run_python("-m", "pytest", *options, tmp_path / "test_planted.py")
    assert done.returncode == 1, done.stdout + done.stderr

    outcomes = {}
    for case in ElementTree.parse(report).iter("testcase"):
        problems = "".join(f"{child.tag}: {child.get('message')}" for child in case)
        name = case.get("name").removeprefix("test_")
        outcomes[name] = outcomes.get(name, "") + problems
    assert outcomes.pop("skipped") == "skipped: no such right"
    assert " -6" in outcomes.pop("abort_in_fixture")
    for name, (_, failure) in CASES.items():
        assert failure in outcomes[name] if failure else not outcomes[name], f"{name}: {outcomes[name]}"


@pytest.mark.parametrize("name", CASES)
def test_a_script_test_fails_exactly_if_its_broker_ends_badly(name, tmp_path):
    body, failure = CASES[name]
    done = run_script(tmp_path, body)
    assert done.returncode == (1 if failure else 0), done.stdout + done.stderr
    assert (failure or "passed") in done.stdout


def test_an_abort_fails_a_script_that_does_not_use_harness_run(tmp_path):
    done = run_script(tmp_path, CASES["abort"][0], ending="main()")
    assert (done.returncode, " -6" in done.stdout) == (1, True), done.stdout + done.stderr


def test_a_script_reports_its_skip(tmp_path):
    done = run_script(tmp_path, 'with harness.workspace("skip"): harness.skip("no such right")')
    assert (done.returncode, done.stdout) == (77, "SKIPPED: no such right\n")
    assert [path.name for path in tmp_path.iterdir()] == ["planted.py"]


LEAKING_SERVER = r"""
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
int main() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  for (int i = 0; i < 10; ++i) printf("%p\n", malloc(100));
  fputs("ready\n", stderr);
  int number;
  return sigwait(&signals, &number);
}
"""


def test_a_leak_fails_the_test(tmp_path):
    harness.skip_if(probes.why_no_ptrace())  # LeakSanitizer stops the threads with ptrace.
    harness.skip_if(probes.why_no_programs("g++"))
    command = ["g++", "-fsanitize=address", "-x", "c++", "-", "-o", tmp_path / "server"]
    subprocess.run(command, input=LEAKING_SERVER, text=True, check=True)
    done = run_script(tmp_path, 'harness.Process(folder + "/server.log").launch([folder + "/server"], "ready")')
    assert done.returncode == 1
    assert f"crashed with exit code {processes.SANITIZER_EXIT_CODE}" in done.stdout
    assert "LeakSanitizer: detected memory leaks" in done.stdout
