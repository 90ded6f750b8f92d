"""Cordwood responds to recorded request sequences as Apache Kafka 4.4.0 did, and writes the same records.

These tests need no Java. `tests/differential/sequences/run.py golden` records the transcripts again, and
test_sequences.py compares many more sequences with a running Kafka.
"""

import contextlib

import pytest
from sequences import brokers, deviations, golden, known_differences, transcript
from sequences.tally import MIN_SEQUENCES, Tally, kind_of


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    return brokers.prepare_directory(tmp_path_factory.mktemp("prepared") / "node", golden.NAMES)


@contextlib.contextmanager
def running(prepared, folder, settings=None):
    with brokers.create("cordwood", prepared, folder, settings) as broker:
        brokers.wait_for_coordinators(broker.start().port)
        yield broker


@pytest.fixture(scope="module")
def tested(prepared, tmp_path_factory):
    with running(prepared, tmp_path_factory.mktemp("cordwood")) as broker:
        yield broker


def replay(recorded, broker):
    """Fails at the first difference that no rule accepts. Returns the accepted ones."""
    tally = Tally()
    if difference := transcript.first_difference(recorded, broker.port, tally):
        pytest.fail(transcript.failure_text(recorded, difference), False)
    return tally.hits


@pytest.mark.parametrize("name", golden.GENERATED)
def test_every_step_is_as_recorded(name, tested):
    assert replay(transcript.load(golden.file_of(name)), tested) == []


@pytest.mark.parametrize("name", golden.SCRIPTED)
def test_known_difference_needs_its_rule(name, tested):
    script = transcript.load(golden.file_of(name))
    assert replay(script, tested) == known_differences.expected_hits(script)


def test_every_rule_has_a_script():
    assert {rule.__name__ for rule in deviations.RULES} == set(known_differences.RULE_OF_KIND.values())


@pytest.mark.parametrize("name", golden.SCRIPTED)
def test_no_rule_hides_another_difference(name, prepared, tmp_path):
    """At the step that its rule accepts, Kafka is made to write a record of an unrelated group."""
    script = transcript.load(golden.file_of(name))
    unrelated = {"type": "GroupMetadata", "key": {"group": "unrelated"}, "value": None}
    script["steps"][-1]["observation"]["records"].setdefault("__consumer_offsets-0", []).append(unrelated)
    with running(prepared, tmp_path) as broker:
        number, report = transcript.first_difference(script, broker.port, Tally())
    assert number == len(script["steps"]) - 1
    assert "/records/__consumer_offsets-0" in report


@pytest.mark.parametrize(
    ("kind", "settings", "where"),
    [
        ("consumer", {"group.consumer.heartbeat.interval.ms": 5001}, "/heartbeat_interval_ms"),
        ("transactions1", {"transaction.partition.verification.enable": "false"}, "/error_code"),
        ("vanishing_members", {"group.min.session.timeout.ms": 6000}, "/responses/"),
        ("share_state", {"share.coordinator.snapshot.update.records.per.snapshot": 2}, "/__share_group_state-0"),
    ],
)
def test_a_different_broker_is_noticed(kind, settings, where, prepared, tmp_path):
    (name,) = (name for name in golden.GENERATED if kind_of(name) == kind)
    with running(prepared, tmp_path, settings) as broker:
        _, report = transcript.first_difference(transcript.load(golden.file_of(name)), broker.port, Tally())
    assert where in report


def test_accepted_differences_are_reported_and_limited():
    tally = Tally()
    for seed in range(MIN_SEQUENCES):
        tally.add_sequence(f"kind-{seed}", 100)
    tally.add_hit("kind-0", 9, "early", skipped_steps=90)
    assert "kind-0, step 9: accepted by the rule early; the remaining 90 steps were not compared" in tally.report()
    assert tally.exceeded_limits() == []
    tally.add_hit("kind-1", 9, "early", skipped_steps=90)
    for step in range(21):
        tally.add_hit("kind-2", step, "frequent", skipped_steps=0)
    assert tally.exceeded_limits() == [
        "all kinds: 180 of 2000 steps were skipped, which is more than 5%",
        "frequent applied to 21 of 2000 steps, which is more than 1%",
    ]
