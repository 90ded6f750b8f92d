"""A successful first use of the commands logs nothing, and real trouble is still reported."""

import re
import subprocess
import time

import harness
import pytest
from broker_process import BrokerProcess

GRACE_SECONDS = 2  # kNewTopicGracePeriod
ONE_MESSAGE = "Processed a total of 1 messages\n"
UNKNOWN_TOPIC = r"(?m)^\[.*\] WARN .*\{absent=UNKNOWN_TOPIC_OR_PARTITION\}$"
NO_AUTO_CREATION = {"auto.create.topics.enable": "false"}
LOGGER_NAME = r"(?m)\((org\.apache\.)?kafka\.[\w.$]+\)$"


def server(broker):
    return "--bootstrap-server", broker.address()


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_first_record_and_first_group(cordwood, broker, protocol):
    produced = cordwood("console-producer", *server(broker), "--topic", "greetings", input="hello\n")
    assert produced.stderr == ""
    options = "--from-beginning", "--max-messages", 1, "--command-property", f"group.protocol={protocol}"
    consumed = cordwood("console-consumer", *server(broker), "--topic", "greetings", "--group", "shop", *options)
    assert (consumed.stdout, consumed.stderr) == ("hello\n", ONE_MESSAGE)
    described = cordwood("consumer-groups", *server(broker), "--describe", "--group", "shop")
    assert described.stderr.strip() == "Consumer group 'shop' has no active members."
    assert not re.search("WARN|ERROR", broker.output())


@pytest.mark.parametrize("command", ["console-consumer", "console-share-consumer"])
def test_consumer_starts_before_the_topic_exists(cordwood, broker, command):
    words = [harness.binary(), command, *server(broker), "--topic", "new", "--max-messages", "1"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as consumer:

        def produce_until_consumed():
            """The consumer starts at the end of the log, and only it knows when."""
            cordwood("console-producer", *server(broker), "--topic", "new", "--sync", input="hello\n")
            return consumer.poll() is not None

        try:
            harness.wait_until(lambda: "new" in cordwood("topics", *server(broker), "--list").stdout, "the topic")
            harness.wait_until(produce_until_consumed, "a record to arrive", interval=0.2)
        finally:
            consumer.kill()
        assert (consumer.returncode, *consumer.communicate()) == (0, "hello\n", ONE_MESSAGE)


def test_first_performance_test(cordwood, broker):
    load = "--num-records", 10, "--record-size", 10, "--throughput", -1
    assert cordwood("producer-perf-test", *server(broker), "--topic", "load", *load).stderr == ""


def test_first_record_in_a_local_cluster(cordwood, tmp_path):
    flags = "--brokers", "3", "--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener="
    with BrokerProcess(tmp_path, *flags) as cluster:
        words = "--bootstrap-server", cluster.ready["bootstrap_servers"], "--topic", "greetings"
        patient = "--message-send-max-retries", 1000, "--request-timeout-ms", 60_000
        start = time.monotonic()
        produced = cordwood("console-producer", *words, *patient, input="hello\n")
        assert produced.stderr == "" or time.monotonic() - start > GRACE_SECONDS
        consumed = cordwood("console-consumer", *words, "--partition", 0, "--offset", 0, "--max-messages", 1)
        assert (consumed.stdout, consumed.stderr) == ("hello\n", ONE_MESSAGE)


def test_topic_that_stays_unknown_is_reported_while_the_consumer_waits(start_broker, tmp_path):
    broker = start_broker(settings=NO_AUTO_CREATION)
    log = tmp_path / "consumer.log"
    words = [harness.binary(), "console-consumer", *server(broker), "--topic", "absent"]
    with log.open("w") as stderr, subprocess.Popen(words, stderr=stderr) as consumer:
        try:
            harness.wait_until(lambda: re.search(UNKNOWN_TOPIC, log.read_text()), "the warning")
            assert consumer.poll() is None
        finally:
            consumer.kill()


def test_topic_that_stays_unknown_is_reported_when_the_producer_gives_up(cordwood, start_broker):
    broker = start_broker(settings=NO_AUTO_CREATION)
    # The first limit is within the grace period. The second is for a machine on which no response arrives in that time.
    for limit_ms in (1000, 30_000):
        done = cordwood(
            "console-producer", *server(broker), "--topic", "absent", "--max-block-ms", limit_ms, input="a\n"
        )
        if "UnknownTopicOrPartitionException" in done.stderr:
            break
    assert re.search(UNKNOWN_TOPIC, done.stderr)
    assert "\norg.apache.kafka.common.errors.TimeoutException: Topic absent not present in metadata" in done.stderr
    assert not re.search(LOGGER_NAME, done.stderr)


def test_broker_that_is_down_is_reported(cordwood):
    words = "--bootstrap-server", f"127.0.0.1:{harness.free_port()}", "--topic", "t", "--max-block-ms", 1000
    done = cordwood("console-producer", *words, input="a\n")
    assert re.search(r"(?m)^\[.*\] WARN .* could not be established\. Node may not be available\.$", done.stderr)
    assert not re.search(LOGGER_NAME, done.stderr)


def test_error_keeps_its_exception_name_and_exit_code(cordwood, broker):
    create = "topics", *server(broker), "--create", "--topic", "t"
    cordwood(*create)
    done = cordwood(*create, check=False)
    assert (done.returncode, done.stdout) == (1, "Error while executing topic command : Topic 't' already exists.\n")
    exception = "org.apache.kafka.common.errors.TopicExistsException: Topic 't' already exists."
    assert re.fullmatch(rf"\[.*\] ERROR {re.escape(exception)}\n", done.stderr)
