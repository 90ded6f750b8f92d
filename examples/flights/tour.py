#!/usr/bin/env python3
"""Plays the flights into a broker as if they took off now: for docs/guide/inspector.md, its pictures and the page's tests.

    tour.py 127.0.0.1:9092 [FLIGHTS_A_SECOND]

flights   every flight, keyed by its aircraft; kept for a day. The first 45,000 are sent at once, with times that cover the last 23 hours,
          so that retention has something to count down to. The others follow, 100 a second, until Ctrl-C.
aircraft  compacted: where each aircraft flew last, by the first 3,000 flights. A cancelled flight leaves a tombstone.

Needs confluent-kafka.
"""
import contextlib
import itertools
import json
import sys
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

import flights

HOUR_MS = 3_600_000
PAST_FLIGHTS = 45_000
PAST_MS = 23 * HOUR_MS
AIRCRAFT_FLIGHTS = 3_000
SENDS_A_SECOND = 10


def create_topics(bootstrap):
    """False where they are there from an earlier run."""
    admin = AdminClient({"bootstrap.servers": bootstrap})
    if "flights" in admin.list_topics(timeout=30).topics:
        return False
    topics = [NewTopic("flights", flights.PARTITIONS, 1, config={"segment.bytes": str(1 << 20), "retention.ms": str(24 * HOUR_MS)}),
              NewTopic("aircraft", 1, 1, config={"cleanup.policy": "compact"})]
    for future in admin.create_topics(topics).values():
        future.result()
    return True


def year_after_year():
    while True:
        for _, key, value, _ in flights.records():
            yield key, value


def send_past(producer, records):
    began_ms = int(time.time() * 1000) - PAST_MS
    for number, (key, value) in enumerate(itertools.islice(records, PAST_FLIGHTS)):
        timestamp = began_ms + PAST_MS * number // PAST_FLIGHTS
        producer.produce("flights", value, key, timestamp=timestamp)
        if number < AIRCRAFT_FLIGHTS and key is not None:
            flight = json.loads(value)
            place = None if flight["dep_time"] is None else f"{flight['origin']} to {flight['dest']}"
            producer.produce("aircraft", place, key, timestamp=timestamp)
    if producer.flush(120):
        sys.exit("the broker does not take the flights")


def send_present(producer, records, rate):
    began = time.monotonic()
    for number, (key, value) in enumerate(records):
        while number > (time.monotonic() - began) * rate:
            producer.poll(1 / SENDS_A_SECOND)
        producer.produce("flights", value, key)


def main():
    bootstrap, *rate = sys.argv[1:] or sys.exit(__doc__)
    # The partitioner and the size of batches are those of Kafka's Java producer.
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "partitioner": "murmur2_random", "batch.size": 16384,
                         "linger.ms": 20, "delivery.report.only.error": True, "on_delivery": lambda error, _: sys.exit(str(error))})
    records = year_after_year()
    # The first one may need a download: no topic is left half filled by its failure.
    records = itertools.chain([next(records)], records)
    if create_topics(bootstrap):
        send_past(producer, records)
    print("The past day is written; more flights follow until Ctrl-C.", flush=True)
    send_present(producer, records, float(rate[0]) if rate else 100)


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        main()
