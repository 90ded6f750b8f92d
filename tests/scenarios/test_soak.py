"""An hour of steady load: no acknowledged record is lost or altered, and the broker's resource use stays flat.

A restart would hide a leak. So the run has two long stretches without one, with a phase of restarts between them.
CORDWOOD_SOAK_SECONDS sets the duration. test_soak_checks.py shows that the checks can fail.
"""

import itertools
import os
import random
import time

import harness
import pytest
from soak import resources
from soak.clients import TIMEOUT_SECONDS, Churn, Group, StreamWriter, Transactions, now_ms
from soak.records import Stream

pytestmark = [pytest.mark.long]

SECONDS = int(os.environ.get("CORDWOOD_SOAK_SECONDS", "3600"))
STRETCH_SECONDS, RESTART_PHASE_SECONDS = 0.4 * SECONDS, 0.2 * SECONDS
# Logs and expiring state first have to reach their steady size.
WARM_UP_SECONDS = max(STRETCH_SECONDS / 4, 35)
RESTARTS = max(4, int(RESTART_PHASE_SECONDS / 30))
AUDIT_SECONDS = 15  # less than the retention, so that each record is read back from the log
SAMPLE_SECONDS = 0.5
ROWS_PER_STRETCH = 12
MAX_DISK_KIB = 200 * 1024
RETENTION_MS = 20_000

# Everything that normally takes days takes seconds.
SETTINGS = {
    "log.segment.bytes": 1 << 20,
    "log.roll.ms": 5000,
    "log.initial.task.delay.ms": 1000,
    "log.retention.check.interval.ms": 1000,
    "log.segment.delete.delay.ms": 1000,
    "log.cleaner.backoff.ms": 1000,
    "log.cleaner.delete.retention.ms": RETENTION_MS,
    "log.cleaner.min.cleanable.ratio": 0.1,
    "offsets.topic.num.partitions": 2,
    "offsets.retention.minutes": 1,
    "offsets.retention.check.interval.ms": 1000,
    "transaction.state.log.num.partitions": 2,
    "transactional.id.expiration.ms": 60_000,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 1000,
    "producer.id.expiration.ms": 60_000,
    "producer.id.expiration.check.interval.ms": 1000,
    "max.incremental.fetch.session.cache.slots": 50,
    "group.initial.rebalance.delay.ms": 0,
    **dict.fromkeys(["group.consumer.heartbeat.interval.ms", "group.consumer.min.heartbeat.interval.ms"], 500),
    **dict.fromkeys(["group.consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms"], 6000),
}


def start_clients(port, http_port):
    by_size, by_time, compacted = (
        StreamWriter(port, Stream(*fields, start_ms=now_ms()))
        for fields in (
            ("by-size", 2, 100, 1000, "none", {"retention.bytes": 2 << 20}),
            ("by-time", 4, 100, 200, "lz4", {"retention.ms": RETENTION_MS}),
            ("compacted", 2, 100, 200, "zstd", {"cleanup.policy": "compact"}),
        )
    )
    groups = [Group(port, "classic", by_time), Group(port, "consumer", by_size)]
    others = [Transactions(port, RETENTION_MS), Churn(port, http_port, RETENTION_MS)]
    clients = [by_size, by_time, compacted, *groups, *others]
    for client in clients:
        client.start()
    return clients


class Soak:
    def __init__(self, broker, clients):
        self.broker, self.clients = broker, clients
        self.started = time.monotonic()

    def report(self, text):
        print(f"{time.monotonic() - self.started:6.0f} s  {text}", flush=True)

    def check_running(self):
        self.broker.check_running()
        for client in self.clients:
            if client.failure:
                raise client.failure

    def audit(self):
        """Waits until every client has succeeded again, and then reads everything back."""
        before = {client: client.progress for client in self.clients}

        def stalled():
            return [client.name for client in self.clients if client.progress <= before[client] + 1]

        harness.wait_until(lambda: not stalled(), lambda: f"progress of {stalled()}", TIMEOUT_SECONDS, watch=[self])
        for client in self.clients:
            client.audit()

    def run(self, seconds):
        """Lets the load run, and returns the samples."""
        samples = []
        end, next_audit = time.monotonic() + seconds, time.monotonic() + AUDIT_SECONDS
        while not samples or time.monotonic() < end:
            time.sleep(SAMPLE_SECONDS)
            self.check_running()
            samples.append(resources.sample(self.broker.process.pid, self.broker.dirs[0]))
            assert samples[-1]["disk_kib"] < MAX_DISK_KIB, "retention or compaction does not keep up"
            if time.monotonic() >= next_audit:
                next_audit = time.monotonic() + AUDIT_SECONDS
                self.audit()
        return samples

    def stretch(self):
        """Runs without a restart, and returns the samples after the warm-up."""
        self.report("".join(f"{name:>13}" for name in resources.TOLERANCES))
        warm, start = [], time.monotonic()
        for row in range(1, ROWS_PER_STRETCH + 1):
            is_warm = time.monotonic() - start >= WARM_UP_SECONDS
            samples = self.run(start + STRETCH_SECONDS * row / ROWS_PER_STRETCH - time.monotonic())
            figures = "".join(f"{median:13.0f}" for median in resources.medians(samples).values())
            self.report(figures + ("" if is_warm else "  warm-up"))
            warm += samples if is_warm else []
        return warm

    def restarts(self):
        start = time.monotonic()
        for number, signal_name in zip(range(1, RESTARTS + 1), itertools.cycle(["SIGKILL", "SIGTERM"])):
            time.sleep(random.random())
            if signal_name == "SIGKILL":
                self.broker.kill()
            else:
                assert self.broker.stop() == 0, self.broker.output()[-3000:]
            self.broker.start()
            self.audit()
            self.report(f"restarted after {signal_name}; all records are there")
            if number < RESTARTS:
                self.run(start + RESTART_PHASE_SECONDS * number / (RESTARTS - 1) - time.monotonic())

    def finish(self):
        for client in self.clients:
            client.stopping.set()
        for client in self.clients:
            client.join(TIMEOUT_SECONDS)


@pytest.mark.timeout(SECONDS + 900)
def test_soak(release_binary, start_broker, capsys):
    assert SECONDS >= 150, "CORDWOOD_SOAK_SECONDS must be at least 150, or the broker does not reach a steady state"
    http_port = harness.free_port()
    settings = SETTINGS | {"cordwood.inspector.listener": f"127.0.0.1:{http_port}"}
    broker = start_broker(settings=settings, port=harness.free_port())
    soak = Soak(broker, start_clients(broker.port, http_port))
    with capsys.disabled():
        print()
        try:
            first = soak.stretch()
            soak.restarts()
            second = soak.stretch()
        finally:
            soak.finish()
        soak.check_running()
        for client in soak.clients:
            assert not client.is_alive(), f"the client {client.name} is stuck"
            client.audit()
        soak.report("successes: " + ", ".join(f"{client.name} {client.progress}" for client in soak.clients))

    assert broker.stop() == 0
    assert not [line for line in broker.output().splitlines() if " ERROR " in line]
    growth = {
        "first stretch": resources.growth_within(first),
        "second stretch": resources.growth_within(second),
        "across the restarts": resources.growth(first, second),
    }
    assert not any(growth.values()), f"medians that rose: {growth}"
