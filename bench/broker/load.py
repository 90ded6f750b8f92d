"""Runs the load generator (generator/options.cc has its options), and relates its counts to the server's CPU time."""

import contextlib
import dataclasses
import json
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

from . import PROGRAMS, BenchmarkError
from .cpu import cpu_by_process, cpu_used_since, idle_seconds, stolen_seconds
from .peers import Peer
from .results import Figures


@dataclass(frozen=True)
class Load:
    """The options of broker_load. A load ends at the first of the limits `seconds`, `requests` and `megabytes`."""

    mode: Literal["produce", "fetch", "latency"]
    connections: int = 1
    threads: int = 1
    in_flight: int = 5  # per connection; a fetch always has one
    partitions_per_request: int = 1  # the load covers all partitions of the topic
    record_bytes: int = 100  # the mean size of a value
    records_per_batch: int = 1
    rate: int = 0  # requests per second over all connections, in an open loop; 0 is a closed loop
    fetch_bytes: int = 1 << 20  # per partition and fetch
    seconds: float = 0
    requests: int = 0
    megabytes: int = 0  # of batches

    def command(self, port: int, topic: str) -> list[str]:
        options = dataclasses.asdict(self)
        command = [str(PROGRAMS / "broker_load"), options.pop("mode"), f"--port={port}", f"--topic={topic}"]
        return command + [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]


class Generator:
    """A load generator that has connected and built its requests, but waits for start()."""

    def __init__(self, peer: Peer, process: "subprocess.Popen[str]", threads: int) -> None:
        self._threads = threads
        self._peer = peer
        self._process = process
        self._read_line()

    @property
    def pid(self) -> int:
        return self._process.pid

    def start(self) -> None:
        assert self._process.stdin
        self._idle_before = idle_seconds()
        self._stolen_before = stolen_seconds()
        self._cpu_before = self._peer.cpu()
        print(file=self._process.stdin, flush=True)

    def stop(self) -> None:
        """Ends the load before its limits. Call finish() afterwards."""
        self._process.send_signal(signal.SIGINT)

    def finish(self) -> Figures:
        """Waits for the end of the load. Latencies are in microseconds, and a GB is 10^9 bytes of batches."""
        line = self._read_line()
        cpu = self._peer.cpu() - self._cpu_before
        idle = idle_seconds() - self._idle_before
        stolen = stolen_seconds() - self._stolen_before
        # The generator goes on to check that the logs have grown by the acknowledged records.
        self._process.communicate("\n")
        if self._process.returncode:
            raise self._failure()
        counts: Figures = json.loads(line)
        seconds = counts["seconds"]
        return counts | {
            "cpu_s_per_gb": cpu.total / counts["bytes"] * 1e9,
            "cpu_us_per_request": cpu.total / counts["requests"] * 1e6,
            "cpu_us_per_batch": cpu.total / counts["batches"] * 1e6,
            "cpu_us_per_record": cpu.total / counts["records"] * 1e6,
            "kernel_share": cpu.kernel_share,
            "requests_per_s": counts["requests"] / seconds,
            "records_per_s": counts["records"] / seconds,
            "mb_per_s": counts["bytes"] / seconds / 1e6,
            "server_cores": cpu.total / seconds,
            "generator_cores": counts["generator_cpu_s"] / seconds,
            "generator_busy": counts["generator_cpu_s"] / seconds / self._threads,
            "idle_cores": idle / seconds,
            "stolen_cores": stolen / seconds,
        }

    def _read_line(self) -> str:
        assert self._process.stdout
        if line := self._process.stdout.readline():
            return line
        raise self._failure()

    def _failure(self) -> BenchmarkError:
        log = self._peer.server.output()[-2000:]
        return BenchmarkError(f"the load on {self._peer.name} failed. The server's log ends with:\n{log}")


@contextlib.contextmanager
def connected(peer: Peer, topic: str, load: Load) -> Iterator[Generator]:
    command = [*load.command(peer.port, topic), "--pause"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Generator(peer, process, min(load.threads, load.connections))
        finally:
            process.kill()


def run_load(peer: Peer, topic: str, load: Load) -> Figures:
    """Opening and closing the connections is not measured."""
    with connected(peer, topic, load) as generator:
        before = cpu_by_process()
        generator.start()
        figures = generator.finish()
    # The generator has ended, so its time is not included.
    others = cpu_used_since(before) / figures["seconds"] - figures["server_cores"]
    return figures | {"other_cores": max(0, others) + figures["stolen_cores"]}
