"""A pytest plugin that gives each run its own temporary directory. pytest.ini loads it.

ctest runs several pytest processes at once. By default they share /tmp/pytest-of-USER, and two that finish together
race to delete its `pytest-current` link, which fails the slower one.
"""

import shutil
import tempfile

import pytest

OWN_ROOT = pytest.StashKey[str]()


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    if config.option.basetemp is None:
        config.option.basetemp = config.stash[OWN_ROOT] = tempfile.mkdtemp(prefix="cordwood-pytest-")


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session):
    """Keeps the directory only if it holds the files of a failed test."""
    if OWN_ROOT in session.config.stash and not session.testsfailed:
        shutil.rmtree(session.config.stash[OWN_ROOT], ignore_errors=True)
