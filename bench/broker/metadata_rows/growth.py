"""The broker's CPU time for one change of the metadata, at a usual size and at ten times that.

Each kind of state gets brokers of its own, so that no row pays for the state of another. A round sends one request at a
time, and counts the CPU time until the broker is idle again. It then removes what it has added.
"""

import contextlib
import functools
import itertools
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from ..page import Cell, Page
from ..peers import CORDWOOD, KAFKA, TITLES, LocalCluster, Peer, Settings
from ..results import Figures, Results, divide
from ..session import Session
from .changes import Admin

COST = "cpu_ms"
FACTORS = (1, 10)
AIM = 2  # the highest multiple of its cost that a row may have at ten times the size
ROUNDS = 5
# A round ends after this many operations, or after half of --seconds.
MAX_OPERATIONS = 50
FILL_BATCH = 1000  # per request; a controller accepts 10,000 records at once
MAX_SETTLE_SECONDS = 0.5
# The files of a deleted topic are removed after log.segment.delete.delay.ms.
DELETE_SECONDS = 0.15
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
# Otherwise every change waits 25 ms, during which Kafka's idle CPU time would count as the change's.
NO_LINGER = {"controller.quorum.append.linger.ms": "0"}

Change = Callable[[Admin, Sequence[str]], None]


@dataclass(frozen=True)
class Operation:
    name: str
    title: str
    apply: Change
    undo: Change | None = None
    changes_existing: bool = False  # otherwise it gets a new name each time

    @property
    def key(self) -> str:
        return f"metadata/{self.name}"


@dataclass(frozen=True)
class State:
    things: str
    usual_size: int
    fill: Change
    operations: tuple[Operation, ...]
    settings: Settings = field(default_factory=dict)
    is_cluster: bool = False


CREATE_TOPIC = Operation("create-topic", "create a topic", Admin.create_topics, Admin.delete_topics)
ALTER_TOPIC = Operation("alter-topic", "change a topic's setting", Admin.alter_topics, changes_existing=True)
CREATE_REPLICATED = Operation(
    "cluster-topic", "create a topic on three brokers", Admin.create_topics, Admin.delete_topics
)
CREATE_ACL = Operation("create-acl", "create an ACL", Admin.create_acls, Admin.delete_acls)
SET_QUOTA = Operation("set-quota", "set a quota", Admin.set_quotas, Admin.remove_quotas)
DELETE_TOPIC = Operation("delete-topic", "create and delete a topic", Admin.create_and_delete_topics)
STATES = [
    State("topics", 1000, Admin.fill_topics, (CREATE_TOPIC, ALTER_TOPIC)),
    State("topics", 400, Admin.fill_topics, (CREATE_REPLICATED,), is_cluster=True),
    State("ACLs", 2000, Admin.create_acls, (CREATE_ACL,), AUTHORIZER),
    State("quotas", 1000, Admin.set_quotas, (SET_QUOTA,)),
    State("groups", 2000, Admin.fill_groups, (DELETE_TOPIC,)),
]
ROWS = [(state, operation) for state in STATES for operation in state.operations]


def key_at(operation: Operation, factor: int) -> str:
    return f"{operation.key}-{factor}x"


class FilledPeer:
    def __init__(self, admin: Admin, state: State, round_seconds: float) -> None:
        self._admin = admin
        self._peer = admin.peer
        self._state = state
        self._round_seconds = round_seconds
        self._size = 0
        self._numbers = itertools.count()

    def grow_to(self, size: int) -> None:
        for first in range(self._size, size, FILL_BATCH):
            self._state.fill(self._admin, [f"item-{n}" for n in range(first, min(first + FILL_BATCH, size))])
        self._size = size
        self._peer.settle()

    def measure(self, operation: Operation) -> Figures:
        names: list[str] = []
        before, deadline = self._peer.cpu(), time.monotonic() + self._round_seconds
        while not names or (len(names) < MAX_OPERATIONS and time.monotonic() < deadline):
            number = next(self._numbers)
            # A new name sorts among the others, not at their end.
            existing = f"item-{number * 7919 % self._size}"
            names.append(existing if operation.changes_existing else f"{existing}-{number}")
            operation.apply(self._admin, names[-1:])
        self._peer.settle(MAX_SETTLE_SECONDS)
        cpu = self._peer.cpu() - before
        if operation.undo:
            operation.undo(self._admin, names)
        time.sleep(DELETE_SECONDS)
        self._peer.settle(MAX_SETTLE_SECONDS)
        return {COST: cpu.total / len(names) * 1e3, "size": self._size}

    def cost(self, operation: Operation) -> float:
        return self.measure(operation)[COST]


def new_peer(session: Session, name: str, state: State) -> Peer:
    if not state.is_cluster:
        return session.new_peer(name, {**state.settings, **(NO_LINGER if name == KAFKA else {})})
    if name != KAFKA:
        return LocalCluster(name, session.new_folder(name), session.programs[name], {})
    cluster = session.new_cluster(KAFKA, NO_LINGER)
    cluster.count_controller()
    return cluster


def run_state(session: Session, state: State, operations: Sequence[Operation], scale: float) -> None:
    with contextlib.ExitStack() as stack:
        peers = {}
        for name in session.names([CORDWOOD, KAFKA]):
            admin = Admin(stack.enter_context(new_peer(session, name, state)))
            peers[name] = FilledPeer(stack.enter_context(admin), state, session.seconds / 2)
        for factor in FACTORS:
            for peer in peers.values():
                peer.grow_to(max(1, round(state.usual_size * scale)) * factor)
            if KAFKA in peers and factor == FACTORS[0]:
                costs = {one.key: functools.partial(peers[KAFKA].cost, one) for one in operations}
                session.warm_up_turns(operations[0].key, costs, share=2 if state.is_cluster else 1)
            for one in operations:
                turns = {name: functools.partial(peer.measure, one) for name, peer in peers.items()}
                session.take_turns(key_at(one, factor), turns, COST, ROUNDS)


def run(session: Session, scale: float) -> None:
    for state in STATES:
        if operations := [operation for operation in state.operations if session.selects(operation.key)]:
            run_state(session, state, operations, scale)


def report(results: Results, page: Page) -> None:
    baselines = {peer for peers in results.rows.values() for peer in peers} - {CORDWOOD, KAFKA}
    for peer in (CORDWOOD, KAFKA, *sorted(baselines)):
        rows: list[list[Cell]] = []
        for state, operation in ROWS:
            usual, large = (key_at(operation, factor) for factor in FACTORS)
            growth = divide(results.median(large, peer, COST), results.median(usual, peer, COST))
            title = f"{operation.title} ({results.median(usual, peer, 'size') or 0:,.0f} {state.things})"
            rows.append([title, results.spread(usual, peer, COST), results.spread(large, peer, COST), growth])
            if peer == CORDWOOD:
                page.aim(f"{title}: growth of the cost at ten times the size", growth, at_most=AIM)
        header = [f"{TITLES.get(peer, peer)}, CPU ms per operation", "usual size", "ten times that", "growth"]
        page.show(header, rows, None if peer in baselines else f"metadata-{peer}")
