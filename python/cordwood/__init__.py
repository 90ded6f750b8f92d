"""Starts Kafka-compatible brokers for tests.

    with cordwood.Broker(topics={"orders": 3}) as broker:
        producer = Producer({"bootstrap.servers": broker.bootstrap_servers})

With pytest, the fixture `cordwood_broker` does the same.
"""

from cordwood._binary import binary_path
from cordwood._broker import Broker, BrokerError

__all__ = ["Broker", "BrokerError", "binary_path"]
