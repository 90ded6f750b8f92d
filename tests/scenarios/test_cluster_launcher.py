"""The program behind `./dev cluster`."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import harness
import pytest

LAUNCHER = [sys.executable, str(Path(harness.ROOT) / "tools/cluster_launcher.py")]


@pytest.fixture
def options(tmp_path):
    return {
        "--data-dir": tmp_path / "my cluster",
        "--port": harness.free_ports(3)[0],
        "--inspector-port": harness.free_ports(3)[0],
        "--controller-port": harness.free_port(),
    }


def command_line(options):
    return [*LAUNCHER, *(f"{name}={value}" for name, value in options.items())]


def error_of(options):
    done = subprocess.run(command_line(options), capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode in (1, 2), done.stdout
    assert "Traceback" not in done.stderr
    return done.stderr


@pytest.mark.parametrize(("option", "offset"), [("--port", 1), ("--inspector-port", 2), ("--controller-port", 0)])
def test_a_port_in_use_is_named_with_its_option(options, option, offset):
    port = options[option] + offset
    with socket.create_server(("127.0.0.1", port)):
        assert re.search(f"127.0.0.1:{port} .*already in use.* {option}", error_of(options))
    assert not options["--data-dir"].exists()


def test_impossible_ports_are_rejected(options):
    assert "is not a port" in error_of(options | {"--port": "ninety"})
    assert "would both get port" in error_of(options | {"--controller-port": options["--port"] + 1})


def test_a_directory_with_other_files_is_left_alone(options):
    (options["--data-dir"] / "controller").mkdir(parents=True)
    assert "did not create" in error_of(options)
    assert os.listdir(options["--data-dir"]) == ["controller"]


@contextlib.contextmanager
def running(options, log, wait_until):
    """Yields a function that returns the output so far. Presses Ctrl-C at the end."""
    with log.open("w") as output:
        process = subprocess.Popen(command_line(options), stdout=output, stderr=output, start_new_session=True)
    try:
        wait_until(lambda: "Ctrl-C" in log.read_text() or process.poll() is not None, "the cluster", 300)
        assert process.poll() is None, log.read_text()
        yield log.read_text
        os.killpg(process.pid, signal.SIGINT)
        assert process.wait(300) == 0, log.read_text()
    finally:
        process.kill()
    assert re.findall(r"Stopping (\S+)\.\.\.", log.read_text()) == ["broker-1", "broker-2", "broker-3", "controller"]
    for broker_id in (1, 2, 3):
        assert (options["--data-dir"] / f"broker-{broker_id}/.kafka_cleanshutdown").exists()


@pytest.mark.kafka
@pytest.mark.long
def test_the_printed_commands_work_and_the_data_is_kept(options, tmp_path, cordwood, wait_until):
    def orders(command, *arguments):
        return cordwood(command, "--bootstrap-server", f"localhost:{options['--port']}", "--topic=orders", *arguments)

    def isr_sizes():
        return [len(isr.split(",")) for isr in re.findall(r"Isr: (\S*)", orders("topics", "--describe").stdout)]

    with running(options, tmp_path / "first.log", wait_until) as output:
        commands = re.search(r"another terminal:\n\n(.*?)\n\n", output(), re.DOTALL)[1]
        done = subprocess.run(["bash", "-ec", commands], capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, done.stderr
        assert "hello\n" in done.stdout
        assert "ReplicationFactor: 3" in done.stdout
        orders("topics", "--alter", "--partitions", 4)
        orders("configs", "--alter", "--add-config", "retention.ms=-1")
        wait_until(lambda: isr_sizes() == [3] * 4, "the new partition")

        other_ports = {"--port": harness.free_ports(3)[0], "--inspector-port": harness.free_ports(3)[0]}
        other_ports["--controller-port"] = harness.free_port()
        assert "already runs" in error_of(options | other_ports)

        os.kill(int(re.search(r"broker-3 .* process (\d+)", output())[1]), signal.SIGKILL)
        wait_until(lambda: "Started broker-3 again" in output(), "the restart")
        wait_until(lambda: isr_sizes() == [3] * 4, "broker 3 to catch up")

    options |= other_ports
    with running(options, tmp_path / "second.log", wait_until):
        assert orders("console-consumer", "--from-beginning", "--max-messages", 1).stdout == "hello\n"
        assert "retention.ms=-1" in orders("configs", "--describe").stdout
