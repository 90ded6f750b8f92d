"""The pytest plugin. It starts nothing unless a test asks for one of its fixtures."""

from __future__ import annotations

import contextlib
from collections.abc import Generator, Iterator
from typing import Any, Callable

import pytest

from cordwood import Broker, Cluster
from cordwood._flags import settings_by_broker

_MAX_LOG_LINES = 200


class _BrokerFactory:
    def __init__(self, cleanup: contextlib.ExitStack) -> None:
        self.brokers: list[Broker] = []
        self._cleanup = cleanup

    def __call__(self, *args: Any, **kwargs: Any) -> Broker:
        broker = Broker(*args, **kwargs)
        self.brokers.append(broker)
        return self._cleanup.enter_context(broker)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "cordwood(topics=..., settings=..., faults=..., ...): arguments for cordwood_broker and cordwood_cluster",
    )


@pytest.fixture
def cordwood_broker_factory() -> Iterator[Callable[..., Broker]]:
    """A function that takes the arguments of cordwood.Broker and returns a running broker, until the test ends."""
    with contextlib.ExitStack() as cleanup:
        yield _BrokerFactory(cleanup)


@pytest.fixture
def cordwood_broker(request: pytest.FixtureRequest, cordwood_broker_factory: Callable[..., Broker]) -> Broker:
    """A running Kafka-compatible broker for this test alone. Configure it with @pytest.mark.cordwood(...)."""
    return cordwood_broker_factory(**_marker_arguments(request))


@pytest.fixture
def cordwood_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """Three running brokers with replication, for this test alone. Configure them with @pytest.mark.cordwood(...)."""
    with Cluster(**_marker_arguments(request)) as cluster:
        yield cluster


def _marker_arguments(request: pytest.FixtureRequest) -> dict[str, Any]:
    arguments: dict[str, Any] = {}
    settings: dict[str, object] = {}
    broker_settings: dict[int, dict[str, object]] = {}
    # From the module to the test, so that the closest marker wins.
    for node in request.node.listchain():
        for marker in node.own_markers:
            if marker.name != "cordwood":
                continue
            if marker.args:
                raise TypeError("@pytest.mark.cordwood takes only keyword arguments, such as topics={'orders': 3}")
            arguments.update(marker.kwargs)
            settings.update(marker.kwargs.get("settings") or {})
            for broker_id, values in settings_by_broker(marker.kwargs.get("broker_settings")).items():
                broker_settings.setdefault(broker_id, {}).update(values)
    if broker_settings:
        arguments["broker_settings"] = broker_settings
    return {**arguments, "settings": settings}


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Adds the log of each broker that a failed test got from a fixture, which may be the user's own."""
    report = (yield).get_result()
    if not report.failed:
        return
    brokers: list[Broker] = []
    for value in (getattr(item, "funcargs", None) or {}).values():
        # isinstance() would evaluate lazy proxies, which some frameworks use as fixtures.
        if issubclass(type(value), _BrokerFactory):
            brokers += value.brokers
        elif issubclass(type(value), Broker):
            brokers.append(value)
    for number, broker in enumerate(dict.fromkeys(brokers), start=1):
        lines = broker.log.splitlines() or ["(the broker has logged nothing)"]
        if len(lines) > _MAX_LOG_LINES:
            lines = [f"({len(lines) - _MAX_LOG_LINES} earlier lines are omitted)", *lines[-_MAX_LOG_LINES:]]
        report.sections.append((f"Captured log of Cordwood broker {number}", "\n".join(lines)))
