"""One process of a test cluster: a broker or controller that keeps its id, address and directory across restarts."""

import base64
import os
import re
import shutil
import signal
import subprocess
import time
import uuid
from collections.abc import Mapping, Sequence
from enum import StrEnum
from pathlib import Path

import harness

Settings = Mapping[str, object]
# Only a failing test waits this long.
TIMEOUT_SECONDS = int(os.environ.get("CORDWOOD_TIMEOUT_SECONDS", "180"))
SMALL_JVM = [*harness.JAVA, "-Xmx384m", "-XX:-UsePerfData"]
KAFKA_LOGGING = [
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
]


class Product(StrEnum):
    CORDWOOD = "cordwood"
    KAFKA = "kafka"


def random_id() -> str:
    """Returns a cluster or directory id. One that starts with a dash would look like an option."""
    while (text := base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")).startswith("-"):
        pass
    return text


def read_properties(path: Path) -> dict[str, str]:
    lines = [line for line in path.read_text().splitlines() if line and not line.startswith("#")]
    return dict(line.split("=", 1) for line in lines)


class ClusterNode:
    """The attributes `product`, `settings`, `java` and `kafka_libs` take effect at the next start."""

    def __init__(self, folder: Path, node_id: int, product: Product, host: str, wrapper: Sequence[str] = ()) -> None:
        self.id = node_id
        self.product = product
        self.host = host
        self.port: int = harness.free_port()
        self.address = f"{host}:{self.port}"
        self.data = folder / f"node-{node_id}"
        self.log = folder / f"node-{node_id}.log"
        self.properties = folder / f"node-{node_id}.properties"
        self.settings: dict[str, object] = {"node.id": node_id, "log.dirs": self.data}
        self.java: list[str] = SMALL_JVM
        self.kafka_libs: str | None = None
        self.wrapper = list(wrapper)
        self.process: subprocess.Popen[bytes] | None = None  # None while the node is meant to be down.
        self.is_paused = False
        self.log_start = 0
        self.log.touch()

    def __repr__(self) -> str:
        return f"{self.product} node {self.id}"

    @property
    def is_up(self) -> bool:
        return self.process is not None and not self.is_paused

    @property
    def pid(self) -> int:
        assert self.process, f"{self} is not running"
        return self.process.pid

    def output(self) -> str:
        """Returns what the node has printed since its last start."""
        return self.log.read_bytes()[self.log_start :].decode(errors="replace")

    def tail(self) -> str:
        return f"--- end of {self.log} ({self})\n{self.output()[-3000:]}"

    def write_properties(self) -> Path:
        self.properties.write_text("".join(f"{key}={value}\n" for key, value in self.settings.items()))
        return self.properties

    def java_command(self, main: str, *options: str) -> list[str]:
        return [*self.java, *options, "-cp", f"{self.kafka_libs or harness.kafka_libs()}/*", main]

    def format(self, cluster_id: str, *options: str) -> None:
        """Formats a controller with Kafka's tool, and a broker with Cordwood's, which needs no JVM."""
        tool = [harness.binary(), "storage"]
        if self.settings["process.roles"] == "controller":
            tool = self.java_command("kafka.tools.StorageTool", *harness.QUIET)
        command = [*tool, "format", "--cluster-id", cluster_id, "--config", str(self.write_properties()), *options]
        done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        assert done.returncode == 0, f"formatting {self} failed:\n{done.stdout}{done.stderr}"

    def launch(self) -> None:
        """Starts the process without waiting for it."""
        assert self.process is None, f"{self} is already running"
        program = [harness.binary(), "broker"]
        if self.product == Product.KAFKA:
            program = self.java_command("kafka.Kafka", *KAFKA_LOGGING)
        command = [*self.wrapper, "setpriv", "--pdeathsig", "KILL", *program, str(self.write_properties())]
        self.log_start = self.log.stat().st_size
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait_until_ready(self) -> None:
        ready = "Kafka Server started" if self.product == Product.KAFKA else r"Cordwood \S+ ready in "
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not re.search(ready, self.output()):
            self.check_running()
            assert time.monotonic() < deadline, f"{self} did not become ready\n{self.tail()}"
            time.sleep(0.02)

    def start(self, product: Product | None = None) -> None:
        self.product = product or self.product
        self.launch()
        self.wait_until_ready()

    def check_running(self) -> None:
        """Fails if the node has exited without being asked to."""
        if self.process and self.process.poll() is not None:
            raise AssertionError(f"{self} exited with {self.process.returncode}\n{self.tail()}")

    def wait_for_exit(self) -> int:
        assert self.process, f"{self} is not running"
        try:
            code = self.process.wait(TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"{self} did not exit\n{self.tail()}") from None
        self.process = None
        self.is_paused = False
        assert "Sanitizer" not in self.output(), self.output()[-20000:]
        return code

    def send_signal(self, number: signal.Signals) -> None:
        self.check_running()
        assert self.process, f"{self} is not running"
        self.process.send_signal(number)

    def stop(self) -> None:
        """Shuts the node down in a controlled way."""
        self.send_signal(signal.SIGTERM)
        code = self.wait_for_exit()
        assert code == (143 if self.product == Product.KAFKA else 0), f"{self} exited with {code}\n{self.tail()}"

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)
        self.wait_for_exit()

    def pause(self) -> None:
        self.send_signal(signal.SIGSTOP)
        self.is_paused = True

    def resume(self) -> None:
        self.send_signal(signal.SIGCONT)
        self.is_paused = False

    def swap(self, product: Product) -> None:
        """Stops the node and starts the product on the same directory, with the same settings."""
        self.stop()
        self.start(product)

    def wipe(self) -> None:
        """Replaces the stopped node's directory with an empty, formatted one."""
        assert self.process is None, f"{self} is running"
        cluster_id = read_properties(self.data / "meta.properties")["cluster.id"]
        shutil.rmtree(self.data)
        self.format(cluster_id)

    def close(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None
