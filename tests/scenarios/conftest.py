"""Fixtures for tests of the cordwood binary. Run one case with `./dev scenario -k NAME`.

CORDWOOD_BINARY names the binary under test. CORDWOOD_RELEASE_BINARY names one without sanitizers, for tests that limit
or measure memory. The default of both is build/dev/cordwood.
"""

import functools
import hashlib
import shutil
from pathlib import Path

import harness
import processes
import pytest

ROOT = Path(harness.ROOT)
GOLDEN = ROOT / "tests/golden/kafka-4.4.0"

# No inspector port to collide with, and no pause before a group's first rebalance.
BROKER_DEFAULTS = {"cordwood.inspector.listener": "", "group.initial.rebalance.delay.ms": "0"}


def closing_processes():
    """Closes the processes that are started after this point, unless they belong to a `with` block that goes on."""
    older = processes.running()
    yield
    processes.close_remaining(spared=older + [process for process in processes.running() if process.is_entered])


@pytest.fixture(scope="module", autouse=True)
def _processes_of_module():
    yield from closing_processes()


@pytest.fixture(autouse=True)
def _processes_of_test(tmp_path):
    """Depends on tmp_path so that the brokers stop before pytest deletes their directories."""
    yield from closing_processes()


@pytest.fixture
def cordwood(tmp_path):
    """cordwood(*args, check=True, **options): harness.cordwood(), run in tmp_path."""
    return functools.partial(harness.cordwood, cwd=tmp_path)


@pytest.fixture
def start_broker(tmp_path, request):
    """start_broker(*log_dirs, settings=None, port=0): a running harness.Cordwood, on tmp_path/data by default.

    Raises harness.TestFailure with the broker's output if it exits before it is ready. Each broker has its own
    output file. Brokers that still run at the end of the test are stopped, and must exit cleanly.
    """
    brokers = []
    # The records in golden directories are older than the default retention.
    defaults = BROKER_DEFAULTS | ({"log.retention.hours": -1} if "golden" in request.fixturenames else {})

    def start(*log_dirs, settings=None, port=0):
        broker = harness.Cordwood(
            str(tmp_path),
            log_dirs=[str(d) for d in log_dirs] or None,
            overrides={**defaults, **(settings or {})},
            port=port,
            name=f"cordwood-{len(brokers)}",
        )
        brokers.append(broker)
        return broker.start()

    yield start
    processes.close_remaining(spared=[process for process in processes.running() if process not in brokers])


@pytest.fixture
def broker(start_broker):
    """A running broker on an empty directory."""
    return start_broker()


@pytest.fixture
def release_binary(monkeypatch):
    """Makes `cordwood`, `start_broker` and harness.binary() use the binary without sanitizers. Returns its path."""
    path = harness.release_binary()
    monkeypatch.setenv("CORDWOOD_BINARY", path)
    return path


@pytest.fixture
def golden(tmp_path):
    """golden(name, to="data"): returns a copy, in tmp_path, of a data directory that Apache Kafka 4.4.0 wrote."""

    def copy(name, to="data"):
        return Path(shutil.copytree(GOLDEN / name / "data", tmp_path / to, copy_function=shutil.copyfile))

    return copy


@pytest.fixture(scope="session")
def wait_until():
    return harness.wait_until


@pytest.fixture(scope="session")
def fingerprint():
    """fingerprint(directory): maps every relative path to its file's SHA-256, or to None for a directory."""

    def of(directory):
        return {
            str(path.relative_to(directory)): None if path.is_dir() else hashlib.sha256(path.read_bytes()).hexdigest()
            for path in Path(directory).rglob("*")
        }

    return of
