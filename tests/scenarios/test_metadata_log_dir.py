"""metadata.log.dir outside log.dirs."""

import shutil

import harness
import pytest
import wire


def write(broker, topic, value):
    with wire.Connection(broker.port) as connection:
        assert wire.produce(connection, topic, 0, wire.batch([(b"k", value)]))[0] == 0


def read(broker, topic):
    with wire.Connection(broker.port) as connection:
        code, _, data = wire.fetch(connection, topic, 0, 0)
    assert code == 0
    return data


def subdirectories(directory):
    return sorted(path.name for path in directory.iterdir() if path.is_dir())


@pytest.fixture
def start(start_broker, tmp_path):
    """start(data="d", metadata="m"): a broker on these directories of tmp_path."""

    def start_on(data="d", metadata="m"):
        return start_broker(tmp_path / data, settings={"metadata.log.dir": f"{tmp_path}/{metadata}"})

    return start_on


@pytest.fixture
def stopped_with_a_record(start):
    broker = start()
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders", partitions=4)
    write(broker, "orders", b"first")
    assert broker.stop() == 0


@pytest.mark.parametrize("formatted", [False, True])
def test_partitions_stay_out_of_the_metadata_directory(formatted, cordwood, start, tmp_path):
    if formatted:
        (tmp_path / "server.properties").write_text(
            "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
            "log.dirs=d\nmetadata.log.dir=m\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n"
            "controller.quorum.bootstrap.servers=127.0.0.1:9093\n"
        )
        cordwood("storage", "format", "-c", "server.properties", "-t", "Q29yZHdvb2RUZXN0MDAwMQ", "--standalone")
    broker = start()
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders", partitions=4)
    write(broker, "orders", b"first")
    broker.kill()

    broker = start()
    assert b"first" in read(broker, "orders")
    assert broker.stop() == 0
    assert "adopt" not in broker.output()
    assert subdirectories(tmp_path / "m") == ["__cluster_metadata-0"]
    assert subdirectories(tmp_path / "d") == [f"orders-{i}" for i in range(4)]
    assert not (tmp_path / "m/.lock").exists()


def test_the_metadata_directory_is_locked(start):
    start()
    with pytest.raises(harness.TestFailure, match="/m is in use by another process"):
        start(data="other")


@pytest.mark.parametrize("spelling", ["d/", "d/../d", "link"])
def test_another_spelling_of_a_log_directory_is_that_directory(spelling, start, tmp_path):
    assert start(metadata="d").stop() == 0
    (tmp_path / "link").symlink_to("d")
    assert start(metadata=spelling).stop() == 0


@pytest.mark.usefixtures("stopped_with_a_record")
@pytest.mark.parametrize("missing", ["d", "m"])
def test_a_volume_that_is_not_mounted_stops_the_start(missing, start, tmp_path):
    (tmp_path / missing).rename(tmp_path / "volume")
    with pytest.raises(harness.TestFailure, match=r"meta\.properties.*mount"):
        start()
    shutil.rmtree(tmp_path / missing, ignore_errors=True)
    (tmp_path / "volume").rename(tmp_path / missing)
    assert b"first" in read(start(), "orders")


@pytest.mark.long
def test_kafka_and_cordwood_take_turns(start, tmp_path, wait_until):
    def kafka_reads(kafka, value):
        with wire.Connection(kafka.port) as connection:
            wait_until(lambda: value in wire.fetch(connection, "orders", 0, 0)[2], "Kafka to serve the record")

    with harness.Kafka(str(tmp_path), [str(tmp_path / "d")], {"metadata.log.dir": str(tmp_path / "m")}) as kafka:
        kafka.format().start()
        with wire.Connection(kafka.port) as connection:
            wire.create_topic(connection, "orders", configs={"retention.ms": "-1"})
            batch = wire.batch([(b"k", b"by kafka")])
            wait_until(lambda: wire.produce(connection, "orders", 0, batch)[0] == 0, "Kafka to lead")
        with pytest.raises(harness.TestFailure, match="/m is in use by another process"):
            start(data="other")
        kafka.stop()

        broker = start()
        assert b"by kafka" in read(broker, "orders")
        write(broker, "orders", b"by cordwood")
        assert broker.stop() == 0

        kafka_reads(kafka.start(), b"by cordwood")


def test_backup_knows_a_separate_metadata_directory(stopped_with_a_record, cordwood):
    assert "The broker was shut down cleanly" in cordwood("backup", "d,m", "whole").stdout
    assert "DIR,METADATA" in cordwood("backup", "d", "partial").stderr


def test_a_start_that_forgot_the_setting_does_not_make_its_metadata_log_the_recommended_one(
    stopped_with_a_record, start, start_broker, tmp_path
):
    forgetful = start_broker(tmp_path / "d")
    assert forgetful.stop() == 0 and "set metadata.log.dir" in forgetful.output()
    with pytest.raises(harness.TestFailure, match="has a metadata log too"):
        start()
    (tmp_path / "d/__cluster_metadata-0").rename(tmp_path / "moved-away")
    assert b"first" in read(start(), "orders")
