"""Generated request sequences get the same responses from Cordwood as from Apache Kafka, and leave the same records.

tests/differential/sequences/README.md describes the generator and how to rerun a sequence. test_transcripts.py
replays a recorded sample without Kafka.
"""

import contextlib
import json

import pytest
import seeds
from sequences import brokers, kinds, known_differences, transcript
from sequences.tally import Tally

pytestmark = [pytest.mark.kafka, pytest.mark.long]

RUN = "tests/differential/sequences/run.py"
# A pair of brokers can run only the sequences that its directory was prepared for, and each of them only once.
SEEDS_PER_PAIR = 40


def names(*chosen):
    return [f"{kind}-{seed}" for seed in chosen for kind in kinds.KINDS]


@contextlib.contextmanager
def comparison(folder, sequence_names):
    """Starts both brokers, and yields compare(name, tally), which returns Kafka's transcript."""

    def start(product):
        broker = stack.enter_context(brokers.create(product, prepared, folder / product))
        brokers.wait_for_coordinators(broker.start().port)
        return broker

    def compare(name, tally):
        expected = json.loads(json.dumps(transcript.record(name, kafka.port)))
        if difference := transcript.first_difference(expected, cordwood.port, tally, "cordwood"):
            file = folder / f"{name}.json"
            transcript.save(expected, file)
            advice = f"Rerun it without Kafka: {RUN} replay {file}\n"
            advice += "If it also differs with --on-kafka, the sequence depends on timing or on a random id."
            pytest.fail(f"{transcript.failure_text(expected, difference)}\n\n{advice}", False)
        return expected

    prepared = brokers.prepare_directory(folder / "prepared", sequence_names)
    with contextlib.ExitStack() as stack:
        kafka, cordwood = start("kafka"), start("cordwood")
        yield compare


@pytest.mark.timeout(0)  # The budget for new seeds has no upper bound, so the timeout is left to ctest.
def test_same_as_kafka(tmp_path_factory, capsys):
    tally, unused = Tally(), set()
    with contextlib.ExitStack() as stack:
        for seed in seeds.for_scenario("sequences", range(3)):
            if seed not in unused:
                stack.close()
                unused = set(range(seed, seed + SEEDS_PER_PAIR))
                compare = stack.enter_context(comparison(tmp_path_factory.mktemp("pair"), names(*sorted(unused))))
            unused.remove(seed)
            for name in names(seed):
                compare(name, tally)
    with capsys.disabled():
        print(f"\n{tally.report()}")
    assert not tally.exceeded_limits()


@pytest.fixture(scope="module")
def compare_script(tmp_path_factory):
    with comparison(tmp_path_factory.mktemp("scripts"), names(0)) as compare:
        yield compare


@pytest.mark.parametrize("kind", known_differences.KINDS)
def test_known_difference_needs_its_rule(kind, compare_script):
    tally = Tally()
    script = compare_script(f"{kind}-0", tally)
    assert tally.hits == known_differences.expected_hits(script)
