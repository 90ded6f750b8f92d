"""A small Kafka client on top of wire.py, and a writer of transactional logs, for tests that move data around."""

import time
from pathlib import Path

import harness
import wire
from record_batch import CONTROL, TRANSACTIONAL, marker, read_batches

DYNAMIC_TOPIC_CONFIG = 1
# LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
RETRIABLE = {5, 6, 14, 15, 16}


def now_ms():
    return int(time.time() * 1000)


def retry(call):
    """Repeats call(), which returns (error code, result), while the error is retriable. Returns the result."""

    def attempt():
        outcome = call()
        return outcome[0] not in RETRIABLE and outcome

    error, result = harness.wait_until(attempt, "a response without a retriable error")
    assert error == 0, f"error code {error}"
    return result


class Client(wire.Connection):
    def __init__(self, broker):
        super().__init__(broker.port)

    def new_producer(self):
        def init():
            response = self.call("InitProducerId", 0)
            return response["error_code"], response["producer_id"]

        return Producer(retry(init))

    def append(self, topic, batch, partition=0):
        return retry(lambda: wire.produce(self, topic, partition, batch, acks=-1))

    def offset(self, topic, timestamp, partition=0):
        def ask():
            error, _, offset = wire.list_offset(self, topic, partition, timestamp)
            return error, offset

        return retry(ask)

    def start_offset(self, topic, partition=0):
        return self.offset(topic, -2, partition)

    def end_offset(self, topic, partition=0):
        return self.offset(topic, -1, partition)

    def fetch(self, topic, partition, offset, committed):
        """Returns the error code, the offset to read up to, the aborted transactions and the batches."""
        request = wire.fetch_request(topic, partition, offset, min_bytes=0, isolation_level=committed)
        result = wire.only(self.call("Fetch", 4, request), "responses", "partitions")
        aborted = [(each["producer_id"], each["first_offset"]) for each in result["aborted_transactions"] or []]
        end = result["last_stable_offset" if committed else "high_watermark"]
        return result["error_code"], end, aborted, read_batches(result["records"] or b"")

    def read(self, topic, partition=0, committed=False, salvage=False):
        """Reads a partition as a consumer does. With salvage, skips corrupt batches and stops at an error."""
        offset = self.start_offset(topic, partition)
        records = []
        while True:
            error, end, aborted, batches = self.fetch(topic, partition, offset, committed)
            assert salvage or error == 0, f"fetching {topic}-{partition} at {offset}: error code {error}"
            if error or offset >= end:
                return records
            before = offset
            aborting = set()
            for batch in batches:
                if not batch.is_intact():
                    assert salvage, f"{topic}-{partition}: the batch at {batch.base_offset} is corrupt"
                    offset += 1
                    continue
                aborting |= {producer for producer, first in aborted if first <= batch.last_offset}
                aborted = [(producer, first) for producer, first in aborted if first > batch.last_offset]
                if batch.is_abort():
                    aborting.discard(batch.producer_id)
                is_hidden = batch.attributes & TRANSACTIONAL and batch.producer_id in aborting
                if not is_hidden and not batch.attributes & CONTROL:
                    records += [record for record in batch.records() if record.offset >= before]
                offset = max(offset, batch.last_offset + 1)
            if offset == before:
                assert salvage, f"a reader of {topic}-{partition} is stuck at offset {offset}, before the end {end}"
                return records

    def values(self, topic, partition=0, committed=False):
        return [record.value for record in self.read(topic, partition, committed)]

    def commit(self, group, topic, offset, partition=0):
        retry(lambda: (wire.find_coordinator(self, group), None))
        retry(lambda: (wire.commit_offset(self, group, topic, partition, offset), None))

    def committed(self, group, topic, partition=0):
        retry(lambda: (wire.find_coordinator(self, group), None))
        return retry(lambda: wire.committed_offset(self, group, topic, partition))

    def all_committed(self, group):
        """Returns an error code and the offsets by (topic, partition)."""
        response = self.call("OffsetFetch", 2, group_id=group, topics=None)
        offsets = {
            (topic["name"], partition["partition_index"]): partition["committed_offset"]
            for topic in response["topics"]
            for partition in topic["partitions"]
        }
        return min(wire.error_codes(response), default=0), offsets

    def partition_count(self, topic):
        response = self.call("Metadata", 4, topics=[{"name": topic}], allow_auto_topic_creation=False)
        assert wire.only(response, "topics")["error_code"] == 0, f"there is no topic {topic}"
        return len(response["topics"][0]["partitions"])

    def own_configs(self, topic):
        resources = [{"resource_type": wire.TOPIC, "resource_name": topic, "configuration_keys": None}]
        result = wire.only(self.call("DescribeConfigs", 1, resources=resources), "results")
        assert result["error_code"] == 0
        return {c["name"]: c["value"] for c in result["configs"] if c["config_source"] == DYNAMIC_TOPIC_CONFIG}

    def set_configs(self, topic, configs):
        assert wire.alter_configs(self, wire.TOPIC, topic, configs)[0] == 0


class Producer:
    """An idempotent producer. It outlives connections and restarts of the broker, as a real one does."""

    def __init__(self, producer_id):
        self.id = producer_id
        self.sequences = {}
        self.last_batch = None

    def send(self, client, topic, records, partition=0, timestamp=None):
        """Sends (key, value) pairs as one batch and returns the acknowledged base offset."""
        sequence = self.sequences.get((topic, partition), 0)
        self.last_batch = wire.batch(
            records, timestamp or now_ms(), producer_id=self.id, producer_epoch=0, base_sequence=sequence
        )
        self.sequences[topic, partition] = sequence + len(records)
        return client.append(topic, self.last_batch, partition)


class LogWriter:
    """Writes a partition directory as another cluster would have left it."""

    def __init__(self, directory):
        self.directory = Path(directory)
        self.directory.mkdir(parents=True)
        self.end_offset = 0
        self.sequences = {}
        self.roll()

    def roll(self):
        self.segment = self.directory / f"{self.end_offset:020}.log"

    def write(self, records, timestamp=None, **fields):
        batch = wire.batch(
            records, timestamp or now_ms(), base_offset=self.end_offset, leader_epoch=0, producer_epoch=0, **fields
        )
        with self.segment.open("ab") as file:
            file.write(batch)
        self.end_offset += len(records)
        return self.end_offset - len(records)

    def append(self, producer_id, records, transactional=False, timestamp=None):
        """Returns the base offset."""
        sequence = self.sequences.get(producer_id, 0)
        self.sequences[producer_id] = sequence + len(records)
        attributes = TRANSACTIONAL if transactional else 0
        return self.write(records, timestamp, attributes=attributes, producer_id=producer_id, base_sequence=sequence)

    def end_transaction(self, producer_id, commit):
        self.write([marker(commit)], attributes=TRANSACTIONAL | CONTROL, producer_id=producer_id)
