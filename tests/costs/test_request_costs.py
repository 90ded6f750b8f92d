"""The exact number of heap allocations and system calls for warm produce and fetch requests, on all broker threads.

`pytest tests/costs -s -k NAME --stacks` shows where each of them comes from.
"""

import harness
import pytest
from costs import measure
from security_keys import authority
from workloads import RECORDS_IN_16_KB, TOPIC, expired_fetch, fetch, lagging_fetch, produce, woken_fetch

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
TWO_LOOPS = {"num.network.threads": 2}
LARGE = {"records": RECORDS_IN_16_KB}

# Costs per round. A name that is missing must not occur: above all "allocation".
REQUEST = {"epoll_wait": 1, "recvfrom": 1, "sendmsg": 1}
PRODUCE = REQUEST | {"pwrite64": 1}
FETCH = REQUEST

# name -> (workload, its options, costs per round)
CASES = {
    "produce_one_record": (produce, {}, PRODUCE),
    "produce_16_kb": (produce, LARGE, PRODUCE),
    "produce_acks_0": (produce, {"acks": 0}, PRODUCE),
    "produce_acks_all": (produce, {"acks": -1}, PRODUCE),
    "produce_idempotent": (produce, {"acks": -1, "idempotent": True}, PRODUCE),
    "produce_gzip": (produce, LARGE | {"codec": "gzip"}, PRODUCE),
    "produce_snappy": (produce, LARGE | {"codec": "snappy"}, PRODUCE),
    "produce_lz4": (produce, LARGE | {"codec": "lz4"}, PRODUCE),
    "produce_zstd": (produce, LARGE | {"codec": "zstd"}, PRODUCE),
    "produce_100_partitions": (produce, {"partitions": 100}, PRODUCE),
    "produce_5_pipelined": (produce, {"pipelined": 5}, PRODUCE),
    "produce_5_pipelined_idempotent": (produce, {"pipelined": 5, "acks": -1, "idempotent": True}, PRODUCE),
    "produce_4_connections": (produce, {"connections": 4}, PRODUCE),
    "produce_v3": (produce, {"version": 3}, PRODUCE),
    "produce_v12": (produce, {"version": 12}, PRODUCE),
    "produce_authorizer": (produce, {"settings": AUTHORIZER}, PRODUCE),
    "produce_tls": (produce, {"tls": True}, PRODUCE),
    "produce_tls_16_kb": (produce, LARGE | {"tls": True}, PRODUCE),
    "fetch_small": (fetch, {}, FETCH),
    "fetch_large": (fetch, LARGE | {"batches": 4}, FETCH),
    "fetch_lagging": (lagging_fetch, {}, FETCH),
    "fetch_session": (fetch, {"session": True}, FETCH),
    "fetch_session_large": (fetch, LARGE | {"batches": 4, "session": True}, FETCH),
    "fetch_session_10_partitions": (fetch, {"session": True, "partitions": 10}, FETCH),
    "fetch_read_committed": (fetch, {"read_committed": True}, FETCH),
    "fetch_v4": (fetch, {"version": 4}, FETCH),
    "fetch_v12_session": (fetch, {"version": 12, "session": True}, FETCH),
    "fetch_authorizer": (fetch, {"settings": AUTHORIZER}, FETCH),
    "fetch_tls": (fetch, {"tls": True}, FETCH),
    "fetch_tls_large": (fetch, LARGE | {"batches": 4, "tls": True}, FETCH),
    "fetch_woken": (woken_fetch, {}, FETCH),
    "fetch_woken_session": (woken_fetch, {"session": True}, FETCH),
    "fetch_woken_3_consumers": (woken_fetch, {"consumers": 3}, FETCH),
    "fetch_woken_from_other_loop": (woken_fetch, {"settings": TWO_LOOPS}, FETCH),
    "fetch_timeout": (expired_fetch, {}, FETCH),
    "fetch_timeout_session": (expired_fetch, {"session": True}, FETCH),
}


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    """The broker's key store settings, and a client context that trusts it."""
    ca = authority(tmp_path_factory.mktemp("keys"))
    return ca.server().key_store("PEM"), ca.client_context()


def allow_reads_and_writes(broker):
    """The topic then has ACLs, so each request has to match one."""
    topic_resource, prefixed, allow, read, write, create = 2, 4, 3, 3, 4, 5
    resource = {"resource_type": topic_resource, "resource_name": TOPIC[:20], "resource_pattern_type": prefixed}
    entry = {"principal": "User:ANONYMOUS", "host": "*", "permission_type": allow}
    creations = [{**resource, **entry, "operation": operation} for operation in (read, write, create)]
    broker.connect().call("CreateAcls", 3, {"creations": creations})


@pytest.mark.parametrize("name", CASES)
def test_costs(name, start_traced, stack_depth, request):
    workload, options, expected = CASES[name]
    options = dict(options)
    settings = options.pop("settings", {})
    if options.get("tls"):
        key_store, context = request.getfixturevalue("keys")
        port = harness.free_port()
        settings = key_store | {"listeners": f"PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:{port}"}
        options["tls"] = (port, context)
    broker = start_traced(settings)
    if settings is AUTHORIZER:
        allow_reads_and_writes(broker)

    costs = measure(broker, workload(broker, **options))

    print(f"\n{name}: {costs.summary()}")
    if stack_depth:
        print(costs.stacks(stack_depth))
    assert costs.per_round() == expected, f"to see the stacks, run: pytest tests/costs -s -k {name} --stacks"
