"""Generated request sequences get the same responses from Cordwood as from Apache Kafka, and leave the same records.

tests/differential/sequences/README.md describes the generator and how to rerun a sequence. test_transcripts.py
replays a recorded sample without Kafka.
"""

import contextlib
import json
import os

import harness
import pytest
from sequences import brokers, kinds, known_differences, transcript
from sequences.tally import Tally

pytestmark = [pytest.mark.kafka, pytest.mark.long]

SEEDS = range(int(os.environ.get("CORDWOOD_SEEDS", "40")))
RUN = "tests/differential/sequences/run.py"


def names(seeds):
    return [f"{kind}-{seed}" for seed in seeds for kind in kinds.KINDS]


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
    return start("cordwood")


@pytest.fixture(scope="module")
def second_kafka(start):
    return start("kafka")


@pytest.fixture(scope="module")
def tally(pytestconfig):
    """The accepted differences of all generated sequences. They are printed and checked after the last test."""
    tally = Tally()
    yield tally
    with pytestconfig.pluginmanager.getplugin("capturemanager").global_and_fixture_disabled():
        print(f"\n{tally.report()}")
    assert not tally.exceeded_limits()


def assert_same(expected, broker, tally, folder):
    product = "kafka" if isinstance(broker, harness.Kafka) else "cordwood"
    if difference := transcript.first_difference(expected, broker.port, tally, product):
        file = folder / f"{expected['name']}.json"
        transcript.save(expected, file)
        text = transcript.failure_text(expected, difference)
        pytest.fail(f"{text}\n\nRerun it without Kafka: {RUN} replay {file}", False)


@pytest.mark.parametrize("name", names(SEEDS))
def test_same_as_kafka(name, recorded, tested, tally, tmp_path):
    assert_same(recorded(name), tested, tally, tmp_path)


@pytest.mark.parametrize("kind", known_differences.KINDS)
def test_known_difference_needs_its_rule(kind, recorded, tested, tmp_path):
    script, own_tally = recorded(f"{kind}-0"), Tally()
    assert_same(script, tested, own_tally, tmp_path)
    assert own_tally.hits == known_differences.expected_hits(script)


@pytest.mark.parametrize("name", names(SEEDS[:10]))
def test_kafka_agrees_with_itself(name, recorded, second_kafka, tmp_path):
    """A failure here is a bug in the generator: the sequence depends on timing or on a random id."""
    assert_same(recorded(name), second_kafka, Tally(), tmp_path)
