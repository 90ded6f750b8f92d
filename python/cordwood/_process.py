"""One run of the broker's process, and the cleanup after it."""

from __future__ import annotations

import atexit
import contextlib
import os
import re
import select
import shutil
import signal
import subprocess
import tempfile
import threading
import time

# These would configure the broker, or make it report to the service manager of the tests.
_IGNORED_VARIABLES = re.compile("KAFKA_.*|CLUSTER_ID|CORDWOOD_CONTAINER|NOTIFY_SOCKET")
_STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)
_STOP_SECONDS = 10.0

_open_processes: set[BrokerProcess] = set()


class BrokerProcess:
    """Owns the process, its log and its temporary directory, until close().

    Nothing remains however the interpreter or the broker ends:

    - The broker exits when its parent process does (`--ephemeral`).
    - The log is a file without a name. Unlike a pipe, it never blocks the broker.
    - The broker's TMPDIR is a directory of its own. A shell waits for the end of a pipe that only the broker holds, and
      then removes that directory. This covers SIGKILL, for which neither the broker nor Python can clean up.

    Both children have their own session, so Ctrl-C in a debugger does not stop them. In a forked child, close() only
    releases the child's descriptors.
    """

    def __init__(self) -> None:
        self._owner = os.getpid()
        self._broker: subprocess.Popen[bytes] | None = None
        self._cleaner: subprocess.Popen[bytes] | None = None
        self._directory = os.path.join(tempfile.gettempdir(), f"cordwood-{os.urandom(8).hex()}")
        self._log_file = tempfile.TemporaryFile()  # noqa: SIM115 (closed by close())
        self._final_log = ""
        self._launch_lock = threading.Lock()
        self._is_closing = False  # Guarded by _launch_lock.
        # The broker keeps ignoring a signal that it inherits as ignored.
        usable = (number for number in _STOP_SIGNALS if signal.getsignal(number) != signal.SIG_IGN)
        self.stop_signal = next(usable, signal.SIGKILL)
        _open_processes.add(self)

    def launch(self, command: list[str]) -> None:
        """Starts the process, without waiting until it is ready."""
        errors: list[Exception] = []

        def spawn() -> None:
            with self._launch_lock:
                try:
                    if not self._is_closing:
                        self._spawn(command)
                except Exception as error:
                    errors.append(error)

        # Popen loses its child if it is interrupted, and KeyboardInterrupt is raised only in the main thread.
        thread = threading.Thread(target=spawn, name="cordwood-launch")
        thread.start()
        thread.join()
        if errors:
            raise errors[0]

    def _spawn(self, command: list[str]) -> None:
        environment = {name: value for name, value in os.environ.items() if not _IGNORED_VARIABLES.fullmatch(name)}
        reader, writer = os.pipe()
        try:
            with contextlib.suppress(FileNotFoundError):  # Some container images have no shell.
                self._cleaner = subprocess.Popen(
                    ["/bin/sh", "-c", 'read -r line; exec rm -rf -- "$0"', self._directory],
                    stdin=reader,
                    stdout=subprocess.DEVNULL,
                    stderr=subprocess.DEVNULL,
                    env={"PATH": os.pathsep.join([os.defpath, *os.get_exec_path()])},
                    start_new_session=True,
                )
            os.mkdir(self._directory, 0o700)
            self._broker = subprocess.Popen(
                command,
                stdin=writer,  # The broker never reads it.
                stdout=subprocess.PIPE,
                stderr=self._log_file,
                env={**environment, "TMPDIR": self._directory},
                start_new_session=True,
            )
        finally:
            os.close(reader)
            os.close(writer)

    @property
    def is_owned(self) -> bool:
        """False in a forked child."""
        return os.getpid() == self._owner

    @property
    def is_running(self) -> bool:
        # The pipe tells this in a forked child too, which cannot wait for the process.
        output = self._broker and self._broker.stdout
        if not output or output.closed:
            return False
        return not _wait_for(output.fileno(), select.POLLHUP, 0)

    @property
    def exit_code(self) -> int | None:
        """Known after close(). It is the negated number of the signal if one ended the process."""
        return self._broker.returncode if self._broker else None

    @property
    def log(self) -> str:
        if self._log_file.closed:
            return self._final_log
        # pread leaves alone the file position, which the broker shares.
        descriptor = self._log_file.fileno()
        return os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace")

    def read_line(self, timeout: float) -> bytes:
        """Returns the first line of standard output, or b"" if the process exits first. Raises TimeoutError."""
        assert self._broker and self._broker.stdout
        descriptor, deadline = self._broker.stdout.fileno(), time.monotonic() + timeout
        received = b""
        while b"\n" not in received:
            if not _wait_for(descriptor, select.POLLIN, deadline - time.monotonic()):
                raise TimeoutError
            if not (chunk := os.read(descriptor, 65536)):
                return b""
            received += chunk
        return received.partition(b"\n")[0] + b"\n"

    def close(self, timeout: float = _STOP_SECONDS) -> bool:
        """Stops the process and releases everything. Returns False if it had to be killed after `timeout` seconds."""
        try:
            if self.is_owned:
                with self._launch_lock:
                    self._is_closing = True
            if timeout > 0 and self.is_owned and self.is_running:
                assert self._broker and self._broker.stdout
                self._broker.send_signal(self.stop_signal)
                # Popen.wait() would implement the timeout by sleeping. The pipe ends when the process does.
                return _wait_for(self._broker.stdout.fileno(), select.POLLHUP, timeout)
            return True
        finally:
            self._release()

    def _release(self) -> None:
        if self not in _open_processes:
            return
        self._end(self._broker)
        if self.is_owned:
            shutil.rmtree(self._directory, ignore_errors=True)
        self._end(self._cleaner)
        if self._broker and self._broker.stdout:
            self._broker.stdout.close()
        self._final_log = self.log
        self._log_file.close()
        _open_processes.discard(self)

    def _end(self, process: subprocess.Popen[bytes] | None) -> None:
        if process and self.is_owned:
            process.kill()  # This does not change the exit code of a process that is already exiting.
            process.wait()
        elif process:
            process.returncode = 0  # Keeps Popen from warning about a process that is not ours.


def _wait_for(descriptor: int, event: int, timeout: float) -> bool:
    poller = select.poll()  # select() fails with descriptors above 1023.
    poller.register(descriptor, event)
    return bool(poller.poll(min(max(timeout * 1000, 0), 2**31 - 1)))


@atexit.register
def _close_forgotten_processes() -> None:
    for process in list(_open_processes):
        process.close()
