"""docs/reference/configuration.md is up to date, and a running broker behaves as the page says."""

import re
import struct

import configuration_page
import pytest
import wire

BROKER_KEYS = configuration_page.read_keys("broker")


def test_the_page_is_up_to_date():
    expected = configuration_page.render(configuration_page.read_descriptions())
    assert configuration_page.PAGE.read_text() == expected, "run ./dev generate"


@pytest.mark.parametrize("kind", ["broker", "topic", "group"])
def test_the_page_names_every_key(kind):
    page = configuration_page.PAGE.read_text()
    assert [name for name in configuration_page.read_keys(kind) if f"`{name}`" not in page] == []


def test_a_key_that_takes_effect_needs_a_description():
    text = configuration_page.read_descriptions()
    del text["topic"]["Retention"]["retention.ms"]
    with pytest.raises(configuration_page.PageError, match=r"topic key retention\.ms needs 1"):
        configuration_page.render(text)


def test_a_key_without_effect_cannot_have_a_description():
    text = configuration_page.read_descriptions()
    text["cordwood"]["num.io.threads"] = "Threads."
    with pytest.raises(configuration_page.PageError, match=r"broker key num\.io\.threads needs 0"):
        configuration_page.render(text)


def test_the_broker_warns_about_exactly_the_keys_listed_without_effect(start_broker):
    # The values of the other keys must fit together, and the fixture sets some of them.
    skipped = {"listeners", "log.dir", "node.id", "broker.id", "num.network.threads", "cordwood.inspector.listener"}
    settings = {key.name: key.default for key in BROKER_KEYS.values() if key.default and key.name not in skipped}
    output = start_broker(settings=settings).output()
    warned = {re.search(r"'(.+?)'", line)[1] for line in output.splitlines() if "no effect" in line}
    listed = configuration_page.PAGE.read_text().split("### Ignored broker settings")[1].split("###")[0]
    assert len(warned) > 50
    assert warned == {name for name in settings if f"`{name}`" in listed}


def test_the_defaults_are_those_that_the_broker_describes(broker, cordwood):
    arguments = ["--bootstrap-server", broker.address(), "--entity-type", "brokers", "--entity-name", "1"]
    output = cordwood("configs", *arguments, "--describe", "--all").stdout
    described = dict(
        re.findall(r"^  (\S+)=.*[{ ]DEFAULT_CONFIG:\1=(.*?)(?:, DEFAULT_CONFIG.*)?}$", output, re.MULTILINE)
    )
    assert len(described) > 200
    assert described == {name: BROKER_KEYS[name].default for name in described}


def set_dynamically(connection, key, value):
    """Sets a key with IncrementalAlterConfigs v0. Returns the error message, or None."""
    resource = "1" if key.scope == "per_broker" else ""
    body = struct.pack(">ib", 1, 4) + wire.string(resource) + struct.pack(">i", 1) + wire.string(key.name)
    response = connection.call(44, 0, body + b"\0" + wire.string(value) + b"\0")
    code, length = struct.unpack(">hh", response[8:12])
    return response[12 : 12 + length].decode() if code else None


def test_the_dynamic_column_matches_the_broker(broker):
    keys = [key for key in BROKER_KEYS.values() if key.needs_description]
    errors = {}
    with wire.Connection(broker.port) as connection:
        for key in keys:
            errors[key.name] = set_dynamically(connection, key, "1" if key.default is None else key.kafka_default or "")
    assert broker.stop() == 0
    warnings = "\n".join(line for line in broker.output().splitlines() if "no effect" in line)

    def observed(name):
        if "only per-listener" in (errors[name] or ""):
            return "per listener"
        if errors[name]:
            return "no" if "Cannot update these configs dynamically" in errors[name] else errors[name]
        return "restart" if f"'{name}'" in warnings else "yes"

    assert {key.name: observed(key.name) for key in keys} == {key.name: key.dynamic for key in keys}
