"""The long-lived processes that run the clients, so that a round pays for no JVM start and no cold client code.

A worker takes the file of events as its argument. It reads one command per line, with tabs between the words, and
responds with one number. Any error of a client ends the worker. The commands are:

    producer --OPTION=VALUE... SETTING=VALUE...   connects, and sends one empty record to each partition
    consumer --OPTION=VALUE... SETTING=VALUE...   joins its group, and does not fetch yet
    share-group --OPTION=VALUE... SETTING=VALUE...   its members join, and consume the producer's empty records
    run        runs all open clients at once, and responds with the bytes of the values acknowledged or received
    requests   responds with the number of requests that the open clients have sent
    close      closes all clients

The options are those of the open_ methods of Worker. Consumers do not count empty records.
"""

import select
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Self

import harness

from .. import BenchmarkError
from ..peers import Settings
from .events import Events

JAVA = "Java"
LIBRDKAFKA = "librdkafka"
TIMEOUT_SECONDS = 180


def worker_command(library: str) -> list[str]:
    folder = Path(__file__).parent
    if library == JAVA:
        options = ["-Xms512m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:+AlwaysPreTouch", *harness.QUIET]
        return ["java", *options, "-cp", f"{harness.kafka_libs()}/*", str(folder / "JavaWorker.java")]
    if not Path(harness.python_with_clients()).exists():
        raise BenchmarkError(f"{harness.python_with_clients()} does not exist; ./dev bench broker installs it")
    return [harness.python_with_clients(), str(folder / "librdkafka_worker.py")]


class Worker:
    """As a context manager it kills the process at the end."""

    def __init__(self, library: str, events: Events) -> None:
        self.library = library
        command = [*worker_command(library), str(events.path)]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()

    def open_producer(
        self,
        topic: str,
        settings: Settings,
        *,
        partitions: int,
        records: int,
        records_per_second: int = 0,
        records_per_transaction: int = 0,
    ) -> None:
        """Only Java takes the last two options. With 0, the producer is not paced and uses no transactions."""
        options = {
            "topic": topic,
            "partitions": partitions,
            "records": records,
            "records_per_second": records_per_second,
            "records_per_transaction": records_per_transaction,
        }
        self._open("producer", options, settings)

    def open_consumer(self, topic: str, settings: Settings, *, records: int) -> None:
        self._open("consumer", {"topic": topic, "records": records}, settings)

    def open_share_group(self, topic: str, settings: Settings, *, partitions: int, members: int, records: int) -> None:
        """Only for Java. The members consume `records` records in all."""
        options = {"topic": topic, "partitions": partitions, "members": members, "records": records}
        self._open("share-group", options, settings)

    def run(self) -> int:
        return self._call("run")

    def requests(self) -> int:
        return self._call("requests")

    def close_clients(self) -> None:
        self._call("close")

    def _open(self, kind: str, options: Mapping[str, object], settings: Settings) -> None:
        words = [f"--{key}={value}" for key, value in options.items()]
        self._call(kind, *words, *(f"{key}={value}" for key, value in settings.items()))

    def _call(self, *words: str) -> int:
        assert self._process.stdin
        assert self._process.stdout
        print(*words, sep="\t", file=self._process.stdin, flush=True)
        if not select.select([self._process.stdout], [], [], TIMEOUT_SECONDS)[0]:
            raise BenchmarkError(f"the {self.library} worker did not finish `{words[0]}` in {TIMEOUT_SECONDS} s")
        if not (line := self._process.stdout.readline()):
            raise BenchmarkError(f"the {self.library} worker failed in `{words[0]}`; its error is printed above")
        return int(line)
