#!/usr/bin/env python3
"""Writes docs/reference/configuration.md from the key tables and descriptions.toml in src/broker/configs/.

tests/scenarios/test_configuration_page.py fails if the page is stale, and compares it with a running broker.
"""

import itertools
import re
import sys
import textwrap
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
CONFIGS = ROOT / "src/broker/configs"
PAGE = ROOT / "docs/reference/configuration.md"

# Kafka changes these while it runs. Cordwood stores a dynamic value but never uses it (see is_applied_dynamically()).
STATIC_ONLY = {
    "config.providers",
    "listeners",
    "listener.security.protocol.map",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
}
TOPIC_DEFAULTS_SECTION = "Defaults for topics"
TYPE_NAMES = {"int16": "short", "int32": "int", "int64": "long", "float64": "double", "class_name": "class"}
MAXIMA = {str(2**31 - 1), str(2**63 - 1), "1.7976931348623157E308"}
TYPE_MAXIMA = {"short": 2**15 - 1, "int": 2**31 - 1, "long": 2**63 - 1}
TIME_UNITS = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1000, "second")]
SIZE_UNITS = [(2**30, "GiB"), (2**20, "MiB"), (2**10, "KiB")]

ROW = re.compile(
    r'[A-Z]+_CONFIG\("(?P<name>[^"]+)", (?P<type>\w+), (?:"(?P<default>[^"]*)"|kNoDefault), '
    r"(?P<rule>\w+)\((?P<arguments>.*)\), "
    r'(?:"(?P<broker_key>[^"]+)"|(?P<scope>\w+)), (?:shown|hidden), (?P<effect>acted|quiet|ignored|rejected)\)'
)

Sections = dict[str, dict[str, str]]  # title -> key name -> description


class PageError(Exception):
    """The tables and the descriptions do not fit together."""


@dataclass(frozen=True)
class Key:
    """One row of a key table."""

    name: str
    type: str
    default: str | None
    kafka_default: str | None
    rule: str  # a function of config_value.h, such as at_least
    arguments: tuple[str, ...]  # of the rule: its bounds or its choices
    effect: str
    scope: str | None  # of a broker key
    broker_key: str | None  # of a topic or group key: the broker key that supplies its default

    @property
    def needs_description(self) -> bool:
        """Whether the broker accepts the key without a warning."""
        return self.effect in ("acted", "quiet")

    @property
    def dynamic(self) -> str:
        """The Dynamic column of a broker key."""
        if self.type == "unknown":  # Kafka stores a dynamic value of any key that it does not define
            return "no"
        if self.scope == "read_only":
            return "no"
        if self.name.startswith(("ssl.keystore.", "ssl.truststore.", "ssl.key.")):
            return "per listener"
        if self.name.startswith("sasl."):
            return "next start"
        return "no" if self.name in STATIC_ONLY else "yes"

    @property
    def bounds(self) -> tuple[int, int] | None:
        """The inclusive range of an integer key, or None if it has no rule of its own."""
        if self.type not in TYPE_MAXIMA or self.rule not in ("at_least", "between", "between_or"):
            return None
        return int(self.arguments[0]), TYPE_MAXIMA[self.type] if self.rule == "at_least" else int(self.arguments[1])


def table_rows(file_name: str, pattern: re.Pattern[str]) -> list[re.Match[str]]:
    """Matches every line that is not a comment."""
    rows = []
    for number, line in enumerate((CONFIGS / file_name).read_text("utf-8").splitlines(), start=1):
        if not line or line.startswith("//"):
            continue
        row = pattern.fullmatch(line)
        if row is None:
            raise PageError(f"{file_name} line {number}: cannot parse this row")
        rows.append(row)
    return rows


def read_keys(kind: str) -> dict[str, Key]:
    """Reads the table of `kind`, which is broker, topic or group."""
    own_rows = table_rows("own_default_table.inc", re.compile(r'OWN_DEFAULT\("(.+)", "(.*)"\)'))
    own_defaults = {row[1]: row[2] for row in own_rows} if kind == "broker" else {}
    return {
        row["name"]: Key(
            name=row["name"],
            type=TYPE_NAMES.get(row["type"], row["type"]),
            default=own_defaults.get(row["name"], row["default"]),
            kafka_default=row["default"],
            rule=row["rule"],
            arguments=tuple(row["arguments"].strip('"').split(", ")),
            effect=row["effect"],
            scope=row["scope"] if kind == "broker" else None,
            broker_key=row["broker_key"],
        )
        for row in table_rows(f"{kind}_config_table.inc", ROW)
    }


def read_descriptions() -> dict[str, Any]:
    """Reads descriptions.toml."""
    return tomllib.loads((CONFIGS / "descriptions.toml").read_text("utf-8"))


def check_descriptions(kind: str, keys: dict[str, Key], sections: Iterable[dict[str, str]]) -> None:
    """Requires exactly one description for each key that needs one, and none for other keys."""
    described = [name for section in sections for name, text in section.items() if text.strip()]
    for name in [*keys, *described]:
        expected = int(name in keys and keys[name].needs_description)
        if described.count(name) != expected:
            raise PageError(
                f"descriptions.toml: the {kind} key {name} needs {expected} description(s), "
                f"but has {described.count(name)}"
            )


def in_larger_unit(name: str, value: str) -> str | None:
    """Returns "7 days" or "1 GiB" if the value is a whole number of such units."""
    if not value.isdigit() or int(value) == 0:
        return None
    if milliseconds := {"ms": 1, "minutes": 60_000, "hours": 3_600_000}.get(name.rsplit(".", 1)[-1]):
        for size, unit in TIME_UNITS:
            count, rest = divmod(int(value) * milliseconds, size)
            if rest == 0:
                return f"{count} {unit}{'s' if count > 1 else ''}"
    elif "bytes" in name or name.endswith("buffer.size"):
        for size, unit in SIZE_UNITS:
            if int(value) % size == 0:
                return f"{int(value) // size} {unit}"
    return None


def format_value(name: str, value: str | None) -> str:
    """Formats a default value for a table cell."""
    if not value:
        return "not set" if value is None else "empty"
    if value in MAXIMA:
        return "max"
    if value.count(",") > 2:  # lets a long list wrap
        return ", ".join(f"`{item}`" for item in value.split(","))
    readable = in_larger_unit(name, value)
    return f"`{value}` ({readable})" if readable else f"`{value}`"


def format_default(key: Key) -> str:
    """Formats the default, and Kafka's if that differs."""
    text = format_value(key.name, key.default)
    return text if key.default == key.kafka_default else f"{text}; Kafka: {format_value(key.name, key.kafka_default)}"


def format_values(key: Key) -> str:
    """Formats the type with its valid range or its choices."""
    if key.rule in ("one_of", "one_of_any_case", "list_of", "non_empty_list_of"):
        choices = ", ".join(f"`{choice}`" for choice in key.arguments)
        return f"list of {choices}" if key.type == "list" else choices
    if key.rule == "at_least" and key.type == "int" and "bytes" in key.name:
        # People do run into this maximum, unlike that of a count or a timeout.
        return f"int, {in_larger_unit(key.name, key.arguments[0]) or key.arguments[0]} to 2 GiB − 1"
    if key.rule == "at_least":
        return f"{key.type}, ≥ {key.arguments[0]}"
    if key.rule in ("between", "between_or"):
        low, high, *other = key.arguments
        return " or ".join([f"{key.type}, {low} to {high}", *other])
    return "string" if key.type == "unknown" else key.type


def table(keys: dict[str, Key], descriptions: dict[str, str]) -> str:
    """Formats the described keys, which are all of one kind."""
    is_broker = all(keys[name].scope for name in descriptions)
    lines = [f"| Setting | Values | Default | {'Dynamic' if is_broker else 'Broker default'} | Description |"]
    lines.append("|---|---|---|---|---|")
    for name, description in descriptions.items():
        key = keys[name]
        inherited = f"`{key.broker_key}`" if key.broker_key else ""
        cells = [f"`{name}`", format_values(key), format_default(key), key.dynamic if is_broker else inherited]
        lines.append(f"| {' | '.join([*cells, description])} |")
    return "\n".join(lines)


def name_list(names: list[str]) -> str:
    """Lists key names compactly: one item for each large family, and one for the rest."""
    families = {prefix: list(group) for prefix, group in itertools.groupby(sorted(names), lambda n: n.split(".")[0])}
    items = [family for family in families.values() if len(family) >= 6]
    items.append([name for family in families.values() if len(family) < 6 for name in family])
    texts = [", ".join(f"`{name}`" for name in item) for item in items if item]
    return "\n".join(textwrap.fill(text, 120, initial_indent="- ", subsequent_indent="  ") for text in texts)


def with_topic_defaults(sections: Sections, topic_sections: Sections, topic_keys: dict[str, Key]) -> Sections:
    """Adds a description for each broker key that supplies the default of a topic key."""
    defaults = dict(sections[TOPIC_DEFAULTS_SECTION])
    for title, section in topic_sections.items():
        for name in section:
            if broker_key := topic_keys[name].broker_key:
                defaults[broker_key] = f"Default for the topic setting [`{name}`](#{anchor(title)})."
    return {**sections, TOPIC_DEFAULTS_SECTION: dict(sorted(defaults.items()))}


def anchor(title: str) -> str:
    """Returns the fragment that links to a heading."""
    return title.lower().replace(" ", "-")


def render(text: dict[str, Any]) -> str:
    """Returns the page. `text` is the content of descriptions.toml."""
    keys = {kind: read_keys(kind) for kind in ("broker", "topic", "group")}
    for kind in ("topic", "group"):
        check_descriptions(kind, keys[kind], text[kind].values())
    sections = {**text, "broker": with_topic_defaults(text["broker"], text["topic"], keys["topic"])}
    check_descriptions("broker", keys["broker"], [*sections["broker"].values(), text["cordwood"]])

    titles = ["Cordwood settings", "Broker settings", "Topic settings", "Group settings"]
    titles += ["Accepted with no effect", "Rejected"]
    blocks = [
        "<!-- Generated by `./dev generate` from src/broker/configs/. Edit descriptions.toml there. -->",
        "# Configuration",
        text["introduction"],
        "Sections: " + ", ".join(f"[{title}](#{anchor(title)})" for title in titles) + ".",
        "## Cordwood settings",
        "Kafka does not have these broker settings.",
        table(keys["broker"], text["cordwood"]),
    ]
    for kind, kind_keys in keys.items():
        blocks.append(f"## {kind.capitalize()} settings")
        if kind != "broker":
            blocks.append(f"Every {kind} setting can change while the broker runs.")
        for title, section in sections[kind].items():
            blocks += [f"### {title}", table(kind_keys, section)]
            if title in text["notes"]:
                blocks.append(text["notes"][title])
    for effect, title in zip(("ignored", "rejected"), titles[-2:], strict=True):
        blocks.append(f"## {title}")
        for kind, kind_keys in keys.items():
            if names := [key.name for key in kind_keys.values() if key.effect == effect]:
                blocks += [f"### {effect.capitalize()} {kind} settings", text[effect][kind], name_list(names)]
    return "\n\n".join(block.strip() for block in blocks) + "\n"


if __name__ == "__main__":
    try:
        PAGE.write_text(render(read_descriptions()))
    except PageError as error:
        sys.exit(f"configuration_page: {error}")
