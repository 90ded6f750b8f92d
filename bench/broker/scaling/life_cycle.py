"""The times in the life of a broker with 10,000 partitions that all have records. Each round has a new directory.

A start counts from exec until every partition has returned its end offset, which must be the one from before.
"""

import contextlib
import functools
import shutil
import time
from collections.abc import Callable, Iterator

import harness
import wire

from .. import BenchmarkError
from ..page import Cell, Page
from ..peers import CORDWOOD, TIMEOUT_SECONDS, Peer
from ..results import Figures, Results
from ..session import Session
from .idle_clients import PartitionError, end_offsets

CRASH = "scaling/start-crash"
RESTART = "scaling/start-restart"
PARTITIONS = 10_000
SMOKE_PARTITIONS = 100
# As long as the interval of the high watermark checkpoint, the most expensive of the frequent tasks.
IDLE_SECONDS = 5
STOP_AIM_SECONDS = 5  # `docker stop` waits ten
STEPS = (
    (CRASH, "create_s", "create the topic, seconds"),
    (CRASH, "start_after_kill_s", "start after `kill -9`, seconds"),
    (CRASH, "first_produce_s", "the first produce to all partitions after that, seconds"),
    (RESTART, "stop_s", "clean stop, which fsyncs every partition, seconds"),
    (RESTART, "clean_start_s", "start after the clean stop, seconds"),
    (RESTART, "idle_cpu_percent", "CPU use while idle, percent of a core"),
    (RESTART, "start_after_kill_s", "start after `kill -9` with an outdated snapshot in every partition, seconds"),
)


def timed(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


class LargeBroker:
    def __init__(self, peer: Peer, partitions: int) -> None:
        self._peer = peer
        self._partitions = partitions
        self._topic = ""
        self._end_offset = 0  # of every partition

    def create_topic(self) -> None:
        self._topic = self._peer.create_topic(self._partitions)

    def produce(self) -> float:
        """An idempotent producer writes one record to each partition. Returns the seconds, without the encoding."""
        now = int(time.time() * 1000)
        batch = wire.batch([(None, bytes(100))], now, producer_id=1, producer_epoch=0, base_sequence=self._end_offset)
        data = [{"index": index, "records": batch} for index in range(self._partitions)]
        topics = [{"name": self._topic, "partition_data": data}]
        request = wire.encode_request(
            "Produce", 7, {"acks": -1, "timeout_ms": TIMEOUT_SECONDS * 1000, "topic_data": topics}
        )
        began = time.monotonic()
        with wire.Connection(self._peer.port, TIMEOUT_SECONDS) as connection:
            connection.send_raw(request)
            connection.receive_frame()
        self._end_offset += 1
        self._check_end_offsets()
        return time.monotonic() - began

    def kill(self) -> None:
        self._peer.server.kill()

    def stop(self) -> None:
        if code := self._peer.server.stop(TIMEOUT_SECONDS):
            raise BenchmarkError(f"{self._peer.name} stopped with exit code {code}")

    def start(self) -> None:
        self._peer.start()
        harness.wait_until(self._serves_all_partitions, "all partitions to load", TIMEOUT_SECONDS)

    def idle_cpu_percent(self, seconds: float) -> float:
        self._peer.settle()
        before = self._peer.cpu()
        time.sleep(seconds)
        return (self._peer.cpu() - before).total / seconds * 100

    def _serves_all_partitions(self) -> bool:
        try:
            self._check_end_offsets()
        except PartitionError:
            return False
        return True

    def _check_end_offsets(self) -> None:
        with wire.Connection(self._peer.port, TIMEOUT_SECONDS) as connection:
            offsets = end_offsets(connection, self._topic, self._partitions)
        if offsets != dict.fromkeys(range(self._partitions), self._end_offset):
            raise BenchmarkError(f"not every partition of {self._peer.name} ends at offset {self._end_offset}")


@contextlib.contextmanager
def new_broker(session: Session, name: str) -> Iterator[LargeBroker]:
    with session.new_peer(name) as peer:
        yield LargeBroker(peer, SMOKE_PARTITIONS if session.smoke else PARTITIONS)
    shutil.rmtree(peer.folder)


def first_crash(session: Session, name: str) -> Figures:
    with new_broker(session, name) as broker:
        figures = {"create_s": timed(broker.create_topic)}
        broker.produce()
        broker.kill()
        figures["start_after_kill_s"] = timed(broker.start)
        figures["first_produce_s"] = broker.produce()
        return figures


def restart_and_crash(session: Session, name: str) -> Figures:
    """A clean stop leaves a snapshot in each partition. After further records, recovery must replace them all."""
    with new_broker(session, name) as broker:
        broker.create_topic()
        broker.produce()
        figures = {"stop_s": timed(broker.stop), "clean_start_s": timed(broker.start)}
        figures["idle_cpu_percent"] = broker.idle_cpu_percent(session.seconds if session.smoke else IDLE_SECONDS)
        broker.produce()
        broker.kill()
        figures["start_after_kill_s"] = timed(broker.start)
        return figures


def run(session: Session) -> None:
    # The second row has one round, because its stop and its cleanup take long.
    rows = ((CRASH, first_crash, "start_after_kill_s", 3), (RESTART, restart_and_crash, "stop_s", 1))
    for key, one_round, cost, rounds in rows:
        if session.selects(key):
            turns = {name: functools.partial(one_round, session, name) for name in session.names([CORDWOOD])}
            session.take_turns(key, turns, cost, rounds)


def report(results: Results, page: Page) -> None:
    rows: list[list[Cell]] = [[title, results.spread(key, CORDWOOD, figure)] for key, figure, title in STEPS]
    page.show([f"{PARTITIONS:,} partitions with records", "Cordwood"], rows, "scaling-life-cycle")
    stop_seconds = results.median(RESTART, CORDWOOD, "stop_s")
    page.aim(f"seconds for a clean stop with {PARTITIONS:,} partitions", stop_seconds, at_most=STOP_AIM_SECONDS)
