"""The history checker accepts a correct history, and names the anomaly in each history that is spoiled in one way."""

import pytest
from applications import Record
from history_checker import Anomaly, History, Outcome, Transaction, Write, check


def record_of(write):
    return Record(write.topic, write.partition, write.offset, write.key, write.value)


class Example:
    """A correct history with every outcome, a record that compaction removed, and a complete copy of "events"."""

    def __init__(self):
        def transaction(name, outcome, *writes):
            return Transaction(name, outcome, [Write(topic, 0, "key", *rest) for topic, *rest in writes])

        transactions = [
            transaction("first", Outcome.COMMITTED, ("events", "a", 0), ("events", "b", 1), ("latest", "old", 0)),
            transaction("aborted", Outcome.ABORTED, ("events", "x", 3), ("latest", "y", 2)),
            transaction("unknown, committed", Outcome.UNKNOWN, ("events", "c", 5), ("latest", "new", 4)),
            transaction("unknown, aborted", Outcome.UNKNOWN, ("events", "u", 7), ("latest", "v", 6)),
            transaction("aborted copy", Outcome.ABORTED, ("copies", "a0", 0, "a")),
            transaction("copy", Outcome.COMMITTED, ("copies", "a1", 2, "a"), ("copies", "b1", 3, "b")),
            transaction("last copy", Outcome.UNKNOWN, ("copies", "c1", 5, "c")),
            transaction("alone", Outcome.COMMITTED, ("other", "z", 0)),
        ]
        self.transactions = {t.name: t for t in transactions}
        self.writes = {w.value: w for t in transactions for w in t.writes}
        self.live = self.records("a", "b", "old")
        self.final = self.records("a", "b", "c", "new", "a1", "b1", "c1", "z")
        self.offsets = [{}, {("events", 0): 2}, {("events", 0): 2}, {("events", 0): 6}]
        self.compacted = {"latest"}
        self.send_in_order("aborted copy", "copy", "last copy")

    def records(self, *values):
        return [record_of(self.writes[value]) for value in values]

    def remove(self, *values):
        self.final = [record for record in self.final if record.value not in values]

    def commit_after_all(self, name):
        self.transactions[name].outcome = Outcome.COMMITTED
        self.final = sorted(self.final + [record_of(write) for write in self.transactions[name].writes])

    def send_in_order(self, *names):
        for name in names:
            self.transactions[name] = self.transactions.pop(name)
            self.transactions[name].producer = "producer"

    def change_last_record(self, **fields):
        self.final[-1] = self.final[-1]._replace(**fields)

    def anomalies(self):
        transactions = list(self.transactions.values())
        history = History(transactions, self.final, [self.live], frozenset(self.compacted), "events", self.offsets)
        return {finding.anomaly for finding in check(history)}


SPOILED = {
    Anomaly.LOST_WRITE: {
        "a committed transaction is gone": lambda e: e.remove("z"),
        "a transaction was read and is gone": lambda e: (e.live.extend(e.records("c1")), e.remove("c1")),
        "a record was never copied": lambda e: e.remove("c1"),
        "a live consumer skipped a record": lambda e: e.live.pop(0),
    },
    Anomaly.DUPLICATE: {
        "a record is in the log twice": lambda e: e.final.append(e.final[-1]._replace(offset=1)),
        "a record was copied twice": lambda e: e.commit_after_all("aborted copy"),
    },
    Anomaly.ABORTED_READ: {
        "by the final consumer": lambda e: e.final.insert(3, *e.records("y")),
        "by a live consumer": lambda e: e.live.extend(e.records("x")),
        "by the copier": lambda e: setattr(e.writes["a0"], "source", "x"),
    },
    Anomaly.TORN_TRANSACTION: {
        "half of an undecided transaction": lambda e: (e.remove("new"), e.final.extend(e.records("old"))),
        "a record is gone from a topic without compaction": lambda e: e.compacted.clear(),
        "compaction removed the latest value": lambda e: e.remove("new"),
    },
    Anomaly.BACKWARD_OFFSET: {
        "a consumer went back": lambda e: e.live.extend(e.records("b")),
        "an offset was given out twice": lambda e: setattr(e.writes["u"], "offset", 3),
        "writes changed their order": lambda e: e.transactions["first"].writes.reverse(),
        "the group's offset fell": lambda e: e.offsets.append({("events", 0): 5}),
        "the group's offset vanished": lambda e: e.offsets.append({}),
    },
    Anomaly.REORDERED: {
        "a later transaction came first": lambda e: e.send_in_order("last copy", "copy"),
    },
    Anomaly.ALTERED_RECORD: {
        "a record that nobody wrote": lambda e: e.final.append(Record("other", 0, 1, "key", "stranger")),
        "another key": lambda e: e.change_last_record(key="another"),
        "another offset": lambda e: e.change_last_record(offset=1),
    },
}


def test_correct_history_passes():
    assert Example().anomalies() == set()


@pytest.mark.parametrize(
    ("anomaly", "spoil"),
    [pytest.param(a, spoil, id=f"{a.value}: {name}") for a, cases in SPOILED.items() for name, spoil in cases.items()],
)
def test_anomaly_is_found(anomaly, spoil):
    example = Example()
    spoil(example)
    assert example.anomalies() == {anomaly}
