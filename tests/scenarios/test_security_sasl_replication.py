"""Brokers log in to each other with a SCRAM user that `kafka-storage format --add-scram` gave the controller."""

import re
import secrets
import urllib.request
from contextlib import ExitStack, closing

import confluent_kafka
import harness
import pytest
from cluster_node import ClusterNode, Product, random_id
from cluster_requests import Connection
from sasl_client import SCRAM_MODULE

pytestmark = [pytest.mark.long, pytest.mark.kafka]

HOST = "127.0.0.1"


def test_follower_logs_in_and_renews_its_session(tmp_path):
    password, token, cluster_id = secrets.token_hex(12), secrets.token_hex(12), random_id()
    controller = ClusterNode(tmp_path, 100, Product.KAFKA, HOST)
    leader, follower = (ClusterNode(tmp_path, node_id, Product.CORDWOOD, HOST) for node_id in (1, 2))
    shared = {
        "controller.quorum.voters": f"100@{controller.address}",
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT",
    }
    controller.settings |= shared | {"process.roles": "controller", "listeners": f"CONTROLLER://{controller.address}"}
    controller.format(cluster_id, "--add-scram", f"SCRAM-SHA-512=[name=node,password={password}]")
    jaas = f'{SCRAM_MODULE} required username="node" password="{password}";'
    for broker in (leader, follower):
        broker.settings |= shared | {
            "process.roles": "broker",
            "listeners": f"CLIENT://{broker.address},INTERNAL://{HOST}:{harness.free_port()}",
            "inter.broker.listener.name": "INTERNAL",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
            "listener.name.internal.scram-sha-512.sasl.jaas.config": jaas,
            "connections.max.reauth.ms": 1500,
            "cordwood.inspector.listener": f"{HOST}:{harness.free_port()}",
            "cordwood.inspector.metrics.token": token,
        }
        broker.format(cluster_id)

    def renewals():
        url = f"http://{leader.settings['cordwood.inspector.listener']}/metrics?token={token}"
        with urllib.request.urlopen(url, timeout=120) as page:
            metrics = page.read().decode()
        found = re.search(r'reauthentications_total\{listener="INTERNAL",result="success"\} (\d+)', metrics)
        return int(found[1]) if found else 0

    with ExitStack() as stack:
        for node in (controller, leader, follower):
            stack.enter_context(closing(node)).start()
        admin = Connection(HOST, leader.port)
        stack.callback(admin.socket.close)
        assert admin.create_topic("t", [[1, 2]], {"min.insync.replicas": 2}) == 0
        harness.wait_until(lambda: renewals() >= 2, "the follower to renew its session twice")
        producer, errors = confluent_kafka.Producer({"bootstrap.servers": leader.address, "acks": "all"}), []
        producer.produce("t", b"value", on_delivery=lambda error, _: errors.append(error))
        producer.flush(120)
        assert errors == [None]
        assert "Failed" not in leader.output()
        assert password not in leader.output() + follower.output()
