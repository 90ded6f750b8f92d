"""Fault rules: the Fault class, and the methods of Broker that add rules. docs/guide/faults.md describes them."""

from __future__ import annotations

import contextlib
import dataclasses
import json
from datetime import timedelta
from typing import TYPE_CHECKING, TypedDict

from cordwood._control import ControlClient
from cordwood._errors import BrokerError

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

# How long a broker that hangs can hold up stop() and kill().
_LAST_READ_SECONDS = 5.0


class Fault:
    """A rule that a method such as Broker.drop_response() has added. A `with` statement removes it at the end.

    The rule belongs to one run of the broker's process, and does not survive a restart.
    """

    __module__ = "cordwood"

    def __init__(self, client: ControlClient, rule_id: int, description: str) -> None:
        self._client = client
        self._id = rule_id
        self._description = description
        self._final_hits: int | None = None

    @property
    def hits(self) -> int:
        """How many requests the rule has affected. It stays available after remove(), stop() and kill()."""
        if self._final_hits is not None:
            return self._final_hits
        if not self._client.is_running:
            raise BrokerError(f"the broker of {self!r} crashed or hung, and ended before its hits were read")
        return int(json.loads(self._client.get(f"/faults/{self._id}", "read the hits of a fault"))["hits"])

    def remove(self) -> None:
        """Ends the rule, and releases the requests that it delays. Does nothing if the broker has stopped."""
        if self._client.is_running:
            self._client.post(f"/faults/{self._id}/remove", {}, "remove a fault")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()

    def __repr__(self) -> str:
        return f"<cordwood.Fault {self._id}: {self._description}>"


class _RuleOptions(TypedDict, total=False):
    api: str | None
    topic: str | None
    partition: int | None
    client_id: str | None
    broker_id: int | None
    count: int | None


class _FaultInjection:
    """Each rule affects the next `count` requests that match all of its filters."""

    _control_client: ControlClient
    _allows_faults: bool
    _added_faults: list[Fault]  # Those of the current run.

    def return_error(self, error: str, **options: Unpack[_RuleOptions]) -> Fault:
        """Responds with an error, such as "NOT_LEADER_OR_FOLLOWER", instead of applying the request.

        Args:
            api: Matches only this API, by Kafka's name, such as "Produce".
            topic: Matches only requests that name this topic.
            partition: Matches only requests that name this partition.
            client_id: Matches only requests of clients with this `client.id`.
            broker_id: Matches only requests to this broker.
            count: How many requests to affect. The default is 1, and None means all until the rule is removed.
        """
        return self._add_fault({"action": "error", "error": error}, **options)

    def delay(self, seconds: float | timedelta, **options: Unpack[_RuleOptions]) -> Fault:
        """Holds the request back, and then handles it as usual. The options are those of return_error()."""
        duration = seconds if isinstance(seconds, timedelta) else timedelta(seconds=seconds)
        return self._add_fault({"action": "delay", "delay_ms": round(duration / timedelta(milliseconds=1))}, **options)

    def disconnect(self, **options: Unpack[_RuleOptions]) -> Fault:
        """Closes the connection instead of applying the request. The options are those of return_error()."""
        return self._add_fault({"action": "disconnect"}, **options)

    def drop_response(self, **options: Unpack[_RuleOptions]) -> Fault:
        """Applies the request, then disconnects instead of responding. The options are those of return_error()."""
        return self._add_fault({"action": "drop_response"}, **options)

    def clear_faults(self) -> None:
        """Ends all rules. Their hits stay available."""
        self._require_faults()
        self._control_client.post("/faults/clear", {}, "clear the faults")

    def _add_fault(
        self,
        action: dict[str, object],
        *,
        api: str | None = None,
        topic: str | None = None,
        partition: int | None = None,
        client_id: str | None = None,
        broker_id: int | None = None,
        count: int | None = 1,
    ) -> Fault:
        self._require_faults()
        filters = {"api": api, "topic": topic, "partition": partition, "client_id": client_id, "broker": broker_id}
        rule = {**action, **{name: value for name, value in filters.items() if value is not None}, "count": count}
        client = self._control_client
        rule_id = json.loads(client.post("/faults", rule, "add the fault"))["id"]
        fault = Fault(client, rule_id, ", ".join(f"{name}={value!r}" for name, value in rule.items()))
        self._added_faults.append(fault)
        return fault

    def _require_faults(self) -> None:
        if not self._allows_faults:
            raise BrokerError("fault injection is off; pass faults=True to Broker, Cluster or @pytest.mark.cordwood")

    def _save_final_hits(self) -> None:
        """Call this before the process ends. If it has crashed, Fault.hits raises instead of giving an old count."""
        faults, self._added_faults = self._added_faults, []
        if not faults:
            return
        client = dataclasses.replace(self._control_client, timeout=_LAST_READ_SECONDS)
        with contextlib.suppress(BrokerError):
            hits = {rule["id"]: rule["hits"] for rule in json.loads(client.get("/faults", "read the faults"))}
            for fault in faults:
                fault._final_hits = hits.get(fault._id)
