"""Runs `cordwood` with any arguments and environment, for tests of how the broker starts and stops."""

import json
import os
import select
import subprocess

import harness

TIMEOUT = 120


def environment(**variables):
    """This process's environment without the variables that configure a broker, plus `variables`."""
    own = ("KAFKA_", "CLUSTER_ID", "NOTIFY_SOCKET", "CORDWOOD_CONTAINER")
    return {**{key: value for key, value in os.environ.items() if not key.startswith(own)}, **variables}


class BrokerProcess:
    """Starts a broker in `directory` and waits for its ready line. `wrapper` is a command that executes the broker."""

    def __init__(self, directory, *arguments, env=None, wrapper=()):
        self.directory = directory
        self.log_path = directory / f"broker-{len(list(directory.glob('broker-*.log')))}.log"
        with self.log_path.open("wb") as log:
            self.process = subprocess.Popen(
                [*wrapper, harness.binary(), *map(str, arguments)],
                cwd=directory,
                env=environment(**(env or {})),
                stdout=subprocess.PIPE,
                stderr=log,
            )
        readable, _, _ = select.select([self.process.stdout], [], [], TIMEOUT)
        self.line = self.process.stdout.readline().decode() if readable else ""
        if not self.line:
            self.__exit__()
            raise AssertionError(f"the broker did not become ready:\n{self.log}")

    @property
    def log(self):
        return self.log_path.read_text()

    @property
    def ready(self):
        """The JSON ready line."""
        return json.loads(self.line)

    def tool(self, *arguments, stdin=""):
        """Runs one of Kafka's commands against this broker and returns its output."""
        done = subprocess.run(
            [harness.binary(), *arguments, "--bootstrap-server", self.ready["bootstrap_servers"]],
            input=stdin,
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def stop(self):
        self.process.terminate()
        assert self.process.wait(TIMEOUT) == 0, self.log

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        try:
            self.process.wait(TIMEOUT)
        finally:
            self.process.kill()
            self.process.stdout.close()
        assert "Sanitizer" not in self.log, self.log
