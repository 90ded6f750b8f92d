"""Generated request sequences get the same responses from Cordwood as from Apache Kafka, and leave the same records.

tests/differential/sequences/README.md describes the generator and how to rerun a sequence.
"""

import contextlib
import json
import os
import re

import harness
import pytest
from sequences import brokers, deviations, kinds, known_differences, transcript
from sequences.session import Session

pytestmark = pytest.mark.kafka

SEEDS = range(int(os.environ.get("CORDWOOD_SEEDS", "40")))
RUN = "tests/differential/sequences/run.py"


def names(seeds):
    return [f"{kind}-{seed}" for seed in seeds for kind in kinds.KINDS]


# The everyday run has time for a second seed only of the kinds without share groups and streams groups.
EVERYDAY = [*names([0]), *(name for name in names([1]) if not re.search("share|streams|group_types", name))]


@pytest.fixture(scope="module")
def start(tmp_path_factory):
    """start(product, settings=None): a broker that runs until the end of the module."""
    prepared = brokers.prepare_directory(tmp_path_factory.mktemp("prepared") / "node", names(SEEDS))

    def start_one(product, settings=None):
        broker = stack.enter_context(brokers.create(product, prepared, tmp_path_factory.mktemp(product), settings))
        brokers.wait_for_coordinators(broker.start().port)
        return broker

    with contextlib.ExitStack() as stack:
        yield start_one


@pytest.fixture(scope="module")
def recorded(start):
    """recorded(name): Kafka's transcript. A broker can run each sequence only once."""
    kafka = start("kafka")
    transcripts = {}

    def get(name):
        if name not in transcripts:
            transcripts[name] = json.dumps(transcript.record(name, kafka.port))
        return json.loads(transcripts[name])

    return get


@pytest.fixture(scope="module")
def tested(start):
    broker = start("cordwood")
    yield broker
    assert broker.stop() == 0, broker.output()[-5000:]
    assert "Sanitizer" not in broker.output(), broker.output()


@pytest.fixture(scope="module")
def second_kafka(start):
    return start("kafka")


def first_difference(expected, broker):
    product = "kafka" if isinstance(broker, harness.Kafka) else "cordwood"
    with contextlib.closing(transcript.replay(expected, broker.port, product)) as differences:
        return next(differences, None)


def assert_same(expected, broker, folder):
    if difference := first_difference(expected, broker):
        number, report = difference
        file = folder / f"{expected['name']}.json"
        file.write_text(json.dumps(expected))
        steps = transcript.listing(expected["steps"][: number + 1])
        pytest.fail(f"{steps}\n\nThe first difference:\n{report}\n\nRerun it without Kafka: {RUN} replay {file}", False)


@pytest.mark.parametrize(
    "name", [name if name in EVERYDAY else pytest.param(name, marks=pytest.mark.long) for name in names(SEEDS)]
)
def test_same_as_kafka(name, recorded, tested, tmp_path):
    assert_same(recorded(name), tested, tmp_path)


@pytest.mark.parametrize("kind", known_differences.KINDS)
def test_known_difference_needs_its_rule(kind, recorded, tested):
    script = recorded(f"{kind}-0")
    steps = script["steps"]
    with Session(tested.port, script["groups"], script["transactional_ids"], script["features"]) as session:
        *earlier, last = (session.run(step) for step in steps)
    assert earlier == [step["observation"] for step in steps[:-1]]
    assert last != steps[-1]["observation"]
    assert deviations.for_cordwood(steps, len(earlier), last)[0] == last


@pytest.mark.long
@pytest.mark.parametrize("name", names(SEEDS[:10]))
def test_kafka_agrees_with_itself(name, recorded, second_kafka, tmp_path):
    """A failure here is a bug in the generator: the sequence depends on timing or on a random id."""
    assert_same(recorded(name), second_kafka, tmp_path)


@pytest.mark.parametrize(
    ("name", "settings", "where"),
    [
        ("consumer-0", {"group.consumer.heartbeat.interval.ms": 5001}, "/heartbeat_interval_ms"),
        ("transactions1-0", {"transaction.partition.verification.enable": "false"}, "/error_code"),
        ("vanishing_members-0", {"group.min.session.timeout.ms": 6000}, "/responses/"),
        ("share_state-0", {"share.coordinator.snapshot.update.records.per.snapshot": 2}, "/__share_group_state-0"),
    ],
)
def test_a_different_broker_is_noticed(name, settings, where, recorded, start):
    broker = start("cordwood", settings)
    _, report = first_difference(recorded(name), broker)
    broker.kill()
    assert where in report
