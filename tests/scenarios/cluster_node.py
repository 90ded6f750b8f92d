"""One process of a test cluster: a broker or controller that keeps its id, address and directory across restarts."""

import base64
import shutil
import subprocess
import uuid
from collections.abc import Mapping, Sequence
from enum import StrEnum
from pathlib import Path

import harness

Settings = Mapping[str, object]
TIMEOUT_SECONDS = harness.TIMEOUT_SECONDS
SMALL_JVM = [*harness.JAVA, "-Xmx384m", "-XX:-UsePerfData"]
KAFKA_LOGGING = [
    *harness.VERBOSE,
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


class ClusterNode(harness.Process):
    """The attributes `product`, `settings`, `java` and `kafka_libs` take effect at the next start."""

    log: Path
    port: int

    def __init__(self, folder: Path, node_id: int, product: Product, host: str, wrapper: Sequence[str] = ()) -> None:
        super().__init__(folder / f"node-{node_id}.log")
        self.id = node_id
        self.product = product
        self.host = host
        self.port = harness.free_port()
        self.address = f"{host}:{self.port}"
        self.data = folder / f"node-{node_id}"
        self.properties = folder / f"node-{node_id}.properties"
        self.settings: dict[str, object] = {"node.id": node_id, "log.dirs": self.data}
        self.java: list[str] = SMALL_JVM
        self.kafka_libs: str | None = None
        self.wrapper = list(wrapper)
        self.log.touch()

    def __repr__(self) -> str:
        return f"{self.product} node {self.id}"

    @property
    def is_up(self) -> bool:
        return self.is_running and not self.is_paused

    def output(self) -> str:
        """Returns what the node has printed since its last start."""
        return self.latest_output()

    def write_properties(self) -> Path:
        self.properties.write_text("".join(f"{key}={value}\n" for key, value in self.settings.items()))
        return self.properties

    def java_command(self, main: str, *options: str) -> list[str]:
        return harness.java_command(main, jvm=self.java, options=options, libs=self.kafka_libs)

    def format(self, cluster_id: str, *options: str) -> None:
        """Formats a controller with Kafka's tool, and a broker with Cordwood's, which needs no JVM."""
        tool = [harness.binary(), "storage"]
        if self.settings["process.roles"] == "controller":
            tool = self.java_command("kafka.tools.StorageTool", *harness.QUIET)
        command = [*tool, "format", "--cluster-id", cluster_id, "--config", str(self.write_properties()), *options]
        done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        assert done.returncode == 0, f"formatting {self} failed:\n{done.stdout}{done.stderr}"

    def command(self) -> list[str]:
        """Also adopts the current product's ready line and way to stop."""
        if self.product == Product.KAFKA:
            program = self.java_command("kafka.Kafka", *KAFKA_LOGGING)
            self.ready_pattern, self.clean_exit_codes, self.stops_on_close = harness.Kafka.ready_pattern, (143,), False
        else:
            program = [harness.binary(), "broker"]
            self.ready_pattern, self.clean_exit_codes, self.stops_on_close = r"Cordwood \S+ ready in ", (0,), True
        return [*self.wrapper, "setpriv", "--pdeathsig", "KILL", *program, str(self.write_properties())]

    def start(self, product: Product | None = None) -> None:
        self.product = product or self.product
        super().start()

    def swap(self, product: Product) -> None:
        """Stops the node and starts the product on the same directory, with the same settings."""
        self.stop()
        self.start(product)

    def wipe(self) -> None:
        """Replaces the stopped node's directory with an empty, formatted one."""
        assert not self.is_running, f"{self} is running"
        cluster_id = read_properties(self.data / "meta.properties")["cluster.id"]
        shutil.rmtree(self.data)
        self.format(cluster_id)
