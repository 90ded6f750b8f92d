"""A stop signal ends waiting requests. A repeat is the same request, and a later one ends the process at once."""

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
import wire
from broker_process import TIMEOUT, BrokerProcess, environment

BROKER = ["--data-dir", "data", "--port", "0", "--override", "cordwood.inspector.listener="]
NOT_COORDINATOR = 16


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


def test_a_stop_responds_to_the_requests_that_wait_for_other_members(start_broker, wait_until):
    broker = start_broker()
    timeouts = {"session_timeout_ms": 600_000, "rebalance_timeout_ms": 600_000}
    join = {**timeouts, "protocol_type": "test", "protocols": [{"name": "range"}]}
    with contextlib.ExitStack() as stack:
        leader, joining, syncing = (stack.enter_context(wire.Connection(broker.port)) for _ in range(3))

        def describe(group):
            return leader.call("DescribeGroups", 0, groups=[group])["groups"][0]

        def add_waiting_member(group, connection):
            """Returns the id of the group's first member, which has not joined again."""
            wait_until(lambda: wire.find_coordinator(leader, group) == describe(group)["error_code"] == 0, "the group")
            first = leader.call("JoinGroup", 3, join, group_id=group)
            connection.send("JoinGroup", 3, {**join, "group_id": group})
            wait_until(lambda: len(describe(group)["members"]) == 2, "the second member")
            return first["member_id"]

        add_waiting_member("joins", joining)
        leader.call("JoinGroup", 3, join, group_id="syncs", member_id=add_waiting_member("syncs", syncing))
        joined = syncing.receive()
        sync = {"group_id": "syncs", "generation_id": joined["generation_id"], "member_id": joined["member_id"]}
        # Of two SyncGroup requests of one member, the later one displaces the other, and then waits for the leader.
        twins = [syncing, stack.enter_context(wire.Connection(broker.port))]
        for connection in twins:
            connection.send("SyncGroup", 2, sync)
        wait_until(lambda: any(connection.has_response() for connection in twins), "the displaced SyncGroup")
        (waiting,) = (connection for connection in twins if not connection.has_response())

        assert broker.stop() == 0
        assert joining.receive()["error_code"] == NOT_COORDINATOR
        assert waiting.receive()["error_code"] == NOT_COORDINATOR
