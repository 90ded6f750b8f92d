"""Runs tests in a few long-lived JVMs, each in its own namespaces."""

import json
import os
import select
import subprocess
import time
from collections import deque
from dataclasses import dataclass

from releases import CHEAP_JVM

# Kafka's harness binds the wildcard address, and some tests name other hosts, so each JVM gets a network with only
# loopback. The kernel kills the brokers with their JVM, and frees their files.
UNSHARE = ["unshare", "--map-root-user", "--net", "--uts", "--pid", "--mount-proc", "--kill-child"]
SET_UP = """PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && hostname localhost &&
mount -t tmpfs tmpfs "$TMPDIR" && cd "$TMPDIR" && echo 127.0.0.1 localhost >hosts && exec "$@" """
METHOD_TIMEOUT_SECONDS = 900
# Failed tests leave clients behind. A JVM with more threads than this is replaced.
MAX_THREADS = 60


@dataclass
class Run:
    """One invocation of a test method, as adapter/Worker.java reports it."""

    title: str
    error: str
    brokers: int = 0
    single: bool = False
    crashed: bool = False


def sandbox(work):
    """Returns the command line that confines the program after it, and kills it when this process ends."""
    (work / "tmp").mkdir(parents=True, exist_ok=True)
    return ["setpriv", "--pdeathsig=KILL", *UNSHARE, "env", f"TMPDIR={work / 'tmp'}", "sh", "-c", SET_UP, "sh"]


class Worker:
    """Runs one test at a time, and starts a new JVM when it needs one."""

    def __init__(self, binary, work, number):
        self.binary, self.work = binary, work
        self.output = work / f"jvm-{number}.log"
        self.process = self.test = self.started = None

    def fileno(self):
        return self.process.stdout.fileno()

    def begin(self, test):
        if not self.process or self.process.poll() is not None or self.test.release != test.release:
            self.close()
            self._start_jvm(test.class_path)
        self.test, self.started = test, time.monotonic()
        os.truncate(self.output, 0)
        print(test.selector, file=self.process.stdin, flush=True)

    def seconds(self):
        return time.monotonic() - self.started

    def finish(self):
        """Returns the runs of the current test, and adds the JVM's output to that test's log."""
        line = self.process.stdout.readline()
        with log_path(self.work, self.test).open("ab") as log:
            log.write(self.output.read_bytes())
        if not line.startswith("{"):
            self.close()
            return [Run("", f"the JVM ended or hung {line}")]
        reply = json.loads(line)
        if reply["threads"] > MAX_THREADS:
            self.close()
        return [Run(**run) for run in reply["runs"]]

    def close(self):
        if self.process:
            self.process.kill()
            self.process.communicate()
            self.process = None

    def _start_jvm(self, class_path):
        properties = {
            "cordwood.binary": self.binary,
            "java.io.tmpdir": self.work / "tmp",
            "jdk.net.hosts.file": "hosts",
            "org.slf4j.simpleLogger.defaultLogLevel": os.environ.get("CORDWOOD_JAVA_LOG", "off"),
            "junit.jupiter.extensions.autodetection.enabled": "true",
            "junit.jupiter.execution.timeout.default": "5m",
            # The harness looks for text such as groupProtocol=classic in the display name.
            "junit.jupiter.params.displayname.default": "{displayName}.{argumentsWithNames}",
            # The harness writes a key store for every cluster, and hashing its password is slow.
            **{f"keystore.pkcs12.{use}IterationCount": 1 for use in ("keyPbe", "certPbe", "mac")},
        }
        java = ["java", *CHEAP_JVM, "-Xmx1g", "-XX:ReservedCodeCacheSize=160m", "-XX:+DisplayVMOutputToStderr"]
        java += [f"-D{key}={value}" for key, value in properties.items()]
        # Mockito cannot attach its agent to the first process of a namespace.
        java += [f"-javaagent:{jar}" for jar in class_path.split(os.pathsep) if "byte-buddy-agent" in jar]
        with self.output.open("ab") as output:
            self.process = subprocess.Popen(
                [*sandbox(self.work), *java, "adapter.Worker"],
                env=os.environ | {"CLASSPATH": class_path, "AWS_EC2_METADATA_DISABLED": "true", "LC_ALL": "C.UTF-8"},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=output,
                encoding="utf-8",
            )


def log_path(work, test):
    return work / "logs" / f"{test.name}.log"


def run_tests(tests, binary, work, jobs):
    """Yields each test with its runs and its duration in seconds, as it ends."""
    waiting = deque(tests)
    workers = [Worker(binary, work, number) for number in range(jobs)]
    busy = set()
    try:
        while waiting or busy:
            for worker in workers:
                if waiting and worker not in busy:
                    worker.begin(waiting.popleft())
                    busy.add(worker)
                elif worker in busy and worker.seconds() > METHOD_TIMEOUT_SECONDS:
                    worker.process.kill()
            for worker in select.select(busy, [], [], 10)[0]:
                busy.remove(worker)
                yield worker.test, worker.finish(), worker.seconds()
    finally:
        for worker in workers:
            worker.close()
