"""Which addresses a listener accepts and which host it advertises."""

import contextlib
import socket

import harness
import pytest
import wire


def has_ipv6():
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET6) as probe:
        probe.bind(("::1", 0))
        return True
    return False


needs_ipv6 = pytest.mark.skipif(not has_ipv6(), reason="the loopback interface has no IPv6 address")


@pytest.fixture
def listen(tmp_path):
    """listen(listeners, *settings): starts a broker and returns the port of its first listener."""
    with harness.Process(str(tmp_path / "broker.log")) as process:

        def start(listeners, *settings):
            overrides = [f"listeners={listeners}", "cordwood.inspector.listener=", *settings]
            command = [harness.binary(), "broker", *(f"--override={setting}" for setting in overrides)]
            return int(process.launch(command, r"ready in .*?://\S*?:(\d+),")[1])

        yield start


def advertised(host, port):
    """Returns the host and port that Metadata v0 reports to a client that connected to `host`."""
    with wire.Connection(port, host=host) as connection:
        broker = wire.only(connection.call("Metadata", 0), "brokers")
    return broker["host"], broker["port"]


def test_a_listener_with_a_name_advertises_the_name(listen):
    port = listen("PLAINTEXT://localhost:0")
    assert advertised("127.0.0.1", port) == ("localhost", port)


def test_an_empty_advertised_host_becomes_the_address_that_the_client_used(listen):
    port = listen("PLAINTEXT://127.0.0.1:0", "advertised.listeners=PLAINTEXT://:19092")
    assert advertised("127.0.0.1", port) == ("127.0.0.1", 19092)


@needs_ipv6
@pytest.mark.parametrize("wildcard", ["", "0.0.0.0", "[::]"])
def test_a_wildcard_accepts_both_families(wildcard, listen):
    port = listen(f"PLAINTEXT://{wildcard}:0")
    assert advertised("127.0.0.1", port) == ("127.0.0.1", port)
    assert advertised("::1", port) == ("::1", port)


@needs_ipv6
def test_an_ipv4_and_an_ipv6_wildcard_can_share_a_port(listen):
    port = harness.free_port()
    listen(
        f"FOUR://0.0.0.0:{port},SIX://[::]:{port}",
        "listener.security.protocol.map=FOUR:PLAINTEXT,SIX:PLAINTEXT",
        "advertised.listeners=FOUR://four:4,SIX://six:6",
    )
    assert advertised("127.0.0.1", port) == ("four", 4)
    assert advertised("::1", port) == ("six", 6)
