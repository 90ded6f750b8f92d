"""The broker's CPU time for a constant load, over the number of partitions, of connections and the size of a record.

A row is named scaling/AXIS-LOAD-POINT, such as scaling/partitions-fetch-1000. The loads of one point share a topic,
which is written once before they start, so that no round pays for opening files.
"""

import dataclasses
import functools
from collections.abc import Callable
from dataclasses import dataclass

from ..load import Load, run_load
from ..page import Page
from ..peers import BARE, CORDWOOD, KAFKA, TITLES, Peer
from ..results import Figures, Results
from ..session import Row, Session
from .idle_clients import tail_one_partition, waiting_consumers

COUNTS = (1, 100, 1_000, 10_000)
# The largest value is half as much again, which must fit message.max.bytes.
RECORD_BYTES = (100, 1_000, 10_000, 100_000, 500_000)
# Kafka would need minutes to create and delete 10,000 partitions.
KAFKA_MAX_COUNT = 1_000
ROUNDS = 3
ROUND_SHARE = 0.3  # of --seconds
WARM_UP_SHARE = 0.2  # of --warm-up, if the raw rows have warmed the JVM already
MAX_MEGABYTES = 200  # that a round produces

PRODUCE = Load("produce", connections=10, records_per_batch=10, megabytes=MAX_MEGABYTES)
FETCH = Load("fetch", connections=10, fetch_bytes=4096)
FILL_BATCHES = 8  # per partition, enough for whole fetches and for an entry in each index

PER_BATCH = "cpu_us_per_batch"
PER_REQUEST = "cpu_us_per_request"
PER_GB = "cpu_s_per_gb"
UNITS = {PER_BATCH: "CPU us per batch", PER_REQUEST: "CPU us per request", PER_GB: "CPU s per GB"}

# Runs one round: (peer, topic, point, seconds).
Measure = Callable[[Peer, str, int, float], Figures]


@dataclass(frozen=True)
class Curve:
    name: str
    title: str
    cost: str
    measure: Measure
    kinds: tuple[str, ...] = (CORDWOOD, KAFKA, BARE)


@dataclass(frozen=True)
class Axis:
    name: str
    label: str
    points: tuple[int, ...]
    partitions: Callable[[int], int]  # of the topic for a point
    fill: Callable[[int], Load]
    curves: tuple[Curve, ...]
    kafka_max_point: int

    def key(self, curve: Curve, point: int) -> str:
        return f"scaling/{self.name}-{curve.name}-{point}"


def generated(load_at: Callable[[int], Load]) -> Measure:
    def measure(peer: Peer, topic: str, point: int, seconds: float) -> Figures:
        return run_load(peer, topic, dataclasses.replace(load_at(point), seconds=seconds))

    return measure


def produce_beside_waiting_fetches(peer: Peer, topic: str, connections: int, seconds: float) -> Figures:
    with waiting_consumers(peer, peer.kept_topic("empty", 1), connections - 1):
        return run_load(peer, topic, Load("produce", in_flight=1, records_per_batch=10, seconds=seconds))


def fill_partitions(partitions: int) -> Load:
    per_request = min(partitions, 100)
    requests = max(FILL_BATCHES * partitions // per_request, 100)
    return Load("produce", partitions_per_request=per_request, records_per_batch=10, requests=requests)


def one_record(size: int) -> Load:
    return dataclasses.replace(PRODUCE, record_bytes=size, records_per_batch=1)


def fill_records(size: int) -> Load:
    return dataclasses.replace(one_record(size), megabytes=20)


PARTITIONS = Axis(
    "partitions",
    "partitions",
    COUNTS,
    partitions=lambda count: count,
    fill=fill_partitions,
    curves=(
        Curve("produce", "produce to one partition after the other", PER_BATCH, generated(lambda _: PRODUCE)),
        Curve("fetch", "fetch from one partition after the other", PER_REQUEST, generated(lambda _: FETCH)),
        Curve(
            "produce-all",
            "produce to all partitions in each request",
            PER_BATCH,
            generated(
                lambda count: Load("produce", in_flight=1, partitions_per_request=count, megabytes=MAX_MEGABYTES)
            ),
            (CORDWOOD,),
        ),
        Curve(
            "session",
            "produce and fetch in one partition of a fetch session",
            PER_BATCH,
            tail_one_partition,
            (CORDWOOD, KAFKA),
        ),
    ),
    kafka_max_point=KAFKA_MAX_COUNT,
)
CONNECTIONS = Axis(
    "connections",
    "connections",
    COUNTS,
    partitions=lambda _: 10,
    fill=lambda _: fill_partitions(10),
    curves=(
        Curve(
            "produce",
            "produce on every connection",
            PER_BATCH,
            generated(lambda count: dataclasses.replace(PRODUCE, connections=count, in_flight=1)),
        ),
        Curve(
            "fetch",
            "fetch on every connection",
            PER_REQUEST,
            generated(lambda count: dataclasses.replace(FETCH, connections=count)),
        ),
        Curve(
            "waiting",
            "produce on one connection while fetches wait on the others",
            PER_BATCH,
            produce_beside_waiting_fetches,
            (CORDWOOD,),
        ),
    ),
    kafka_max_point=KAFKA_MAX_COUNT,
)
RECORDS = Axis(
    "records",
    "bytes per record",
    RECORD_BYTES,
    partitions=lambda _: 10,
    fill=fill_records,
    curves=(
        Curve("produce", "produce one record per request", PER_GB, generated(one_record)),
        Curve("fetch", "fetch up to 1 MiB per request", PER_GB, generated(lambda _: Load("fetch", connections=10))),
    ),
    kafka_max_point=max(RECORD_BYTES),
)
AXES = (PARTITIONS, CONNECTIONS, RECORDS)


def one_round(session: Session, axis: Axis, curve: Curve, point: int, peer: Peer) -> Figures:
    def fill(topic: str) -> None:
        run_load(peer, topic, axis.fill(point))

    topic = peer.kept_topic(f"{axis.name}-{point}", axis.partitions(point), fill=fill)
    figures = curve.measure(peer, topic, point, session.seconds * ROUND_SHARE)
    peer.settle()
    return figures


def row_at(session: Session, axis: Axis, curve: Curve, point: int) -> Row:
    kinds = tuple(kind for kind in curve.kinds if kind != KAFKA or point <= axis.kafka_max_point)
    return Row(axis.key(curve, point), functools.partial(one_round, session, axis, curve, point), curve.cost, kinds)


def run(session: Session) -> None:
    warm_up_rows = [row_at(session, PARTITIONS, curve, 100) for curve in PARTITIONS.curves]
    session.warm_up("scaling", warm_up_rows, WARM_UP_SHARE if session.costs else 1)
    for axis in AXES:
        for point in axis.points:
            rows = [row_at(session, axis, curve, point) for curve in axis.curves]
            rows = [row for row in rows if session.selects(row.key)]
            peers = {name: session.peer(name) for row in rows for name in session.names(row.kinds)}
            for row in rows:
                turns = {name: functools.partial(row.measure, peers[name]) for name in session.names(row.kinds)}
                session.take_turns(row.key, turns, row.cost, ROUNDS)
            for peer in peers.values():
                peer.delete_kept_topics()


def report(results: Results, page: Page) -> None:
    for axis in AXES:
        for kind in (CORDWOOD, KAFKA, BARE):
            rows = [
                [f"{curve.title}: {UNITS[curve.cost]}"]
                + [results.spread(axis.key(curve, point), kind, curve.cost) for point in axis.points]
                for curve in axis.curves
            ]
            page.show([f"{TITLES[kind]}, by {axis.label}", *(f"{point:,}" for point in axis.points)], rows)
