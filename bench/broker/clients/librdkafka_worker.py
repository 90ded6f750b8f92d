"""Runs one librdkafka producer or consumer at a time, on command. workers.py describes the commands.

This is a program of its own, because it needs the confluent-kafka package of the tests' virtual environment.
"""

import itertools
import json
import sys
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any

import confluent_kafka

Events = list[tuple[bytes, bytes]]
STATISTICS_INTERVAL_MS = 50


class Client(ABC):
    def __init__(self, options: dict[str, str], settings: dict[str, str]) -> None:
        self.topic = options["topic"]
        self.records = int(options["records"])
        self.statistics = ""
        self.settings: dict[str, Any] = {
            **settings,
            "statistics.interval.ms": STATISTICS_INTERVAL_MS,
            "stats_cb": self.on_statistics,
        }

    def on_statistics(self, text: str) -> None:
        self.statistics = text

    def requests(self) -> int:
        """librdkafka reports its counters only periodically, so this discards the queued reports and awaits one."""
        self.poll(0)
        self.statistics = ""
        while not self.statistics:
            self.poll(0.005)
        brokers = json.loads(self.statistics)["brokers"].values()
        return sum(broker["req"].get(api, 0) for broker in brokers for api in ("Produce", "Fetch"))

    @abstractmethod
    def poll(self, seconds: float) -> None: ...

    @abstractmethod
    def run(self) -> int:
        """Returns the bytes of the values that were acknowledged or received."""

    @abstractmethod
    def close(self) -> None: ...


class Producer(Client):
    def __init__(self, events: Events, options: dict[str, str], settings: dict[str, str]) -> None:
        super().__init__(options, settings)
        if int(options["records_per_second"]) or int(options["records_per_transaction"]):
            sys.exit("the librdkafka worker supports neither a rate nor transactions")
        self.events = events
        # A Python callback for each record would make the client several times slower.
        reports = {"delivery.report.only.error": True, "on_delivery": self.on_failure}
        self.producer = confluent_kafka.Producer({**self.settings, **reports})
        for partition in range(int(options["partitions"])):
            self.producer.produce(self.topic, b"", partition=partition)
        self.producer.flush()

    def on_failure(self, error: confluent_kafka.KafkaError, _: confluent_kafka.Message) -> None:
        raise confluent_kafka.KafkaException(error)

    def poll(self, seconds: float) -> None:
        self.producer.poll(seconds)

    def run(self) -> int:
        total = 0
        for key, value in itertools.islice(itertools.cycle(self.events), self.records):
            while True:
                try:
                    self.producer.produce(self.topic, value, key)
                    break
                except BufferError:
                    self.poll(0.001)
            total += len(value)
        while self.producer.flush(0.005):
            pass
        return total

    def close(self) -> None:
        self.producer.close()


class Consumer(Client):
    def __init__(self, options: dict[str, str], settings: dict[str, str]) -> None:
        super().__init__(options, settings)
        self.consumer = confluent_kafka.Consumer(self.settings)
        self.consumer.subscribe([self.topic], on_assign=self.on_assign)
        while not self.consumer.assignment():
            self.poll(0.005)

    def on_assign(self, _: confluent_kafka.Consumer, partitions: list[confluent_kafka.TopicPartition]) -> None:
        self.consumer.assign(partitions)
        self.consumer.pause(partitions)

    def poll(self, seconds: float) -> None:
        if (message := self.consumer.poll(seconds)) is not None:
            sys.exit(f"received an unexpected record or error: {message.error()}")

    def run(self) -> int:
        self.consumer.resume(self.consumer.assignment())
        total = received = 0
        while received < self.records:
            for message in self.consumer.consume(1000, 0.01):
                if error := message.error():
                    raise confluent_kafka.KafkaException(error)
                if size := len(message):
                    total += size
                    received += 1
        return total

    def close(self) -> None:
        self.consumer.close()


def main() -> None:
    events = [
        (key, value) for key, value in (line.split(b"\t") for line in Path(sys.argv[1]).read_bytes().splitlines())
    ]
    client: Client | None = None
    for line in sys.stdin:
        command, *words = line.rstrip("\n").split("\t")
        pairs = [word.split("=", 1) for word in words]
        options = {key.removeprefix("--"): value for key, value in pairs if key.startswith("--")}
        settings = {key: value for key, value in pairs if not key.startswith("--")}
        result = 0
        match command, client:
            case "producer", None:
                client = Producer(events, options, settings)
            case "consumer", None:
                client = Consumer(options, settings)
            case "requests", Client() as opened:
                result = opened.requests()
            case "run", Client() as opened:
                result = opened.run()
            case "close", Client() as opened:
                opened.close()
                client = None
            case _:
                sys.exit(f"unexpected command {command}")
        print(result, flush=True)


if __name__ == "__main__":
    main()
