"""The step `train`: runs the workloads that `./dev build pgo` and `./dev hot-functions` profile, and measures nothing.

The compiler optimizes a path according to how often it runs here. An instrumented broker writes its profile only at a
clean stop.
"""

from .clients.rounds import Rounds
from .clients.workloads import REPLICATED, SINGLE_NODE
from .peers import CORDWOOD
from .raw import RawRows
from .session import Session

# Paced clients send few requests per second, so they run this many times as long.
PACED_SCALE = 10


def run(session: Session) -> None:
    rounds = Rounds(session)
    train_single_node(session, rounds)
    train_cluster(session, rounds)


def train_single_node(session: Session, rounds: Rounds) -> None:
    peer = session.peer(CORDWOOD)
    raw = RawRows(session)
    for load in (raw.produce_records, raw.produce_batches, raw.fetch, raw.flush, raw.latency, raw.busy_latency):
        load(peer)
    for workload in SINGLE_NODE:
        rounds.measure(workload, peer, scale=PACED_SCALE if workload.is_paced else 1)
    peer.delete_kept_topics()
    peer.server.stop()


def train_cluster(session: Session, rounds: Rounds) -> None:
    peer = session.new_cluster(CORDWOOD)
    with peer:
        rounds.measure(REPLICATED, peer)
        for broker in peer.cluster.brokers.values():
            broker.stop()
