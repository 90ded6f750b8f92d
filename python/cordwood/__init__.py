"""Starts Kafka-compatible brokers for tests.

    with cordwood.Broker(topics={"orders": 3}) as broker:
        producer = Producer({"bootstrap.servers": broker.bootstrap_servers})

With pytest, the fixture `cordwood_broker` does the same. Cluster and `cordwood_cluster` start several brokers.
"""

from cordwood._binary import binary_path
from cordwood._broker import Broker
from cordwood._cluster import Cluster
from cordwood._errors import BrokerError
from cordwood._faults import Fault

__all__ = ["Broker", "BrokerError", "Cluster", "Fault", "binary_path"]
