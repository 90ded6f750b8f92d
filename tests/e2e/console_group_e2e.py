"""kafka-console-consumer as a member of a group: with a reader that stands still, and beside a member that wants another topic."""
import contextlib
import json
import subprocess
import time

import harness
from harness import check, check_equal

SESSION_SECONDS = 5
LINES = [f"{number:0100}\n" for number in range(5000)]  # far more than a pipe holds


def command(broker, name, *words):
    return [harness.binary(), name, "--bootstrap-server", broker.address(), *words]


@contextlib.contextmanager
def consumer(broker, group, topic, *properties):
    """One that has printed its first line, and whose further lines nobody reads yet."""
    properties = [f"session.timeout.ms={SESSION_SECONDS * 1000}", "heartbeat.interval.ms=100", *properties]
    words = ["--group", group, "--topic", topic, "--from-beginning", "--max-messages", str(len(LINES)), "--timeout-ms", "60000",
             *(f"--command-property={one}" for one in properties)]
    with subprocess.Popen(command(broker, "console-consumer", *words), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            check_equal(process.stdout.readline(), LINES[0], f"the first line of {topic} in the group {group}")
            yield process
        finally:
            process.kill()


def describe(broker, group, view):
    done = subprocess.run(command(broker, "consumer-groups", "--describe", "--group", group, view, "--json"), capture_output=True, check=True)
    return [json.loads(line) for line in done.stdout.splitlines()]


def stalled_readers(broker):
    with consumer(broker, "patient", "long") as patient, consumer(broker, "impatient", "long", "max.poll.interval.ms=1000") as impatient:
        before = describe(broker, "patient", "--members")
        check(before, "nobody is a member")
        time.sleep(SESSION_SECONDS * 1.5)
        check_equal(describe(broker, "patient", "--members"), before, "members after a session's time")
        harness.wait_until(lambda: describe(broker, "impatient", "--members") == [], "the member to leave after max.poll.interval.ms")
        check_equal(patient.stdout.readlines(), LINES[1:], "the other lines")
        warning = "consumer poll timeout has expired"
        check_equal(patient.stderr.read().count(warning), 0, "warnings within max.poll.interval.ms")
        impatient.kill()
        check_equal(impatient.stderr.read().count(warning), 1, "warnings after max.poll.interval.ms")
        check_equal([row["committedOffset"] for row in describe(broker, "patient", "--offsets")], [len(LINES)], "committed")


def other_topics(broker):
    """The leader shares out a topic that it does not read itself."""
    with consumer(broker, "mixed", "a") as leader, consumer(broker, "mixed", "b"):
        check(leader.poll() is None, "b was read only after the leader had left")


def main():
    overrides = {"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000"}
    with harness.workspace("console-group") as folder, harness.Cordwood(folder, overrides=overrides) as broker:
        broker.start()
        for topic, lines in {"long": LINES, "a": LINES[:1], "b": LINES[:1]}.items():
            subprocess.run(command(broker, "console-producer", "--topic", topic), input="".join(lines), text=True, capture_output=True, check=True)
        stalled_readers(broker)
        other_topics(broker)


if __name__ == "__main__":
    harness.run(main)
