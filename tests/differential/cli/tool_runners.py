"""Runs a command line with Kafka's tool in a shared JVM, or with ours."""

import base64
import json
import os
import shlex
import subprocess
import threading

import harness

HERE = os.path.dirname(os.path.abspath(__file__))
TOOLS = "org.apache.kafka.tools."
MAIN_CLASSES = {
    "kafka-acls": TOOLS + "AclCommand",
    "kafka-broker-api-versions": TOOLS + "BrokerApiVersionsCommand",
    "kafka-client-metrics": TOOLS + "ClientMetricsCommand",
    "kafka-cluster": TOOLS + "ClusterTool",
    "kafka-configs": TOOLS + "ConfigCommand",
    "kafka-console-consumer": TOOLS + "consumer.ConsoleConsumer",
    "kafka-console-producer": TOOLS + "ConsoleProducer",
    "kafka-console-share-consumer": TOOLS + "consumer.ConsoleShareConsumer",
    "kafka-consumer-groups": TOOLS + "consumer.group.ConsumerGroupCommand",
    "kafka-consumer-perf-test": TOOLS + "ConsumerPerformance",
    "kafka-delegation-tokens": TOOLS + "DelegationTokenCommand",
    "kafka-delete-records": TOOLS + "DeleteRecordsCommand",
    "kafka-dump-log": TOOLS + "DumpLogSegments",
    "kafka-e2e-latency": TOOLS + "EndToEndLatency",
    "kafka-features": TOOLS + "FeatureCommand",
    "kafka-get-offsets": TOOLS + "GetOffsetShell",
    "kafka-groups": TOOLS + "GroupsCommand",
    "kafka-leader-election": TOOLS + "LeaderElectionCommand",
    "kafka-log-dirs": TOOLS + "LogDirsCommand",
    "kafka-metadata-quorum": TOOLS + "MetadataQuorumCommand",
    "kafka-producer-perf-test": TOOLS + "ProducerPerformance",
    "kafka-reassign-partitions": TOOLS + "reassign.ReassignPartitionsCommand",
    "kafka-replica-verification": TOOLS + "ReplicaVerificationTool",
    "kafka-share-consumer-perf-test": TOOLS + "ShareConsumerPerformance",
    "kafka-share-groups": TOOLS + "consumer.group.ShareGroupCommand",
    "kafka-storage": "kafka.tools.StorageTool",
    "kafka-streams-groups": TOOLS + "streams.StreamsGroupCommand",
    "kafka-topics": TOOLS + "TopicCommand",
    "kafka-transactions": TOOLS + "TransactionsCommand",
}

# Commands of Kafka's that Cordwood does not have, and why: their cases are counted, but not run.
NOT_OURS = {
    "kafka-frobnicate": "no command of Kafka's either: the self-test's",
}


class NoAnswer(Exception):
    pass


class JavaProcess:
    """A process of java/ToolRunner.java."""

    def __init__(self, classes, directory, log):
        self.process = subprocess.Popen(
            [
                *harness.JAVA,
                "-Djava.security.manager=allow",
                "-cp",
                f"{classes}:{harness.kafka_libs()}/*",
                "ToolRunner",
            ],
            cwd=directory,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
        )
        self.lock = threading.Lock()
        self.answers = {}
        self.ready = threading.Condition()
        self.next_id = 0
        threading.Thread(target=self.read_answers, daemon=True).start()

    def read_answers(self):
        for line in self.process.stdout:
            answer = json.loads(line)
            with self.ready:
                self.answers[answer["id"]] = answer
                self.ready.notify_all()
        with self.ready:
            self.answers = None
            self.ready.notify_all()

    def ask(self, request, seconds):
        with self.lock:
            self.next_id += 1
            request = {**request, "id": self.next_id}
            try:
                self.process.stdin.write(json.dumps(request).encode() + b"\n")
                self.process.stdin.flush()
            except OSError as e:
                raise NoAnswer(f"the Java process has ended: {e}") from None
        with self.ready:
            done = self.ready.wait_for(lambda: self.answers is None or request["id"] in self.answers, seconds)
            if self.answers is None:
                raise NoAnswer("the Java process has ended")
            if not done:
                raise NoAnswer(f"no answer after {seconds} s")
            answer = self.answers.pop(request["id"])
        if "failure" in answer:
            raise NoAnswer(answer["failure"])
        return answer

    def kill(self):
        self.process.kill()
        self.process.wait()


class KafkasTools:
    """Runs Kafka's tools in a JVM, which is replaced if it stops responding or collects too many leftover threads.

    Steps run in a second JVM, because their group members and transactions must outlive any tool.
    """

    MOST_LEFT_THREADS = 6

    def __init__(self, folder):
        self.classes = os.path.join(folder, "classes")
        os.makedirs(self.classes)
        sources = [
            os.path.join(d, f)
            for d, _, files in os.walk(os.path.join(HERE, "java"))
            for f in files
            if f.endswith(".java")
        ]
        done = subprocess.run(
            ["javac", "-nowarn", "-Xlint:none", "-cp", f"{harness.kafka_libs()}/*", "-d", self.classes, *sources],
            capture_output=True,
            text=True,
        )
        harness.check_equal(done.returncode, 0, f"javac: {done.stderr}")
        self.directory = os.path.join(folder, "kafkas")
        os.makedirs(self.directory)
        self.log = open(os.path.join(folder, "runner.log"), "wb")  # noqa: SIM115 - close() closes it
        self.steps = self.start()
        self.tools = self.start()
        self.left = []
        self.runs_overlap = False  # then left threads are no reason to replace the process

    def start(self):
        return JavaProcess(self.classes, self.directory, self.log)

    def step(self, server, step):
        try:
            self.steps.ask({**step, "server": server}, 120)
        except NoAnswer as e:
            raise harness.TestFailure(f"the step {json.dumps(step)[:300]} failed: {e}") from None

    def replace_tools(self):
        self.tools.kill()
        self.tools = self.start()
        self.left = []

    def run(self, words, stdin, seconds, again=True):
        try:
            answer = self.tools.ask(
                {
                    "main": MAIN_CLASSES[words[0]],
                    "args": words[1:],
                    "seconds": seconds,
                    "stdin": base64.b64encode(stdin.encode()).decode(),
                },
                seconds + 30,
            )
        except NoAnswer as e:
            self.replace_tools()
            return f"none: {e}", "", ""
        self.left += answer["left"]
        if len(self.left) > self.MOST_LEFT_THREADS and not self.runs_overlap:
            self.replace_tools()
        out, err = (base64.b64decode(answer[stream]).decode(errors="replace") for stream in ("out", "err"))
        if "NoClassDefFoundError: Could not initialize class" in err and again:
            # A thread that had to be stopped was initializing that class, which this process has lost.
            print(
                f"retried: $ {shlex.join(words)}: an earlier tool has left Kafka's JVM with an unusable class",
                flush=True,
            )
            self.replace_tools()
            return self.run(words, stdin, seconds, again=False)
        return answer["code"], out, err

    def close(self):
        self.steps.kill()
        self.tools.kill()
        self.log.close()


class OwnTools:
    def __init__(self, folder):
        self.directory = os.path.join(folder, "ours")
        self.links = os.path.join(folder, "bin")
        os.makedirs(self.directory)
        os.makedirs(self.links)
        subprocess.run(
            [os.path.abspath(harness.binary()), "install-links", self.links], check=True, capture_output=True
        )

    def knows(self, tool):
        return os.path.lexists(os.path.join(self.links, tool))

    def run(self, words, stdin, seconds):
        command = [os.path.join(self.links, words[0]), *words[1:]]
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, cwd=self.directory
        )
        try:
            out, err = process.communicate(stdin.encode(), timeout=seconds)
            code = process.returncode
        except subprocess.TimeoutExpired:
            process.terminate()  # as ToolRunner does: the hooks of SIGTERM run
            code = None
            try:
                out, err = process.communicate(timeout=15)
            except subprocess.TimeoutExpired:
                process.kill()
                out, err = process.communicate()
                err += b"not ended by SIGTERM\n"
        return code, out.decode(errors="replace"), err.decode(errors="replace")
