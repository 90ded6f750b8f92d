"""The commands, flags, settings, HTTP API, metrics and Python API of every release are still there."""

import sys
from pathlib import Path

import harness
import pytest

COMPAT = Path(harness.ROOT) / "tests/compat"
sys.path.insert(0, str(COMPAT))
import interfaces  # noqa: E402


@pytest.fixture(scope="module")
def current():
    return interfaces.interfaces(harness.binary())


@pytest.mark.parametrize("kind", ["command", "setting", "http", "metric", "python"])
def test_every_released_interface_is_still_there(kind, current):
    lines = [line for path in COMPAT.glob("interfaces-*.txt") for line in path.read_text().splitlines()]
    released = {line for line in lines if line.startswith(f"{kind} ")}
    assert released
    assert sorted(released - current) == []


@pytest.mark.parametrize(
    ("changed", "breaks"),
    [
        (lambda a, b=1, *, c=2, added=3: None, False),
        (lambda a, b=1, c=2: None, False),
        (lambda a, b=1: None, True),
        (lambda renamed, b=1, *, c=2: None, True),
        (lambda a, added=3, b=1, *, c=2: None, True),
        (lambda a, *, b=1, c=2: None, True),
        (lambda a, b=9, *, c=2: None, True),
        (lambda a, b=1, *, c=2, added: None, True),
    ],
)
def test_the_comparison_finds_changed_signatures(changed, breaks):
    released = set(interfaces.signature("f", lambda a, b=1, *, c=2: None))
    assert bool(released - set(interfaces.signature("f", changed))) == breaks
