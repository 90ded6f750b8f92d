"""Fixtures for tests of the cordwood binary. Run one case with `./dev scenario -k NAME`.

CORDWOOD_BINARY names the binary under test, which `./dev test` builds with sanitizers. CORDWOOD_RELEASE_BINARY names
one without sanitizers, for tests that limit or measure memory.
"""

import hashlib
import os
import shutil
import subprocess
import time
from pathlib import Path

import harness
import pytest

ROOT = Path(harness.ROOT)
GOLDEN = ROOT / "tests/golden/kafka-4.4.0"

# No inspector port to collide with, and no pause before a group's first rebalance.
BROKER_DEFAULTS = {"cordwood.inspector.listener": "", "group.initial.rebalance.delay.ms": "0"}


@pytest.fixture
def cordwood(tmp_path):
    """cordwood(*args, check=True, **options): runs a command in tmp_path and returns the CompletedProcess.

    With check=True the test fails unless the exit code is 0. Other options go to subprocess.run.
    """

    def run(*args, check=True, **options):
        options = {"cwd": tmp_path, "capture_output": True, "text": True, "timeout": 120, **options}
        done = subprocess.run([harness.binary(), *map(str, args)], check=False, **options)
        assert done.returncode >= 0, f"cordwood {args} was killed by signal {-done.returncode}:\n{done.stderr}"
        assert "Sanitizer" not in str(done.stderr), done.stderr
        if check:
            assert done.returncode == 0, f"cordwood {args} exited with {done.returncode}:\n{done.stdout}\n{done.stderr}"
        return done

    return run


@pytest.fixture
def start_broker(tmp_path):
    """start_broker(*log_dirs, settings=None, port=0): a running harness.Cordwood, on tmp_path/data by default.

    Raises harness.TestFailure with the broker's output if it exits before it is ready. Each broker has its own
    output file. Brokers that still run at the end of the test are killed.
    """
    brokers = []

    def start(*log_dirs, settings=None, port=0):
        broker = harness.Cordwood(
            str(tmp_path),
            log_dirs=[str(d) for d in log_dirs] or None,
            overrides={**BROKER_DEFAULTS, **(settings or {})},
            port=port,
            name=f"cordwood-{len(brokers)}",
        )
        brokers.append(broker)
        return broker.start()

    yield start
    for broker in brokers:
        broker.__exit__()
    for broker in brokers:
        assert "Sanitizer" not in broker.output(), broker.output()


@pytest.fixture
def broker(start_broker):
    """A running broker on an empty directory."""
    return start_broker()


@pytest.fixture
def release_binary(monkeypatch):
    """Makes `cordwood`, `start_broker` and harness.binary() use the binary without sanitizers. Returns its path."""
    path = os.environ.get("CORDWOOD_RELEASE_BINARY", str(ROOT / "build/release/cordwood"))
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
    """wait_until(condition, description, seconds=60): polls until condition() is truthy, and returns its value."""

    def wait(condition, description, seconds=60):
        deadline = time.monotonic() + seconds
        while not (value := condition()):
            assert time.monotonic() < deadline, f"timed out after {seconds} s waiting for {description}"
            time.sleep(0.02)
        return value

    return wait


@pytest.fixture(scope="session")
def fingerprint():
    """fingerprint(directory): maps every relative path to its file's SHA-256, or to None for a directory."""

    def of(directory):
        return {
            str(path.relative_to(directory)): None if path.is_dir() else hashlib.sha256(path.read_bytes()).hexdigest()
            for path in Path(directory).rglob("*")
        }

    return of
