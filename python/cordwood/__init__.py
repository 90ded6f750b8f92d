"""Starts Kafka-compatible brokers for tests.

    with cordwood.Broker(topics={"orders": 3}) as broker:
        producer = Producer({"bootstrap.servers": broker.bootstrap_servers})

With pytest, the fixture `cordwood_broker` does the same. Cluster and `cordwood_cluster` start several brokers.
"""

from cordwood._binary import binary_path
from cordwood._broker import Broker, BrokerError
from cordwood._cluster import Cluster

__all__ = ["Broker", "BrokerError", "Cluster", "binary_path"]
