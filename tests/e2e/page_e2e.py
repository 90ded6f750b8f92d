#!/usr/bin/env python3
"""The inspector's page in a real Chromium, by the scripts of web/e2e: every view, on an empty broker, on one that the flights are written to, on a directory
that Apache Kafka wrote, and on a damaged one; every action of the page; every demo; records meant to break it; a segment of 100,000 batches;
directories that grow, hold 50 GiB, or 10,000 partitions. The scripts fail on errors of the page, on what axe finds, and on wrong numbers.
With CORDWOOD_LONG=1 they also fail on tasks that take more than 100 ms of processor time. Run it through tests/with_clients.sh.

  page_e2e.py                 all of them
  page_e2e.py SCRIPT...       these only: `page_e2e.py partition zoom`
  page_e2e.py shots DIR       pictures of each view instead, for `./dev shots`
"""
import contextlib
import json
import os
import re
import shutil
import struct
import subprocess
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import coordinator_scene
import decoding_scene
import group_types_scene
import harness
import probes
import tiered_scene
import wire
from harness import check, check_equal, tool

sys.path.insert(0, os.path.join(harness.ROOT, "bench"))
import inspector as bench  # noqa: E402

WEB = os.path.join(harness.ROOT, "web")
GOLDEN = os.path.join(harness.ROOT, "tests/golden/kafka-4.4.0")
# What each script looks at. The demos are the same everywhere.
ON_BROKER = ["shell", "partition", "live", "actions"]
ON_EMPTY = ["admin", "search", "demos", "playground"]
ON_HOSTILE = ["hostile"]
ON_GROWING = ["live"]
ON_GOLDEN = ["partition", "search", "shell"] if harness.LONG else ["partition", "search"]
ON_DAMAGED = ["partition", "shell"]
ON_BIG = ["zoom"]
# These scripts run in full on the broker. Without CORDWOOD_LONG=1, only the runs that depend on the data are repeated on a directory.
EVERYDAY_RUNS = {} if harness.LONG else {
    ("golden", "partition"): "^(overview|records|look-?up)$",
    ("damaged", "partition"): "^(tabs light|overview|segment map|batch)$",
    ("damaged", "shell"): "^(topics?|groups|about) light$",
}
BIG_BATCHES = 100_000
FLIGHTS_A_SECOND = 500


def node(script, address, *words, runs=""):
    done = subprocess.run(["node", os.path.join("e2e", f"{script}.mjs"), address, *words], cwd=WEB, capture_output=True, text=True,
                          timeout=900, check=False, env={**os.environ, "RUNS": runs, "CHROMIUM": probes.browser()})
    check_equal(done.returncode, 0, f"{script} {' '.join(words)}:\n{done.stdout[-6000:]}\n{done.stderr[-3000:]}")
    return done.stdout.strip().splitlines()[-1] if done.stdout.strip() else ""


def look(scripts, address, what, chosen):
    for script in scripts:
        if not chosen or script in chosen:
            print(f"{what}: {node(script, address, runs=EVERYDAY_RUNS.get((what, script), ''))}", flush=True)


def fill_playground(address):
    server = ["--bootstrap-server", address]
    tool("topics", *server, "--create", "--topic", "playground", "--partitions", "2")
    tool("console-producer", *server, "--topic", "playground", "--reader-property", "parse.key=true",
        stdin="".join(f"key-{i}\tvalue {i}\n" for i in range(60)))
    tool("console-consumer", *server, "--topic", "playground", "--group", "resting", "--from-beginning", "--max-messages", "60")


HOSTILE = [
    b'<img src=x onerror="broken=1"><script>broken=1</script>', b"\"><svg onload=broken=1>", b"javascript:broken=1",
    b'{@html "<b>bold</b>"} {{broken=1}} ${broken=1}', b"</pre></li></ul></main><h1>another page</h1>",
    "\u202eRTL override \u2066isolate without its end".encode(), b"nul \0 bell \x07 escape \x1b[31m backspace \x08",
    b"\xff\xfe no UTF-8 \xc3\x28", b"\xed\xa0\x80 a lone surrogate", b'{"lone":"\\ud800","number":123456789012345678901234567890}',
    b"[" * 5000, b'{"__proto__":{"broken":1}}', "a\u0300".encode() * 3000, b"x" * 900_000, b"<b>" * 300_000, b"",
]


def fill_hostile(address):
    """Records, and a group, meant to break the page."""
    server = ["--bootstrap-server", address]
    tool("topics", *server, "--create", "--topic", "hostile", "--config", "retention.ms=-1")
    # Not by console-producer: what is no UTF-8 would be made such.
    with wire.Connection(int(address.rsplit(":", 1)[1])) as c:
        for value in HOSTILE:
            code, _ = wire.produce(c, "hostile", 0, wire.batch([(value[:200], value)]))
            check_equal(code, 0, f"produce {value[:40]!r}")
    tool("console-consumer", *server, "--topic", "hostile", "--group", "<img src=x onerror=broken=1>", "--from-beginning", "--max-messages", "5")


def inspector_address(broker):
    return f"http://127.0.0.1:{broker.inspector_port()}"


def golden_copy(folder, name, case="transactions"):
    target = os.path.join(folder, name)
    shutil.copytree(os.path.join(GOLDEN, case, "data"), target)
    for at, _, names in os.walk(target):
        os.chmod(at, 0o755)
        for each in names:
            os.chmod(os.path.join(at, each), 0o644)
    return target


def logs_of(directory):
    found = sorted(os.path.join(at, name) for at, _, names in os.walk(directory) for name in names
                   if name.endswith(".log") and not os.path.basename(at).startswith("__") and os.path.getsize(os.path.join(at, name)) > 200)
    check(found, f"{directory} has no log")
    return found


def damaged_copy(folder):
    target = golden_copy(folder, "damaged")
    for path in logs_of(target):
        with open(path, "r+b") as f:
            f.seek(os.path.getsize(path) // 2)
            f.write(b"\xff" * 40)
    return target


def big_copy(folder):
    """One segment of 100,000 batches: one batch of Kafka's again and again. Its base offset lies outside the checksum."""
    target = golden_copy(folder, "big")
    path = logs_of(target)[0]
    with open(path, "rb") as f:
        length, = struct.unpack(">i", f.read(12)[8:])
        f.seek(0)
        batch = bytearray(f.read(12 + length))
    records, = struct.unpack(">i", batch[57:61])
    meta = os.path.join(os.path.dirname(path), "partition.metadata")
    os.mkdir(os.path.join(target, "big-0"))
    if os.path.exists(meta):
        with open(meta, encoding="ascii") as f:
            text = re.sub(r"topic_id: \S+", "topic_id: Q29yZHdvb2RCaWdUb3BpYw", f.read())
        with open(os.path.join(target, "big-0", "partition.metadata"), "w", encoding="ascii") as f:
            f.write(text)
    with open(os.path.join(target, "big-0", f"{0:020d}.log"), "wb") as f:
        for number in range(BIG_BATCHES):
            batch[0:8] = struct.pack(">q", number * records)
            f.write(batch)
    return target


def huge_directory(folder):
    """`large-0`, of 50 GiB that are nearly all holes, its first batch damaged; and `long-0`, of more segments than one answer holds."""
    target = os.path.join(folder, "huge")
    for name, segments, size, batch_size in [("large-0", 50, bench.GIB, 1 << 20), ("long-0", 2100, 200, 100)]:
        os.makedirs(os.path.join(target, name))
        offset = 0
        for _ in range(segments):
            offset = bench.write_segment(os.path.join(target, name), offset, size, batch_size, bench.BASE_TIME)
        bench.write_snapshot(os.path.join(target, name), offset)
        bench.set_checkpoint(os.path.join(target, "recovery-point-offset-checkpoint"), name, offset)
    with open(os.path.join(target, "large-0", f"{0:020d}.log"), "r+b") as f:
        f.seek(5000)
        f.write(b"XXXX")
    return target


def many_directory(folder):
    """10,000 partitions: half of them in one topic, the others a topic each."""
    target = os.path.join(folder, "many")
    batch = wire.batch([(b"key", b"a value")], leader_epoch=0)
    for number in range(5000):
        for name in (f"wide-{number}", f"topic{number:04d}-0"):
            os.makedirs(os.path.join(target, name))
            with open(os.path.join(target, name, f"{0:020d}.log"), "wb") as f:
                f.write(batch)
    return target


@contextlib.contextmanager
def broker_under_load(folder):
    """As docs/guide/inspector.md sets it up: the flights, the group `billing` far behind, and `departures`, whose member stays and keeps up."""
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.actions": "true", "group.initial.rebalance.delay.ms": "0"}
    with harness.Cordwood(folder, ["cordwood-data"], settings) as broker, harness.Process(os.path.join(folder, "flights.log")) as flights:
        broker.start()
        flights.launch([sys.executable, os.path.join(harness.ROOT, "examples/flights/tour.py"), broker.address(), FLIGHTS_A_SECOND],
                       "more flights follow", 300)
        tool("consumer-groups", "--bootstrap-server", broker.address(), "--group", "billing", "--topic", "flights", "--reset-offsets",
            "--to-offset", "2000", "--execute")
        member = subprocess.Popen([harness.binary(), "console-consumer", "--bootstrap-server", broker.address(), "--topic", "flights",
                                   "--group", "departures"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            yield broker
        finally:
            member.kill()
            member.wait()
        flights.kill()


def on_broker(folder, chosen):
    with broker_under_load(folder) as broker:
        fill_playground(broker.address())
        look(ON_BROKER, inspector_address(broker), "broker", chosen)
        with harness.Inspect(folder, "cordwood-data") as inspect:
            look(ON_GROWING, inspect.start().url, "growing", chosen)


def on_coordinators(folder, chosen):
    if chosen and "coordinators" not in chosen:
        return
    with harness.Cordwood(folder, ["coordinators-data"], coordinator_scene.SETTINGS, name="coordinators") as broker:
        broker.start()
        with coordinator_scene.play(broker):
            look(["coordinators"], inspector_address(broker), "coordinators", chosen)


def on_group_types(folder, chosen):
    if chosen and "group_types" not in chosen:
        return
    with harness.Cordwood(folder, ["group-types-data"], group_types_scene.SETTINGS, name="group-types") as broker:
        broker.start()
        with group_types_scene.play(broker):
            look(["group_types"], inspector_address(broker), "group_types", chosen)


def on_empty_broker(folder, chosen):
    if chosen and not set(chosen) & set(ON_EMPTY + ON_HOSTILE + ["decoding"]):
        return
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.actions": "true", "group.initial.rebalance.delay.ms": "0"}
    with harness.Cordwood(folder, ["empty-data"], settings, name="empty") as broker:
        broker.start()
        look(ON_EMPTY, inspector_address(broker), "empty", chosen)
        fill_hostile(broker.address())
        look(ON_HOSTILE, inspector_address(broker), "hostile", chosen)
        decoding_scene.fill(broker.port)
        look(["decoding"], inspector_address(broker), "decoding", chosen)


def on_broker_with_token(folder, chosen):
    if chosen and "token" not in chosen:
        return
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.token": "secret-token"}
    with harness.Cordwood(folder, ["token-data"], settings, name="token") as broker:
        broker.start()
        look(["token"], inspector_address(broker), "token", chosen)


def on_routine_actions(folder, chosen):
    """Both partitions of `orders` get records of 13:00, 14:00 and 15:00 UTC, those of partition 1 a day earlier."""
    if chosen and "routine" not in chosen:
        return
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.actions": "true",
                "cordwood.inspector.token": "routine-token", "offsets.topic.num.partitions": "1", "super.users": "User:ANONYMOUS",
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
    with harness.Cordwood(folder, ["routine-data"], settings, name="routine") as broker:
        broker.start()
        with wire.Connection(broker.port) as connection:
            wire.create_topic(connection, "orders", 2, {"retention.ms": "-1"})
            for partition, committed in enumerate([3, 0]):
                for hour in (13, 14, 15):
                    time_ms = 1_769_817_600_000 + (hour - 24 * partition) * 3_600_000  # from 2026-01-31
                    check_equal(wire.produce(connection, "orders", partition, wire.batch([(b"k", b"v")], time_ms))[0], 0, "a produce")
                tool("consumer-groups", "--bootstrap-server", broker.address(), "--group", "billing", "--topic", f"orders:{partition}",
                     "--reset-offsets", "--to-offset", str(committed), "--execute")
        acls = ["acls", "--bootstrap-server", broker.address(), "--add"]
        tool(*acls, "--allow-principal", "User:billing", "--consumer", "--topic", "orders", "--group", "billing")
        tool(*acls, "--deny-principal", "User:<b>eve</b>", "--topic", "pay", "--resource-pattern-type", "prefixed")
        look(["routine"], inspector_address(broker), "routine", chosen)


@contextlib.contextmanager
def three_brokers(folder):
    """`cordwood --brokers 3` with the topic `orders`. Yields the bootstrap servers and the address of broker 1's inspector."""
    command = [harness.binary(), "--brokers", "3", "--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener=127.0.0.1:0",
               "--override", "cordwood.inspector.actions=true"]
    with harness.Process(os.path.join(folder, "cluster.log")) as cluster:
        ready = json.loads(cluster.launch(command, r'(\{.*"control_token".*\})\n').group(1))
        tool("topics", "--bootstrap-server", ready["bootstrap_servers"], "--create", "--topic", "orders", "--replica-assignment", "2:1:3")
        tool("topics", "--bootstrap-server", ready["bootstrap_servers"], "--create", "--topic", "remote", "--replica-assignment", "2:3")
        address = ready["brokers"][0]["inspector_url"].rstrip("/")
        wait_for_json(f"{address}/api/v1/topics", lambda page: page["total"] == 3)
        yield ready["bootstrap_servers"], address


def wait_for_json(url, is_wanted):
    def load():
        with urllib.request.urlopen(url, timeout=harness.TIMEOUT_SECONDS) as response:
            return json.load(response)

    harness.wait_until(lambda: is_wanted(load()), lambda: f"a change of {url}, which returns {load()}")


def on_cluster(folder, chosen):
    if chosen and "cluster" not in chosen:
        return
    with three_brokers(folder) as (_, address):
        look(["cluster"], address, "cluster", chosen)


def on_tiered_topic(folder, chosen):
    if chosen and "tiered" not in chosen:
        return
    with tiered_scene.play(folder) as broker:
        tiered_scene.remove_second_segment(folder)
        look(["tiered"], inspector_address(broker), "tiered", chosen)


def tiered_shots(folder, out):
    with tiered_scene.play(folder) as broker:
        print(node("shots", inspector_address(broker), out, "tiers", "/topics/events/0?tab=remote"))


def cluster_shots(folder, out):
    """Broker 3 is killed after 900 records, and misses 300."""
    with three_brokers(folder) as (servers, address):
        replicas = f"{address}/api/v1/topics/orders/partitions/0/replicas"

        def produce(count):
            tool("console-producer", "--bootstrap-server", servers, "--topic", "orders", "--reader-property", "parse.key=true",
                stdin="order-1\tplaced\n" * count)

        produce(900)
        wait_for_json(replicas, lambda found: found["high_watermark"] == "900")
        kill = urllib.request.Request(f"{address}/api/v1/cluster/brokers/3", b'{"action": "kill"}', {"Content-Type": "application/json"})
        urllib.request.urlopen(kill, timeout=60).close()
        wait_for_json(replicas, lambda found: not found["replicas"][2]["in_sync"])
        produce(300)
        print(node("shots", address, out, "cluster"))
        print(node("shots", address, out, "replicas", "/topics/orders/0?tab=replicas"))


def on_directories(folder, chosen):
    on_cluster(folder, chosen)
    on_broker_with_token(folder, chosen)
    on_routine_actions(folder, chosen)
    on_coordinators(folder, chosen)
    on_group_types(folder, chosen)
    on_tiered_topic(folder, chosen)
    for make, what, scripts in [(lambda at: golden_copy(at, "golden"), "golden", ON_GOLDEN), (damaged_copy, "damaged", ON_DAMAGED),
                                (big_copy, "big", ON_BIG), (huge_directory, "huge", ["huge"]), (many_directory, "many", ["many"])]:
        if chosen and not set(chosen) & set(scripts):
            continue
        with harness.Inspect(folder, make(folder)) as inspect:
            look(scripts, inspect.start().url, what, chosen)


def shots(folder, chosen):
    out = os.path.abspath(chosen[1])
    with broker_under_load(folder) as broker:
        print(node("shots", inspector_address(broker), out))
    os.rename(os.path.join(folder, "cordwood-data"), os.path.join(folder, "broken"))
    with open(os.path.join(folder, "broken", "flights-0", f"{0:020d}.log"), "r+b") as f:
        f.seek(300_000)
        f.write(b"XXXX")
    with harness.Inspect(folder, "broken") as inspect:
        print(node("shots", inspect.start().url, out, "damage", "/topics/flights/0?tab=map&segment=0"))
    with harness.Inspect(folder, os.path.basename(golden_copy(folder, "kafka-data"))) as inspect:
        print(node("shots", inspect.start().url, out, "transactions", "/topics/g-txn/0"))
    cluster_shots(folder, out)
    tiered_shots(folder, out)


def need_packages():
    """`./dev test` has made them with the page; `./dev shots` builds the product alone."""
    modules = os.path.join(WEB, "node_modules")
    if os.path.exists(os.path.join(modules, "playwright-core")):
        return
    done = subprocess.run(["npm", "ci", "--silent", "--no-audit", "--no-fund"], cwd=WEB, timeout=600, check=False)
    check_equal(done.returncode, 0, "npm ci")
    for stamp in (".for-page", ".for-tests"):
        with open(os.path.join(modules, stamp), "w", encoding="ascii"):
            pass


def main():
    chosen = sys.argv[1:]
    harness.skip_if(probes.why_no_browser())
    need_packages()
    with harness.workspace("page") as folder:
        parts = [shots] if chosen[:1] == ["shots"] else [on_broker, on_empty_broker, on_directories]
        if chosen and chosen[0] != "shots" and not set(chosen) & set(ON_BROKER):
            parts.remove(on_broker)
        # The long run judges the processor time of the page's tasks, which browsers that share a core make longer.
        with ThreadPoolExecutor(1 if harness.LONG else len(parts)) as pool:
            runs = [pool.submit(part, folder, chosen) for part in parts]
        failures = [run.exception() for run in runs if run.exception()]
        for failure in failures[1:]:
            print(f"FAILED: {failure}")
        if failures:
            raise failures[0]


if __name__ == "__main__":
    harness.run(main)
    sys.exit(0)
