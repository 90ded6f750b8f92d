"""kafka-transactions and the transactions of kafka-producer-perf-test, against a running broker."""

import json

import confluent_kafka
import pytest
import wire
from log_client import now_ms

TRANSACTIONAL = 0x10  # in the attributes of a batch


@pytest.fixture
def tool(cordwood):
    """tool(broker, *args): the rows that kafka-transactions prints."""

    def run(broker, *args, table=True):
        output = cordwood("transactions", "--bootstrap-server", broker.address(), *args).stdout
        if not table:
            return output
        header, *rows = ([cell.strip() for cell in line.split("\t")[:-1]] for line in output.splitlines())
        return [dict(zip(header, row, strict=True)) for row in rows]

    return run


def create_topic(broker, partitions=1):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t", partitions)


def open_transaction(broker, transactional_id, value):
    settings = {"transactional.id": transactional_id, "transaction.timeout.ms": 900_000}
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address(), **settings})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.list_topics("t", 60)
    producer.produce("t", value, partition=0)
    assert producer.flush(60) == 0
    return producer


def read_committed(broker, partitions=1):
    """The values up to the last stable offsets."""
    consumer = confluent_kafka.Consumer(
        {
            "bootstrap.servers": broker.address(),
            "group.id": "unused",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 10,
            "isolation.level": "read_committed",
        }
    )
    consumer.assign([confluent_kafka.TopicPartition("t", partition, 0) for partition in range(partitions)])
    values, ended = [], set()
    while len(ended) < partitions:
        message = consumer.poll(60)
        assert message is not None
        if message.error() is None:
            values.append(message.value())
        else:
            assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF
            ended.add(message.partition())
    consumer.close()
    return values


def test_an_open_transaction_is_listed_described_and_terminated(broker, tool, wait_until):
    assert tool(broker, "list") == []
    create_topic(broker)
    stuck = open_transaction(broker, "stuck", b"never committed")
    open_transaction(broker, "done", b"committed").commit_transaction(60)

    def states():
        return {row["TransactionalId"]: row["TransactionState"] for row in tool(broker, "list")}

    wait_until(lambda: states() == {"stuck": "Ongoing", "done": "CompleteCommit"}, "the commit")
    assert [row["TransactionalId"] for row in tool(broker, "list", "--transactional-id-pattern", "st.*")] == ["stuck"]
    [described] = tool(broker, "describe", "--transactional-id", "stuck")
    assert described["TopicPartitions"] == "t-0"
    producers = tool(broker, "describe-producers", "--topic", "t", "--partition", "0")
    starts = {row["ProducerId"]: row["CurrentTransactionStartOffset"] for row in producers}
    assert starts.pop(described["ProducerId"]) == "0"
    assert list(starts.values()) == ["None"]
    # The coordinator knows this transaction, so it does not hang, however old it is.
    assert tool(broker, "find-hanging", "--topic", "t", "--max-transaction-timeout", "0") == []
    assert read_committed(broker) == []

    tool(broker, "forceTerminateTransaction", "--transactionalId", "stuck", table=False)
    assert states()["stuck"] == "Empty"
    assert read_committed(broker) == [b"committed"]
    with pytest.raises(confluent_kafka.KafkaException) as fenced:
        stuck.commit_transaction(60)
    assert fenced.value.args[0].fatal()


def test_a_hanging_transaction_is_found_and_aborted(start_broker, tool):
    # Without verification, a batch that no coordinator knows opens a transaction.
    broker = start_broker(settings={"transaction.partition.verification.enable": "false"})
    create_topic(broker)
    an_hour_ago = now_ms() - 3_600_000  # Longer ago than any transaction may last.
    stray = wire.batch(
        [(None, b"stray")], an_hour_ago, attributes=TRANSACTIONAL, producer_id=4242, producer_epoch=0, base_sequence=0
    )
    with wire.Connection(broker.port) as connection:
        response = connection.call("Produce", 7, wire.produce_request("t", 0, stray, acks=-1, transactional_id="gone"))
        assert wire.produce_result(response) == (0, 0)
        assert wire.produce(connection, "t", 0, wire.batch([(None, b"held back")])) == (0, 1)
    broker.kill()
    broker = start_broker()
    assert read_committed(broker) == []

    [hanging] = tool(broker, "find-hanging", "--broker-id", "1")
    assert (hanging["Topic"], hanging["ProducerId"], hanging["StartOffset"]) == ("t", "4242", "0")
    as_json = tool(broker, "find-hanging", "--topic", "t", "--json", table=False)
    assert len([json.loads(line) for line in as_json.splitlines()]) == 1

    tool(broker, "abort", "--topic", "t", "--partition", "0", "--start-offset", "0", table=False)
    assert tool(broker, "find-hanging", "--broker-id", "1") == []
    assert read_committed(broker) == [b"held back"]


def test_the_perf_tool_commits_every_record(broker, cordwood, tool, wait_until):
    create_topic(broker, partitions=3)
    arguments = ["--topic", "t", "--num-records", 300, "--throughput", 1000, "--payload-monotonic"]
    transactions = ["--transactional-id", "perf", "--transaction-duration-ms", 20]
    done = cordwood("producer-perf-test", "--bootstrap-server", broker.address(), *arguments, *transactions)
    assert "300 records sent" in done.stdout
    wait_until(lambda: tool(broker, "list")[0]["TransactionState"] == "CompleteCommit", "the last commit")
    assert sorted(map(int, read_committed(broker, partitions=3))) == list(range(300))
