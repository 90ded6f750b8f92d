"""The Cluster class."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from cordwood._broker import Broker
from cordwood._errors import BrokerError
from cordwood._flags import setting_texts, settings_by_broker


class Cluster(Broker):
    """Several brokers with real replication, in one child process. Use it like a Broker.

    The brokers have the ids 1 to `brokers`. Topics get up to three replicas unless their creator or a setting says
    otherwise. `broker_settings` has settings for single brokers by id, such as {1: {"broker.rack": "a"}}, which take
    precedence over `settings`. The other arguments are those of Broker. With `port`, the brokers listen on consecutive
    ports. Without it, start() picks free ones each time; start_broker() always keeps a broker's port.
    """

    def __init__(
        self,
        topics: Mapping[str, int] | Iterable[str] = (),
        *,
        brokers: int = 3,
        broker_settings: Mapping[int, Mapping[str, object]] | None = None,
        **arguments: Any,
    ) -> None:
        super().__init__(topics, **arguments)
        self._command.append(f"--brokers={brokers}")
        for broker_id, settings in settings_by_broker(broker_settings).items():
            self._command += [f"--broker-override={broker_id}:{setting}" for setting in setting_texts(settings)]
        # The ports after a free one may be in use, so a later start cannot ask for them.
        self._reuses_ports = False

    def stop_broker(self, broker_id: int) -> None:
        """Shuts one broker down in a controlled way, and returns when the others have taken over."""
        self._act(broker_id, "stop")

    def kill_broker(self, broker_id: int) -> None:
        """Stops one broker as in a crash, and returns when the others have taken over."""
        self._act(broker_id, "kill")

    def start_broker(self, broker_id: int) -> None:
        """Starts a stopped broker. It serves requests when this returns, but may still be catching up."""
        self._act(broker_id, "start")

    @property
    def addresses(self) -> dict[int, str]:
        """The address of each broker, by id."""
        return {broker["id"]: broker["address"] for broker in self._reported("brokers")}

    @property
    def port(self) -> int:
        """The port of broker 1."""
        return int(self.addresses[1].rpartition(":")[2])

    def __repr__(self) -> str:
        return f"<cordwood.Cluster at {self.bootstrap_servers}>" if self.running else "<cordwood.Cluster, not running>"

    def _act(self, broker_id: int, action: str) -> None:
        if not self.running:
            raise BrokerError("the cluster is not running; use it in a `with` statement or call start()", self.log)
        if broker_id not in self.addresses:
            raise ValueError(f"there is no broker {broker_id!r}; the ids are 1 to {len(self.addresses)}")
        self._control_client.post(f"/brokers/{int(broker_id)}/{action}", {}, f"{action} broker {broker_id}")
