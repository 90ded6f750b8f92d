"""Requests for the APIs that ordinary clients rarely send. Kafka and Cordwood must give the same responses.

Each function returns a list of (request, response) without the values that a broker chooses at random.
"""

import uuid

import harness
import wire

SOFTWARE = {"client_software_name": "comparison", "client_software_version": "1.2"}
CLIENT_METRICS = 16
COORDINATOR_NOT_READY = {14, 15, 16}
ZERO_ID, OTHER_ID = uuid.UUID(int=0), uuid.UUID(int=7 << 64 | 7)


def connect(port):
    return wire.Connection(port)


def repeat_until(function, is_final):
    results = []
    harness.wait_until(lambda: results.append(function()) or is_final(results[-1]), lambda: f"more than {results[-1]}")
    return results[-1]


def api_versions(port):
    """Covers each version of ApiVersions. The order of the lists and the metadata offset are left out."""
    observed = []
    with connect(port) as connection:
        for version in range(6):
            response = connection.call("ApiVersions", version, SOFTWARE)
            response.pop("finalized_features_epoch", None)
            for name, key in (("api_keys", "api_key"), ("supported_features", "name"), ("finalized_features", "name")):
                response[name] = {entry[key]: entry for entry in response.get(name, [])}
            observed.append((version, response))
    return observed


def quorum_changes(port):
    """The broker must be node 1 and have a static quorum. None of these requests changes anything."""
    with connect(port) as connection:
        features = connection.call("ApiVersions", 4, SOFTWARE)["finalized_features"]
        assert "kraft.version" not in [feature["name"] for feature in features], "Kafka would contact the new voter"
        cluster_id = connection.call("DescribeCluster", 0, {})["cluster_id"]
        listener = {"name": "CONTROLLER", "host": "127.0.0.1", "port": port}
        voter = {"cluster_id": cluster_id, "voter_id": 2, "voter_directory_id": OTHER_ID}
        variants = [{}, {"cluster_id": None}, {"cluster_id": "other"}, {"voter_id": 1}, {"voter_id": -1}]
        variants.append({"voter_directory_id": ZERO_ID})
        requests = [("RemoveRaftVoter", 0, voter | variant) for variant in variants]
        variants += [{"listeners": []}, {"listeners": [listener | {"name": "OTHER"}]}]
        variants.append({"listeners": [listener | {"name": "controller"}]})
        voter |= {"timeout_ms": 60_000, "listeners": [listener]}
        requests += [("AddRaftVoter", version, voter | variant) for version in (0, 1) for variant in variants]
        requests += [("UnregisterBroker", 0, {"broker_id": node}) for node in (2, -1)]
        requests += [("UnregisterController", 0, {"controller_id": node}) for node in (1, 2, -1)]
        responses = [connection.call(*request) for request in requests]
    for response in responses:
        response["error_message"] = response["error_message"].replace(f":{port}", ":PORT")
    return [(api, response) for (api, _, _), response in zip(requests, responses, strict=True)]


def subscribe(connection, name, **settings):
    configs = [
        {"name": key.replace("_", "."), "config_operation": 0, "value": value} for key, value in settings.items()
    ]
    resources = [{"resource_type": CLIENT_METRICS, "resource_name": name, "configs": configs}]
    assert connection.call("IncrementalAlterConfigs", 1, {"resources": resources})["responses"][0]["error_code"] == 0


def telemetry(port):
    """All intervals are so long that no pause of the test changes a response."""
    observed = []
    with connect(port) as connection:

        def get(instance):
            return connection.call("GetTelemetrySubscriptions", 0, {"client_instance_id": instance})

        def push(instance, subscription, **fields):
            request = {"client_instance_id": instance, "subscription_id": subscription, "metrics": b""} | fields
            observed.append((("push", len(observed)), connection.call("PushTelemetry", 0, request)))

        def subscription_of(instance):
            observed.append((("get", instance), get(instance)))
            return observed[-1][1]["subscription_id"]

        # Cordwood remembers a client's software only while a subscription exists.
        subscribe(connection, "everybody", interval_ms="299000")
        connection.call("ApiVersions", 3, SOFTWARE)
        repeat_until(lambda: get(ZERO_ID), lambda response: response["push_interval_ms"] == 299_000)
        first, *others = (uuid.UUID(int=number << 64 | 3) for number in range(1, 12))
        before = subscription_of(first)
        subscription_of(first)
        subscribe(connection, "other", metrics="*", interval_ms="100", match="client_software_name=comp")
        subscribe(connection, "slow", metrics="slow.", interval_ms="3600000", match="client_source_address=127.*")
        subscribe(connection, "one", metrics="*", match="client_instance_id=A{10}s.*")
        match = r"client_software_name = comp\w+,client_software_version=1\.2"
        subscribe(connection, "named", metrics="b.,a.,org.apache.kafka.producer.", interval_ms="200000", match=match)
        repeat_until(lambda: get(ZERO_ID), lambda response: response["push_interval_ms"] == 200_000)
        push(first, before)
        push(first, subscription_of(first))
        faults = [{}, {"compression_type": 5}, {"metrics": bytes(1 << 20 | 1)}, {"terminating": True}]
        faults += [{"compression_type": codec, "metrics": b"not compressed"} for codec in range(5)] + [{}]
        for instance, fields in zip(others, faults, strict=True):
            subscription = subscription_of(instance)
            push(instance, subscription, **fields)
            push(instance, subscription)
            subscription_of(instance)
            push(instance, subscription, terminating=True)
            push(instance, subscription, terminating=True)
        for reserved in (0, 1, 2):
            push(uuid.UUID(int=reserved), 0)
    return observed


def state_batch(first, last, state, count):
    return {"first_offset": first, "last_offset": last, "delivery_state": state, "delivery_count": count}


def share_state_steps():
    """Yields (verb, the fields of a partition)."""
    look = [("ReadShareGroupStateSummary", {}), ("ReadShareGroupState", {"leader_epoch": 3})]
    write = {"state_epoch": 5, "leader_epoch": 3, "start_offset": 10, "delivery_complete_count": 2}
    yield from [*look, ("WriteShareGroupState", write), ("DeleteShareGroupState", {})]
    for fields in ({"state_epoch": -1}, {"state_epoch": 5, "start_offset": -1}, {"state_epoch": 4}):
        yield from [("InitializeShareGroupState", fields), *look]
    yield from (("ReadShareGroupState", {"leader_epoch": epoch}) for epoch in (-1, 2))
    for fields in (
        {"state_batches": [state_batch(20, 29, 2, 1), state_batch(5, 24, 0, 1), state_batch(30, 31, 2, 1)]},
        {"state_batches": [state_batch(22, 22, 0, 2), state_batch(12, 13, 4, 0)], "delivery_complete_count": 1},
        {"start_offset": 15, "delivery_complete_count": 0, "leader_epoch": 4, "state_epoch": 6},
        {"start_offset": -1, "delivery_complete_count": 9, "state_batches": [state_batch(0, 16, 3, 5)]},
        *({name: epoch} for name in ("leader_epoch", "state_epoch") for epoch in (-1, 2)),
    ):
        yield from [("WriteShareGroupState", write | fields), *look]
    yield from [("InitializeShareGroupState", {"state_epoch": 5, "start_offset": 7}), *look]
    yield from [("ReadShareGroupState", {"leader_epoch": 2}), ("DeleteShareGroupState", {}), *look]


def share_state(port):
    """The broker must be alone, and must not have __share_group_state yet."""
    observed = []
    apis = sorted({api for api, _ in share_state_steps()})
    with connect(port) as connection:
        topics = [{"name": "queue", "num_partitions": 2, "replication_factor": 1}]
        topic_id = connection.call("CreateTopics", 7, {"topics": topics, "timeout_ms": 60_000})["topics"][0]["topic_id"]

        def send(api, partitions, topic=topic_id, group="g"):
            version = int(api in ("WriteShareGroupState", "ReadShareGroupStateSummary"))
            request = {"group_id": group, "topics": [{"topic_id": topic, "partitions": partitions}]}
            return [result["partitions"] for result in connection.call(api, version, request)["results"]]

        def observe(api, partitions, **options):
            def is_loaded(results):
                return not any(entry["error_code"] in COORDINATOR_NOT_READY for result in results for entry in result)

            observed.append(((api, partitions), repeat_until(lambda: send(api, partitions, **options), is_loaded)))

        def find(key):
            response = connection.call("FindCoordinator", 6, {"key_type": 2, "coordinator_keys": [key]})
            return response["coordinators"][0]["error_code"]

        observed += [(api, send(api, [{}])) for api in apis]
        some_id = "A" * 21 + "Q"
        repeat_until(lambda: find(f"g:{some_id}:0"), lambda error: error == 0)
        keys = [f"{group}:{some_id}:0" for group in ("", " ", "a:b", ":")] + ["g", "g:x:0", f"g:{some_id}==:0"]
        keys += [f"g:{some_id}:{number}" for number in ("", "-1", "+1", "01", "1:", "2147483648", "1 ", "x")]
        observed += [(key, find(key)) for key in keys]
        repeat_until(lambda: send("ReadShareGroupStateSummary", [{}]), lambda results: not results[0][0]["error_code"])
        for api, fields in share_state_steps():
            observe(api, [fields])
        for api in apis:
            observe(api, [{"partition": index} for index in (2, 1, 1)])
            observe(api, [{"partition": -1}])
            observe(api, [])
            observe(api, [{}], group="")
            observe(api, [{}], topic=OTHER_ID)
    return observed


def assert_same(port, kafka_port, *observations):
    for observe in observations:
        for ours, theirs in zip(observe(port), observe(kafka_port), strict=True):
            assert ours == theirs, f"{observe.__name__}: {ours} differs from Kafka's {theirs}"
