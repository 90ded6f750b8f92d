"""The share consumer commands lose no record, however they end. tests/differential/cli compares their output."""

import json
import os
import signal
import subprocess

import harness
import pytest
from broker_process import TIMEOUT
from cluster import CORDWOOD, KAFKA, Cluster

QUICK = {"share.coordinator.state.topic.num.partitions": "1", "group.share.assignment.interval.ms": "0"}


class Queue:
    """The topic `jobs`, and a share group `workers` that starts at its beginning."""

    def __init__(self, cordwood, wait_until, address, *topic_options):
        self.cordwood, self.wait_until, self.address = cordwood, wait_until, address
        self.run("topics", "--create", "--topic", "jobs", *topic_options)
        self.run("configs", "--alter", "--group", "workers", "--add-config", "share.auto.offset.reset=earliest")

    def run(self, command, *args, **options):
        return self.cordwood(command, "--bootstrap-server", self.address, *args, **options)

    def produce(self, numbers):
        lines = "".join(f"{number}:{number}\n" for number in numbers)
        keyed = ["--reader-property", "parse.key=true", "--reader-property", "key.separator=:"]
        patient = ["--message-send-max-retries", 1000, "--request-timeout-ms", 30000]
        assert "ERROR" not in self.run("console-producer", "--topic", "jobs", *keyed, *patient, input=lines).stderr

    def consume(self, *args, **options):
        return self.run("console-share-consumer", "--topic", "jobs", "--group", "workers", *args, **options)

    def start_consumer(self, stdout):
        words = ["console-share-consumer", "--bootstrap-server", self.address, "--topic", "jobs", "--group", "workers"]
        return subprocess.Popen([harness.binary(), *words], stdout=stdout, stderr=subprocess.PIPE, text=True)

    def describe(self, *args):
        done = self.run("share-groups", "--describe", "--group", "workers", "--json", *args)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def wait_until_drained(self):
        self.wait_until(lambda: {row["lag"] for row in self.describe()} == {0}, "a lag of 0")


@pytest.fixture
def queue(cordwood, wait_until, start_broker):
    return Queue(cordwood, wait_until, start_broker(settings=QUICK).address())


def test_short_runs_do_not_use_up_the_delivery_limit(queue):
    queue.produce(range(7))
    records = [json.loads(queue.consume("--max-messages", 1, "--json").stdout) for _ in range(7)]
    assert [(record["value"], record["deliveryCount"]) for record in records] == [(str(n), 1) for n in range(7)]
    queue.wait_until_drained()


def test_released_and_unwritten_records_are_delivered_again(queue):
    queue.produce(range(3))
    assert queue.consume("--max-messages", 3, "--release").stdout == "0\n1\n2\n"
    reader, writer = os.pipe()
    os.close(reader)
    done = queue.consume(capture_output=False, stdout=writer, stderr=subprocess.PIPE, check=False)
    os.close(writer)
    assert "Unable to write to standard out" in done.stderr
    assert sorted(queue.consume("--max-messages", 3, "--reject").stdout.split()) == ["0", "1", "2"]
    queue.wait_until_drained()


def test_sigint_acknowledges_what_was_printed_and_leaves_the_group(queue):
    queue.produce(range(3))
    with queue.start_consumer(subprocess.PIPE) as consumer:
        try:
            assert [consumer.stdout.readline() for _ in range(3)] == ["0\n", "1\n", "2\n"]
        finally:
            consumer.send_signal(signal.SIGINT)
        assert consumer.communicate(timeout=TIMEOUT) == ("", "Processed a total of 3 messages\n")
    assert consumer.returncode == 130
    assert queue.describe("--state")[0]["groupState"] == "Empty"
    queue.wait_until_drained()


def test_offsets_are_reset_from_a_spreadsheet_and_read_by_the_performance_test(queue, tmp_path):
    queue.produce(range(100))
    reset = ["share-groups", "--reset-offsets", "--group", "workers", "--from-file", "plan.csv", "--execute"]
    (tmp_path / "plan.csv").write_bytes("Topic;Partition;Offset\r\njobs;0;40\r\n".encode("utf-8-sig"))
    queue.run(*reset)
    (tmp_path / "plan.csv").write_text("jobs,0,5\njobs,1,5\n")
    done = queue.run(*reset, check=False)
    assert (done.returncode, "plan.csv line 2" in done.stderr) == (1, True)
    perf = ["--topic", "jobs", "--group", "workers", "--num-records", 60, "--threads", 2, "--timeout", 60000, "--json"]
    assert json.loads(queue.run("share-consumer-perf-test", *perf).stdout)["records"] == 60
    queue.wait_until_drained()


@pytest.mark.kafka
@pytest.mark.long
@pytest.mark.parametrize("product", [CORDWOOD, KAFKA])
def test_the_consumer_follows_leaders_and_coordinators(cordwood, wait_until, tmp_path, product):
    with Cluster(tmp_path / "cluster", [product] * 3, settings=QUICK) as cluster:
        queue = Queue(cordwood, wait_until, cluster.bootstrap_servers, "--partitions", 3, "--replication-factor", 3)
        queue.produce(range(30))
        first = [json.loads(line) for line in queue.consume("--max-messages", 2, "--json").stdout.splitlines()]
        first += [json.loads(line) for line in queue.consume("--max-messages", 28, "--json").stdout.splitlines()]
        assert sorted((int(record["value"]), record["deliveryCount"]) for record in first) == [
            (n, 1) for n in range(30)
        ]

        printed = tmp_path / "printed"
        with printed.open("w") as output, queue.start_consumer(output) as consumer:
            try:
                for number, broker in cluster.brokers.items():
                    broker.kill()
                    jobs = range(number * 100, number * 100 + 30)
                    queue.produce(jobs)
                    wanted = {str(job) for job in jobs}
                    wait_until(lambda wanted=wanted: wanted <= set(printed.read_text().split()), "the records", 120)
                    broker.start()
                    cluster.wait_for_full_isrs()
                queue.wait_until_drained()
            finally:
                consumer.terminate()
            assert "ERROR" not in consumer.communicate(timeout=TIMEOUT)[1]
