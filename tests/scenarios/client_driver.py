"""Drives Kafka clients of several languages through one set of commands, so that one test serves them all.

Each driver program (clients/ and java/ClientDriver.java) takes the broker's address as its last argument. It reads one
command per line and responds with one line: "ok" followed by words, or "error" followed by the client's error.

    init NAME TRANSACTIONAL_ID        creates the producer NAME and initializes its transactions
    begin NAME, commit NAME, abort NAME
    send NAME TOPIC PARTITION VALUE   returns once the broker has acknowledged the record
    read TOPIC LAST                   returns the committed values of partition 0, up to and including the value LAST
    copy GROUP PROTOCOL FROM TO COUNT commit|abort
                                      joins the group, and copies the next COUNT records of the topic FROM to
                                      partition 0 of TO. One transaction holds the copies and the group's offset.

The Java client and librdkafka also take this command:

    open NAME plain|idempotent        creates a producer without transactions, for use with send

Clients that have the consumer protocol of KIP-848 also take these commands:

    join NAME GROUP PROTOCOL SUBSCRIPTION   starts a member that polls in the background. A subscription that begins
                                            with ^ is a regular expression.
    assignment NAME                         returns the member's partitions, each as TOPIC:PARTITION
    received NAME                           commits the member's offsets and returns all values that it has received
    leave NAME
"""

import select
import subprocess
import sys
from pathlib import Path

import harness
from applications import HERE, TIMEOUT_SECONDS, Child, compile_java, java_command

OLD_JAVA_CLIENTS = Path(harness.ROOT) / "build/tools/old-clients"
GO_DRIVER = Path(harness.ROOT) / "build/tools/go-client-driver"


class ClientError(Exception):
    """The client library reported an error."""


class Driver(Child):
    """A running driver program. Calling it sends one command and returns the words of the response."""

    def __init__(self, client, classes, log, address):
        super().__init__(log, [*command_of(client, classes), address])
        self.client = client
        self.start(stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __call__(self, *command):
        print(*command, file=self.process.stdin, flush=True)
        ready = False
        try:
            ready, _, _ = select.select([self.process.stdout], [], [], TIMEOUT_SECONDS)
        finally:
            if not ready:
                self.kill()  # A late response would be taken for that of the next command.
        line = self.process.stdout.readline()
        assert line, f"{self.client} did not respond to {command}\n{self.tail()}"
        status, *words = line.split()
        if status != "ok":
            raise ClientError(f"{self.client} {command}: {line}")
        return words


def installed(path):
    assert path.exists(), f"{path} is missing; `./dev test long` installs it"
    return path


def command_of(client, classes):
    if client.startswith("java-"):
        if not (classes / "ClientDriver.class").exists():
            compile_java(classes, "ClientDriver.java")
        libs = Path(harness.kafka_libs())
        jar = f"kafka-clients-{client.removeprefix('java-')}.jar"
        jar = libs / jar if (libs / jar).exists() else installed(OLD_JAVA_CLIENTS / jar)
        return java_command(classes, "ClientDriver", jars=[jar, *libs.glob("slf4j-*.jar")])
    if client in ("franz-go", "sarama"):
        return [installed(GO_DRIVER), client]
    if client == "kafkajs":
        return ["node", HERE / "clients/kafkajs_driver.js"]
    return [sys.executable, HERE / "clients/python_driver.py", client]
