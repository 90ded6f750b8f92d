"""The inspector withholds the passwords, SCRAM keys and delegation tokens that the metadata log stores in clear."""

import json
import re
import shutil
import struct
import urllib.error
import urllib.request

import harness
import pytest
import wire

SEGMENT = "__cluster_metadata-0/00000000000000000000.log"
SECRET = b"hunter2hunter2"
HARMLESS = b"123456789"


def compact(data):
    return bytes([len(data) + 1]) + data


def metadata_record(record_id, fields):
    return None, bytes([1, record_id, 0]) + fields + b"\0"


def config_record(name, value, resource_type=4):
    return metadata_record(4, bytes([resource_type]) + compact(b"1") + compact(name) + compact(value))


SECRET_RECORDS = [
    config_record(b"listener.name.ext.ssl.keystore.password", SECRET),
    config_record(b"listener.name.ext.plain.sasl.jaas.config", SECRET),
    config_record(b"plugin.api.key", SECRET),
    config_record(b"plugin.api.key", SECRET, resource_type=32),
    metadata_record(11, compact(b"alice") + b"\1" + compact(SECRET) * 3 + struct.pack(">i", 4096)),
    metadata_record(10, compact(b"User:a") * 2 + b"\1" + struct.pack(">qqq", 1, 2, 3) + compact(SECRET)),
]


@pytest.fixture
def data(start_broker, tmp_path):
    """A stopped directory whose metadata log ends in one batch: a harmless setting, then the secret records."""
    assert start_broker().stop() == 0
    segment = tmp_path / "data" / SEGMENT
    base, last = list(wire.batches(segment.read_bytes()))[-1]
    (epoch,), (last_delta,) = struct.unpack_from(">i", last, 12), struct.unpack_from(">i", last, 23)
    records = [config_record(b"log.retention.ms", HARMLESS), *SECRET_RECORDS]
    with segment.open("ab") as file:
        file.write(wire.batch(records, base_offset=base + last_delta + 1, leader_epoch=epoch))
    return tmp_path / "data"


@pytest.fixture
def inspect(tmp_path):
    """inspect(path): runs `cordwood inspect` and returns its URL."""
    with harness.Process(str(tmp_path / "inspect.log")) as process:
        yield lambda path: process.launch(
            [harness.binary(), "inspect", str(path), "--port", "0"], r"shown at (http://\S+)/ ", 60
        ).group(1)


def get(url):
    try:
        with urllib.request.urlopen(url, timeout=60) as response:
            return response.read().decode()
    except urllib.error.HTTPError as error:
        return error.read().decode()


def all_views(url, segment, topic="__cluster_metadata"):
    """The responses of every view that shows records or bytes, with a batch request for each byte near a secret."""
    partition = f"{url}/api/v1/topics/{topic}/partitions/0"
    records = get(f"{partition}/records?offset=0&limit=200")
    views = [records, get(f"{url}/api/v1/about"), get(partition), get(f"{partition}/compaction/keys")]
    views += [get(f"{partition}/records/{row['offset']}/life") for row in json.loads(records)["rows"]]
    views += [get(f"{url}/api/v1/topics/{topic}/{scan}?limit=200") for scan in ("search", "follow")]
    content = segment.read_bytes()
    first_secret = content.index(SECRET)
    positions = [*range(first_secret - 61, first_secret + 1), *range(0, len(content), 40)]
    # With limit=1 the page of records ends before the secrets, but the hex dump covers the whole batch.
    views += [get(f"{partition}/segments/0/batches/{p}?limit={limit}") for p in positions for limit in (1, 200)]
    return "\n".join(views)


def assert_no_secret(text):
    assert SECRET[:7].decode() not in text
    assert SECRET[:7].hex() not in text


def assert_only_secrets_are_withheld(url, segment, topic="__cluster_metadata"):
    assert_no_secret(all_views(url, segment, topic))
    partition = f"{url}/api/v1/topics/{topic}/partitions/0"
    values = [row["value"] for row in json.loads(get(f"{partition}/records?offset=0&limit=200"))["rows"]]
    withheld = [json.loads(value["decoded"]) for value in values if value["withheld"]]
    assert [one["type"] for one in withheld] == 4 * ["ConfigRecord"] + [
        "UserScramCredentialRecord",
        "DelegationTokenRecord",
    ]
    assert withheld[0]["name"] == "listener.name.ext.ssl.keystore.password"
    assert any(HARMLESS.hex() in value["hex"] for value in values)
    # Not even the existence of a match may confirm a guess.
    search = f"{url}/api/v1/topics/{topic}/search?text="
    assert json.loads(get(search + SECRET.decode()))["rows"] == []
    assert len(json.loads(get(search + HARMLESS.decode()))["rows"]) == 1
    assert json.loads(get(f"{partition}/segments/0/batches/0"))["hex"]
    batch = json.loads(get(f"{partition}/segments/0/batches/{segment.read_bytes().index(SECRET)}"))
    assert batch["withheld"]
    assert [field["hex"] for field in batch["fields"] if field["name"] == "crc"] == [""]


def test_running_broker(data, start_broker):
    broker = start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0"})
    url = re.search(r"inspector at (http://[\d.:]+)", broker.output()).group(1)
    assert_only_secrets_are_withheld(url, data / SEGMENT)


def test_stopped_directory(data, inspect):
    assert_only_secrets_are_withheld(inspect(data), data / SEGMENT)


def test_copy_under_another_name(data, inspect, tmp_path):
    copy = shutil.copytree(data / "__cluster_metadata-0", tmp_path / "saved/copy-0")
    assert_only_secrets_are_withheld(inspect(copy), data / SEGMENT, topic="copy")


def test_part_that_recovery_cut_off(data, inspect):
    cut = data / "__cluster_metadata-0/damaged/cut-000001"
    cut.mkdir(parents=True)
    shutil.copy(data / SEGMENT, cut)
    assert_only_secrets_are_withheld(inspect(cut), data / SEGMENT)


@pytest.mark.parametrize("corruption", ["record type", "batch length"])
def test_corrupt_log(corruption, data, inspect):
    segment = data / SEGMENT
    content = bytearray(segment.read_bytes())
    batches = [batch for _, batch in wire.batches(bytes(content))]
    if corruption == "record type":
        content[content.index(SECRET_RECORDS[0][1]) + 1] = 99
    else:
        # The harmless batch before the secrets swallows them.
        start = len(content) - len(batches[-1]) - len(batches[-2])
        struct.pack_into(">i", content, start + 8, len(content) - start - 12)
    # The next segment keeps the corrupt one from being cut like a torn tail.
    segment.write_bytes(content)
    segment.with_name(f"{1000:020}.log").write_bytes(wire.batch([config_record(b"a", b"b")], base_offset=1000))
    (data / "recovery-point-offset-checkpoint").write_text("0\n1\n__cluster_metadata 0 1001\n")
    assert_no_secret(all_views(inspect(data), segment))
