"""Budgets for the heap allocations and system calls of warm produce and fetch requests, on all broker threads.

`./dev scenario tests/costs -s -k NAME --stacks` shows where each of them comes from.
"""

import ctypes
import os

import harness
import pytest
from costs import measure
from security_keys import authority
from workloads import (
    RECORDS_IN_16_KB,
    TOPIC,
    expired_fetch,
    fetch,
    lagging_fetch,
    produce,
    transactional_fetch,
    woken_fetch,
)

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
TWO_LOOPS = {"num.network.threads": 2}
FILE_READS = {"pread64", "preadv2", "cachestat", "mmap", "mincore", "munmap"}
LARGE = {"records": RECORDS_IN_16_KB}

# A round's budget is its usual cost, which the tables below list, plus this headroom. All system calls count together.
SPARE_ALLOCATIONS, SPARE_SYSTEM_CALLS = 2, 1

REQUEST = {"epoll_wait": 1, "recvfrom": 1, "sendto": 1}
PRODUCE = REQUEST | {"pwrite64": 1}
# Batches that arrive together are written together.
GATHERED = REQUEST | {"pwritev": 1}
# Less than 16 KiB is copied into the response. More goes out with sendfile, between a header and a trailer.
# Before either, one read checks the header of the first batch.
SMALL_FETCH = REQUEST | {"pread64": 2}
LARGE_FETCH = REQUEST | {"pread64": 1, "sendfile": 1, "sendto": 2}
TLS_FETCH = REQUEST | {"pread64": 1, "preadv2": 1}
# One loop iteration each for the fetch, for the produce request, and for completing the fetch.
WOKEN = {"epoll_wait": 3, "recvfrom": 2, "pwrite64": 1, "pread64": 2, "sendto": 2}
EXPIRED = REQUEST | {"epoll_wait": 2}

# The producers are idempotent and use acks=all, as Java's does by default, unless a case says otherwise.
NOT_IDEMPOTENT = {"idempotent": False}


def in_openssl(records_read, records_written):
    """The allocations of OpenSSL 3.0 for one request over TLS 1.3. The broker's own code adds none.

    OpenSSL releases its buffers when they are empty, so that an idle connection does not hold them. Each attempt to
    read allocates the read buffer again, also the last attempt, which finds nothing. The other allocations are
    bookkeeping: one for each record that it reads, and three for each that it writes.
    """
    read_buffers, write_buffers = records_read + 1, 1
    return {"allocation": read_buffers + write_buffers + records_read + 3 * records_written}


# name -> (workload, its options, usual costs per round)
CASES = {
    "produce_one_record": (produce, {}, PRODUCE),
    "produce_16_kb": (produce, LARGE, PRODUCE),
    "produce_acks_0": (produce, NOT_IDEMPOTENT | {"acks": 0}, {"epoll_wait": 1, "recvfrom": 1, "pwrite64": 1}),
    "produce_not_idempotent": (produce, NOT_IDEMPOTENT, PRODUCE),
    "produce_transactional": (produce, {"transactional": True}, PRODUCE),
    "produce_gzip": (produce, LARGE | {"codec": "gzip"}, PRODUCE),
    "produce_snappy": (produce, LARGE | {"codec": "snappy"}, PRODUCE),
    "produce_lz4": (produce, LARGE | {"codec": "lz4"}, PRODUCE),
    "produce_zstd": (produce, LARGE | {"codec": "zstd"}, PRODUCE),
    "produce_100_partitions": (produce, {"partitions": 100}, PRODUCE | {"pwrite64": 100}),
    "produce_5_pipelined_not_idempotent": (produce, NOT_IDEMPOTENT | {"pipelined": 5}, GATHERED),
    # After a crash, a single node recognizes only a producer's last batch as a duplicate. So it acknowledges each
    # batch of an idempotent producer before it writes the next.
    "produce_5_pipelined": (produce, {"pipelined": 5}, {"epoll_wait": 5, "recvfrom": 1, "pwrite64": 5, "sendto": 5}),
    "produce_4_connections": (produce, {"connections": 4}, GATHERED | {"recvfrom": 4, "sendto": 4}),
    "produce_v3": (produce, {"version": 3}, PRODUCE),
    "produce_v12": (produce, {"version": 12}, PRODUCE),
    "produce_authorizer": (produce, {"settings": AUTHORIZER}, PRODUCE),
    "produce_tls": (produce, {"tls": True}, PRODUCE | in_openssl(1, 1)),
    "produce_tls_16_kb": (produce, LARGE | {"tls": True}, PRODUCE | in_openssl(2, 1)),
    "fetch_small": (fetch, {}, SMALL_FETCH),
    "fetch_large": (fetch, LARGE | {"batches": 4}, LARGE_FETCH),
    # Away from the end of the log, the broker reads batch headers to find where the response starts and ends.
    # It also asks the kernel whether sendfile would wait for the disk.
    "fetch_lagging": (lagging_fetch, {}, LARGE_FETCH | {"pread64": 0, "preadv2": 3, "cachestat": 1}),
    "fetch_session": (fetch, {"session": True}, SMALL_FETCH),
    "fetch_session_large": (fetch, LARGE | {"batches": 4, "session": True}, LARGE_FETCH),
    "fetch_session_10_partitions": (fetch, {"session": True, "partitions": 10}, SMALL_FETCH | {"pread64": 20}),
    "fetch_read_committed": (transactional_fetch, {"committed": True}, SMALL_FETCH),
    "fetch_read_committed_aborted": (transactional_fetch, {"committed": False}, SMALL_FETCH | {"preadv2": 1}),
    "fetch_v4": (fetch, {"version": 4}, SMALL_FETCH),
    "fetch_v12_session": (fetch, {"version": 12, "session": True}, SMALL_FETCH),
    "fetch_authorizer": (fetch, {"settings": AUTHORIZER}, SMALL_FETCH),
    "fetch_tls": (fetch, {"tls": True}, TLS_FETCH | in_openssl(1, 1)),
    "fetch_tls_large": (fetch, LARGE | {"batches": 4, "tls": True}, TLS_FETCH | in_openssl(1, 5)),
    "fetch_woken": (woken_fetch, {}, WOKEN),
    "fetch_woken_session": (woken_fetch, {"session": True}, WOKEN),
    # Their responses share one read of the records.
    "fetch_woken_3_consumers": (woken_fetch, {"consumers": 3}, WOKEN | {"recvfrom": 4, "pread64": 4, "sendto": 4}),
    # The write goes to the other loop's eventfd.
    "fetch_woken_from_other_loop": (woken_fetch, {"settings": TWO_LOOPS}, WOKEN | {"write": 1}),
    # Consumers move to their producer's loop. They then cost as much as on a broker with one loop.
    "fetch_woken_after_moves": (
        woken_fetch,
        {"settings": {"num.network.threads": 4}, "consumers": 3, "may_move": True},
        WOKEN | {"recvfrom": 4, "pread64": 4, "sendto": 4},
    ),
    "fetch_timeout": (expired_fetch, {}, EXPIRED),
    "fetch_timeout_session": (expired_fetch, {"session": True}, EXPIRED),
}


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    """The broker's key store settings, and a client context that trusts it."""
    ca = authority(tmp_path_factory.mktemp("keys"))
    return ca.server().key_store("PEM"), ca.client_context()


def can_probe_page_cache(folder):
    """Old kernels lack cachestat, and some file systems lack RWF_NOWAIT. The broker then makes other calls."""
    cachestat, whole_file, counts = 451, (ctypes.c_uint64 * 2)(), (ctypes.c_uint64 * 5)()
    with open(folder / "probe", "w+b", buffering=0) as file:
        file.write(b"x")
        try:
            os.preadv(file.fileno(), [bytearray(1)], 0, os.RWF_NOWAIT)
        except OSError:
            return False
        return ctypes.CDLL(None).syscall(cachestat, file.fileno(), whole_file, counts, 0) == 0 and counts[0] == 1


def without_file_reads(costs):
    return {name: count for name, count in costs.items() if name not in FILE_READS}


def totals(costs):
    """Returns the allocations and the system calls."""
    allocations = costs.get("allocation", 0)
    return allocations, sum(costs.values()) - allocations


def allow_reads_and_writes(broker):
    """The topic then has ACLs, so each request has to match one."""
    topic_resource, prefixed, allow, read, write, create = 2, 4, 3, 3, 4, 5
    resource = {"resource_type": topic_resource, "resource_name": TOPIC[:20], "resource_pattern_type": prefixed}
    entry = {"principal": "User:ANONYMOUS", "host": "*", "permission_type": allow}
    creations = [{**resource, **entry, "operation": operation} for operation in (read, write, create)]
    broker.connect().call("CreateAcls", 3, {"creations": creations})


@pytest.mark.parametrize("name", CASES)
def test_costs(name, start_traced, stack_depth, request, tmp_path):
    workload, options, usual = CASES[name]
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
    counted = costs.per_round()
    if "preadv2" in usual and not can_probe_page_cache(tmp_path):
        counted, usual = without_file_reads(counted), without_file_reads(usual)
    (allocations, calls), (usual_allocations, usual_calls) = totals(counted), totals(usual)
    advice = f"{costs.summary()}; to see the stacks, run: ./dev scenario tests/costs -s -k {name} --stacks"
    assert allocations <= usual_allocations + SPARE_ALLOCATIONS, advice
    assert 0 < calls <= usual_calls + SPARE_SYSTEM_CALLS, advice
