"""The servers under test. Each is one process that listens on loopback and keeps its files in a folder of its own.

All have the same durability: they acknowledge a write when it is in the page cache, unless the topic has
flush.messages=1.
"""

import contextlib
import itertools
import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import harness
import wire

from . import PROGRAMS, ROOT, BenchmarkError
from .cpu import CpuTime, process_cpu

CORDWOOD = "cordwood"
KAFKA = "kafka"
BARE = "bare"
KFAKE = "kfake"
TITLES = {CORDWOOD: "Cordwood", KAFKA: "Kafka 4.4.0", BARE: "bare server", KFAKE: "kfake"}

Settings = Mapping[str, str]
TIMEOUT_SECONDS = 300
# Deleted topics give their memory and disk space back at once.
BROKER_SETTINGS = {"log.segment.delete.delay.ms": "100", "log.initial.task.delay.ms": "0"}
# Cordwood lets the kernel size its socket buffers, so Kafka gets that too instead of its default of 100 KB.
KAFKA_SETTINGS = {"socket.send.buffer.bytes": "-1", "socket.receive.buffer.bytes": "-1"}


def kafka_jvm(heap_gib: int) -> list[str]:
    """The options that Kafka's operations guide recommends, and those of its start script.

    The heap is touched at startup, because the first use of a page is slow in a virtual machine.
    """
    options = """-server -XX:MetaspaceSize=96m -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:G1HeapRegionSize=16M
        -XX:InitiatingHeapOccupancyPercent=35 -XX:MinMetaspaceFreeRatio=50 -XX:MaxMetaspaceFreeRatio=80
        -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 -XX:+AlwaysPreTouch -Djava.awt.headless=true"""
    return ["java", f"-Xms{heap_gib}g", f"-Xmx{heap_gib}g", *options.split()]


class Peer:
    """A server process. As a context manager it starts the process, and kills it at the end."""

    kind = ""  # CORDWOOD, KAFKA, BARE or KFAKE. A baseline has the kind CORDWOOD and a name of its own.

    def __init__(self, name: str, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.name = name
        self.folder = folder
        self.data = folder / "data"
        self.port: int = harness.free_port()
        self.tls_port: int = harness.free_port()  # Only a peer with a key store listens on it.
        self.server: harness.Process = harness.Process(str(folder / "server.log"))
        self._topic_numbers = itertools.count()
        self._kept_topics: dict[str, str] = {}

    def start(self) -> None:
        """Returns when the server is ready. It may be called again after `server.stop()` or `server.kill()`."""
        raise NotImplementedError

    def __enter__(self) -> "Peer":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.server.kill()  # A clean stop would flush gigabytes that nobody reads.

    @property
    def pid(self) -> int:
        return int(self.server.pid)

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    def cpu(self) -> CpuTime:
        return process_cpu(self.pid)

    def log_files(self, topic: str) -> list[Path]:
        return list(self.data.glob(f"{topic}-*/*.log"))

    def settle(self, max_seconds: float = 3) -> None:
        """Waits until the server is idle, so that its background work falls into no measurement."""
        interval = 0.03
        deadline = time.monotonic() + max_seconds
        while time.monotonic() < deadline:
            before = self.cpu()
            time.sleep(interval)
            if (self.cpu() - before).total < interval / 10:
                return

    def create_topic(self, partitions: int, configs: Settings | None = None) -> str:
        """Returns the name of a new topic, once its partitions accept requests."""
        name = f"load-{next(self._topic_numbers)}"
        with wire.Connection(self.port, TIMEOUT_SECONDS) as connection:
            wire.create_topic(connection, name, partitions, configs)
            # Kafka opens the logs after it has responded.
            for partition in range(partitions if self.kind == KAFKA else 0):
                while not wire.is_served(connection, name, partition):
                    time.sleep(0.01)
        self.settle()
        return name

    def delete_topic(self, name: str) -> None:
        with wire.Connection(self.port, TIMEOUT_SECONDS) as connection:
            error = wire.delete_topic(connection, name)
        if error:
            raise BenchmarkError(f"{self.name} did not delete the topic {name}: error code {error}")
        harness.wait_until(lambda: not any(self.data.glob(f"{name}-*")), f"the deletion of {name}", TIMEOUT_SECONDS)

    @contextlib.contextmanager
    def topic(self, partitions: int, configs: Settings | None = None) -> Iterator[str]:
        """A topic for one round."""
        name = self.create_topic(partitions, configs)
        yield name
        self.delete_topic(name)

    def kept_topic(
        self, key: str, partitions: int, configs: Settings | None = None, fill: Callable[[str], object] | None = None
    ) -> str:
        """A topic for all rounds of a comparison or a warm-up. The first call with a key creates and fills it."""
        if key not in self._kept_topics:
            self._kept_topics[key] = self.create_topic(partitions, configs)
            if fill:
                fill(self._kept_topics[key])
                self.settle()
        return self._kept_topics[key]

    def delete_kept_topics(self) -> None:
        while self._kept_topics:
            self.delete_topic(self._kept_topics.popitem()[1])

    def _listeners(self, settings: Settings) -> str:
        tls = f",SSL://127.0.0.1:{self.tls_port}" if "ssl.keystore.location" in settings else ""
        return f"PLAINTEXT://{self.address}{tls}"


class Cordwood(Peer):
    kind = CORDWOOD

    def __init__(self, name: str, folder: Path, program: Path, settings: Settings) -> None:
        super().__init__(name, folder)
        overrides = {
            "listeners": self._listeners(settings),
            "cordwood.inspector.listener": "",
            "group.initial.rebalance.delay.ms": "0",  # as harness.Kafka sets it
            **BROKER_SETTINGS,
            **settings,
        }
        self.server = harness.Cordwood(str(folder), overrides=overrides)
        self.server.program = str(program)

    def start(self) -> None:
        self.server.start(TIMEOUT_SECONDS)


class LocalCluster(Cordwood):
    """`cordwood --brokers 3`: the brokers and their controller in one process. `port` is the first broker's."""

    def _listeners(self, settings: Settings) -> str:
        return "PLAINTEXT://127.0.0.1:0"

    def start(self) -> None:
        command = [*self.server.command(), "--brokers", "3"]
        self.port = int(self.server.launch(command, r"brokers at 127\.0\.0\.1:(\d+),", TIMEOUT_SECONDS)[1])


class Kafka(Peer):
    """A combined broker and controller."""

    kind = KAFKA

    def __init__(self, name: str, folder: Path, heap_gib: int, settings: Settings) -> None:
        super().__init__(name, folder)
        controller = f"127.0.0.1:{harness.free_port()}"
        listeners = {
            "listeners": f"{self._listeners(settings)},CONTROLLER://{controller}",
            "advertised.listeners": self._listeners(settings),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "controller.quorum.bootstrap.servers": controller,
        }
        self.kafka = harness.Kafka(
            str(folder), overrides={**listeners, **BROKER_SETTINGS, **KAFKA_SETTINGS, **settings}
        )
        self.kafka.jvm = kafka_jvm(heap_gib)
        self.server = self.kafka

    def start(self) -> None:
        if not self.data.exists():
            self.kafka.format(release="4.4")
        self.kafka.start(TIMEOUT_SECONDS)


class Bare(Peer):
    """The limit: see bare/main.cc. Like Cordwood, it has one thread per core."""

    kind = BARE

    def start(self) -> None:
        threads = len(os.sched_getaffinity(0))
        command = [PROGRAMS / "bare_server", self.port, self.data, threads]
        self.server.launch(command, "ready\n", TIMEOUT_SECONDS)


class Kfake(Peer):
    """franz-go's fake cluster with one broker, writing its logs to files: see kfake/main.go."""

    kind = KFAKE
    program = PROGRAMS / "kfake"

    def __init__(self, name: str, folder: Path, sync_writes: bool = False) -> None:
        """kfake ignores flush.messages. With `sync_writes` it calls fsync for every batch of every topic."""
        super().__init__(name, folder)
        self.sync_writes = sync_writes

    def start(self) -> None:
        options = [f"-port={self.port}", f"-dir={self.data}", f"-sync={self.sync_writes}"]
        self.server.launch([str(self.program), *options], "ready\n", TIMEOUT_SECONDS)

    @classmethod
    def build(cls) -> str | None:
        """Builds the program, and returns None or the reason why that failed."""
        go = shutil.which("go") or shutil.which("go", path="/usr/local/go/bin")
        if not go:
            return "Go is not installed"
        command = [go, "build", "-buildvcs=false", "-o", str(cls.program), "."]
        done = subprocess.run(command, cwd=ROOT / "bench/broker/kfake", capture_output=True, text=True, check=False)
        return f"`go build` failed in bench/broker/kfake:\n{done.stderr.strip()}" if done.returncode else None
