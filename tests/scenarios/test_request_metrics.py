"""The per-API latency histograms and error counts in /metrics."""

import re
import urllib.request

import wire

PREFIX = "kafka_network_requestmetrics_"


def scrape(broker):
    url = re.search(r"inspector at (http://[\d.:]+)", broker.output()).group(1)
    with urllib.request.urlopen(f"{url}/metrics", timeout=60) as response:
        lines = response.read().decode().splitlines()
    samples = [line.removeprefix(PREFIX).rsplit(" ", 1) for line in lines if not line.startswith("#")]
    assert len(dict(samples)) == len(samples), "a series is listed twice"
    return {name: float(value) for name, value in samples}


def test_requests_are_timed_and_their_errors_counted(start_broker):
    broker = start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0"})
    batch = wire.batch([(b"key", b"value")])
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders")
        wire.produce(connection, "orders", 0, batch)
        wire.produce(connection, "orders", 7, batch)
        connection.send_raw(wire.encode_request("Produce", 7, wire.produce_request("orders", 0, batch, acks=0)))
        # There is nothing at offset 2, so this fetch waits for its whole timeout.
        assert wire.fetch(connection, "orders", 0, 2, max_wait=150) == (0, 2, b"")
        connection.send_raw(wire.raw_request(999, 0, b""))
        assert connection.is_closed()

    metrics = scrape(broker)
    assert metrics['requests_total{request="Produce"}'] == 3
    assert metrics['totaltimems_count{request="Produce"}'] == 3
    assert metrics['errors_total{request="Produce",error="NONE"}'] == 1
    assert metrics['errors_total{request="Produce",error="UNKNOWN_TOPIC_OR_PARTITION"}'] == 1
    assert metrics['totaltimems_bucket{request="Fetch",le="100"}'] == 0
    assert metrics['totaltimems_bucket{request="Fetch",le="+Inf"}'] == 1
    assert metrics['totaltimems_sum{request="Fetch"}'] >= 150
    assert metrics['requests_total{request="FetchConsumer"}'] == 1
    assert metrics['totaltimems_sum{request="FetchConsumer"}'] == metrics['totaltimems_sum{request="Fetch"}']
    assert metrics['totaltimems{request="FetchConsumer",quantile="0.99"}'] >= 100
    assert metrics['errors_total{request="Produce",error="KAFKA_STORAGE_ERROR"}'] == 0
    assert metrics['cordwood_requests_unserved_total{reason="unknown_api"}'] == 1
    assert not [name for name in metrics if name.startswith("throttletimems") or "JoinGroup" in name]
