"""However a test ends, tests/supervise.py leaves none of its processes running, and it ends no others."""

import contextlib
import json
import os
import select
import signal
import subprocess
import sys
from pathlib import Path

import harness
import pytest

SUPERVISE = [sys.executable, f"{harness.ROOT}/tests/supervise.py"]
# It starts a broker, a stopped client, and a daemon with its own session and no environment. It cleans up nothing.
PLANTED_TEST = """
import os, signal, subprocess, sys, time
import harness

for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, signal.SIG_IGN if "deaf" in sys.argv else signal.SIG_DFL)
broker = harness.Cordwood(os.getcwd(), overrides={"cordwood.inspector.listener": ""}).start()
client = subprocess.Popen(["sleep", "3600"], start_new_session=True)
client.send_signal(signal.SIGSTOP)
daemon = subprocess.check_output("sleep 3600 >/dev/null & echo $!", shell=True, env={}, start_new_session=True)
os.symlink(f"{os.getppid()} {os.getpid()} {broker.pid} {client.pid} {int(daemon)}", "pids")
print("planted", flush=True)
while not os.path.exists("end"):
    time.sleep(0.02)
os._exit(77)
"""


@pytest.fixture
def start(tmp_path):
    """start(*command): returns the Popen, and the ids of the planted test's parent and of the test itself.

    Afterwards, every planted process must end, and a process that was started beside them must still run.
    """
    (tmp_path / "planted.py").write_text(PLANTED_TEST)
    options = {"cwd": tmp_path, "env": {**os.environ, "PYTHONPATH": f"{harness.ROOT}/tests/e2e"}}
    descriptors = []

    def start_command(*command):
        process = subprocess.Popen(["env", "--default-signal", *command], start_new_session=True, **options)
        harness.wait_until(lambda: (tmp_path / "pids").is_symlink() or process.poll() is not None, "the planted test")
        pids = [int(word) for word in os.readlink(tmp_path / "pids").split()]
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):  # ctest's timeout was faster.
                descriptors.append(os.pidfd_open(pid))
        return process, *pids[:2]

    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, **options) as bystander:
        yield start_command
        for descriptor in descriptors:
            assert select.select([descriptor], [], [], harness.TIMEOUT_SECONDS)[0], "a process is still running"
            os.close(descriptor)
        assert bystander.poll() is None


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL], ids=lambda number: number.name)
@pytest.mark.parametrize("target", ["command", "group", "supervisor", "test"])
def test_a_signal(target, number, start):
    process, supervisor, test = start(Path(harness.ROOT, "tests/with_clients.sh"), "planted.py")
    os.kill({"command": process.pid, "group": -process.pid, "supervisor": supervisor, "test": test}[target], number)
    assert process.wait(harness.TIMEOUT_SECONDS) == -number


def test_an_ignored_signal(start):
    process, _, _ = start("CORDWOOD_GRACE_SECONDS=0.1", *SUPERVISE, sys.executable, "planted.py", "deaf")
    process.terminate()
    assert process.wait(harness.TIMEOUT_SECONDS) == -signal.SIGKILL


def test_an_exit_without_cleanup(start, tmp_path):
    process, _, _ = start(*SUPERVISE, sys.executable, "planted.py")
    (tmp_path / "end").touch()
    assert process.wait(harness.TIMEOUT_SECONDS) == 77


def register_with_ctest(folder, properties):
    words = " ".join(map(json.dumps, [*SUPERVISE, "--exit-with-parent", sys.executable, "planted.py"]))
    (folder / "CTestTestfile.cmake").write_text(f"add_test(t {words})\nset_tests_properties(t PROPERTIES {properties})")


def test_a_timeout_of_ctest(start, tmp_path):
    register_with_ctest(tmp_path, 'TIMEOUT 3600 TIMEOUT_AFTER_MATCH "1;planted"')
    process, _, _ = start("ctest", "--output-log", "ctest.log")
    assert process.wait(harness.TIMEOUT_SECONDS) != 0
    assert "(Timeout)" in (tmp_path / "ctest.log").read_text()


def test_a_kill_of_ctest(start, tmp_path):
    register_with_ctest(tmp_path, "TIMEOUT 3600")
    process, _, _ = start("ctest")
    process.kill()
    process.wait()
