"""The leader of 10,000 partitions hangs, and its follower takes them over.

Two brokers run under a Kafka controller. A round pauses the leader with SIGSTOP, so the next round needs no restart and
no JVM gets cold. The measurement begins when the controller has fenced the leader, because the session timeout before
that is a setting. It ends when the new leader has returned the end offset of every partition.
"""

import contextlib
import time

import harness
import wire
from cluster_node import ClusterNode

from .. import BenchmarkError
from ..clusters import ClusterPeer
from ..cpu import CpuTime, process_cpu
from ..page import Cell, Page
from ..peers import CORDWOOD, KAFKA, TIMEOUT_SECONDS, TITLES
from ..results import Figures, Results
from ..scaling.idle_clients import PartitionError, end_offsets
from ..session import Session

KEY = "metadata/failover"
PARTITIONS = 10_000
# A controller accepts 10,000 records at once, so the partitions are spread over this many topics.
TOPICS = [f"failover-{number}" for number in range(10)]
ROUNDS = 3
POLL_SECONDS = 0.01
SETTINGS = {
    "broker.heartbeat.interval.ms": "500",
    "broker.session.timeout.ms": "5000",
    "auto.leader.rebalance.enable": "false",
    "min.insync.replicas": "1",
}
FIGURES = {"seconds": "seconds until all are served", "cpu_s": "CPU seconds of the new leader"}


class Failover:
    def __init__(self, peer: ClusterPeer, partitions_per_topic: int) -> None:
        self._peer = peer
        self._cluster = peer.cluster
        self._partitions = partitions_per_topic

    def fill(self) -> None:
        """Broker 1 leads every partition, and each has one record."""
        batch = wire.batch([(None, bytes(100))], base_timestamp=int(time.time() * 1000))
        data = [{"index": index, "records": batch} for index in range(self._partitions)]
        with wire.Connection(self._peer.port, TIMEOUT_SECONDS) as connection:
            replicas = [{"partition_index": index, "broker_ids": [1, 2]} for index in range(self._partitions)]
            for topic in TOPICS:
                request = wire.create_topics_request([topic], -1, replication_factor=-1, assignments=replicas)
                self._check("CreateTopics", connection.call("CreateTopics", 2, request))
                self._wait_until_served(connection, topic, end_offset=0)
                request = {"acks": -1, "timeout_ms": TIMEOUT_SECONDS * 1000}
                topics = [{"name": topic, "partition_data": data}]
                self._check("Produce", connection.call("Produce", 7, request, topic_data=topics))
        self._cluster.wait_for_full_isrs()

    def measure(self) -> Figures:
        leaders = {partition.leader for partition in self._cluster.metadata().partitions.values()}
        if len(leaders) != 1:
            raise BenchmarkError(f"the partitions of {self._peer.name} have the leaders {leaders} instead of one")
        leader = self._cluster.brokers[leaders.pop()]
        (follower,) = (broker for broker in self._cluster.brokers.values() if broker is not leader)
        self._peer.settle()
        with wire.Connection(follower.port, TIMEOUT_SECONDS) as connection:
            leader.pause()
            began, cpu_before = self._wait_until_fenced(follower)
            for topic in TOPICS:
                self._wait_until_served(connection, topic, end_offset=1)
            seconds = time.monotonic() - began
        self._peer.settle()
        cpu = process_cpu(follower.pid) - cpu_before
        leader.resume()
        # Until it has caught up, the old leader shows the ISRs from before its pause.
        self._cluster.wait_for_metadata(
            lambda view: all(one.leader == follower.id and len(one.isr) == 2 for one in view.partitions.values()),
            "the old leader to follow the new one",
        )
        return {"seconds": seconds, "cpu_s": cpu.total, "size": self._partitions * len(TOPICS)}

    def _wait_until_fenced(self, follower: ClusterNode) -> tuple[float, CpuTime]:
        """Returns the time and the follower's CPU time from just before the controller commits the leader changes."""
        (controller,) = self._cluster.controllers
        topics = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]
        with self._cluster.connect(controller) as connection:

            def sample() -> tuple[tuple[float, CpuTime], int]:
                clocks = time.monotonic(), process_cpu(follower.pid)
                response = connection.call("DescribeQuorum", 0, topics=topics)
                return clocks, wire.only(response, "topics", "partitions")["high_watermark"]

            clocks, offset = sample()
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while time.monotonic() < deadline:
                time.sleep(POLL_SECONDS)
                next_clocks, next_offset = sample()
                # An idle controller writes only one record every 500 ms.
                if next_offset - offset >= len(TOPICS):
                    return clocks
                clocks, offset = next_clocks, next_offset
        raise BenchmarkError(f"the controller of {self._peer.name} did not fence the paused leader")

    def _wait_until_served(self, connection: wire.Connection, topic: str, end_offset: int) -> None:
        def serves_all() -> bool:
            # Polling a single partition costs the broker less.
            if not wire.is_served(connection, topic, self._partitions - 1):
                return False
            with contextlib.suppress(PartitionError):
                return set(end_offsets(connection, topic, self._partitions).values()) == {end_offset}
            return False

        harness.wait_until(serves_all, f"{topic} to end at offset {end_offset}", TIMEOUT_SECONDS, interval=POLL_SECONDS)

    def _check(self, api: str, response: object) -> None:
        if errors := wire.error_codes(response):
            raise BenchmarkError(f"{api} failed on {self._peer.name} with the error codes {errors}")


def run(session: Session, scale: float) -> None:
    if not session.selects(KEY):
        return
    with contextlib.ExitStack() as stack:
        turns = {}
        for name in session.names([CORDWOOD, KAFKA]):
            peer = session.new_cluster(name, SETTINGS, brokers=2)
            stack.enter_context(peer)
            failover = Failover(peer, max(1, round(PARTITIONS * scale / len(TOPICS))))
            failover.fill()
            turns[name] = failover.measure
        if KAFKA in turns and session.options.warm_up and not session.smoke:
            for _ in range(2):  # Each JVM takes over once.
                turns[KAFKA]()
        session.take_turns(KEY, turns, "seconds", ROUNDS)


def report(results: Results, page: Page) -> None:
    rows: list[list[Cell]] = [
        [
            title,
            *(results.spread(KEY, peer, figure) for peer in (CORDWOOD, KAFKA)),
            results.ratio(KEY, figure, KAFKA, CORDWOOD),
        ]
        for figure, title in FIGURES.items()
    ]
    size = results.median(KEY, CORDWOOD, "size") or results.median(KEY, KAFKA, "size") or PARTITIONS
    page.show(
        [f"failover of {size:,.0f} partitions", TITLES[CORDWOOD], TITLES[KAFKA], "times better"], rows, "failover"
    )
