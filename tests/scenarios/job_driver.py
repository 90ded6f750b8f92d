"""Runs jobs with Kafka clients of several languages, each job with its own security settings.

A driver program (java/JobDriver.java and the files named *job* in clients/) reads one JSON object per line and runs it
in the background. When a job ends, the program prints {"id": ID, "error": TEXT}. The text is empty after a success.

    action      produce: sends each line of `file` to `topic`, without waiting for the responses in between
                consume: joins `group`, writes `count` values of `topic` to `file`, and commits
                copy:    joins `group`, and copies `count` values of `topic` to `target`. One transaction with
                         `transactional_id` holds the copies and the group's offset.
    pause_ms    If not 0, a producer sends each record in a request of its own and pauses after every tenth.
    address, protocol, client_id
    ca, key     PEM files. `key` is empty, or holds a private key and its certificate.
    mechanism, user, password
    is_token    whether `user` and `password` are a delegation token
    token_url   for OAUTHBEARER: the endpoint at which `user` and `password` are the client credentials
    jwt         for OAUTHBEARER in a client that cannot call an endpoint

Every topic has one partition. The drivers allow requests of up to 16 MiB.
"""

import itertools
import json
import subprocess
import sys
from pathlib import Path

import harness
from applications import HERE, Child, compile_java, java_command
from client_driver import GO_DRIVER, ClientError, installed
from identity_provider import java_option

DEFAULTS = {
    **dict.fromkeys(["file", "group", "target", "transactional_id"], ""),
    **dict.fromkeys(["key", "mechanism", "user", "password", "token_url", "jwt"], ""),
    "count": 0,
    "pause_ms": 0,
    "is_token": False,
}


class JobDriver(Child):
    """A running driver program."""

    def __init__(self, client, folder, token_url):
        super().__init__(folder / "driver.log", command_of(client, folder, token_url))
        self.client = client
        self.ids = itertools.count()
        self.results = folder / "results"
        with self.results.open("wb") as results:
            self.start(stdin=subprocess.PIPE, stdout=results, text=True)

    def submit(self, **job):
        """Starts a job, and returns a function that waits for its end and raises ClientError if it has failed."""
        job = {**DEFAULTS, **job, "id": next(self.ids)}
        print(json.dumps(job, default=str), file=self.process.stdin, flush=True)
        return lambda: self._finish(job)

    def run(self, **job):
        self.submit(**job)()

    def _finish(self, job):
        def describe():
            return f"{self.client} to finish {job['action']}\n{self.tail()}"

        harness.wait_until(lambda: job["id"] in self._errors(), describe, watch=[self], interval=0.01)
        if error := self._errors()[job["id"]]:
            raise ClientError(f"{self.client} {job['action']}: {error}")

    def _errors(self):
        complete_lines = self.results.read_text().split("\n")[:-1]
        return {result["id"]: result["error"] for result in map(json.loads, complete_lines)}


def command_of(client, folder, token_url):
    if client == "java":
        compile_java(folder, "JobDriver.java")
        patterns = (
            "kafka-clients-4*",
            "slf4j-*",
            "jose4j-*",
            "jackson-core-*",
            "jackson-databind-*",
            "jackson-annotations-*",
        )
        jars = [jar for pattern in patterns for jar in Path(harness.kafka_libs()).glob(pattern)]
        java, *arguments = java_command(folder, "JobDriver", jars=jars)
        return [java, java_option(token_url), *arguments]
    if client in ("franz-go", "sarama"):
        return [installed(GO_DRIVER), "jobs", client]
    if client == "kafkajs":
        return ["node", HERE / "clients/kafkajs_jobs.js"]
    return [sys.executable, HERE / "clients/python_jobs.py", client]
