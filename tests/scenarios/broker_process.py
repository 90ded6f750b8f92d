"""Runs `cordwood` with any arguments and environment, for tests of how the broker starts and stops."""

import json
import os
import select
import subprocess

import harness

TIMEOUT = harness.TIMEOUT_SECONDS


def environment(**variables):
    """This process's environment without the variables that configure a broker, plus `variables`."""
    own = ("KAFKA_", "CLUSTER_ID", "NOTIFY_SOCKET", "CORDWOOD_CONTAINER")
    return {**{key: value for key, value in os.environ.items() if not key.startswith(own)}, **variables}


class BrokerProcess(harness.Process):
    """Starts a broker in `directory` and waits for its ready line. `wrapper` is a command that executes the broker.

    `line` is the first line of standard output, and output() is standard error.
    """

    def __init__(self, directory, *arguments, env=None, wrapper=()):
        super().__init__(directory / f"broker-{len(list(directory.glob('broker-*.log')))}.log")
        self.directory = directory
        self.launch([*wrapper, harness.binary(), *arguments], env=environment(**(env or {})), stdout=subprocess.PIPE)
        readable, _, _ = select.select([self.process.stdout], [], [], TIMEOUT)
        assert readable, f"the broker did not become ready:\n{self.tail()}"
        self.line = self.process.stdout.readline().decode()
        assert self.line, f"the broker ended with {self.wait_for_exit()} before it was ready:\n{self.tail()}"

    @property
    def ready(self):
        """The JSON ready line."""
        return json.loads(self.line)

    def tool(self, *arguments, stdin=""):
        """Runs one of Kafka's commands against this broker and returns its output."""
        return harness.tool(*arguments, "--bootstrap-server", self.ready["bootstrap_servers"], stdin=stdin)

    def close(self):
        with self.process.stdout:
            super().close()
