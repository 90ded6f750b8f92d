"""Cordwood and aiven_format.py read each other's segments, and a broker copes with a directory store that fails."""

import json
import shutil

import aiven_format
import harness
import pytest
import schema_wire
import tiered
from aiven_format import KeyPair, Segment

FILES = [".index", ".timeindex", ".snapshot", ".leader_epoch_checkpoint", ".txnindex"]
TRANSFORMATIONS = [
    pytest.param(False, False, id="plain", marks=pytest.mark.long),
    pytest.param(True, False, id="compressed", marks=pytest.mark.long),
    pytest.param(False, True, id="encrypted", marks=pytest.mark.long),
    pytest.param(True, True, id="both"),
]


@pytest.fixture(scope="module")
def pair():
    return KeyPair("first")


@pytest.fixture(scope="module")
def local_topic(tmp_path_factory):
    """A stopped node's folder and its topic, which has transactions and is not tiered yet."""
    folder = tmp_path_factory.mktemp("local")
    with tiered.single_node(folder).start() as broker:
        topic = tiered.Topic(broker).create({"remote.storage.enable": None})
        topic.fill_with_transactions()
    return folder, topic


def tier_a_copy(local_topic, folder, store=None):
    """Returns the topic on a running copy of the node, when all of it is only remote."""
    source, written = local_topic
    shutil.copytree(source / "data", folder / "data")
    topic = tiered.Topic(tiered.single_node(folder, store=store).start())
    topic.written, topic.uncommitted, topic.timestamps = written.written, written.uncommitted, written.timestamps
    topic.change({"remote.storage.enable": "true"})
    topic.wait_until_remote_only()
    return topic


@pytest.fixture(scope="module")
def tiered_topic(local_topic, tmp_path_factory):
    """A stopped node's folder, its topic in LocalTieredStorage's layout, and pairs of metadata and Segment."""
    folder = tmp_path_factory.mktemp("tiered")
    topic = tier_a_copy(local_topic, folder)
    segments = []
    logs = tiered.stored_files(folder / "archive", suffix=".log")
    for metadata, log in zip(tiered.remote_segments(topic.broker, topic.name), logs, strict=True):
        files = {name: log.with_suffix(suffix) for name, suffix in zip(aiven_format.INDEXES, FILES, strict=True)}
        indexes = {name: path.read_bytes() for name, path in files.items() if path.exists()}
        segments.append((metadata, Segment(log.read_bytes(), indexes)))
    topic.broker.stop()
    assert {"transaction" in segment.indexes for _, segment in segments} == {True, False}
    return folder, topic, segments


def main_path(metadata):
    segment_id = metadata["remote_log_segment_id"]
    partition = segment_id["topic_id_partition"]
    name = f"{metadata['start_offset']:020}-{tiered.uuid_text(segment_id['id'])}"
    return f"{partition['name']}-{tiered.uuid_text(partition['id'])}/{partition['partition']}/{name}"


def encryption(folder, *pairs):
    settings = {"encryption.enabled": "true", "encryption.key.pair.id": pairs[0].name}
    settings["encryption.key.pairs"] = ",".join(each.name for each in pairs)
    return settings | {key: path for each in pairs for key, path in each.save(folder).items()}


def tagged_fields(*fields):
    parts = [schema_wire.uvarint(tag) + schema_wire.uvarint(len(data)) + data for tag, data in enumerate(fields)]
    return schema_wire.uvarint(len(fields)) + b"".join(parts)


def compact(text):
    return schema_wire.uvarint(len(text) + 1) + text.encode()


def serve_converted(tiered_topic, folder, settings=None, **layout):
    """Rewrites the segments with aiven_format.py. Returns the topic on a node that reads them, and their stems."""
    source, topic, segments = tiered_topic
    shutil.copytree(source / "data", folder / "data")
    stems = [folder / "bucket" / main_path(metadata) for metadata, _ in segments]
    for stem, (_, segment) in zip(stems, segments, strict=True):
        aiven_format.write_segment(stem, segment, **layout)
    topic.broker = tiered.single_node(folder, store=tiered.aiven_store(folder / "bucket", settings)).start()
    return topic, stems


def test_the_stand_in_agrees_with_the_plugins_list_of_chunk_sizes():
    text, sizes = "KLUv/SAQgQAAAAAABAAEACsBAAAAAANPyw==", [262187, 262187, 262187, 217035]
    assert aiven_format.decode_sizes(text) == sizes
    assert aiven_format.encode_sizes(sizes) == text


@pytest.mark.parametrize(("compresses", "encrypts"), TRANSFORMATIONS)
def test_cordwood_writes_aivens_layout(local_topic, tiered_topic, pair, tmp_path, compresses, encrypts):
    settings = {
        "key.prefix": "site/one-",
        "compression.enabled": compresses,
        "custom.metadata.fields.include": "OBJECT_KEY,REMOTE_SIZE,OBJECT_PREFIX",
        **(encryption(tmp_path, pair) if encrypts else {}),
    }
    topic = tier_a_copy(local_topic, tmp_path, tiered.aiven_store(tmp_path / "bucket", settings))
    topic.assert_complete()
    uploaded = tiered.remote_segments(topic.broker, topic.name)
    assert len(tiered.stored_files(tmp_path / "bucket")) == 3 * len(uploaded)
    for metadata, (_, expected) in zip(uploaded, tiered_topic[2], strict=True):
        stem = tmp_path / f"bucket/site/one-{main_path(metadata)}"
        assert aiven_format.read_segment(stem, pair if encrypts else None) == expected
        manifest = aiven_format.read_manifest(stem)
        assert (manifest["compression"], manifest["chunkIndex"]["originalChunkSize"]) == (compresses, 1000)
        described = manifest["remoteLogSegmentMetadata"]
        assert described["endOffset"] == metadata["end_offset"]
        assert described["txnIdxEmpty"] == metadata["txn_index_empty"] == ("transaction" not in expected.indexes)
        size = sum(path.stat().st_size for path in stem.parent.glob(f"{stem.name}.*"))
        fields = schema_wire.varint(size), compact("site/one-"), compact(main_path(metadata))
        assert metadata["custom_metadata"] == tagged_fields(*fields)


@pytest.mark.parametrize(("compresses", "encrypts"), TRANSFORMATIONS)
def test_cordwood_reads_aivens_layout(tiered_topic, pair, tmp_path, compresses, encrypts):
    """The manifests decide, not the settings: those have another chunk size, no compression and a newer key pair."""
    settings = encryption(tmp_path, KeyPair("second"), pair)
    layout = {"chunk_size": 777, "compresses": compresses, "pair": pair if encrypts else None}
    topic, _ = serve_converted(tiered_topic, tmp_path, settings, **layout)
    topic.assert_complete()
    for offset, timestamp in list(topic.timestamps.items())[:10]:
        assert topic.offset(timestamp) == offset


def test_a_bad_object_fails_only_the_reads_of_its_segment(tiered_topic, pair, tmp_path):
    settings = encryption(tmp_path, pair)
    topic, stems = serve_converted(tiered_topic, tmp_path, settings, chunk_size=500, compresses=True, pair=pair)
    manifest = aiven_format.read_manifest(stems[0])
    manifest["chunkIndex"]["transformedChunks"] = aiven_format.encode_sizes([2**31 - 1] * 1000)
    stems[0].with_suffix(".rsm-manifest").write_text(json.dumps(manifest))
    with stems[1].with_suffix(".rsm-manifest").open("ab") as file:
        file.truncate(1 << 32)
    log = stems[2].with_suffix(".log")
    log.write_bytes(bytes(12) + log.read_bytes()[12:])
    stems[3].with_suffix(".log").unlink()
    causes = ["transformedChunks", "but the limit is", "authentication tag", "does not exist"]
    offsets = [metadata["start_offset"] for metadata, _ in tiered_topic[2]]

    def outcome(offset):
        result = topic.fetch(offset)
        return result["error_code"] not in tiered.RETRIABLE and (result["error_code"] or result["records"]) and result

    for offset, cause in zip(offsets, causes, strict=False):
        result = topic.wait_for(lambda offset=offset: outcome(offset), "a response")
        assert result["error_code"] not in (0, tiered.OFFSET_OUT_OF_RANGE) and not result["records"], cause
    assert topic.wait_for(lambda: outcome(offsets[4]), "a response")["records"] == tiered_topic[2][4][1].log
    assert causes[0] in topic.broker.output()


def test_a_vanished_archive_is_not_recreated_and_costs_no_record(tmp_path):
    archive, away = tmp_path / "my archive", tmp_path / "away"
    broker = tiered.single_node(tmp_path, store={"cordwood.remote.storage": archive.as_uri()}).start()
    topic = tiered.Topic(broker).create()
    topic.fill(1)
    topic.wait_until_remote_only()
    local_start = topic.offset(tiered.EARLIEST_LOCAL)
    archive.rename(away)
    topic.fill(1)
    topic.wait_for(lambda: "volume is mounted" in broker.output(), "a warning about the archive")
    assert not archive.exists()
    assert (topic.offset(tiered.EARLIEST), topic.offset(tiered.EARLIEST_LOCAL)) == (0, local_start)
    away.rename(archive)
    topic.wait_until_remote_only()
    topic.assert_complete()


@pytest.mark.parametrize("is_lost", [False, True])
def test_nothing_is_uploaded_to_a_store_that_lacks_the_earlier_segments(tmp_path, is_lost):
    with tiered.single_node(tmp_path).start() as broker:
        topic = tiered.Topic(broker).create()
        topic.fill(1)
        topic.wait_until_remote_only()
        local_start = topic.offset(tiered.EARLIEST_LOCAL)
    other = tmp_path / "other"
    with tiered.single_node(tmp_path, store=tiered.directory_store(other)).start() as topic.broker:
        topic.fill(1)
        topic.wait_for(lambda: "it may be the wrong store" in topic.broker.output(), "a warning about the store")
        assert not tiered.stored_files(other)
        if is_lost:
            topic.delete_records(local_start)
            topic.wait_until_remote_only()
    store = tiered.directory_store(other) if is_lost else None
    with tiered.single_node(tmp_path, store=store).start() as topic.broker:
        topic.wait_until_remote_only()
        topic.assert_complete()


def test_an_archive_cannot_pass_for_a_partition(start_broker, tmp_path):
    archive = tmp_path / "data/archive-1"
    with pytest.raises(harness.TestFailure, match="would look like a partition"):
        start_broker(settings={"cordwood.remote.storage": archive.as_uri()})
    assert not archive.exists()


@pytest.mark.long
def test_segments_of_many_pieces_are_copied_and_read_unchanged(tmp_path):
    """Only these are large enough for direct I/O."""
    broker = tiered.single_node(tmp_path).start()
    topic = tiered.Topic(broker).create({"internal.segment.bytes": 6 << 20})
    for _ in range(20):
        topic.append(count=7, size=100_003)
    topic.wait_until_remote_only()
    topic.assert_complete()
    stored = b"".join(path.read_bytes() for path in tiered.stored_files(tmp_path / "archive", suffix=".log"))
    assert stored == b"".join(batch.data for batch in topic.batches())
