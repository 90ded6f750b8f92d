#!/usr/bin/env python3
"""Runs a development cluster on 127.0.0.1: an Apache Kafka controller and three Cordwood processes.

The data is kept between runs. Ctrl-C stops the brokers and then the controller.
"""

import argparse
import base64
import fcntl
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import time
import uuid
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
HOST = "127.0.0.1"
BROKER_IDS = (1, 2, 3)
CONTROLLER_ID = 100
CLUSTER_ID_FILE = "cluster-id"
START_TIMEOUT_SECONDS = 300
STOP_TIMEOUT_SECONDS = 120
# Longer than broker.session.timeout.ms, so that the cluster can be seen to work without the node.
RESTART_DELAY_SECONDS = 15


class LaunchError(Exception):
    pass


class Node:
    """A process with the data in NAME, the settings in NAME.properties and the output in NAME.log."""

    def __init__(self, directory: Path, name: str, command: list[str], ready_pattern: str) -> None:
        self.directory = directory
        self.name = name
        self.command = command
        self.ready_pattern = ready_pattern
        self.properties = f"{name}.properties"
        self.log = directory / f"{name}.log"
        self.log_start = 0
        self.process: subprocess.Popen[bytes] | None = None
        self.restart_time: float | None = None

    def prepare(self, settings: dict[str, object], storage_tool: list[str], cluster_id: str) -> None:
        """Writes the settings, and formats the node's directory unless that has been done."""
        lines = [f"{key}={value}\n" for key, value in {**settings, "log.dirs": self.name}.items()]
        (self.directory / self.properties).write_text("# ./dev cluster rewrites this file.\n" + "".join(lines))
        if (self.directory / self.name / "meta.properties").exists():
            return
        command = [*storage_tool, "format", "--cluster-id", cluster_id, "--config", self.properties]
        done = subprocess.run(command, cwd=self.directory, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise LaunchError(f"cannot format {self.directory / self.name}:\n{done.stdout}{done.stderr}")

    def launch(self) -> None:
        # In a session of its own, the node does not get the terminal's Ctrl-C out of order. It still ends with us.
        command = ["setpriv", "--pdeathsig", "KILL", *self.command, self.properties]
        with self.log.open("ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                command, cwd=self.directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )
        self.restart_time = None

    def output(self) -> str:
        with self.log.open("rb") as log:
            log.seek(self.log_start)
            return log.read().decode(errors="replace")

    def failure(self, what: str) -> LaunchError:
        tail = "\n".join(self.output().splitlines()[-10:])
        return LaunchError(f"{self.name} {what}. The end of {self.log}:\n{tail}")

    def is_ready(self) -> bool:
        if self.process and self.process.poll() is not None:
            raise self.failure(f"exited with code {self.process.returncode}")
        return re.search(self.ready_pattern, self.output()) is not None

    def supervise(self) -> None:
        """Restarts a node that the user has stopped or killed. A node that fails ends the cluster."""
        if self.restart_time is not None:
            if time.monotonic() >= self.restart_time:
                self.launch()
                say(f"Started {self.name} again, as process {self.pid}.")
        elif self.process and (code := self.process.poll()) is not None:
            if code not in (0, -signal.SIGKILL, -signal.SIGTERM, 128 + signal.SIGTERM):
                raise self.failure(f"exited with code {code}")
            say(f"{self.name} has stopped. It starts again in {RESTART_DELAY_SECONDS} seconds.")
            self.restart_time = time.monotonic() + RESTART_DELAY_SECONDS

    @property
    def pid(self) -> int | None:
        return self.process.pid if self.process else None

    def stop(self) -> None:
        if self.process is None or self.process.poll() is not None:
            return
        say(f"Stopping {self.name}...")
        self.process.terminate()
        self.process.send_signal(signal.SIGCONT)  # The user may have frozen it.
        try:
            self.process.wait(STOP_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            say(f"{self.name} did not stop within {STOP_TIMEOUT_SECONDS} seconds, so it is killed.")
            self.process.kill()
            self.process.wait()


def say(text: str) -> None:
    try:
        print(text, flush=True)
    except OSError:
        sys.stdout = open(os.devnull, "w")  # noqa: SIM115  The terminal is gone, and the nodes must still be stopped.


def check_port_is_free(port: int, purpose: str, option: str) -> None:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
        except OSError as error:
            raise LaunchError(
                f"cannot use {HOST}:{port} for {purpose}: {error.strerror}. "
                f"Stop the program that listens there, or choose other ports with {option}."
            ) from None


def claim_directory(directory: Path) -> str:
    """Locks the directory until this process exits, and returns the id of the cluster in it."""
    directory.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(directory, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise LaunchError(f"a cluster already runs in {directory}. Stop it, or use --data-dir.") from None
    id_file = directory / CLUSTER_ID_FILE
    if not id_file.exists():
        if any(directory.iterdir()):
            raise LaunchError(f"{directory} holds files that ./dev cluster did not create. Use another --data-dir.")
        # The first byte keeps the id from starting with a dash, which would look like an option.
        id_file.write_bytes(base64.urlsafe_b64encode(b"\x08" + uuid.uuid4().bytes[1:]).rstrip(b"=") + b"\n")
    has_brokers = any((directory / f"broker-{broker_id}").exists() for broker_id in BROKER_IDS)
    if has_brokers and not (directory / "controller/meta.properties").exists():
        raise LaunchError(
            f"{directory}/controller is missing. A new controller would not know the brokers' topics. "
            f"Restore it, or delete {directory} to start over."
        )
    return id_file.read_text().strip()


class DevelopmentCluster:
    def __init__(self, options: argparse.Namespace) -> None:
        self.directory: Path = options.data_dir.absolute()
        self.overrides: dict[str, str] = dict(options.override)
        self.ports = {broker_id: options.port + index for index, broker_id in enumerate(BROKER_IDS)}
        first_inspector_port = options.inspector_port or options.port + 100
        self.inspector_ports = {broker_id: first_inspector_port + index for index, broker_id in enumerate(BROKER_IDS)}
        self.controller_port: int = options.controller_port or options.port + len(BROKER_IDS)
        self.cordwood = os.path.abspath(os.environ.get("CORDWOOD_BINARY", ROOT / "build/dev/cordwood"))
        libs = os.path.abspath(os.environ.get("CORDWOOD_KAFKA_LIBS", ROOT / "build/tools/kafka-libs"))
        self.java = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{libs}/*"]
        self.java += ["-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss"]
        self.controller = Node(self.directory, "controller", [*self.java, "kafka.Kafka"], "Kafka Server started")
        self.brokers = {
            broker_id: Node(self.directory, f"broker-{broker_id}", [self.cordwood, "broker"], r"Cordwood \S+ ready in")
            for broker_id in BROKER_IDS
        }

    def check_ports(self) -> None:
        uses = [(port, f"broker {broker_id}", "--port") for broker_id, port in self.ports.items()]
        uses += [(port, f"the inspector of broker {i}", "--inspector-port") for i, port in self.inspector_ports.items()]
        uses += [(self.controller_port, "the controller", "--controller-port")]
        purposes: dict[int, str] = {}
        for port, purpose, option in uses:
            if port > 65535:
                raise LaunchError(f"{purpose} would get port {port}, which is above 65535. Change {option}.")
            if purposes.setdefault(port, purpose) != purpose:
                raise LaunchError(f"{purposes[port]} and {purpose} would both get port {port}. Change {option}.")
            check_port_is_free(port, purpose, option)

    def prepare(self, cluster_id: str) -> None:
        # A static quorum stores no address, so the ports can change between runs.
        shared: dict[str, object] = {
            "controller.quorum.voters": f"{CONTROLLER_ID}@{HOST}:{self.controller_port}",
            "controller.listener.names": "CONTROLLER",
            "default.replication.factor": len(BROKER_IDS),
            "broker.heartbeat.interval.ms": 500,
            "group.initial.rebalance.delay.ms": 0,
            **self.overrides,
        }
        listener = f"CONTROLLER://{HOST}:{self.controller_port}"
        settings = {**shared, "process.roles": "controller", "node.id": CONTROLLER_ID, "listeners": listener}
        self.controller.prepare(settings, [*self.java, "kafka.tools.StorageTool"], cluster_id)
        for broker_id, broker in self.brokers.items():
            settings = {**shared, "process.roles": "broker", "node.id": broker_id}
            settings["listeners"] = f"PLAINTEXT://{HOST}:{self.ports[broker_id]}"
            settings["cordwood.inspector.listener"] = f"{HOST}:{self.inspector_ports[broker_id]}"
            broker.prepare(settings, [self.cordwood, "storage"], cluster_id)

    def start(self) -> None:
        for nodes in ([self.controller], list(self.brokers.values())):
            say(f"Starting {', '.join(node.name for node in nodes)}...")
            for node in nodes:
                node.launch()
            deadline = time.monotonic() + START_TIMEOUT_SECONDS
            while waiting := [node for node in nodes if not node.is_ready()]:
                if time.monotonic() > deadline:
                    raise waiting[0].failure(f"was not ready after {START_TIMEOUT_SECONDS} seconds")
                time.sleep(0.05)

    def instructions(self) -> str:
        lines = ["", f"The cluster is ready. Its data, settings and logs are in {self.directory}.", ""]
        for broker_id, broker in self.brokers.items():
            inspector = f"http://{HOST}:{self.inspector_ports[broker_id]}/"
            lines += [f"  {broker.name}    {HOST}:{self.ports[broker_id]}  process {broker.pid}  inspector {inspector}"]
        lines += [f"  controller  {HOST}:{self.controller_port}  process {self.controller.pid}  Apache Kafka", ""]
        cordwood = shlex.quote(self.cordwood)
        topic = f"--bootstrap-server localhost:{self.ports[BROKER_IDS[0]]} --topic orders"
        lines += [
            "Try it in another terminal:",
            "",
            f"  {cordwood} topics {topic} --create --partitions 3 --replication-factor 3",
            f"  echo hello | {cordwood} console-producer {topic}",
            f"  {cordwood} console-consumer {topic} --from-beginning --max-messages 1",
            f"  {cordwood} topics {topic} --describe",
            "",
            f"Kill a process to watch a failover. It starts again after {RESTART_DELAY_SECONDS} seconds.",
            "Press Ctrl-C to stop the cluster.",
        ]
        return "\n".join(lines)

    def run(self) -> None:
        """Runs until a signal raises KeyboardInterrupt or a node fails."""
        self.check_ports()
        self.prepare(claim_directory(self.directory))
        nodes = [*self.brokers.values(), self.controller]  # A broker needs the controller for a controlled shutdown.
        try:
            self.start()
            say(self.instructions())
            while True:
                for node in nodes:
                    node.supervise()
                time.sleep(0.2)
        finally:
            for node in nodes:
                node.stop()


def port_number(text: str) -> int:
    if not (text.isascii() and text.isdigit() and 1 <= int(text) <= 65535):
        raise argparse.ArgumentTypeError(f"{text!r} is not a port from 1 to 65535")
    return int(text)


def setting(text: str) -> tuple[str, str]:
    key, separator, value = text.partition("=")
    if not (key and separator) or "\n" in text:
        raise argparse.ArgumentTypeError(f"{text!r} is not KEY=VALUE")
    return key, value.replace("\\", "\\\\")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev cluster", description=__doc__)
    add = parser.add_argument
    add("--data-dir", type=Path, default=Path("cordwood-dev-cluster"), metavar="DIR", help="default: ./%(default)s")
    add("--port", type=port_number, default=9092, metavar="N", help="first of the brokers' three ports (default: 9092)")
    add("--inspector-port", type=port_number, metavar="N", help="first of the inspectors' ports (default: port + 100)")
    add("--controller-port", type=port_number, metavar="N", help="the controller's port (default: port + 3)")
    add("--override", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting for all nodes")
    return parser.parse_args()


def main() -> int:
    cluster = DevelopmentCluster(parse_arguments())
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        cluster.run()
    except KeyboardInterrupt:
        # After a second Ctrl-C, the remaining nodes are killed as this process exits.
        say("The cluster has stopped.")
    except (LaunchError, OSError) as error:
        print(f"dev: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
