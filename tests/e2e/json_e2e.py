#!/usr/bin/env python3
"""--json of commands whose tables need a broker: each line is an object, and what Kafka's tool mixes into its table is on stderr."""
import json

import harness
from harness import check, check_equal


def run(*words, stdin=None):
    """Exit code, the objects on stdout, stderr."""
    done = harness.cordwood(*words, input=stdin, check=False)
    return done.returncode, [json.loads(line) for line in done.stdout.splitlines()], done.stderr


def records(to, folder):
    """As kafka-console-consumer and kafka-dump-log tell them."""
    reader = ["--reader-property", "parse.key=true", "--reader-property", "parse.headers=true", "--reader-property", "null.marker=NULL"]
    code, _, err = run("console-producer", *to, "--topic", "records", *reader, stdin='h:1\tk\tä "b"\nNULL\tNULL\tNULL\n')
    check_equal(code, 0, f"console-producer: {err}")
    code, rows, err = run("console-consumer", *to, "--topic", "records", "--from-beginning", "--max-messages", "2", "--json")
    check_equal(code, 0, f"console-consumer: {err}")
    times = [row.pop("timestamp") for row in rows]
    common = {"topic": "records", "partition": 0, "timestampType": "CreateTime"}
    check_equal(rows, [{**common, "offset": 0, "headers": [{"key": "h", "value": "1"}], "key": "k", "value": 'ä "b"'},
                       {**common, "offset": 1, "headers": [], "key": None, "value": None}], "records")
    log = f"{folder}/data/records-0/00000000000000000000.log"
    code, rows, err = run("dump-log", "--files", log, "--print-data-log", "--json")
    check_equal((code, err), (0, ""), "dump-log")
    check_equal({(row["file"], row["type"]) for row in rows}, {(log, "batch"), (log, "record")}, "dump-log")
    check(all(row["isvalid"] for row in rows if row["type"] == "batch"), f"batches: {rows}")
    dumped = [row for row in rows if row["type"] == "record"]
    check_equal([(row["offset"], row["CreateTime"], row["headerKeys"], row["key"], row["payload"]) for row in dumped],
                [(0, times[0], ["h"], "k", 'ä "b"'), (1, times[1], [], None, None)], "records in the log")


def measurements(to):
    """The perf tests and kafka-e2e-latency."""
    load = [*to, "--topic", "load", "--json"]
    code, rows, err = run("e2e-latency", *load, "--num-records", "5", "--producer-acks", "1", "--record-size", "10")
    check_equal((code, [row["event"] for row in rows], rows[-1]["records"]), (0, ["progress", "summary"], 5), f"e2e-latency: {err}")
    check(0 < rows[-1]["p50LatencyMs"] <= rows[-1]["p999LatencyMs"] and "does not exist" in err, f"e2e-latency: {rows} {err}")
    producer = ["producer-perf-test", *load, "--throughput", "-1", "--print-metrics", "--num-records"]
    _, (summary, steady, metrics), err = run(*producer, "95", "--record-size", "10", "--warmup-records", "15", "--producer-props", "acks=1")
    check_equal((summary["records"], summary["bytes"], steady["records"]), (95, 950, 80), "producer-perf-test")
    check_equal(metrics["producer-metrics:record-send-total"], 95, "records sent")
    check("deprecated" in err, f"a remark: {err}")
    _, (summary, metrics), _ = run(*producer, "2", "--record-size", "2000000")
    check_equal((summary["avgLatencyMs"], metrics["producer-metrics:record-error-total"]), (None, 2), "nothing is sent")
    _, (summary, metrics), _ = run("consumer-perf-test", *load, "--messages", "100", "--print-metrics")
    check_equal((summary["records"], summary["bytes"]), (100, 1000), "consumer-perf-test")
    check_equal(metrics["consumer-fetch-manager-metrics:records-consumed-total"], 100, "records read")


def main():
    with harness.workspace("json") as folder, harness.Cordwood(folder, overrides={"group.initial.rebalance.delay.ms": "0"}) as broker:
        broker.start()
        to = ["--bootstrap-server", broker.address()]
        harness.tool("topics", *to, "--create", "--topic", "t", "--partitions", "2")
        _, (row,), _ = run("log-dirs", *to, "--describe", "--json")
        check_equal(len(row["brokers"][0]["logDirs"][0]["partitions"]), 2, "log-dirs")
        groups = ["consumer-groups", *to, "--json", "--group", "g"]
        code, rows, err = run(*groups, "--reset-offsets", "--topic", "t", "--to-earliest", "--execute")
        check_equal((code, err), (0, ""), "reset")
        check_equal(sorted(rows, key=lambda r: r["partition"]),
                    [{"groupId": "g", "topic": "t", "partition": p, "newOffset": 0} for p in (0, 1)], "reset")
        # A warning is no row.
        code, rows, err = run(*groups, "--reset-offsets", "--topic", "t:0", "--to-datetime", "2020-01-01T00:00:00.000", "--dry-run")
        check_equal((code, rows), (0, [{"groupId": "g", "topic": "t", "partition": 0, "newOffset": 0}]), "reset to a time")
        check("Warn: Partition 0 from topic t is empty" in err, f"reset to a time: {err}")
        code, rows, err = run(*groups, "--delete-offsets", "--topic", "t:0", "--topic", "t:7")
        check_equal(code, 0, "delete-offsets")
        check_equal(rows[0], {"topic": "t", "partition": 0, "status": "Successful"}, "delete-offsets")
        code, rows, err = run("consumer-groups", *to, "--json", "--delete", "--group", "g", "--group", "none")
        check_equal({row["groupId"]: row["status"].split(":")[0] for row in rows}, {"g": "Successful", "none": "Error"}, "delete")
        check("Error: Deletion of some consumer groups failed:" in err, f"delete: {err}")
        code, rows, err = run("configs", *to, "--describe", "--all", "--topic", "t", "--json")
        check_equal({"isSensitive", "name", "value", "source", "synonyms"}, set(rows[0][0]["configs"][0]), "fields of a setting")
        code, rows, err = run("features", *to, "feature-dependencies", "--json", "--feature", "eligible.leader.replicas.version=1", "--feature",
                              "transaction.version=2")
        check_equal(rows, [[{"name": "eligible.leader.replicas.version", "level": 1, "dependencies": {"metadata.version": 23}},
                            {"name": "transaction.version", "level": 2, "dependencies": {}}]], "feature-dependencies")
        records(to, folder)
        measurements(to)


if __name__ == "__main__":
    harness.run(main)
