"""A cluster of Apache Kafka controllers and any mix of Cordwood and Kafka brokers, for tests and benchmarks.

    with Cluster(folder, [CORDWOOD, CORDWOOD, KAFKA]) as cluster:
        cluster.create_topic("orders", partitions=3)
        cluster.brokers[1].kill()
        cluster.brokers[1].start()
        cluster.wait_for_full_isrs()
        cluster.assert_identical_replicas()

Brokers have the ids 1, 2, ... and controllers 101, 102, .... Node N keeps its data in folder/node-N and its output in
folder/node-N.log. To change a node's settings before it starts, use `cluster.brokers` before the `with` statement.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Self, TypeVar

import cluster_replicas
import harness
import processes
import wire
from cluster_network import Network
from cluster_node import TIMEOUT_SECONDS, ClusterNode, Product, Settings, random_id
from cluster_requests import BROKER, TOPIC, Connection, Metadata, Partition, TopicPartition

T = TypeVar("T")
CORDWOOD, KAFKA = Product.CORDWOOD, Product.KAFKA
FIRST_CONTROLLER_ID = 101
TOPIC_ALREADY_EXISTS = 36

# The timeouts are short so that a fault costs little time. If one expires on a busy machine, that is one more fault.
TEST_SETTINGS: Settings = {
    "broker.heartbeat.interval.ms": 500,
    "broker.session.timeout.ms": 4000,
    "initial.broker.registration.timeout.ms": TIMEOUT_SECONDS * 1000,
    "replica.lag.time.max.ms": 4000,
    "replica.fetch.backoff.ms": 100,
    "replica.socket.timeout.ms": 5000,
    "min.insync.replicas": 2,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
    # Tests may write records with fixed dates.
    "log.retention.hours": -1,
    "num.network.threads": 2,
    "num.io.threads": 2,
    "background.threads": 2,
    "group.coordinator.threads": 1,
}


class Cluster:
    """Starts in a `with` statement, and closes the nodes that still run at its end.

    All nodes get `defaults` and then `settings`. With a `network`, each node runs in a namespace of its own.
    `format_options` go to kafka-storage for the controllers, whose jars are in `controller_libs`.
    """

    def __init__(
        self,
        folder: Path | str,
        brokers: Sequence[Product],
        *,
        controllers: int = 1,
        settings: Settings | None = None,
        defaults: Settings = TEST_SETTINGS,
        network: Network | None = None,
        format_options: Sequence[str] = (),
        controller_libs: str | None = None,
    ) -> None:
        self.folder = Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.id = random_id()
        self.network = network
        self.format_options = format_options
        self.isolated: set[int] = set()  # Nodes whose metadata may be stale because of a network partition.
        ids = range(FIRST_CONTROLLER_ID, FIRST_CONTROLLER_ID + controllers)
        self.controllers = {node_id: self.new_node(node_id, KAFKA) for node_id in ids}
        self.settings = {
            **defaults,
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": ",".join(node.address for node in self.controllers.values()),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            **(settings or {}),
        }
        for node in self.controllers.values():
            node.kafka_libs = controller_libs
            self.configure(node, "controller", "CONTROLLER")
        self.brokers: dict[int, ClusterNode] = {}
        for product in brokers:
            self.add_broker(product)

    def new_node(self, node_id: int, product: Product) -> ClusterNode:
        if self.network is None:
            return ClusterNode(self.folder, node_id, product, "127.0.0.1")
        host = self.network.add_host()
        return ClusterNode(self.folder, node_id, product, host, self.network.wrapper(host))

    def configure(self, node: ClusterNode, role: str, listener_name: str) -> None:
        listener = f"{listener_name}://{node.address}"
        node.settings = {
            "cordwood.inspector.listener": "",
            **self.settings,
            "process.roles": role,
            "node.id": node.id,
            "log.dirs": node.data,
            "listeners": listener,
            "advertised.listeners": listener,
        }

    def add_broker(self, product: Product) -> ClusterNode:
        """Returns a new broker. If the cluster already runs, the caller formats and starts it."""
        node = self.new_node(len(self.brokers) + 1, product)
        self.configure(node, "broker", "PLAINTEXT")
        self.brokers[node.id] = node
        return node

    @property
    def nodes(self) -> list[ClusterNode]:
        return [*self.brokers.values(), *self.controllers.values()]

    @property
    def bootstrap_servers(self) -> str:
        return ",".join(node.address for node in self.brokers.values())

    def format(self) -> None:
        voters = ",".join(f"{node.id}@{node.address}:{random_id()}" for node in self.controllers.values())
        options = ["--initial-controllers", voters, *self.format_options]
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: node.format(self.id, *options), self.controllers.values()))
        for node in self.brokers.values():
            node.format(self.id)

    def start(self) -> None:
        """Starts all nodes that are down, at the same time. Kafka's brokers wait for a quorum of several controllers.

        A broker of Kafka 4.4.0 may never register if the active controller changes during its first attempt, and
        controllers that start together often need two elections.
        """
        down = [node for node in reversed(self.nodes) if not node.is_running]
        late = [n for n in down if len(self.controllers) > 1 and n.id in self.brokers and n.product is KAFKA]
        for nodes in ([node for node in down if node not in late], late):
            for node in nodes:
                node.launch()
            for node in nodes:
                node.wait_until_ready()
        self.wait_for_full_isrs()

    def stop(self) -> None:
        """Stops the brokers and then the controllers, and fails unless each exits cleanly."""
        for node in self.nodes:
            if node.is_running:
                node.stop()

    def close(self) -> None:
        """Cordwood's brokers stop first, while the others can still confirm a controlled shutdown."""
        try:
            with ThreadPoolExecutor() as pool:
                list(pool.map(ClusterNode.close, [node for node in self.nodes if node.stops_on_close]))
        finally:
            processes.close_all(self.nodes)

    def __enter__(self) -> Self:
        try:
            self.format()
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def check_running(self) -> None:
        for node in self.nodes:
            node.check_running()

    def wait_for(self, condition: Callable[[], T | None], description: str | Callable[[], str]) -> T:
        """Polls until condition() is truthy and returns its value. Fails at once if a node exits.

        A connection that fails or times out counts as a false condition.
        """
        last_error = None

        def poll() -> T | None:
            nonlocal last_error
            try:
                return condition()
            except (ConnectionError, TimeoutError, wire.Closed) as error:
                last_error = error
                return None

        def describe() -> str:
            text = description if isinstance(description, str) else description()
            return f"{text}; last connection error: {last_error!r}; the logs are in {self.folder}"

        return harness.wait_until(poll, describe, watch=self.nodes, interval=0.1)

    def reachable(self, nodes: Iterable[ClusterNode]) -> list[ClusterNode]:
        return [node for node in nodes if node.is_up and node.id not in self.isolated]

    def connect(self, node_id: int | None = None) -> Connection:
        """Connects to a node, by default to the first broker that is up."""
        nodes = self.brokers | self.controllers
        node = self.reachable(self.brokers.values())[0] if node_id is None else nodes[node_id]
        return Connection(node.host, node.port)

    def metadata(self, broker_id: int | None = None) -> Metadata:
        with self.connect(broker_id) as connection:
            return connection.metadata()

    def leader(self, topic: str, partition: int = 0) -> ClusterNode:
        def find() -> ClusterNode | None:
            state = self.metadata().partitions.get((topic, partition))
            return self.brokers.get(state.leader) if state else None

        return self.wait_for(find, f"a leader of {topic}-{partition}")

    def active_controller(self) -> ClusterNode:
        def is_active(node: ClusterNode) -> bool:
            with self.connect(node.id) as connection:
                return connection.quorum_leader() == node.id

        candidates = self.reachable(self.controllers.values())
        return self.wait_for(lambda: next(filter(is_active, candidates), None), "an active controller")

    def wait_for_metadata(self, condition: Callable[[Metadata], bool], description: str) -> None:
        """Waits until the condition holds on every broker that is up and not isolated."""
        views: dict[int, Metadata] = {}

        def holds() -> bool:
            views.update({node.id: self.metadata(node.id) for node in self.reachable(self.brokers.values())})
            return all(map(condition, views.values()))

        self.wait_for(holds, lambda: f"{description}: { {i: v for i, v in views.items() if not condition(v)} }")

    def wait_for_full_isrs(self) -> None:
        """Waits until the brokers that are up and not isolated are the unfenced ones, and exactly they are in sync."""
        up = {node.id for node in self.reachable(self.brokers.values())}

        def is_in_sync(partition: Partition) -> bool:
            expected = up & set(partition.replicas)
            return not expected or (partition.leader in up and partition.isr == expected)

        self.wait_for_metadata(
            lambda view: view.brokers == up and all(map(is_in_sync, view.partitions.values())),
            f"brokers {sorted(up)} to make up the ISRs",
        )

    def request(self, send: Callable[[Connection], int], description: str, accepted: Collection[int] = (0,)) -> None:
        """Repeats an admin request until it succeeds. It can fail while a broker is fenced or no controller leads."""
        errors: list[int] = []

        def succeeds() -> bool:
            with self.connect() as connection:
                errors.append(send(connection))
            return errors[-1] in accepted

        self.wait_for(succeeds, lambda: f"{description}, which failed with the error codes {set(errors)}")

    def create_topic(
        self, name: str, partitions: int = 1, settings: Settings | None = None, replicas: Sequence[int] = ()
    ) -> None:
        """Creates a topic on `replicas`, by default the first three brokers. They take turns as preferred leader."""
        ids = list(replicas) or list(self.brokers)[:3]
        assignment = [ids[index % len(ids) :] + ids[: index % len(ids)] for index in range(partitions)]
        self.request(
            lambda connection: connection.create_topic(name, assignment, settings or {}),
            f"the creation of {name}",
            accepted=(0, TOPIC_ALREADY_EXISTS),
        )
        self.wait_for_metadata(lambda view: (name, partitions - 1) in view.partitions, f"the topic {name}")

    def alter_topic(self, name: str, settings: Settings) -> None:
        """A value of None deletes the setting."""
        self.request(lambda connection: connection.alter_configs(TOPIC, name, settings), f"a change of {name}")

    def alter_broker(self, broker_id: int, settings: Settings) -> None:
        """A value of None deletes the setting."""

        def alter(_: Connection) -> int:
            with self.connect(broker_id) as connection:
                return connection.alter_configs(BROKER, str(broker_id), settings)

        self.request(alter, f"a change of broker {broker_id}")

    def start_reassignment(self, targets: Mapping[TopicPartition, Sequence[int]]) -> None:
        self.request(lambda connection: connection.reassign(targets), "the start of a reassignment")

    def wait_for_replicas(self, targets: Mapping[TopicPartition, Sequence[int]]) -> None:
        def is_done(view: Metadata) -> bool:
            return all(
                key in view.partitions
                and view.partitions[key].replicas == tuple(ids)
                and view.partitions[key].isr == set(ids)
                for key, ids in targets.items()
            )

        self.wait_for_metadata(is_done, "the end of the reassignment")

    def reassign(self, targets: Mapping[TopicPartition, Sequence[int]]) -> None:
        self.start_reassignment(targets)
        self.wait_for_replicas(targets)

    def elect_preferred_leaders(self) -> None:
        def elect() -> bool:
            with self.connect() as connection:
                connection.elect_preferred_leaders()
                return all(p.leader == p.replicas[0] for p in connection.metadata().partitions.values())

        self.wait_for(elect, "the preferred leaders")

    def partition(self, these: Iterable[ClusterNode], those: Iterable[ClusterNode]) -> None:
        """Cuts the network between two sets of nodes. Clients still reach all of them."""
        assert self.network, "this cluster runs on loopback"
        self.network.partition([node.host for node in these], [node.host for node in those])

    def isolate(self, *nodes: ClusterNode) -> None:
        """Cuts the nodes off from all other nodes."""
        self.partition(nodes, [other for other in self.nodes if other not in nodes])
        self.isolated |= {node.id for node in nodes}

    def heal(self) -> None:
        assert self.network, "this cluster runs on loopback"
        self.network.heal()
        self.isolated.clear()

    def replica_differences(self, compacted: Collection[str] = (), skipped: Collection[str] = ()) -> list[str]:
        differences = []
        for (topic, index), partition in self.metadata().partitions.items():
            if topic in skipped:
                continue
            directories = {broker: self.brokers[broker].data / f"{topic}-{index}" for broker in partition.replicas}
            is_compacted = topic in compacted or topic.startswith("__")
            if difference := cluster_replicas.first_difference(directories, is_compacted=is_compacted):
                differences.append(f"{topic}-{index}: {difference}")
        return differences

    def assert_identical_replicas(self, compacted: Collection[str] = (), skipped: Collection[str] = ()) -> None:
        """Waits until all replicas, also of internal topics, hold the same batches. Stop the producers first.

        `compacted` names the compacted topics other than the internal ones, and `skipped` those that are not compared.
        """
        self.wait_for(
            lambda: not self.replica_differences(compacted, skipped),
            lambda: f"identical replicas: {self.replica_differences(compacted, skipped)}",
        )
