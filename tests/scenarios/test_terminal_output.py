"""Text that clients chose stays text on a terminal, and reaches a pipe unchanged."""

import os
import pty
import subprocess
import threading
import tty

import confluent_kafka
import harness
import pytest
import wire
from log_client import RETRIABLE

NAME = "a\x1b[2J\rb\x9b\u202ec\nd\te"
ESCAPED_CELL = r"a\x1b[2J\rb\u009b\u202ec\nd\te"
ESCAPED_RECORD = r"a\x1b[2J\rb\u009b\u202ec" + "\nd\te"


@pytest.fixture
def on_terminal(cordwood):
    """on_terminal(*args): the bytes that a command writes to a terminal, from stdout and stderr."""

    def run(*args, check=True, **options):
        reader, terminal = pty.openpty()
        tty.setraw(terminal)
        shown = bytearray()

        def read():
            while not shown.endswith(b"<END>"):
                shown.extend(os.read(reader, 65536))

        thread = threading.Thread(target=read)
        thread.start()
        try:
            cordwood(*args, check=check, capture_output=False, stdout=terminal, stderr=terminal, **options)
        finally:
            os.write(terminal, b"<END>")
            thread.join()
            os.close(reader)
            os.close(terminal)
        return bytes(shown).removesuffix(b"<END>")

    return run


def has_only_text(shown):
    return shown.replace("\n", "").replace("\t", "").isprintable()


def try_commit(consumer):
    """Returns False while the coordinator loads, because librdkafka gives up on a commit after a few attempts."""
    try:
        consumer.commit(offsets=[confluent_kafka.TopicPartition("t", 0, 0)], asynchronous=False)
    except confluent_kafka.KafkaException as error:
        if error.args[0].code() not in RETRIABLE:
            raise
        return False
    return True


def write_name_everywhere(broker):
    """Uses NAME as a transactional id, a record value and a group id."""
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t", 1)
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address(), "transactional.id": NAME})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.list_topics("t", 60)
    producer.produce("t", NAME.encode(), partition=0)
    producer.commit_transaction(60)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": broker.address(), "group.id": NAME})
    harness.wait_until(lambda: try_commit(consumer), "the group coordinator")
    consumer.close()


def test_ids_and_records_are_escaped_only_on_a_terminal(broker, cordwood, on_terminal):
    write_name_everywhere(broker)
    server = ["--bootstrap-server", broker.address()]
    group = ["--entity-type", "groups", "--entity-name", NAME]
    cordwood("configs", *server, "--alter", *group, "--add-config", "consumer.session.timeout.ms=50000")
    reset = ["consumer-groups", *server, "--reset-offsets", "--all-groups", "--all-topics", "--to-latest", "--dry-run"]
    share = ["share-groups", *server, "--group", f"{NAME}-share"]
    metrics = ["client-metrics", *server, "--name", NAME]
    consume = ["console-consumer", *server, "--topic", "t", "--partition", "0", "--offset", "0", "--max-messages", "1"]
    for command, escaped in [
        (["transactions", *server, "list"], ESCAPED_CELL),
        (["transactions", *server, "describe", "--transactional-id", NAME], ESCAPED_CELL),
        (["consumer-groups", *server, "--list"], ESCAPED_CELL),
        (["consumer-groups", *server, "--list", "--state"], ESCAPED_CELL),
        (["consumer-groups", *server, "--describe", "--all-groups"], ESCAPED_CELL),
        (["consumer-groups", *server, "--describe", "--all-groups", "--state"], ESCAPED_CELL),
        (reset, ESCAPED_CELL),
        (["groups", *server, "--list"], ESCAPED_CELL),
        (["configs", *server, "--describe", *group], ESCAPED_CELL),
        ([*share, "--reset-offsets", "--topic", "t", "--to-latest", "--dry-run"], ESCAPED_CELL),
        ([*share, "--delete"], ESCAPED_CELL),
        (["streams-groups", *server, "--delete", "--group", NAME], ESCAPED_CELL),
        ([*metrics, "--alter", "--interval", "1000"], ESCAPED_CELL),
        ([*metrics, "--describe"], ESCAPED_CELL),
        (consume, ESCAPED_RECORD),
    ]:
        shown = on_terminal(*command).decode()
        assert has_only_text(shown), command
        assert escaped in shown, command
        assert shown.count(r"a\x1b") == shown.count(escaped), command
        assert NAME.encode() in cordwood(*command, text=False).stdout, command

    header, row = on_terminal("groups", *server, "--list").decode().splitlines()
    assert header.index("TYPE") == row.index("Classic")

    broker.stop()
    log_dir = broker.dirs[0]
    dump = ["dump-log", "--print-data-log", "--files", os.path.join(log_dir, "t-0", f"{0:020}.log")]
    shown = on_terminal(*dump).decode()
    assert has_only_text(shown)
    assert ESCAPED_RECORD in shown
    assert NAME.encode() in cordwood(*dump, text=False).stdout
    assert NAME.encode() in on_terminal("find", log_dir, "t", "--format", "raw", "--verbatim")


def test_errors_that_quote_an_argument_are_escaped(cordwood, on_terminal):
    shown = on_terminal("stat", NAME, check=False).decode()
    assert has_only_text(shown)
    assert ESCAPED_RECORD in shown
    piped = cordwood("stat", NAME, check=False, text=False, stdin=subprocess.DEVNULL)
    assert NAME.encode() in piped.stderr


def test_look_alike_topics_are_changed_only_after_confirmation(broker, cordwood, on_terminal):
    topics = ["topics", "--bootstrap-server", broker.address()]
    delete = [*topics, "--delete", "--topic"]
    with wire.Connection(broker.port) as connection:
        for name in ("a.b", "a-b", "c.d", "c-d", "e.f", "e-f", "g.h", "g-h", "i-j"):
            wire.create_topic(connection, name)

    def answering(answer, *args, check=True):
        keyboard, terminal = pty.openpty()
        try:
            os.write(keyboard, answer)
            return on_terminal(*args, stdin=terminal, check=check).decode()
        finally:
            os.close(keyboard)
            os.close(terminal)

    assert "  a-b\nAdd partitions to" in answering(b"n\n", *topics, "--alter", "--partitions", 2, "--topic", "a.b")
    assert "PartitionCount: 1" in cordwood(*topics, "--describe", "--topic", "a-b").stdout
    assert "  a-b\nDelete these topics too?" in answering(b"\n", *delete, "a.b")
    assert "does not exist" in answering(b"\x04", *delete, "a.b", check=False)
    answering(b"y\n", *delete, "c.d")
    assert b"  e-f\n" in on_terminal(*delete, "e.f,other", input="y\n")
    assert cordwood(*delete, "g.h").stderr == ""
    assert answering(b"", *delete, "i.*") == ""
    assert cordwood(*topics, "--list").stdout.split() == ["a-b", "e-f"]


def test_export_warns_about_a_formula(broker, cordwood):
    server = ["--bootstrap-server", broker.address()]
    cordwood("topics", *server, "--create", "--topic", "t")
    reset = ["--topic", "t", "--reset-offsets", "--to-earliest", "--dry-run", "--export"]
    done = cordwood("consumer-groups", *server, "--group", "=1+1", "--group", "b", *reset)
    assert sorted(done.stdout.split()) == ['"=1+1",t,0,0', "b,t,0,0"]
    assert done.stderr.count("as a formula") == 1
    assert "'=1+1'" in done.stderr
