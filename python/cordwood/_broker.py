"""The Broker class, which starts and stops the binary. Its base classes call the control API."""

from __future__ import annotations

import json
import os
import signal
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qs, urlsplit

from cordwood._binary import binary_path
from cordwood._control import ControlClient
from cordwood._errors import BrokerError
from cordwood._faults import _FaultInjection
from cordwood._flags import setting_texts, topic_texts
from cordwood._process import BrokerProcess
from cordwood._storage import _StorageTasks

if TYPE_CHECKING:
    from typing_extensions import Self


class Broker(_FaultInjection, _StorageTasks):
    """A single-node Kafka-compatible broker in a child process. Use it in a `with` statement, or call start and stop.

    A broker that is not stopped runs until the interpreter exits. Any thread may start or stop it, but only one at a
    time. While it runs, any number of threads may use its other members.

    Args:
        topics: The topics to create, as names with partition counts, or as names alone for `num.partitions`.
        settings: Broker settings by Kafka's names. KAFKA_* environment variables are ignored.
        data_dir: A data directory, which is kept. The default is a temporary one that is removed on stop.
        port: The client port on 127.0.0.1. The default is a free port.
        timeout: How many seconds to wait for the start, for the stop, and for each other call.
        binary: Another cordwood binary than the one in this package.
        faults: Allows return_error(), delay(), disconnect() and drop_response().
        from_dir: A stopped data directory or a backup. Each start makes a private copy of it. It excludes `data_dir`.
    """

    def __init__(
        self,
        topics: Mapping[str, int] | Iterable[str] = (),
        *,
        settings: Mapping[str, object] | None = None,
        data_dir: str | os.PathLike[str] | None = None,
        port: int | None = None,
        timeout: float = 60,
        binary: str | os.PathLike[str] | None = None,
        faults: bool = False,
        from_dir: str | os.PathLike[str] | None = None,
    ) -> None:
        if not timeout > 0:
            raise ValueError(f"timeout must be a positive number of seconds, not {timeout!r}")
        settings = settings or {}
        self._command = [os.fspath(binary or binary_path()), "broker", "--ephemeral"]
        self._command += [f"--topic={topic}" for topic in topic_texts(topics)]
        self._command += [f"--override={setting}" for setting in setting_texts(settings)]
        if data_dir is not None:
            self._command.append(f"--data-dir={Path(data_dir).absolute()}")
        if faults:
            self._command.append("--faults")
        if from_dir is not None:
            self._command.append(f"--from={Path(from_dir).absolute()}")
        self._copies_data = from_dir is not None
        self._keeps_data = data_dir is not None or "log.dirs" in settings or "log.dir" in settings
        self._advertises_own_port = "advertised.listeners" not in settings
        self._reuses_ports = True
        self._port = port
        self._chooses_inspector = "cordwood.inspector.listener" not in settings
        self._has_settings = bool(settings)
        self._given_token = settings.get("cordwood.inspector.token")
        self._timeout = timeout
        self._process: BrokerProcess | None = None  # From start() to stop().
        self._earlier_log = ""
        self._ready: dict[str, Any] | None = None
        self._control_client = ControlClient()
        self._allows_faults = faults
        self._added_faults = []

    def start(self) -> Self:
        """Returns once the topics exist and the broker serves requests. A later start uses the same ports again.

        Raises BrokerError with the broker's own message if it cannot start.
        """
        if self.running:
            raise BrokerError("the broker is already running")
        command = self._command if self._port is None else [*self._command, f"--port={self._port}"]
        same_inspector = self._same_inspector_arguments()
        try:
            self._start(command + same_inspector)
        except BrokerError as error:
            # Another program may have taken the inspector's port meanwhile, which must not fail a test.
            if not same_inspector or "cannot start the inspector" not in str(error):
                raise
            self._start(command)
        if self._reuses_ports and self._advertises_own_port:
            self._port = self.port
        return self

    def _same_inspector_arguments(self) -> list[str]:
        url = self._ready.get("inspector_url") if self._ready else None
        if not self._reuses_ports or not self._chooses_inspector or not url:
            return []
        arguments = [f"--override=cordwood.inspector.listener={urlsplit(url).netloc}"]
        if not self._has_settings:  # A broker without settings allows actions, and any override would end that.
            arguments.append("--override=cordwood.inspector.actions=true")
        return arguments

    def _start(self, command: list[str]) -> None:
        self.kill()
        process = self._process = BrokerProcess()
        try:
            self._ready = self._launch(process, command)
            self._control_client = ControlClient(process, self._ready, self._timeout, self._earlier_log)
        except BaseException:
            self.kill()
            raise

    def _launch(self, process: BrokerProcess, command: list[str]) -> dict[str, Any]:
        binary = command[0]
        try:
            process.launch(command)
        except OSError as error:
            raise BrokerError(f"cannot run {binary}: {error}") from None
        try:
            line = process.read_line(self._timeout)
        except TimeoutError:
            raise _error(f"the broker was not ready after {self._timeout:g} s", process) from None
        if not line:
            process.close()
            raise _error(f"the broker did not start ({_describe_exit(process.exit_code)})", process)
        try:
            ready = json.loads(line)
        except ValueError:
            ready = None
        if not isinstance(ready, dict) or "bootstrap_servers" not in ready:
            raise BrokerError(f"{binary} printed {line[:200]!r} instead of Cordwood's ready line", process.log)
        return ready

    def stop(self) -> None:
        """Stops the broker cleanly and removes its temporary directory. Does nothing if it is not started.

        Raises BrokerError, after cleaning up, if the broker crashed, failed or did not stop in time.
        """
        process = self._process
        if process is None:
            return
        try:
            self._save_final_hits()
            in_time = process.close(self._timeout)
        finally:
            self.kill()
        if not in_time:
            raise _error(f"the broker did not stop within {self._timeout:g} s and was killed", process)
        # A test may send SIGKILL on purpose.
        if process.exit_code not in (0, -signal.SIGKILL):
            raise _error(f"the broker failed ({_describe_exit(process.exit_code)})", process)

    def kill(self) -> None:
        """Ends the broker with SIGKILL, as in a crash, and removes its temporary directory."""
        if self._process is None:
            return
        try:
            self._save_final_hits()
        finally:
            self._process.close(timeout=0)
            self._earlier_log, self._process = self.log, None

    def restart(self) -> None:
        """Stops the broker and starts it again with the same port and data. This needs `data_dir`."""
        if self._copies_data:
            raise BrokerError("restart() cannot keep the copy of from_dir; stop() and start() give a fresh copy")
        if not self._keeps_data:
            raise BrokerError("restart() needs data_dir, because a temporary directory is removed on stop")
        self.stop()
        self.start()

    def __enter__(self) -> Self:
        return self if self.running else self.start()

    def __exit__(self, exception_type: type[BaseException] | None, *_: object) -> None:
        try:
            self.stop()
        except BrokerError:
            if exception_type is None:  # Otherwise this error would hide the one from the `with` block.
                raise

    def __repr__(self) -> str:
        return f"<cordwood.Broker at {self.bootstrap_servers}>" if self.running else "<cordwood.Broker, not running>"

    @property
    def running(self) -> bool:
        return self._process is not None and self._process.is_running

    @property
    def log(self) -> str:
        """Everything that the broker has logged, across restarts. It stays available after the stop."""
        return self._earlier_log + (self._process.log if self._process else "")

    @property
    def bootstrap_servers(self) -> str:
        """The address for clients, such as "127.0.0.1:41235"."""
        return str(self._reported("bootstrap_servers"))

    @property
    def port(self) -> int:
        return int(self.bootstrap_servers.rpartition(":")[2])

    @property
    def inspector_url(self) -> str | None:
        """The address of the web inspector, or None if it is turned off. A later start keeps it if it is free."""
        url = self._reported("inspector_url")
        return None if url is None else str(url)

    @property
    def inspector_token(self) -> str | None:
        """The token that the inspector requires, or None. A secured broker generates a new one at each start."""
        url = self.inspector_url
        if url is None:
            return None
        if self._given_token is not None:
            return str(self._given_token)
        if file := (self._ready or {}).get("inspector_token_file"):
            if not self.running:
                raise BrokerError("the broker is not running, so its generated token has expired")
            return Path(file).read_text().strip()
        return parse_qs(urlsplit(url).query).get("token", [""])[0] or None

    @property
    def cluster_id(self) -> str:
        return str(self._reported("cluster_id"))

    @property
    def data_dir(self) -> Path:
        return Path(self._reported("data_dir"))

    @property
    def pid(self) -> int:
        return int(self._reported("pid"))

    @property
    def version(self) -> str:
        return str(self._reported("version"))

    def _reported(self, field: str) -> Any:
        if self._ready is None:
            raise BrokerError("the broker has not been started; use it in a `with` statement or call start()")
        return self._ready[field]


def _describe_exit(code: int | None) -> str:
    return f"signal {-code}, {signal.strsignal(-code)}" if code and code < 0 else f"exit code {code}"


def _error(summary: str, process: BrokerProcess) -> BrokerError:
    """A broker that exits with an error gives the reason in its last line."""
    log = process.log
    last_line = log.rstrip().rpartition("\n")[2].removeprefix("cordwood: ")
    if not last_line:
        return BrokerError(summary, log)
    is_reason = (process.exit_code or 0) > 0
    return BrokerError(f"{summary}{': ' if is_reason else '; its last log line is: '}{last_line}", log)
