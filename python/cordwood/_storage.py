"""The methods of Broker that run its storage tasks on demand."""

from __future__ import annotations

from urllib.parse import quote

from cordwood._control import ControlClient


class _StorageTasks:
    """Each method acts on one partition or on all, and returns when every running replica has done the work."""

    _control_client: ControlClient

    def roll(self, topic: str, partition: int | None = None) -> None:
        """Closes the active segment, unless it is empty, and starts a new one."""
        self._run_storage_task("roll", topic, partition, "roll")

    def apply_retention(self, topic: str, partition: int | None = None) -> None:
        """Deletes the segments that the topic's retention settings do not keep, also the active one."""
        self._run_storage_task("retain", topic, partition, "apply retention to")

    def compact(self, topic: str, partition: int | None = None) -> None:
        """Rolls, and compacts the whole log of a compacted topic. A tombstone survives its first compaction."""
        self._run_storage_task("compact", topic, partition, "compact")

    def _run_storage_task(self, route: str, topic: str, partition: int | None, verb: str) -> None:
        if not isinstance(topic, str):
            raise TypeError(f"topic must be a topic's name, not {topic!r}")
        body = {} if partition is None else {"partition": partition}
        self._control_client.post(f"/topics/{quote(topic, safe='')}/{route}", body, f"{verb} topic {topic!r}")
