"""Counts the accepted differences of a run, so that they cannot silently take the place of the comparison."""

import collections
import dataclasses

MAX_SKIPPED_SHARE = 0.05  # of all steps
MAX_SKIPPED_SHARE_OF_KIND = 0.3
MAX_HIT_SHARE = 0.01  # of all steps, for each rule
# Shares of fewer sequences say little, because one early hit skips almost a whole sequence.
MIN_SEQUENCES = 20


@dataclasses.dataclass(frozen=True)
class Hit:
    sequence: str
    step: int
    rule: str
    skipped_steps: int

    def __str__(self):
        skipped = f"; the remaining {self.skipped_steps} steps were not compared" if self.skipped_steps else ""
        return f"{self.sequence}, step {self.step}: accepted by the rule {self.rule}{skipped}"


def kind_of(sequence):
    return sequence.rsplit("-", 1)[0]


class Tally:
    def __init__(self):
        self.step_counts = {}  # by sequence name
        self.hits = []

    def add_sequence(self, name, step_count):
        self.step_counts[name] = step_count

    def add_hit(self, sequence, step, rule, skipped_steps):
        self.hits.append(Hit(sequence, step, rule, skipped_steps))

    def skipped_steps(self, sequences):
        return sum(hit.skipped_steps for hit in self.hits if hit.sequence in sequences)

    def report(self):
        steps, skipped = sum(self.step_counts.values()), self.skipped_steps(self.step_counts)
        summary = f"{len(self.step_counts)} sequences with {steps} steps: "
        summary += f"{len(self.hits)} accepted differences, {skipped} steps skipped because of them"
        return "\n".join([*map(str, self.hits), summary])

    def exceeded_limits(self):
        """Returns one message for each limit that the run has exceeded."""
        by_kind = collections.defaultdict(list)
        for name in self.step_counts:
            by_kind[kind_of(name)].append(name)
        messages = []
        limits = [(kind, names, MAX_SKIPPED_SHARE_OF_KIND) for kind, names in by_kind.items()]
        for label, names, share in [("all kinds", list(self.step_counts), MAX_SKIPPED_SHARE), *limits]:
            skipped, steps = self.skipped_steps(names), sum(self.step_counts[name] for name in names)
            if len(names) >= MIN_SEQUENCES and skipped > share * steps:
                messages.append(f"{label}: {skipped} of {steps} steps were skipped, which is more than {share:.0%}")
        steps = sum(self.step_counts.values())
        for rule, count in collections.Counter(hit.rule for hit in self.hits).items():
            if len(self.step_counts) >= MIN_SEQUENCES and count > MAX_HIT_SHARE * steps:
                messages.append(f"{rule} applied to {count} of {steps} steps, which is more than {MAX_HIT_SHARE:.0%}")
        return messages
