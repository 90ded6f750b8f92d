"""Produce requests that arrive together get the same responses and leave the same logs as when sent one at a time."""

import contextlib
import gzip
import random
import re
import urllib.request

import harness
import live_files
import pytest
import wire
from schema_wire import correlation_of, decode_response

TOPICS = {
    "plain": {"max.message.bytes": "20000"},
    "compacted": {"cleanup.policy": "compact", "min.compaction.lag.ms": str(2**62)},
    "flushed": {"flush.messages": "3"},
    "recompressed": {"compression.type": "gzip"},
    "rolling": {"segment.bytes": "1048576"},
}
PARTITIONS = 2
SMALL_VALUES = (0, 1, 60, 200, 7000)
LARGE_VALUES = (0, 7000, 30_000, 130_000)  # Their requests span several of the broker's reads.
INVALID_REQUIRED_ACKS, INVALID_RECORD = 21, 87


def random_batch(rng, no_records, sizes):
    records = [(b"key", rng.randbytes(rng.choice(sizes))) for _ in range(rng.randint(1, 3))]
    if rng.random() < 0.8:
        return wire.batch(records)
    one_record = wire.record(0, b"key", b"value")
    return rng.choice(
        [
            lambda: no_records,
            lambda: b"",
            lambda: wire.batch(records)[:-1],
            lambda: wire.batch(records) * 2,
            lambda: wire.batch(records, crc=1),
            lambda: wire.batch(records, count=9),
            lambda: wire.batch(records, magic=1),
            lambda: wire.batch(records, base_offset=5),
            lambda: wire.batch([*records, (None, b"no key")]),
            lambda: wire.batch(records, attributes=0x10),
            lambda: wire.batch([(b"", b"")], attributes=1, payload=gzip.compress(one_record, mtime=0)),
            lambda: wire.batch(records, producer_id=rng.randrange(2**40), producer_epoch=0, base_sequence=0),
        ]
    )()


def random_requests(seed, no_records=None, sizes=SMALL_VALUES):
    """Returns (version, frame) pairs, in runs that differ only in their correlation ids and batches."""
    rng = random.Random(seed)
    requests = []
    while len(requests) < 700:
        version, acks = rng.randint(3, 12), rng.choice([1, 1, -1, -1, 2])
        topic, partition = rng.choice([*TOPICS, "rolling", "missing"]), rng.choice([0, 0, 0, 1, 1, PARTITIONS])
        for _ in range(rng.choice([1, 2, 5, 20])):
            records = random_batch(rng, no_records, sizes)
            requests.append((version, wire.produce_request(topic, partition, records, acks)))
    return requests


def play(port, requests, at_a_time):
    """Creates the topics, sends the requests and returns the decoded responses."""
    with wire.Connection(port) as connection:
        for name, configs in TOPICS.items():
            wire.create_topic(connection, name, PARTITIONS, {"retention.ms": "-1", **configs})
            for partition in range(PARTITIONS):
                harness.wait_until(lambda n=name, p=partition: wire.is_served(connection, n, p), "a leader")
        assert wire.produce(connection, "rolling", 0, wire.batch([(None, bytes(1_040_000))])) == (0, 0)
    responses = []
    with wire.Connection(port) as connection:
        for first in range(0, len(requests), at_a_time):
            group = requests[first : first + at_a_time]
            connection.send_raw(
                b"".join(wire.encode_request("Produce", *each, n) for n, each in enumerate(group, first))
            )
            for version, _ in group:
                response = connection.receive_frame()
                assert correlation_of(response) == len(responses)
                responses.append(decode_response("Produce", version, response))
    return responses


def results(responses):
    return [result for response in responses for result in response["responses"][0]["partition_responses"]]


def log_files(directory):
    files = (file for topic in TOPICS for file in live_files.contents(directory, f"{topic}-*/*.log").items())
    return {str(path.relative_to(directory)): content for path, content in files}


def produce_counters(broker):
    url = re.search(r"inspector at (http://[\d.:]+)", broker.output()).group(1)
    with urllib.request.urlopen(f"{url}/metrics", timeout=60) as response:
        return re.findall(r'^\w+(?:_total|_count)\{request="Produce".*', response.read().decode(), re.MULTILINE)


@pytest.mark.parametrize(("seed", "sizes"), [(1, SMALL_VALUES), (2, SMALL_VALUES), (3, LARGE_VALUES)])
def test_pipelining_changes_no_result(start_broker, tmp_path, seed, sizes):
    requests = random_requests(seed, sizes=sizes)
    settings = {"cordwood.inspector.listener": "127.0.0.1:0"}
    single, pipelined = (start_broker(tmp_path / name, settings=settings) for name in ("single", "pipelined"))
    expected = play(single.port, requests, 1)
    assert len({result["error_code"] for result in results(expected)}) >= 6

    assert play(pipelined.port, requests, 30) == expected
    assert log_files(tmp_path / "pipelined") == log_files(tmp_path / "single")
    assert len(log_files(tmp_path / "single")) > len(TOPICS) * PARTITIONS, "no segment was rolled"
    assert produce_counters(pipelined) == produce_counters(single)
    # One more request has filled the segment of rolling-0.
    total = f'kafka_network_requestmetrics_requests_total{{request="Produce"}} {len(requests) + 1}'
    assert total in produce_counters(single)


@pytest.mark.parametrize("size", [100, 60_000])
def test_nothing_is_written_after_a_failed_request_without_acks(start_broker, size):
    def request(acks, **fields):
        records = wire.batch([(None, bytes(size))], **fields)
        return wire.encode_request("Produce", 9, wire.produce_request("t", 0, records, acks))

    port = start_broker().port
    with wire.Connection(port) as other:
        wire.create_topic(other, "t", 1)
        for attempt in range(5):
            with wire.Connection(port) as producer:
                # The broker may reset the connection before everything has been sent.
                with contextlib.suppress(ConnectionError):
                    producer.send_raw(request(1) + request(0, crc=1) + request(0))
                    while producer.socket.recv(4096):
                        pass
                assert wire.produce(other, "t", 0, wire.batch([(None, b"")])) == (0, 2 * attempt + 1)


@pytest.mark.kafka
@pytest.mark.long
def test_pipelined_requests_get_the_same_offsets_as_from_kafka(start_broker, tmp_path):
    requests = random_requests(3, no_records=b"")  # Kafka never responds to null records.
    (tmp_path / "kafka").mkdir()
    with harness.Kafka(str(tmp_path / "kafka")).format(release="4.4").start() as kafka:
        expected = results(play(kafka.port, requests, 30))
    actual = results(play(start_broker().port, requests, 30))
    for (_, request), got, wanted in zip(requests, actual, expected, strict=True):
        error = wanted["error_code"]
        # tests/differential/differences.md: an invalid acks takes precedence over malformed records.
        if error == INVALID_RECORD and request["acks"] not in (1, -1):
            error = INVALID_REQUIRED_ACKS
        assert (got["error_code"], got["base_offset"]) == (error, wanted["base_offset"])
