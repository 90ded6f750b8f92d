"""The one class that starts and stops servers for tests and benchmarks. Tests use it through `harness`.

A process may end in three ways: by stop(), by kill(), or by itself while the test calls wait_for_exit(). Any other end
fails the test, and so does a crash, a failed CHECK or a sanitizer's report. Such failures are also recorded, so a test
cannot swallow one: close_remaining() raises them again when the test ends.
"""

import atexit
import contextlib
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from checks import TIMEOUT_SECONDS, TestFailure, check, wait_until

# No command of the product exits with this code. A sanitizer's default is 1, which many tests expect.
SANITIZER_EXIT_CODE = 86
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGTRAP)
CRASH_REPORT = re.compile(r"Sanitizer|: CHECK\(.*\) failed")

_running = []  # Every Process whose end the test has not yet caused or awaited.
_failures = []


def with_sanitizer_options(environment):
    """Returns a copy of the environment in which every sanitizer exits with SANITIZER_EXIT_CODE."""
    result = dict(environment)
    for name in ("ASAN_OPTIONS", "LSAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS"):
        own = f"exitcode={SANITIZER_EXIT_CODE}" + (":halt_on_error=1" if name == "UBSAN_OPTIONS" else "")
        if own not in result.get(name, ""):
            result[name] = ":".join(filter(None, [result.get(name), own]))
    return result


def has_crashed(code, output):
    return code == SANITIZER_EXIT_CODE or -code in CRASH_SIGNALS or bool(CRASH_REPORT.search(output))


class Process:
    """A server that can be started any number of times. All its runs append their output to the file `log`.

    Subclasses define command() and `ready_pattern`. As a context manager, it calls close() at the end. `process` is
    the Popen of the latest run.
    """

    ready_pattern = ""  # A regular expression for the output that start() waits for.
    clean_exit_codes = (0,)  # After SIGTERM.
    stops_on_close = True  # Otherwise close() kills it. Only a clean exit runs LeakSanitizer.

    def __init__(self, log):
        self.log = log
        self.process = None
        self.port = None
        self.is_paused = False
        self.is_entered = False
        self._log_start = 0

    def __repr__(self):
        return Path(self.log).stem

    def command(self):
        raise NotImplementedError

    @property
    def is_running(self):
        """Whether the process is meant to run. check_running() finds out whether it does."""
        return self in _running

    @property
    def pid(self):
        return self.process.pid

    def _read_log(self, offset):
        with contextlib.suppress(FileNotFoundError), open(self.log, "rb") as log:
            log.seek(offset)
            return log.read().decode(errors="replace")
        return ""

    def output(self):
        return self._read_log(0)

    def latest_output(self):
        """Returns the output since the latest start."""
        return self._read_log(self._log_start)

    def tail(self):
        """Returns the end of the output, or a crash report from its beginning."""
        text = self.latest_output()
        report = CRASH_REPORT.search(text)
        start = max(0, report.start() - 1000 if report else len(text) - 3000)
        return f"--- from {self.log}\n{text[start : start + 20000]}"

    def launch(self, command=None, ready=None, seconds=TIMEOUT_SECONDS, env=None, **options):
        """Runs `command`, by default command(). With `ready`, waits for that output and returns the match.

        The working directory is that of the log. `options` go to subprocess.Popen.
        """
        self.check_running()
        check(not self.is_running, f"{self} is already running")
        words = [str(word) for word in command or self.command()]
        with open(self.log, "ab") as log:
            self._log_start = log.tell()
            defaults = {"cwd": Path(self.log).parent, "stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            environment = with_sanitizer_options(os.environ if env is None else env)
            self.process = subprocess.Popen(words, env=environment, **(defaults | options))
        _running.append(self)
        return self.wait_until_ready(ready, seconds) if ready else None

    def wait_until_ready(self, ready=None, seconds=TIMEOUT_SECONDS):
        """Returns the match. A test may expect the TestFailure of a start that ends with an error but no crash."""

        def find():
            has_ended = self.process.poll() is not None
            match = re.search(ready or self.ready_pattern, self.latest_output())
            if has_ended and not match:
                raise TestFailure(f"{self} ended with {self.wait_for_exit()} before it was ready:\n{self.tail()}")
            return match

        return wait_until(find, lambda: f"{self} to become ready\n{self.tail()}", seconds, interval=0.005)

    def start(self, seconds=TIMEOUT_SECONDS):
        self.launch(self.command(), self.ready_pattern, seconds)
        return self

    def _fail(self, what):
        _failures.append(f"{self} {what}\n{self.tail()}")
        raise TestFailure(_failures[-1])

    def discard(self):
        """Kills the process if it runs, and checks nothing. It is meant for clients, not for brokers."""
        if self.is_running:
            self.process.kill()
            self.process.wait()
            with contextlib.suppress(ValueError):  # Another thread was faster.
                _running.remove(self)
            self.is_paused = False

    def check_running(self):
        """Fails if the process has exited although the test did not expect it."""
        if self.is_running and self.process.poll() is not None:
            self.discard()
            self._fail(f"exited unexpectedly with {self.process.returncode}")

    def wait_for_exit(self, seconds=TIMEOUT_SECONDS):
        """Expects the process to exit, and returns its exit code. Fails if it has crashed."""
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            code = None
        self.discard()
        if code is None:
            self._fail(f"did not exit within {seconds} s")
        if has_crashed(code, self.latest_output()):
            self._fail(f"crashed with exit code {code}")
        return code

    def send_signal(self, number):
        self.check_running()
        check(self.is_running, f"{self} is not running")
        self.process.send_signal(number)

    def pause(self):
        self.send_signal(signal.SIGSTOP)
        self.is_paused = True
        # The other threads keep running until the one that got the signal is scheduled.
        wait_until(self._has_stopped_all_threads, f"the pause of {self}", interval=0.001)

    def _has_stopped_all_threads(self):
        try:
            threads = Path(f"/proc/{self.pid}/task").glob("*/stat")
            states = [thread.read_text().rpartition(")")[2].split()[0] for thread in threads]
        except (FileNotFoundError, ProcessLookupError):  # A thread has ended.
            return False
        return all(state in "TtZX" for state in states)

    def resume(self):
        self.send_signal(signal.SIGCONT)
        self.is_paused = False

    def stop(self, seconds=TIMEOUT_SECONDS):
        """Sends SIGTERM and returns the exit code. Fails unless the exit is clean."""
        if self.is_running:
            self.resume()  # A stopped process would not handle the signal.
            self.send_signal(signal.SIGTERM)
        code = self.wait_for_exit(seconds)
        if code not in self.clean_exit_codes:
            self._fail(f"exited with {code} after SIGTERM")
        return code

    def kill(self):
        """Sends SIGKILL, unless the test has already ended the process. Fails if something else ends it first."""
        if self.is_running:
            self.send_signal(signal.SIGKILL)
            if (code := self.wait_for_exit()) != -signal.SIGKILL:
                self._fail(f"exited unexpectedly with {code}")

    def close(self):
        """Ends the process if it still runs."""
        if self.is_running:
            (self.stop if self.stops_on_close else self.kill)()

    def __enter__(self):
        self.is_entered = True
        return self

    def __exit__(self, failure=None, *_):
        self.is_entered = False
        if failure:
            self.kill()  # The test may have left it in a state in which it cannot stop.
        self.close()


def running():
    return list(_running)


def close_all(processes):
    """Closes every process, even if some fail, and then raises the failures."""
    failures = []
    for process in list(processes):
        try:
            process.close()
        except TestFailure as failure:
            failures.append(str(failure))
    check(not failures, "\n".join(failures))


def close_remaining(spared=()):
    """Ends a test: closes its processes, checks that the `spared` ones still run, and raises all recorded failures."""
    for process in reversed(running()):
        with contextlib.suppress(TestFailure):  # It is in _failures.
            (process.check_running if process in spared else process.close)()
    report = "\n".join(_failures)
    _failures.clear()
    check(not report, report)


def exit_with_failure(message):
    """Kills all processes and exits, without waiting for threads that nobody will end."""
    for process in running():
        with contextlib.suppress(TestFailure):
            process.kill()
    print("FAILED:", message, *(failure for failure in _failures if failure not in message), flush=True)
    sys.stderr.flush()
    os._exit(1)


@atexit.register
def _close_at_exit():
    """Covers the programs that use neither pytest nor harness.run()."""
    try:
        close_remaining()
    except TestFailure as failure:
        exit_with_failure(str(failure))


os.environ.update(with_sanitizer_options(os.environ))  # For the commands that tests run directly.


def processes_using(directory):
    """Returns the ids of the processes that have a path below the directory in their arguments or environment."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            text = (process / "cmdline").read_bytes() + (process / "environ").read_bytes()
        except OSError:
            continue
        if os.fsencode(f"{directory}/") in text:
            found.append(int(process.name))
    return found
