"""The commands that read records work with a broker whose responses take longer than one of their polls."""

import json
import re

import harness
import pytest
from tcp_relay import TcpRelay

DELAY_SECONDS = 0.15


@pytest.fixture
def distant(start_broker, cordwood):
    """distant(line): the output of a command whose every response is delayed. The topic `t` has one record."""
    port = harness.free_port()
    with TcpRelay(port) as relay:
        settings = {
            "listeners": f"PLAINTEXT://127.0.0.1:0,FAR://127.0.0.1:{port}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:0,FAR://127.0.0.1:{relay.port}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT",
        }
        start_broker(settings=settings)

        def run(line, **options):
            return cordwood(*line.split(), "--bootstrap-server", f"127.0.0.1:{relay.port}", **options).stdout

        run("topics --create --topic t --partitions 1")
        run("console-producer --topic t --sync", input="first\n")
        run("configs --alter --group shared --add-config share.auto.offset.reset=earliest")
        relay.response_delay = DELAY_SECONDS
        yield run


@pytest.mark.parametrize(
    "command",
    [
        "consumer-perf-test",
        "consumer-perf-test --command-property group.protocol=consumer",
        "share-consumer-perf-test --group shared",
    ],
)
def test_a_perf_test_reads_the_record(distant, command):
    summary = json.loads(distant(f"{command} --topic t --num-records 1 --timeout 30000 --json"))
    assert summary["records"] == 1


def test_the_latency_includes_the_delay(distant):
    output = distant("e2e-latency --topic t --num-records 1 --producer-acks all --record-size 1")
    assert float(re.search(r"Avg latency: ([\d.]+) ms", output)[1]) >= DELAY_SECONDS * 1000
