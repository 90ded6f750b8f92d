"""The suite `share`: the broker's CPU time per record that Java's share consumers receive and acknowledge.

The members join their group while the topic is empty. A producer then writes the backlog, and only its delivery is
measured. A round fails unless every record is delivered once and every acknowledgement is confirmed.
"""

import contextlib
import functools
import itertools
from collections.abc import Callable
from dataclasses import dataclass

from .clients.events import Events
from .clients.rounds import expect
from .clients.workers import JAVA, Worker
from .page import Cell, Page
from .peers import CORDWOOD, KAFKA, TITLES, Peer
from .results import Figures, Results
from .session import Session

COST = "cpu_us_per_record"
ROUNDS = 5
PARTITIONS = 6
# With the default of five seconds, the members of each round would wait that long for their assignment.
SETTINGS = {"group.share.heartbeat.interval.ms": "500", "group.share.min.heartbeat.interval.ms": "500"}


@dataclass(frozen=True)
class Workload:
    name: str
    title: str
    records: int  # in a round of --seconds 1
    members: int
    acknowledgement_mode: str = "implicit"
    max_poll_records: int = 500
    batch_bytes: int = 16_384

    @property
    def key(self) -> str:
        return f"share/{self.name}"


WORKLOADS = [
    Workload("one", "one consumer with its defaults", 300_000, members=1),
    Workload("explicit", "four consumers acknowledge each record", 300_000, members=4, acknowledgement_mode="explicit"),
    Workload(
        "jobs", "eight consumers take ten single records at a time", 20_000, 8, max_poll_records=10, batch_bytes=0
    ),
]


class Rounds:
    def __init__(self, session: Session, stack: contextlib.ExitStack) -> None:
        self._seconds = session.seconds
        self._events = Events(session.folder / "share-events.tsv")
        self._producer = stack.enter_context(Worker(JAVA, self._events))
        self._consumers = stack.enter_context(Worker(JAVA, self._events))
        self._ids = itertools.count()

    def measure(self, workload: Workload, peer: Peer) -> Figures:
        records = max(1, round(workload.records * self._seconds))
        with peer.topic(PARTITIONS) as topic:
            self._prepare(workload, peer, topic, records)
            requests_before = self._consumers.requests()
            peer.settle()
            before = peer.cpu()
            value_bytes = self._consumers.run()
            cpu = peer.cpu() - before
            requests = self._consumers.requests() - requests_before
            self._consumers.close_clients()
        peer.settle()
        expect(peer, "the size of the values", value_bytes, self._events.value_bytes(records))
        return {COST: cpu.total * 1e6 / records, "records_per_fetch": records / requests}

    def _prepare(self, workload: Workload, peer: Peer, topic: str, records: int) -> None:
        connection = {"bootstrap.servers": peer.address}
        batching = {"linger.ms": "1000", "batch.size": str(workload.batch_bytes)}
        self._producer.open_producer(topic, connection | batching, partitions=PARTITIONS, records=records)
        settings = {
            "group.id": f"queue-{next(self._ids)}",
            "share.acknowledgement.mode": workload.acknowledgement_mode,
            "max.poll.records": str(workload.max_poll_records),
        }
        self._consumers.open_share_group(
            topic, connection | settings, partitions=PARTITIONS, members=workload.members, records=records
        )
        self._producer.run()
        self._producer.close_clients()


def cost_of(turn: Callable[[], Figures]) -> float:
    return turn()[COST]


def run(session: Session) -> None:
    workloads = [workload for workload in WORKLOADS if session.selects(workload.key)]
    if not workloads:
        return
    session.stop_peers()
    with contextlib.ExitStack() as stack:
        rounds = Rounds(session, stack)
        peers = [stack.enter_context(session.new_peer(name, SETTINGS)) for name in session.names([CORDWOOD, KAFKA])]
        turns = {
            workload.key: {peer.name: functools.partial(rounds.measure, workload, peer) for peer in peers}
            for workload in workloads
        }
        if KAFKA in session.options.peers:
            costs = {key: functools.partial(cost_of, by_peer[KAFKA]) for key, by_peer in turns.items()}
            # The brokers are idle while the members join, so the warm-up needs longer than that of the raw rows.
            session.warm_up_turns("share groups", costs, share=2)
        for key, by_peer in turns.items():
            session.take_turns(key, by_peer, COST, ROUNDS)


def report(results: Results, page: Page) -> None:
    peers = (CORDWOOD, KAFKA)
    rows: list[list[Cell]] = []
    for workload in WORKLOADS:
        ratio = results.ratio(workload.key, COST, KAFKA, CORDWOOD)
        costs = [results.spread(workload.key, peer, COST) for peer in peers]
        rows.append([workload.title, *costs, ratio])
    page.show(["broker CPU us per record", *(TITLES[peer] for peer in peers), "times better"], rows, "share")
