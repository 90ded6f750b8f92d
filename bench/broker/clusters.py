"""Several brokers of one product under an Apache Kafka controller, as one peer."""

from pathlib import Path

import wire
from cluster import Cluster
from cluster_node import Product

from .cpu import CpuTime, total_cpu
from .peers import BROKER_SETTINGS, Peer, Settings


class ClusterPeer(Peer):
    """By default, topics have three replicas and min.insync.replicas=2.

    `port` and `data` are those of the first broker.
    The CPU time is that of the brokers. The controller is left out, because it is the same for both products.
    Cordwood's program is the one that CORDWOOD_BINARY names.
    """

    def __init__(
        self, kind: str, folder: Path, java: list[str], settings: Settings | None = None, brokers: int = 3
    ) -> None:
        super().__init__(kind, folder)
        self.kind = kind
        settings = {"min.insync.replicas": "2", **BROKER_SETTINGS, **(settings or {})}
        self.cluster = Cluster(folder, [Product(kind)] * brokers, defaults={}, settings=settings)
        self._java = java
        self._measured = list(self.cluster.brokers.values())
        for broker in self._measured:
            broker.java = java
        self.port = self.cluster.brokers[1].port
        self.data = self.cluster.brokers[1].data

    def count_controller(self) -> None:
        """Adds the controller to the CPU time, and gives it the brokers' JVM options. Call it before start()."""
        for controller in self.cluster.controllers.values():
            controller.java = self._java
            self._measured.append(controller)

    def start(self) -> None:
        self.cluster.__enter__()

    def __exit__(self, *_: object) -> None:
        for node in self.cluster.nodes:
            node.kill()

    def cpu(self) -> CpuTime:
        return total_cpu(node.pid for node in self._measured)

    def create_topic(
        self, partitions: int, configs: Settings | None = None, replicas: tuple[int, ...] = (1, 2, 3)
    ) -> str:
        name = f"load-{next(self._topic_numbers)}"
        self.cluster.create_topic(name, partitions, configs, replicas)
        self.cluster.wait_for_full_isrs()
        self.settle()
        return name

    def delete_topic(self, name: str) -> None:
        with self.cluster.connect() as connection:
            wire.delete_topic(connection, name)
        self.cluster.wait_for(lambda: not any(self.folder.glob(f"node-?/{name}-*")), f"the deletion of {name}")
