"""A consumer's connection keeps its TLS session and its login when it moves to its producer's event loop."""

import contextlib
import re
from pathlib import Path

import pytest
import wire
from log_client import Client
from record_batch import read_batches
from sasl_client import SCRAM_MODULE
from secured_session import (
    AUTHORIZER,
    MECHANISM,
    READ,
    TOPIC_AUTHORIZATION_FAILED,
    Session,
    acl,
    assert_no_errors,
    scram_upsertion,
)
from security_keys import authority, password
from token_client import running, secured_broker

TOPIC = "events"
PASSWORD = password()
HOUR_MS = 3_600_000


@pytest.fixture
def ca(tmp_path):
    return authority(tmp_path)


@pytest.fixture
def broker(tmp_path, ca):
    settings = {
        **ca.server().key_store(),
        "num.network.threads": 4,
        "authorizer.class.name": AUTHORIZER,
        "super.users": "User:admin;User:ANONYMOUS",
        "sasl.enabled.mechanisms": MECHANISM,
        f"listener.name.sasl_ssl.{MECHANISM.lower()}.sasl.jaas.config": f"{SCRAM_MODULE} required;",
        "connections.max.reauth.ms": HOUR_MS,
    }
    with running(secured_broker("cordwood", tmp_path, {"SASL_SSL": "SASL_SSL"}, settings)) as broker:
        with wire.Connection(broker.port) as anonymous:
            users = [scram_upsertion(user, PASSWORD) for user in ("admin", "alice")]
            assert_no_errors(anonymous.call("AlterUserScramCredentials", 0, upsertions=users)["results"])
        with Client(broker) as client:
            wire.create_topic(client, TOPIC)
            assert client.end_offset(TOPIC) == 0  # Waits until the partition has a leader.
        yield broker


def loop_of(broker, session):
    """Returns the broker's epoll descriptor that watches the connection, or None during a move."""
    process = Path(f"/proc/{broker.process.pid}")
    ports = rf":{session.socket.getpeername()[1]:04X} \w+:{session.socket.getsockname()[1]:04X}"
    # The kernel may skip a row while other sockets open and close.
    if inode := re.search(rf"{ports} 01(?: +\S+){{5}} +(\d+)", (process / "net/tcp").read_text()):
        for descriptor in (process / "fdinfo").iterdir():
            with contextlib.suppress(FileNotFoundError):
                if re.search(rf"^tfd:.* ino:{int(inode[1]):x} ", descriptor.read_text(), re.MULTILINE):
                    return descriptor.name
    return None


def send_fetch(consumer, offset):
    consumer.send("Fetch", 12, wire.fetch_request(TOPIC, 0, offset, max_wait=HOUR_MS))


def receive_fetch(consumer):
    """Returns the error code and the records."""
    error, _, data = wire.fetch_result(consumer.receive())
    return error, [record for batch in read_batches(data) for record in batch.records()]


def test_moved_consumer_keeps_its_login_and_gets_every_record(broker, ca, wait_until):
    port = broker.ports["SASL_SSL"]
    with Session(port, ca, "admin", PASSWORD) as producer, Session(port, ca, "alice", PASSWORD) as consumer:
        producer.add_acls(acl("alice", READ, TOPIC))
        host = wait_until(lambda: loop_of(broker, producer), "the producer's loop")
        assert wait_until(lambda: loop_of(broker, consumer), "the consumer's loop") != host
        records = []

        def deliver_record():
            offset = len(records)
            records.append((offset, None, b"x" * offset))
            assert producer.produce(TOPIC, size=offset) == (0, 0)
            assert receive_fetch(consumer) == (0, records[-1:])

        def has_moved():
            deliver_record()
            # The pause between two polls lets this fetch start to wait, and leaves the producer's loop idle.
            send_fetch(consumer, len(records))
            return loop_of(broker, consumer) == host

        send_fetch(consumer, 0)
        wait_until(has_moved, "the consumer to move to the producer's loop")
        deliver_record()

        # Every other principal here is a super user, so only alice depends on this ACL.
        producer.remove_acl(acl("alice", READ, TOPIC))
        send_fetch(consumer, 0)
        assert receive_fetch(consumer) == (TOPIC_AUTHORIZATION_FAILED, [])
        producer.add_acls(acl("alice", READ, TOPIC))

        renewal = consumer.log_in(MECHANISM, "alice", PASSWORD)
        assert (renewal["error_code"], renewal["session_lifetime_ms"]) == (0, HOUR_MS)
        send_fetch(consumer, 0)
        assert receive_fetch(consumer) == (0, records)
