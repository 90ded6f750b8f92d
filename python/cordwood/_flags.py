"""Turns Python values into the values of the binary's flags. The binary validates them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping


def topic_texts(topics: Mapping[str, int] | Iterable[str]) -> list[str]:
    """Returns NAME or NAME:PARTITIONS for each topic."""
    if isinstance(topics, Mapping):
        return [f"{name}:{partitions}" for name, partitions in topics.items()]
    return [topics] if isinstance(topics, str) else list(topics)


def setting_texts(settings: Mapping[str, object]) -> list[str]:
    """Returns KEY=VALUE for each setting."""
    return [f"{key}={_value_text(key, value)}" for key, value in settings.items()]


def settings_by_broker(value: Mapping[int, Mapping[str, object]] | None) -> Mapping[int, Mapping[str, object]]:
    """Returns the argument `broker_settings`, or raises TypeError if it has another shape."""
    value = value or {}
    if not isinstance(value, Mapping) or not all(isinstance(settings, Mapping) for settings in value.values()):
        raise TypeError("broker_settings must map broker ids to settings, such as {1: {'broker.rack': 'a'}}")
    return value


def _value_text(key: str, value: object) -> str:
    if value is None:
        raise TypeError(f"the setting {key} is None; leave it out for the default, or use '' for an empty value")
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, (list, tuple)):
        return ",".join(_value_text(key, item) for item in value)
    return str(value)
