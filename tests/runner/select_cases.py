"""A pytest plugin that keeps the cases of the part named by CORDWOOD_PART. pytest.ini loads it.

It fails if a case belongs to no part, or if an entry of tests/tiers.toml names no case. Without the variable it does
nothing.
"""

import os

import pytest
from tiers import Tiers, matches

PART = pytest.StashKey[str]()


def pytest_configure(config):
    # A test that runs pytest itself must not pass the variable on.
    if part := os.environ.pop("CORDWOOD_PART", None):
        config.stash[PART] = part
        config.option.markexpr = ""


def describe(item):
    """Returns the case's ctest test, its own name, and whether it is long."""
    folder = item.path.parent.name
    test = f"scenarios.{item.path.stem.removeprefix('test_')}" if folder == "scenarios" else folder
    return test, item.name, item.get_closest_marker("long") is not None


def table_errors(tiers, cases):
    errors = [f"{test}::{case} is in no part" for test, case, is_long in cases if not tiers.home(test, case, is_long)]
    for test in sorted({test for test, _, _ in cases}):
        for part in tiers.parts.values():
            for entry, pattern in part.patterns(test):
                names = (case for of, case, is_long in cases if of == test and (part.runs_full_size() or not is_long))
                if "::" in entry and not any(matches(pattern, name) for name in names):
                    errors.append(f"{entry} in the part {part.name} matches no case")
    return errors


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    if PART not in config.stash:
        return
    tiers = Tiers.load()
    if errors := table_errors(tiers, [describe(item) for item in items]):
        raise pytest.UsageError("tests/tiers.toml: " + "; ".join(errors))
    kept = [item for item in items if tiers.runs(config.stash[PART], *describe(item))]
    config.hook.pytest_deselected(items=[item for item in items if item not in kept])
    items[:] = kept


def pytest_sessionfinish(session):
    """A part may name a file whose cases all belong to earlier parts."""
    if PART in session.config.stash and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
        session.exitstatus = pytest.ExitCode.OK
