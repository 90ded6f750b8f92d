"""Apache Kafka 4.4.0 creates a data directory for each of its features, Cordwood runs on it, and Kafka takes it back.

Cordwood must either preserve everything through offset expiry, compaction and a metadata snapshot, or reject the
directory without changing a byte. Kafka runs inside one JVM for the whole module (java/HandoverDriver.java).
"""

import json
import subprocess
import time
from pathlib import Path

import harness
import pytest
import tiered
import wire

pytestmark = pytest.mark.kafka

# Kafka's group coordinator creates the "old" state with its clock this far behind. Cordwood's retention is shorter.
OLD_MINUTES = 50

KAFKA_SETTINGS = {
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
    "group.streams.initial.rebalance.delay.ms": 0,
    # Members get their assignments quickly and outlast the test.
    **{
        f"group.{kind}.{key}": value
        for kind in ("consumer", "share", "streams")
        for key, value in {
            "min.heartbeat.interval.ms": 200,
            "heartbeat.interval.ms": 200,
            "max.session.timeout.ms": 900_000,
            "session.timeout.ms": 900_000,
        }.items()
    },
}
CORDWOOD_SETTINGS = {
    "offsets.retention.minutes": OLD_MINUTES // 2,
    "offsets.retention.check.interval.ms": 100,
    "metadata.log.max.record.bytes.between.snapshots": 1,
    **{key: value for key, value in KAFKA_SETTINGS.items() if key.startswith("group.")},
}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}

# For each feature, part of the state that Kafka must report once it is created. This shows that the comparison after
# the handover compares something. A string only has to be contained in Kafka's description.
CREATED = {
    "transactions": {
        "offset eos": [9, "note 9"],
        "offset mixed": [9, "note 9"],
        "offset overtaken": [13, "note 13"],
        "read_committed payments": ["0 committed", "4 committed later"],
        "read_uncommitted payments": ["0 committed", "2 aborted", "4 committed later"],
        "transaction finished": "CompleteCommit",
    },
    "open-transaction": {
        "offset undecided": [2, "note 2"],
        "read_committed payments": [],
        "read_uncommitted payments": ["0 open"],
        "transaction open": "Ongoing",
    },
    "classic-group": {"offset classic-group": [7, "note 7"], "group classic-group": "orders-0"},
    "consumer-group": {
        "offset consumer-group": [7, "note 7"],
        "type consumer-group": "Consumer",
        "group consumer-group": "orders-0",
    },
    "share-group": {"type share-group": "Share", "group setting share-group": "earliest"},
    "streams-group": {"type streams-group": "Streams", "group streams-group": "orders", "offset streams-group": "20"},
    "acls": {"acls": "User:mallory"},
    "scram": {"scram alice": "SCRAM_SHA_256", "scram bob": "5000"},
    "quotas": {"quota {user=alice}": {"producer_byte_rate": 1024}, "quota {client-id=app, user=bob}": "2.5"},
    "metadata-directory": {},
    "tiered-storage": {"is tiered": True, "read_committed archive": "0 archive-0"},
}


class Driver:
    """The JVM that runs Kafka and its clients. Calling it sends one command and returns the result."""

    def __init__(self, folder):
        libs = f"{harness.kafka_libs()}/*"
        java = Path(__file__).parent / "java"
        sources = list(java.glob("Handover*.java"))
        javac = ["javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-XDignore.symbol.file"]
        subprocess.run([*javac, "-cp", libs, "-d", folder, *sources], check=True)
        self.log = folder / "kafka.log"
        levels = ["defaultLogLevel=warn", "log.org.apache.kafka.image.loader.MetadataLoader=info"]
        options = [f"-Dorg.slf4j.simpleLogger.{level}" for level in levels]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [*harness.JAVA, *options, "-cp", f"{libs}:{folder}", "HandoverDriver"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )

    def __call__(self, *command):
        print(json.dumps([str(word) for word in command]), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, f"Kafka exited during {command}:\n{self.log.read_text()[-5000:]}"
        response = json.loads(line)
        assert "error" not in response, f"{command}: {response['error']}\nKafka's log is {self.log}"
        return response["result"]


@pytest.fixture(scope="module")
def driver(tmp_path_factory):
    started = Driver(tmp_path_factory.mktemp("kafka"))
    with started.process:
        yield started
        started.process.kill()


class KafkaDirectory:
    """A data directory that Kafka has created with the given features. `before` is its state at that point."""

    def __init__(self, driver, folder, features, settings):
        self.driver = driver
        self.features = features
        self.root = folder / "node"
        self.data = self.root / "data"
        self.metadata = self.root / "metadata" if "metadata-directory" in features else self.data
        self.layout = {} if self.metadata == self.data else {"metadata.log.dir": self.metadata}
        kafka = harness.Kafka(str(folder), [str(self.data)], {**KAFKA_SETTINGS, **self.layout, **settings})
        self.properties = kafka.write_properties()
        self.port = kafka.port
        self.address = kafka.address()
        self.before = None

    def create(self):
        self.driver("format", self.properties)
        self.driver("lag", OLD_MINUTES)
        self.start()
        self.driver("connect", self.address, self.root.parent / "streams")
        self.driver("create-old", *self.features)
        self.driver("lag", 0)
        self.driver("create-recent", *self.features)
        expected = {key: value for feature in self.features for key, value in CREATED[feature].items()}
        self.before = self.wait_for_state(expected)

    def wait_for_state(self, expected):
        """Returns Kafka's state once it includes `expected`. Reading it is expensive, so this polls slowly."""
        deadline = time.monotonic() + harness.TIMEOUT_SECONDS
        while missing := missing_from(state := self.state(), expected):
            assert time.monotonic() < deadline, f"Kafka does not report {missing} but {[*map(state.get, missing)]}"
            time.sleep(1)
        return state

    def start(self):
        self.driver("start", self.properties)

    def stop(self):
        self.driver("stop")

    def state(self):
        return self.driver("full-state", self.address, *self.features)


def missing_from(state, expected):
    def holds(found, wanted):
        return wanted in str(found) if isinstance(wanted, str) else found == wanted

    return {key: wanted for key, wanted in expected.items() if not holds(state.get(key), wanted)}


@pytest.fixture
def create_with_kafka(driver, tmp_path):
    """create_with_kafka(features, settings): a KafkaDirectory on which Kafka is still running."""

    def create(features, settings=None):
        directory = KafkaDirectory(driver, tmp_path, features, settings or {})
        directory.create()
        return directory

    yield create
    driver("close")


def served_part(state):
    prefixes = ("offset ", "share offset ", "read_", "transaction ", "type ", "group ")
    return {key: value for key, value in state.items() if key.startswith(prefixes)}


def classic_requests_to(port, group):
    """The error codes of a JoinGroup and an OffsetCommit from a classic consumer."""
    with wire.Connection(port) as connection:
        return wire.join_group(connection, group)["error_code"], wire.commit_offset(connection, group, "orders", 0, 3)


@pytest.fixture
def run_cordwood_and_hand_back(driver, start_broker, cordwood, wait_until):
    """Stops Kafka, lets Cordwood expire, append, snapshot and compact, restarts Kafka and compares its state."""

    def force_snapshot(broker, topic, expected):
        with wire.Connection(broker.port) as connection:
            wire.create_topic(connection, topic)
        expected.update({f"read_committed {topic}": [], f"read_uncommitted {topic}": []})
        wait_until(lambda: "Wrote a metadata snapshot" in broker.output(), "a metadata snapshot")

    def run(kafka):
        is_shared = "share-group" in kafka.features
        share_codes = classic_requests_to(kafka.port, "share-group") if is_shared else None
        kafka.stop()
        settings = {**CORDWOOD_SETTINGS, **kafka.layout}
        snapshots = kafka.metadata / "__cluster_metadata-0"
        kafka_snapshots = set(snapshots.glob("*.checkpoint"))

        # The expiry of the canary shows that the other old groups have survived an expiry check.
        expected = {key: value for key, value in kafka.before.items() if key != "offset canary"}
        assert expected != kafka.before
        broker = start_broker(kafka.data, settings=settings)
        wait_until(lambda: "offset of group canary" in broker.output(), "the canary's offset to expire")
        with wire.Connection(broker.port) as connection:
            assert wire.produce(connection, "orders", 0, wire.batch([(None, b"from cordwood")])) == (0, 20)
        for isolation in ("read_committed", "read_uncommitted"):
            expected[f"{isolation} orders"] = [*expected[f"{isolation} orders"], "20 from cordwood"]
        force_snapshot(broker, "first-run", expected)
        assert driver("served-state", broker.address()) == served_part(expected)
        if is_shared:
            assert classic_requests_to(broker.port, "share-group") == share_codes
        assert broker.stop() == 0

        directories = ",".join(dict.fromkeys([str(kafka.data), str(kafka.metadata)]))
        count = ("find", kafka.data, "__consumer_offsets", "--count")
        records_before = int(cordwood(*count).stdout)
        cordwood("roll", directories)
        cordwood("compact", directories, "--force", "--config", "/dev/null")
        if "open-transaction" not in kafka.features:  # As in Kafka, an open transaction holds up compaction.
            assert int(cordwood(*count).stdout) < records_before, "compaction removed nothing"

        # The second run loads the compacted groups and the first run's snapshot, and writes a snapshot of that.
        broker = start_broker(kafka.data, settings=settings)
        force_snapshot(broker, "second-run", expected)
        assert driver("served-state", broker.address()) == served_part(expected)
        assert broker.stop() == 0
        snapshot = max(set(snapshots.glob("*.checkpoint")) - kafka_snapshots)

        log_position = driver.log.stat().st_size
        kafka.start()
        assert kafka.state() == expected
        assert snapshot.stem.encode() in driver.log.read_bytes()[log_position:], "Kafka did not load the snapshot"

    return run


@pytest.fixture
def assert_rejected(cordwood, fingerprint):
    """Checks that a command fails, names the cause and leaves the node's files as they are."""

    def check(kafka, command, cause):
        before = fingerprint(kafka.root)
        done = cordwood(*command, check=False, timeout=60)
        assert done.returncode != 0
        assert cause in done.stdout + done.stderr
        assert fingerprint(kafka.root) == before

    return check


def broker_command(kafka, settings):
    own = {"log.dirs": kafka.data, "listeners": "PLAINTEXT://127.0.0.1:0", "cordwood.inspector.listener": ""}
    return [
        "broker",
        *(word for key, value in {**own, **settings}.items() for word in ("--override", f"{key}={value}")),
    ]


COMBINABLE = ["transactions", "classic-group", "consumer-group", "share-group", "streams-group", "scram", "quotas"]


@pytest.mark.parametrize(
    "features",
    [
        *(pytest.param([feature], id=feature) for feature in [*COMBINABLE, "open-transaction", "metadata-directory"]),
        pytest.param(COMBINABLE, id="combined", marks=pytest.mark.long),
    ],
)
def test_nothing_is_lost(features, create_with_kafka, run_cordwood_and_hand_back, driver):
    kafka = create_with_kafka(features)
    run_cordwood_and_hand_back(kafka)
    if "share-group" in features:
        assert driver("consume-shared", 20) == [20], "records that the share group acknowledged came again"
    if "open-transaction" in features:
        driver("commit-open-transaction")
        committed = {
            "offset undecided": [15, "note 15"],
            "offset undecided-only": [15, "note 15"],
            "read_committed payments": ["0 open"],
        }
        kafka.wait_for_state(committed)


def test_acls_are_preserved_without_an_authorizer(create_with_kafka, run_cordwood_and_hand_back):
    kafka = create_with_kafka(["acls"], AUTHORIZER)
    run_cordwood_and_hand_back(kafka)


def test_tiered_topic_needs_its_store(create_with_kafka, assert_rejected, start_broker, driver, tmp_path):
    """test_tiered_handover.py also continues and expires such topics."""
    tiering = {**tiered.fast_settings(), **tiered.directory_store(tmp_path / "node/remote"), **KAFKA_SETTINGS}
    kafka = create_with_kafka(["tiered-storage"], tiering)
    kafka.stop()
    other_plugin = {**tiering, "remote.log.storage.manager.class.name": "com.example.Plugin"}
    assert_rejected(kafka, broker_command(kafka, other_plugin), "com.example.Plugin")
    assert_rejected(kafka, broker_command(kafka, {}), "archive")
    broker = start_broker(kafka.data, settings=tiering)
    assert driver("served-state", broker.address()) == served_part(kafka.before)
    assert broker.stop() == 0
    kafka.start()
    assert kafka.state() == kafka.before
