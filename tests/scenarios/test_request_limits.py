"""A request costs at most what docs/reference/limits.md says. Each broker has one loop and 1 GiB of address space."""

import itertools
import re
import resource
import struct
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import harness
import live_files
import pytest
import wire
from bulk_requests import MARK, MARK_ID, MARK_INT, Many, with_unknown_tags
from schema_wire import MESSAGES, decode_response, encode_request, error_codes, varint

MIB = 1 << 20
REQUEST_TIMED_OUT = 7
MESSAGE_TOO_LARGE = 10
INVALID_REQUEST = 42
FETCH_SESSION_ID_NOT_FOUND = 70
INVALID_RECORD = 87

MAX_ENTRIES = {
    api: int(entries.replace(",", ""))
    for entries, apis in re.findall(
        r"^\| ([\d,]+) \| \S+ \| (.*) \|$", Path(harness.ROOT, "docs/reference/limits.md").read_text(), re.MULTILINE
    )
    for api in apis.split(", ")
}


class LimitedBroker:
    """A broker with the topic `t` of 10 partitions, and the group `g` with an offset for partition 0."""

    def __init__(self, broker):
        self.broker = broker
        assert resource.prlimit(broker.pid, resource.RLIMIT_AS)[0] == 1024 * MIB
        self.connection = wire.Connection(broker.port, 300)
        self.bystander = wire.Connection(broker.port, 300)
        self.call = self.connection.call
        self.topic_id = self.create_topic("t", 10)
        self.call("FindCoordinator", 0, {"key": "g"})
        self.commit("")
        self.call("FindCoordinator", 1, {"key": "t", "key_type": 1})

    def create_topic(self, name, partitions, configs=None):
        created = self.call("CreateTopics", 7, wire.create_topics_request([name], partitions, configs))
        assert not error_codes(created)
        return created["topics"][0]["topic_id"]

    def commit(self, metadata):
        topics = [{"name": "t", "partitions": [{"committed_metadata": metadata}]}]
        assert not error_codes(self.call("OffsetCommit", 8, {"group_id": "g", "topics": topics}))

    def exchange(self, request):
        """Returns the response to `request`. Another connection must be served before that response is read."""
        self.connection.send_raw(request)
        try:
            assert self.bystander.call("ApiVersions", 0, {})["api_keys"]
            return self.connection.receive_frame()
        except wire.Closed:
            pytest.fail(f"no response; the broker wrote:\n{self.broker.output()[-2000:]}")

    def assert_rejects(self, api, version, values, unknown_tags=0):
        request = encode_request(api, version, values)
        response = self.exchange(with_unknown_tags(request, unknown_tags) if unknown_tags else request)
        assert len(response) < 70_000, "a rejection repeats at most two names"
        decoded = decode_response(api, version, response)
        assert error_codes(decoded) == {INVALID_REQUEST}
        return decoded

    def cpu_seconds(self, thread=""):
        """Returns the CPU time of the threads whose name starts with `thread`."""

        def nanoseconds(task):
            is_named = (task / "comm").read_text().startswith(thread)
            return int((task / "schedstat").read_text().split()[0]) if is_named else 0

        return sum(live_files.each(f"/proc/{self.broker.pid}/task", "*", nanoseconds).values()) / 1e9

    def cost(self, request):
        """Returns the size of the response, and the least CPU time of two runs."""
        runs = []
        for _ in range(2):
            before = self.cpu_seconds()
            size = len(self.exchange(request))
            runs.append(self.cpu_seconds() - before)
        return size, min(runs)


@pytest.fixture
def start_limited(release_binary, start_broker, monkeypatch):
    command = harness.Cordwood.command
    monkeypatch.setattr(harness.Cordwood, "command", lambda self: ["prlimit", f"--as={1024 * MIB}", *command(self)])
    started = []

    def start(**settings):
        defaults = {"num.network.threads": 1, "offsets.topic.num.partitions": 1, "auto.create.topics.enable": "false"}
        defaults["transaction.state.log.num.partitions"] = 1
        started.append(LimitedBroker(start_broker(settings={**defaults, **settings})))
        return started[-1]

    yield start
    for limited in started:
        limited.connection.close()
        limited.bystander.close()


@pytest.fixture
def limited(start_limited):
    return start_limited()


# --- Every array of every API ---


def fields_of(structure, version):
    return [field for field in structure.fields if field.first <= version <= field.last and field.tag is None]


def array_paths(structure, version):
    """Yields each array of a request as the list of the fields that lead to it."""
    for field in fields_of(structure, version):
        if field.array:
            yield [field]
        if field.struct:
            yield from ([field, *path] for path in array_paths(field.struct, version))


class Filler:
    """Makes requests that refer to the topic and the group of a LimitedBroker wherever they can."""

    def __init__(self, limited, api, version, name=None):
        self.version = version
        self.body = MESSAGES["request", api].body
        self.name = name
        self.usual = {"acks": 1, "timeout_ms": 30_000, "session_timeout_ms": 30_000, "resource_type": 2}
        self.usual |= {"resource_types": 2, "client_software_name": "a", "client_software_version": "1"}
        self.usual |= {"member_id": "", "protocol_type": "consumer", "num_partitions": 1, "replication_factor": 1}
        if api.endswith("Acls"):  # Zero stands for UNKNOWN, which closes the connection.
            self.usual |= {"resource_type_filter": 2, "operation": 3, "permission_type": 3, "principal": "User:a"}
        if api not in ("Metadata", "DeleteTopics"):
            self.usual["topic_id"] = limited.topic_id

    def value(self, field, distinct):
        if field.name in self.usual and not (distinct and field.name in ("topic_id", "member_id")):
            return self.usual[field.name]
        if field.base == "string":
            return (self.name or ("g" if "group" in field.name else "t")) + (MARK if distinct else "")
        if field.base == "uuid":
            return MARK_ID if distinct and "topic_id" in self.usual else None
        if field.array and field.base in ("int8", "int16"):
            return 0
        is_partition = field.name in ("index", "partition", "partition_index")
        if field.base in ("int32", "int64") and (field.array or is_partition):
            return MARK_INT if distinct else 0
        return None

    def structure(self, structure, distinct=False):
        plain = [field for field in fields_of(structure, self.version) if not field.array]
        values = {f.name: self.value(f, distinct) for f in plain if not f.nullable or f.name == "name"}
        return {name: value for name, value in values.items() if value is not None}

    def request(self, path, entries, distinct=False):
        """Returns a request with `entries` entries in all, as many as possible of them in the last array of `path`."""
        request = parent = self.structure(self.body)
        for field in path[:-1]:
            child = self.structure(field.struct)
            parent[field.name] = [child] if field.array else child
            parent = child
        last = path[-1]
        entry = self.structure(last.struct, distinct) if last.struct else self.value(last, distinct)
        parent[last.name] = Many(entry, entries - sum(field.array for field in path) + 1, distinct)
        return request


def versions_of(api):
    request = MESSAGES["request", api]
    return range(request.first, request.last + 1)


def paths_of(api, version):
    return list(array_paths(MESSAGES["request", api].body, version))


def cases_at_the_limit():
    """Yields (api, version, path, distinct). An everyday run has two cases for the newest version of each API."""
    for api in MAX_ENTRIES:
        for version in versions_of(api):
            paths = paths_of(api, version)
            for path, distinct in itertools.product(paths, (False, True)):
                everyday = version == versions_of(api)[-1] and path is (paths[0] if distinct else max(paths, key=len))
                name = "-".join(
                    [api, str(version), *(field.name for field in path), "distinct" if distinct else "same"]
                )
                yield pytest.param(api, version, path, distinct, id=name, marks=() if everyday else pytest.mark.long)


def test_every_served_api_has_a_documented_limit(start_limited):
    limited = start_limited(**{"cordwood.client.metrics.log": "true"})
    served = {entry["api_key"] for entry in limited.call("ApiVersions", 0, {})["api_keys"]}
    assert served == {MESSAGES["request", api].number for api in MAX_ENTRIES}


@pytest.mark.parametrize("versions", ["oldest and newest", pytest.param("all", marks=pytest.mark.long)])
def test_every_api_rejects_one_entry_too_many(limited, versions):
    for api, limit in MAX_ENTRIES.items():
        served = versions_of(api)
        for version in served if versions == "all" else sorted({served[0], served[-1]}):
            for path in paths_of(api, version):
                print(api, version, [field.name for field in path])
                limited.assert_rejects(api, version, Filler(limited, api, version).request(path, limit + 1))
        # A SaslHandshake request has neither arrays nor tagged fields.
        if not paths_of(api, version) and api != "SaslHandshake":
            limited.assert_rejects(api, version, {}, unknown_tags=limit + 1)


def test_the_longest_arrays_of_the_protocol_are_rejected(limited):
    for api in MAX_ENTRIES:
        version = versions_of(api)[-1]
        for path in paths_of(api, version):
            print(api, [field.name for field in path])
            limited.assert_rejects(api, version, Filler(limited, api, version).request(path, 1_000_000))


def test_a_long_name_counts_for_each_entry_below_it(limited):
    for api, version in [("Fetch", 12), ("ListOffsets", 1), ("ElectLeaders", 2), ("AlterReplicaLogDirs", 2)]:
        path = max(paths_of(api, version), key=len)
        limited.assert_rejects(api, version, Filler(limited, api, version, "n" * 32_767).request(path, 100_000))


def request_at_the_limit(limited, api, version, path, distinct):
    """Distinct entries also get names that come close to the limit on text."""
    structures = [MESSAGES["request", api].body] + [field.struct for field in path if field.struct]
    strings = sum(field.base == "string" for structure in structures for field in fields_of(structure, version))
    long_name = "n" * min(32 * MIB // MAX_ENTRIES[api] // max(strings, 1) - 10, 32_000)
    filler = Filler(limited, api, version, long_name if distinct else None)
    return encode_request(api, version, filler.request(path, MAX_ENTRIES[api], distinct))


@pytest.mark.parametrize(("api", "version", "path", "distinct"), list(cases_at_the_limit()))
def test_a_request_at_the_limit_is_served(limited, api, version, path, distinct):
    assert len(limited.exchange(request_at_the_limit(limited, api, version, path, distinct))) <= 100 * MIB
    assert not re.search("rejected because (it has|its names)", limited.broker.output())


@pytest.mark.long
def test_large_requests_of_several_connections_take_turns(limited):
    request = request_at_the_limit(limited, "CreateTopics", 7, paths_of("CreateTopics", 7)[0], distinct=True)

    def call(_):
        with wire.Connection(limited.broker.port, 300) as connection:
            connection.send_raw(request)
            return len(connection.receive_frame())

    with ThreadPoolExecutor(4) as pool:
        assert min(pool.map(call, range(4))) > len(request)


@pytest.mark.parametrize("api", [api for api, limit in MAX_ENTRIES.items() if limit > 100])
def test_ten_times_the_entries_cost_about_ten_times_as_much(limited, api):
    version = versions_of(api)[-1]
    filler = Filler(limited, api, version)
    for path in paths_of(api, version):
        for distinct in (False, True):
            print([field.name for field in path], distinct)
            usual_size, usual_cpu = limited.cost(encode_request(api, version, filler.request(path, 2_000, distinct)))
            size, cpu = limited.cost(encode_request(api, version, filler.request(path, 20_000, distinct)))
            assert size <= 15 * usual_size  # An error message may differ between the two.
            # A quadratic loop costs a hundred times as much. Caches and page faults add to a linear one.
            assert cpu <= 35 * usual_cpu + 0.02


def test_values_count_as_text(limited):
    join = {"group_id": "large", "session_timeout_ms": 600_000, "protocol_type": "other"}
    limited.assert_rejects("JoinGroup", 3, {**join, "protocols": [{"name": "p", "metadata": bytes(32 * MIB)}]})
    joined = limited.call("JoinGroup", 3, {**join, "protocols": [{"name": "p", "metadata": bytes(31 * MIB)}]})
    assert len(joined["members"][0]["metadata"]) == 31 * MIB


# --- Small requests with large responses ---


def test_describing_one_broker_many_times_is_rejected(limited):
    resources = Many({"resource_type": 4, "resource_name": "1", "configuration_keys": None}, 20_000)
    rejected = limited.assert_rejects("DescribeConfigs", 4, {"resources": resources, "include_synonyms": True})
    assert rejected["results"][0]["resource_name"] == "1"
    assert "its response would be larger than 100 MiB" in rejected["results"][0]["error_message"]


def test_ten_thousand_topics_are_described_off_the_event_loop(limited):
    topic = {"resource_type": 2, "resource_name": "t", "configuration_keys": None}
    one = limited.exchange(encode_request("DescribeConfigs", 3, {"resources": [topic], "include_synonyms": True}))
    response = limited.exchange(
        encode_request("DescribeConfigs", 3, {"resources": Many(topic, 10_000), "include_synonyms": True})
    )
    assert response == one[:8] + struct.pack(">i", 10_000) + one[12:] * 10_000
    assert limited.cpu_seconds("net-") < limited.cpu_seconds("request-worker")


def test_fetching_one_large_offset_many_times_is_rejected(limited):
    limited.commit("m" * 4096)
    topics = [{"name": "t", "partition_indexes": Many(0, 249_000)}]
    limited.assert_rejects("OffsetFetch", 7, {"group_id": "g", "topics": topics})
    limited.assert_rejects("OffsetFetch", 9, {"groups": [{"group_id": "g", "topics": topics}]})
    limited.assert_rejects("OffsetFetch", 9, {"groups": Many({"group_id": "g", "topics": None}, 249_000)})


def test_describing_one_large_group_many_times_is_rejected(limited):
    join = {"group_id": "large", "session_timeout_ms": 600_000, "protocol_type": "other"}
    joined = limited.call("JoinGroup", 3, {**join, "protocols": [{"name": "p", "metadata": bytes(500_000)}]})
    assert not error_codes(
        limited.call("SyncGroup", 2, {"group_id": "large", "generation_id": 1, "member_id": joined["member_id"]})
    )
    assert len(limited.exchange(encode_request("DescribeGroups", 5, {"groups": Many("large", 10)}))) > 5_000_000
    limited.assert_rejects("DescribeGroups", 5, {"groups": Many("large", 10_000)})


def test_describing_the_producers_of_one_partition_many_times_is_rejected(limited):
    for producer in range(200):
        batch = wire.batch([(b"k", b"v")], producer_id=producer, producer_epoch=0, base_sequence=0)
        assert produce(limited, "t", [batch])[0]["error_code"] == 0
    limited.assert_rejects("DescribeProducers", 0, {"topics": [{"name": "t", "partition_indexes": Many(0, 249_000)}]})


def test_one_metadata_request_creates_a_limited_number_of_topics(start_limited):
    limited = start_limited(**{"auto.create.topics.enable": "true"})
    limited.exchange(encode_request("Metadata", 12, {"topics": Many({"name": MARK}, 100_000, distinct=True)}))
    limited.create_topic("last", 1)  # The controller takes its work in order.
    assert len(limited.call("Metadata", 1, {"topics": None})["topics"]) == 1_000 + 4


# --- Produce ---


def produce(limited, topic, batches):
    partitions = [{"index": index, "records": batch} for index, batch in enumerate(batches)]
    request = {"acks": 1, "topic_data": [{"name": topic, "partition_data": partitions}]}
    return decode_response("Produce", 9, limited.exchange(encode_request("Produce", 9, request)))["responses"][0][
        "partition_responses"
    ]


def zstd_batch_of_zeros(mib, **producer):
    """Returns a batch of a few KiB with one record, whose value is `mib` MiB of zeros."""
    value_size, block_size = mib * MIB, 128 * 1024
    fields = b"\0\0\0" + varint(-1) + varint(value_size)
    head = varint(len(fields) + value_size + 1) + fields

    def block(kind, size, content, last=0):
        return (size << 3 | kind << 1 | last).to_bytes(3, "little") + content

    blocks = block(0, len(head), head) + block(1, block_size, b"\0") * (value_size // block_size)
    payload = b"\x28\xb5\x2f\xfd\0\x38" + blocks + block(0, 1, b"\0", last=1)
    return wire.batch([1], payload=payload, attributes=4, **producer)


def test_a_produce_request_decompresses_a_limited_amount_off_the_event_loop(limited):
    batches = [zstd_batch_of_zeros(200)] * 9 + [wire.batch([(b"k", b"uncompressed")])]
    codes = [partition["error_code"] for partition in produce(limited, "t", batches)]
    assert codes == [0, 0] + [REQUEST_TIMED_OUT] * 7 + [0]
    assert limited.cpu_seconds("net-") < limited.cpu_seconds("request-worker")
    with wire.Connection(limited.broker.port) as connection:
        assert [wire.list_offset(connection, "t", index, -1)[2] for index in range(10)] == [1, 1] + [0] * 7 + [1]


def test_a_batch_that_decompresses_after_the_limit_is_not_overtaken(limited):
    producer = {"producer_id": 1, "producer_epoch": 0}
    batches = [zstd_batch_of_zeros(130, base_sequence=0, **producer)] * 3
    partitions = [{"index": index, "records": batch} for index, batch in enumerate(batches)]
    first = {"acks": -1, "timeout_ms": 30_000, "topic_data": [{"name": "t", "partition_data": partitions}]}
    second = wire.produce_request("t", 2, wire.batch([(b"k", b"v")], base_sequence=1, **producer), acks=-1)
    limited.connection.send("Produce", 9, first, second)
    results = limited.connection.receive()["responses"][0]["partition_responses"]
    assert [partition["error_code"] for partition in results] == [0, 0, REQUEST_TIMED_OUT]
    assert limited.connection.receive()["responses"][0]["partition_responses"][0]["error_code"] == REQUEST_TIMED_OUT
    assert wire.produce(limited.bystander, "t", 2, batches[2], acks=-1) == (0, 0)


def test_a_batch_that_decompresses_beyond_the_limit_is_rejected(limited):
    assert produce(limited, "t", [zstd_batch_of_zeros(1500)])[0]["error_code"] == INVALID_RECORD


def test_the_largest_batch_can_be_searched_by_timestamp(limited):
    assert produce(limited, "t", [zstd_batch_of_zeros(255)])[0]["error_code"] == 0
    found = limited.call("ListOffsets", 7, {"topics": [{"name": "t", "partitions": [{"timestamp": 0}]}]})
    assert found["topics"][0]["partitions"][0]["offset"] == 0


def test_recompression_is_limited(limited):
    limited.create_topic("lz4", 2, {"compression.type": "lz4"})
    results = produce(limited, "lz4", [zstd_batch_of_zeros(60), zstd_batch_of_zeros(250)])
    assert [partition["error_code"] for partition in results] == [0, MESSAGE_TOO_LARGE]


def test_address_space_of_one_large_request_is_available_to_the_next(limited):
    for api, version in [("CreateTopics", 7), ("Fetch", 12), ("DescribeGroups", 6)]:
        limited.exchange(request_at_the_limit(limited, api, version, paths_of(api, version)[0], distinct=True))
        assert produce(limited, "t", [zstd_batch_of_zeros(250)])[0]["error_code"] == 0


def test_a_record_with_millions_of_headers_is_rejected(limited):
    headers = 25_000_000
    record = b"\0\0\0\1\1" + varint(headers) + b"\0\1" * headers
    batch = wire.batch([1], payload=zlib.compress(varint(len(record)) + record, 1, wbits=31), attributes=1)
    assert produce(limited, "t", [batch])[0]["error_code"] == INVALID_RECORD


def test_a_produce_response_lists_a_limited_number_of_invalid_records(limited):
    limited.create_topic("compacted", 2, {"cleanup.policy": "compact"})
    count = 10_000_000
    batch = wire.batch([], count=count, payload=zlib.compress(wire.record(0, None, None) * count, 1, 31), attributes=1)
    first, second = produce(limited, "compacted", [batch, batch])
    assert (first["error_code"], len(first["record_errors"])) == (INVALID_RECORD, 10_000)
    assert f"{count} record errors in total" in first["error_message"]
    assert (second["error_code"], second["record_errors"]) == (INVALID_RECORD, [])


def test_an_oversized_produce_request_without_acks_closes_its_connection(limited):
    topics = [{"name": "t", "partition_data": Many({}, MAX_ENTRIES["Produce"])}]
    limited.connection.send("Produce", 9, {"acks": 0, "topic_data": topics})
    assert limited.connection.is_closed()
    assert "The Produce request was rejected" in limited.broker.output()


# --- Fetch sessions ---


@pytest.fixture
def unbudgeted(start_limited):
    """Only the fixed limits of sessions apply. test_memory_budget.py covers the lower ones of a small budget."""
    return start_limited(**{"cordwood.max.memory.bytes": 11 * 1024 * MIB})


def fetch_in_session(limited, topic, partitions, session_id=0, epoch=0):
    """Returns the error code and the session id of the response."""
    topics = [{"topic": topic, "partitions": Many({"partition": MARK_INT}, partitions, distinct=True)}]
    request = {"session_id": session_id, "session_epoch": epoch, "topics": topics}
    return struct.unpack_from(">hi", limited.exchange(encode_request("Fetch", 11, request)), 8)


def test_a_fetch_session_cannot_outgrow_a_request(unbudgeted):
    _, session = fetch_in_session(unbudgeted, "a", 130_000)
    assert fetch_in_session(unbudgeted, "b", 120_000, session, 1) == (0, session)
    assert fetch_in_session(unbudgeted, "c", 1, session, 2) == (FETCH_SESSION_ID_NOT_FOUND, 0)


def test_fetch_sessions_share_a_memory_limit(unbudgeted):
    sessions = [fetch_in_session(unbudgeted, "n" * 30_000, 1_000) for _ in range(20)]
    assert [code for code, _ in sessions] == [0] * 20
    assert sum(session != 0 for _, session in sessions) == 2
