"""The client of the binary's control API, which docs/reference/control-api.md describes."""

from __future__ import annotations

import http.client
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

from cordwood._errors import BrokerError
from cordwood._process import BrokerProcess


@dataclass(frozen=True)
class ControlClient:
    """Calls one run of the broker's process, and never a later one. The default instance stands for no run.

    Each call has its own connection, so threads can share a client. A call raises BrokerError with the binary's reason,
    after "cannot " and its `purpose`.
    """

    process: BrokerProcess | None = None
    ready: Mapping[str, Any] = field(default_factory=dict, repr=False)  # The ready line, which has the token.
    timeout: float = 0
    earlier_log: str = field(default="", repr=False)

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.is_running

    def get(self, path: str, purpose: str) -> str:
        return self._call("GET", path, None, purpose)

    def post(self, path: str, body: Mapping[str, object], purpose: str) -> str:
        return self._call("POST", path, json.dumps(body), purpose)

    def _call(self, method: str, path: str, body: str | None, purpose: str) -> str:
        if not self.is_running:
            raise self._error(purpose, "the broker is not running; use it in a `with` statement or call start()")
        if not self.ready.get("control_url"):
            raise self._error(purpose, "this cordwood binary is too old for the call; use the one in this package")
        headers = {"Authorization": f"Bearer {self.ready['control_token']}", "Content-Type": "application/json"}
        # Unlike urllib, http.client ignores proxy variables.
        address = urlsplit(self.ready["control_url"]).netloc
        connection = http.client.HTTPConnection(address, timeout=self.timeout)
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            text = response.read().decode(errors="replace").strip()
        except (OSError, http.client.HTTPException) as error:
            raise self._error(purpose, str(error)) from None
        finally:
            connection.close()
        if response.status != http.client.OK:
            raise self._error(purpose, text)
        return text

    def _error(self, purpose: str, reason: str) -> BrokerError:
        return BrokerError(f"cannot {purpose}: {reason}", self.earlier_log + (self.process.log if self.process else ""))
