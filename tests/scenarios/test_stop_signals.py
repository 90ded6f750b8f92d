"""A repeated stop signal is the same request, and only a later one ends the process at once."""

import contextlib
import fcntl
import os
import re
import signal
import subprocess
import time
from pathlib import Path

import harness
import pytest
from broker_process import TIMEOUT, BrokerProcess, environment

BROKER = ["--data-dir", "data", "--port", "0", "--override", "cordwood.inspector.listener="]


def fill(pipe):
    """Fills a pipe through a descriptor of its own, so that the other writers still block."""
    own = os.open(f"/proc/self/fd/{pipe}", os.O_WRONLY | os.O_NONBLOCK)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(own, b"x")
    os.close(own)


@contextlib.contextmanager
def process_with_pipe(directory, arguments, stream, *, is_full):
    """Yields a process and the write end of the pipe that is its `stream`. Nobody reads the pipe."""
    read_end, write_end = os.pipe()
    fcntl.fcntl(write_end, fcntl.F_SETPIPE_SZ, 16384)
    if is_full:
        fill(write_end)
    streams = {"stdout": subprocess.PIPE, stream: write_end}
    with harness.Process(directory / "output.log") as process:
        process.launch([harness.binary(), *arguments], env=environment(), **streams)
        try:
            yield process, write_end
        finally:
            process.kill()
            os.close(read_end)
            os.close(write_end)


def seconds_to_end_by_signals(process, number):
    """A slow machine only makes the result larger."""
    began = time.monotonic()
    while process.process.poll() is None:
        assert time.monotonic() - began < TIMEOUT
        process.process.send_signal(number)
        time.sleep(0.01)
    return time.monotonic() - began


def test_only_a_later_signal_ends_a_broker_whose_stop_is_blocked(tmp_path):
    with process_with_pipe(tmp_path, BROKER, "stderr", is_full=False) as (broker, log):
        assert b"ready in" in broker.process.stdout.readline()
        fill(log)
        assert seconds_to_end_by_signals(broker, signal.SIGTERM) >= 0.5
        assert broker.wait_for_exit() == 130


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
def test_only_a_later_signal_ends_a_blocked_command(number, tmp_path, wait_until):
    with process_with_pipe(tmp_path, ["help"], "stdout", is_full=True) as (command, _):

        def is_caught():
            caught = re.search(r"SigCgt:\s*(\w+)", Path(f"/proc/{command.pid}/status").read_text())[1]
            return int(caught, 16) >> (number - 1) & 1

        wait_until(is_caught, "the signal handler")
        assert seconds_to_end_by_signals(command, number) >= 0.5
        assert command.wait_for_exit() == 128 + number


def test_two_signals_at_once_stop_the_broker_cleanly(tmp_path):
    with BrokerProcess(tmp_path, *BROKER, wrapper=["env", "--default-signal=INT"]) as broker:
        # Both signals are pending when the broker continues, however slow this test is.
        broker.process.send_signal(signal.SIGSTOP)
        os.waitpid(broker.process.pid, os.WUNTRACED)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGCONT):
            broker.process.send_signal(number)
        assert broker.wait_for_exit() == 0, broker.output()
    assert (tmp_path / "data/.kafka_cleanshutdown").exists()
