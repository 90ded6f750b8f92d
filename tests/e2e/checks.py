"""Assertions, polling and skips that work in pytest tests and in script tests. Tests use them through `harness`."""

import os
import sys
import time

# Only a failing test waits this long.
TIMEOUT_SECONDS = int(os.environ.get("CORDWOOD_TIMEOUT_SECONDS", "180"))
SKIP_EXIT_CODE = 77


class TestFailure(AssertionError):
    __test__ = False  # pytest must not collect it.


def check(condition, message):
    if not condition:
        raise TestFailure(message)


def check_equal(got, expected, message):
    if got != expected:
        raise TestFailure(f"{message}: got {str(got)[:600]}, expected {str(expected)[:600]}")


def wait_until(condition, description, seconds=TIMEOUT_SECONDS, *, watch=(), interval=0.02):
    """Polls until condition() is truthy, and returns its value. Fails at once if a process in `watch` exits.

    `description` is a string, or a function that returns one after the timeout.
    """
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        for process in watch:
            process.check_running()
        if time.monotonic() > deadline:
            text = description() if callable(description) else description
            raise TestFailure(f"timed out after {seconds} s waiting for {text}")
        time.sleep(interval)
    return value


def skip(reason):
    """Ends the test, and reports it as skipped."""
    if "pytest" in sys.modules:
        sys.modules["pytest"].skip(reason, allow_module_level=True)
    print(f"SKIPPED: {reason}", flush=True)
    sys.exit(SKIP_EXIT_CODE)


def skip_if(reason):
    """Skips the test unless `reason` is None. The functions in `probes` return such reasons."""
    if reason:
        skip(reason)


def skip_part(part, reason):
    """Reports that a script test leaves out one part."""
    print(f"SKIPPED: {part}: {reason}", flush=True)
