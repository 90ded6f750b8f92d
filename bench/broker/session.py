"""One run of the benchmark: it starts the peers, warms them up, lets them take turns and stores the results.

def run(session: Session) -> None:
    def produce(peer: Peer) -> Figures:
        with peer.topic(10) as topic:
            return run_load(peer, topic, Load("produce", connections=10, seconds=session.seconds))

    rows = [Row("example/produce", produce, "cpu_s_per_gb")]
    session.warm_up("example", rows)
    for row in rows:
        session.compare(row)
"""

import argparse
import contextlib
import datetime
import fnmatch
import functools
import os
import resource
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import security_keys
from warm_memory import warm_memory

from .clusters import ClusterPeer
from .peers import BARE, CORDWOOD, KAFKA, KAFKA_SETTINGS, KFAKE, Bare, Cordwood, Kafka, Kfake, Peer, Settings, kafka_jvm
from .results import Figures, Results, describe_machine
from .stats import Spread, has_stopped_improving, number

WARM_MEMORY_GIB = 6
CLUSTER_HEAP_GIB = 1
KAFKA_CLUSTER_SETTINGS = {**KAFKA_SETTINGS, "replica.socket.receive.buffer.bytes": "-1"}
# A warm-up that has not settled ends after this multiple of its minimum time.
MAX_WARM_UP_FACTOR = 2


@dataclass(frozen=True)
class Row:
    key: str  # "SUITE/NAME"
    measure: Callable[[Peer], Figures]  # runs one round
    cost: str  # the figure that is printed and that a warm-up watches; lower is better
    kinds: tuple[str, ...] = (CORDWOOD, KAFKA)  # of the peers that take part


class Session(contextlib.ExitStack):
    """Leaving the `with` statement ends all peers and deletes their files."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__()
        self.options = options
        self.smoke: bool = options.smoke
        self.seconds: float = options.seconds or (0.2 if self.smoke else 1.0)  # of one round
        self.results = Results(options.results)
        self.results.machine = describe_machine()
        self._started = datetime.datetime.now(datetime.UTC).isoformat(timespec="seconds")
        # Kafka's operations guide recommends 6 GB.
        self.heap_gib = 1 if self.smoke else max(1, min(6, self.results.machine["memory_gib"] // 4))
        options.folder.mkdir(parents=True, exist_ok=True)
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="broker-", dir=options.folder)))
        self.programs = {CORDWOOD: options.cordwood.resolve()}  # the builds of Cordwood, by peer name
        self.programs |= {f"baseline-{n}": program.resolve() for n, program in enumerate(options.baseline, 1)}
        self.costs: dict[str, str] = {}  # the main figure of each row that this run has measured
        self._shared: dict[str, Peer] = {}
        self._warm_memory = self.enter_context(contextlib.ExitStack())
        self._is_memory_warm = False
        _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))

    def selects(self, key: str) -> bool:
        """Whether --rows selects the row. A pattern may leave out the suite."""
        names = (key, key.partition("/")[2])
        return any(fnmatch.fnmatchcase(name, pattern) for pattern in self.options.rows for name in names)

    @functools.cached_property
    def authority(self) -> security_keys.Certificate:
        """Clients trust the PEM file `authority.certificate` when they connect to `peer.tls_port`."""
        certificate: security_keys.Certificate = security_keys.authority(self.folder / "keys")
        return certificate

    def names(self, kinds: Iterable[str]) -> list[str]:
        """Returns the names of the selected peers of these kinds. Baselines take part wherever Cordwood does."""
        names = []
        for kind in kinds:
            if kind in self.options.peers and (kind != KFAKE or self._has_kfake):
                names.append(kind)
            if kind == CORDWOOD:
                names += list(self.programs)[1:]
        return names

    def new_folder(self, name: str) -> Path:
        return Path(tempfile.mkdtemp(prefix=f"{name}-", dir=self.folder))

    def new_peer(self, name: str, settings: Settings | None = None) -> Peer:
        """Returns a peer with an empty directory, for a row that cannot share one. Start it with `with`."""
        folder = self.new_folder(name)
        if name in self.programs:
            return Cordwood(name, folder, self.programs[name], settings or {})
        if name == KAFKA:
            return Kafka(name, folder, self.heap_gib, settings or {})
        return Bare(name, folder) if name == BARE else Kfake(name, folder)

    def new_cluster(self, name: str, settings: Settings | None = None, brokers: int = 3) -> ClusterPeer:
        """Like new_peer(), for brokers under a Kafka controller. Start it before the next call."""
        os.environ["CORDWOOD_BINARY"] = str(self.programs.get(name, self.programs[CORDWOOD]))
        kind, own_settings = (KAFKA, KAFKA_CLUSTER_SETTINGS) if name == KAFKA else (CORDWOOD, {})
        java = kafka_jvm(CLUSTER_HEAP_GIB)
        cluster = ClusterPeer(kind, self.new_folder(name), java, {**own_settings, **(settings or {})}, brokers)
        cluster.name = name
        return cluster

    def peer(self, name: str) -> Peer:
        """Returns the running peer that all suites share. Cordwood and Kafka also serve TLS."""
        if name not in self._shared:
            self._shared[name] = self.enter_context(self.new_peer(name, self._key_store))
            self._is_memory_warm &= name != KAFKA
        return self._shared[name]

    def stop_peers(self) -> None:
        """Ends the shared peers to free their memory. A later row starts them again, cold."""
        while self._shared:
            self._shared.popitem()[1].__exit__()
        self._is_memory_warm = False

    def warm_up(self, suite: str, rows: Sequence[Row], share: float = 1) -> None:
        """Runs the selected rows on the shared Kafka until they stop improving.

        That takes at least `share` times --warm-up. A smaller share suits a JVM that other rows have warmed already.
        """
        rows = [row for row in rows if self.selects(row.key) and KAFKA in self.names(row.kinds)]
        if rows and not self.smoke:
            kafka = self.peer(KAFKA)
            turns = {row.key: functools.partial(self._cost, row, kafka) for row in rows}
            self.warm_up_turns(suite, turns, share)
            kafka.delete_kept_topics()

    def warm_up_turns(self, suite: str, turns: Mapping[str, Callable[[], float]], share: float = 1) -> None:
        """Like warm_up(), for something other than the shared Kafka. Each turn returns its cost."""
        min_seconds = self.options.warm_up * share
        if self.smoke or not min_seconds:
            return
        self.keep_memory_warm()
        began = time.monotonic()
        curves: dict[str, list[float]] = {key: [] for key in turns}
        seconds, settled = 0.0, False
        while seconds < min_seconds * (1 if settled else MAX_WARM_UP_FACTOR):
            for key, turn in turns.items():
                curves[key].append(turn())
            seconds = round(time.monotonic() - began, 1)
            settled = has_stopped_improving(list(curves.values()))
            costs = " ".join(number(curve[-1]) for curve in curves.values())
            print(f"warming Kafka for {suite}, {seconds:.0f} s: {costs}", flush=True)
        self.results.warm_ups[suite] = {"peer": KAFKA, "seconds": seconds, "settled": settled}
        self.results.save()

    def compare(self, row: Row, rounds: int = 7) -> None:
        """Measures the row on the shared peers, if it is selected. --rounds overrides `rounds`."""
        if not self.selects(row.key):
            return
        peers = [self.peer(name) for name in self.names(row.kinds)]
        turns = {peer.name: functools.partial(self._turn, row, peer) for peer in peers}
        self.take_turns(row.key, turns, row.cost, rounds)
        for peer in peers:
            peer.delete_kept_topics()

    def take_turns(self, key: str, turns: Mapping[str, Callable[[], Figures]], cost: str, rounds: int = 7) -> None:
        """Like compare(), for something other than the shared peers. `turns` maps a peer's name to one round.

        Every other round reverses the order, so that a drift of the machine's speed affects all peers alike.
        """
        if not turns:
            return
        self.costs[key] = cost
        self.keep_memory_warm()
        began = time.monotonic()
        measured: dict[str, list[Figures]] = {name: [] for name in turns}
        for index in range(self.options.rounds or (1 if self.smoke else rounds)):
            for name in reversed(list(turns)) if index % 2 else turns:
                measured[name].append(turns[name]())
        print(f"{key}: {cost}, measured in {time.monotonic() - began:.0f} s")
        for name, figures in measured.items():
            self.results.record(key, name, figures, self._started, self.smoke)
            print(f"  {name:12}{Spread.of([one[cost] for one in figures])}", flush=True)
        self.results.save()

    def keep_memory_warm(self) -> None:
        """See warm_memory.py. A new JVM uses up the warm memory, so it is warmed again after Kafka has started."""
        if not self.smoke and not self._is_memory_warm:
            self._warm_memory.close()
            self._warm_memory.enter_context(warm_memory(WARM_MEMORY_GIB))
            self._is_memory_warm = True

    @staticmethod
    def _turn(row: Row, peer: Peer) -> Figures:
        figures = row.measure(peer)
        peer.settle()
        return figures

    @staticmethod
    def _cost(row: Row, peer: Peer) -> float:
        return row.measure(peer)[row.cost]

    @functools.cached_property
    def _key_store(self) -> Settings:
        settings: Settings = self.authority.server().key_store("PEM")
        return settings

    @functools.cached_property
    def _has_kfake(self) -> bool:
        if reason := Kfake.build():
            print(f"kfake is left out: {reason}", flush=True)
        return reason is None
