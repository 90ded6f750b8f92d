"""docs/reference/configuration.md is up to date, and a running broker behaves as the page says."""

import re

import configuration_page
import pytest
import wire

BROKER_KEYS = configuration_page.read_keys("broker")
TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32  # resource types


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
    assert warned == {name for name in settings if BROKER_KEYS[name].effect == "ignored"} != set()
    assert warned == {name for name in settings if f"`{name}`" in listed}


def test_the_defaults_are_those_that_the_broker_describes(broker, cordwood):
    arguments = ["--bootstrap-server", broker.address(), "--entity-type", "brokers", "--entity-name", "1"]
    output = cordwood("configs", *arguments, "--describe", "--all").stdout
    described = dict(
        re.findall(r"^  (\S+)=.*[{ ]DEFAULT_CONFIG:\1=(.*?)(?:, DEFAULT_CONFIG.*)?}$", output, re.MULTILINE)
    )
    assert len(described) > 200
    assert described == {name: BROKER_KEYS[name].default for name in described}


def alter(connection, resource_type, resource_name, name, value, validate_only=False):
    """Sets one key. Returns the error message, or None."""
    configs = [{"name": name, "config_operation": 0, "value": value}]
    resource = {"resource_type": resource_type, "resource_name": resource_name, "configs": configs}
    response = connection.call("IncrementalAlterConfigs", 1, resources=[resource], validate_only=validate_only)
    (result,) = response["responses"]
    return result["error_message"] if result["error_code"] else None


def test_the_dynamic_column_matches_the_broker(start_broker, cordwood):
    def warnings_of(broker):
        broker.stop()
        return "\n".join(line for line in broker.output().splitlines() if "no effect" in line)

    keys = [key for key in BROKER_KEYS.values() if key.needs_description]
    errors = {}
    first = start_broker()
    cordwood("features", "--bootstrap-server", first.address(), "upgrade", "--feature", "metadata.version=30")
    with wire.Connection(first.port) as connection:
        for key in keys:
            value = "1" if key.default is None else key.kafka_default or ""
            errors[key.name] = alter(connection, BROKER, "1" if key.scope == "per_broker" else "", key.name, value)
    while_running = warnings_of(first)
    after_restart = warnings_of(start_broker())

    def observed(name):
        if "only per-listener" in (errors[name] or ""):
            return "per listener"
        if errors[name]:
            return "no" if "Cannot update these configs dynamically" in errors[name] else errors[name]
        if f"'{name}'" not in while_running:
            return "yes"
        return "no" if f"'{name}'" in after_restart else "next start"

    assert {key.name: observed(key.name) for key in keys} == {key.name: key.dynamic for key in keys}


def test_the_ranges_of_topic_settings_are_those_that_the_broker_enforces(broker):
    keys = [key for key in configuration_page.read_keys("topic").values() if key.needs_description and key.bounds]
    assert len(keys) > 15
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders")
        for key in keys:
            low, high = key.bounds
            values = (low - 1, low, high, high + 1)
            errors = [alter(connection, TOPIC, "orders", key.name, str(value), validate_only=True) for value in values]
            assert [error is None for error in errors] == [False, True, True, False], (key.name, errors)
    assert "| `segment.bytes` | int, 1 MiB to 2 GiB − 1 |" in configuration_page.PAGE.read_text()


@pytest.mark.parametrize(("resource_type", "name"), [(BROKER, "1"), (TOPIC, "t"), (GROUP, "g"), (CLIENT_METRICS, "m")])
def test_describe_configs_documents_every_key_in_plain_text(resource_type, name, start_broker):
    with wire.Connection(start_broker().port) as connection:
        wire.create_topic(connection, "t")
        resources = [{"resource_type": resource_type, "resource_name": name, "configuration_keys": None}]

        def texts(is_wanted):
            response = connection.call("DescribeConfigs", 4, resources=resources, include_documentation=is_wanted)
            return {entry["name"]: entry["documentation"] for entry in wire.only(response, "results")["configs"]}

        assert set(texts(False).values()) == {None}
        assert [key for key, text in texts(True).items() if not text or re.search(r"`|\]\(", text)] == []
