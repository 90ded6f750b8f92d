"""The broker works on volumes that report a huge size or none, or that ignore the case of names."""

import urllib.request

import harness
import probes
import pytest
import wire
from broker_process import BrokerProcess

OWN_MOUNTS = ["unshare", "--map-root-user", "--mount"]
INVALID_TOPIC_EXCEPTION = 17


@pytest.mark.parametrize("mount", ["-t tmpfs -o size=9223372036854775808", "-t tmpfs -o size=0", "-t ramfs"])
def test_a_volume_with_a_huge_size_or_none_is_not_full(mount, tmp_path):
    (tmp_path / "data").mkdir()
    wrapper = [*OWN_MOUNTS, "sh", "-c", f'mount {mount} none "$0" && exec "$@"', str(tmp_path / "data")]
    harness.skip_if(probes.why_no_namespaces(*wrapper))
    flags = ["--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener=127.0.0.1:0"]
    with BrokerProcess(tmp_path, *flags, "--data-dir", "data", wrapper=wrapper) as broker:
        with wire.Connection(int(broker.ready["bootstrap_servers"].rpartition(":")[2])) as connection:
            wire.create_topic(connection, "t")
            batch = wire.batch([(b"k", bytes(100_000))])
            assert [wire.produce(connection, "t", 0, batch)[0] for _ in range(20)] == [0] * 20
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(broker.ready["inspector_url"] + "metrics") as page:
            sizes = [line for line in page.read().decode().splitlines() if "_bytes{" in line and "dir" in line]
        assert broker.stop() == 0
    assert [line for line in sizes if float(line.split()[-1]) < 0] == []
    assert "full" not in broker.output().replace(str(tmp_path), "")


def creation_results(connection, *names):
    response = connection.call("CreateTopics", 2, **wire.create_topics_request(names))
    return [(topic["error_code"], topic["error_message"]) for topic in response["topics"]]


def test_a_topic_cannot_take_the_directory_of_a_name_in_another_case(broker, tmp_path):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders")
        # The link stands in for a volume that ignores case.
        (tmp_path / "data/Orders-0").symlink_to("orders-0")
        [(code, message)] = creation_results(connection, "Orders")
        assert code == INVALID_TOPIC_EXCEPTION
        assert "collides with existing topic: orders" in message
        wire.create_topic(connection, "ORDERS")


def test_such_names_collide_within_one_request(broker, tmp_path):
    (tmp_path / "data/META.PROPERTIES").symlink_to("meta.properties")
    with wire.Connection(broker.port) as connection:
        codes = [code for code, _ in creation_results(connection, "mail", "Mail", "other")]
    assert codes == [0, INVALID_TOPIC_EXCEPTION, 0]
