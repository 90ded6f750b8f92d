"""Measures what a round of a workload costs, and prints where the costs come from."""

import itertools
from collections import Counter
from dataclasses import dataclass

from symbols import describe
from tracer import Events

WARM_UP_ROUNDS = 8
# Enough to show a container that allocates only now and then, such as a std::deque or a growing vector.
ROUNDS = 32


@dataclass
class Costs:
    events: Events

    def per_round(self):
        """Maps "allocation" and the name of each system call to its mean count, if that is not zero."""
        totals = Counter()
        for (name, _), count in (self.events.allocations + self.events.system_calls).items():
            totals[name] += count
        return {name: count / ROUNDS for name, count in sorted(totals.items())}

    def summary(self):
        return ", ".join(f"{name} {count:g}" for name, count in ({"allocation": 0} | self.per_round()).items())

    def stacks(self, depth):
        """Returns text with the first `depth` frames of each distinct stack, without the standard library's."""
        events = [*self.events.allocations.items(), *self.events.system_calls.items()]
        described = describe(location for (_, stack), _ in events for location in stack)
        merged = Counter()
        for (name, stack), count in events:
            frames = [line for location in stack[1:] for line in described[location]]
            # Of the standard library's frames, the one that our code calls says what allocates.
            called = list(itertools.takewhile(lambda line: line.startswith("std/"), frames))[-1:]
            own = [line for line in frames if not line.startswith("std/")]
            merged[name, tuple((called + own)[:depth])] += count
        return "".join(
            f"  {count / ROUNDS:g} x {name}\n" + "".join(f"      {line}\n" for line in frames)
            for (name, frames), count in merged.items()
        )


def measure(broker, run_round):
    for number in range(WARM_UP_ROUNDS + ROUNDS):
        if number == WARM_UP_ROUNDS:
            broker.end_warm_up()
        # Each round has a new timestamp, as the time index would see it in real traffic.
        broker.advance_clock(1)
        run_round()
    return Costs(broker.events)
