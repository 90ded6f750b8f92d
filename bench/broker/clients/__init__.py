"""The suite `clients`: the broker's CPU time per record with Java's and librdkafka's producers and consumers.

Both products get the same records from the same client with the same settings. Small batches cost more per record.
Java's uncompressed batches are full, or the rate or the transactions set their size, so they are alike for both. The
size of librdkafka's batches and of compressed ones depends on the broker's speed. The results are not corrected for
that. The report shows the mean sizes, and flags a row in which Kafka got much smaller batches.
"""

import contextlib
import functools
from collections.abc import Callable

from ..peers import CORDWOOD, KAFKA
from ..results import Figures
from ..session import Row, Session
from .rounds import Rounds
from .tables import COST, report
from .workloads import REPLICATED, SINGLE_NODE

__all__ = ["report", "run"]
ROUNDS = 7
# A warm-up needs several passes over all rows to see a trend, so its rounds are shorter.
WARM_UP_SCALE = 0.5


def run(session: Session) -> None:
    rounds = Rounds(session)

    def rows(scale: float) -> list[Row]:
        return [Row(one.key, functools.partial(rounds.measure, one, scale=scale), COST) for one in SINGLE_NODE]

    session.warm_up("clients", rows(WARM_UP_SCALE), share=1.6)
    for row in rows(1):
        session.compare(row, ROUNDS)
    if session.selects(REPLICATED.key):
        compare_clusters(session, rounds)


def compare_clusters(session: Session, rounds: Rounds) -> None:
    session.stop_peers()
    with contextlib.ExitStack() as stack:
        turns: dict[str, Callable[[], Figures]] = {}
        for name in session.names([CORDWOOD, KAFKA]):
            peer = stack.enter_context(session.new_cluster(name))
            turns[name] = functools.partial(rounds.measure, REPLICATED, peer)
        if KAFKA in turns:
            # Three JVMs share the cores, so they need longer than one.
            session.warm_up_turns("the cluster", {REPLICATED.key: lambda: turns[KAFKA]()[COST]}, share=2)
        session.take_turns(REPLICATED.key, turns, COST, ROUNDS)
