"""A seeded property test that composes everything that moves data.

After every step:

  - acknowledged records are readable once and in order, unless retention, compaction or reported corruption removed
    them;
  - aborted records stay hidden, and group offsets stay;
  - `repair` keeps at least what a plain start keeps;
  - `verify` is clean only if a start succeeds.

A TieredHistory adds tiered topics, whose older records are only in a remote store.

A stopped directory is checked by starting a copy, so the next tool still meets it as the last one left it.
"""

import copy
import functools
import itertools
import random
import shutil
import subprocess

import harness
import pytest
import seeds
import tiered
import wire
from data_model import Cleanup, Model, Outcome, Partition, Topic
from log_client import Client, LogWriter, now_ms
from record_batch import CONTROL, HEADER_SIZE, Batch

SETTINGS = {"offsets.topic.num.partitions": 3, "log.cleaner.enable": "false", "log.initial.task.delay.ms": 3_600_000}
STRICT_DEFAULTS = "log.retention.bytes=0\nlog.retention.ms=1\nlog.cleanup.policy=compact,delete\n"
HOUR_MS = 3_600_000
CONFIGS = {
    Cleanup.DEFAULT: {},
    Cleanup.EXPIRING: {"cleanup.policy": "delete", "retention.ms": str(HOUR_MS), "retention.bytes": "-1"},
    Cleanup.COMPACTED: {"cleanup.policy": "compact"},
}
TIERED = {
    **tiered.TOPIC_SETTINGS,
    "internal.segment.bytes": 200,
    "local.retention.bytes": 300,
    "retention.bytes": -1,
    "cleanup.policy": "delete",
}
METADATA = "__cluster_metadata-0"


def copy_directory(source, target):
    # The index files of a killed broker are large and sparse.
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)
    return target


class History:
    """One log directory, its model, and the operations on both."""

    cleanups = tuple(CONFIGS)

    def __init__(self, seed, folder, cordwood, start_broker):
        self.random = random.Random(seed)
        self.folder = folder
        self.cordwood = cordwood
        self.start_broker = start_broker
        self.numbers = itertools.count()
        self.directory = self.new_path("data")
        self.broker = None
        self.model = Model()
        self.producers = []
        self.backups = []
        (folder / "strict.properties").write_text(STRICT_DEFAULTS)
        (folder / "empty.properties").touch()

    def start(self, directory):
        return self.start_broker(directory, settings=SETTINGS)

    def connect(self, broker):
        return Client(broker)

    def store_option(self):
        return []

    def ordinary_topics(self, model):
        return sorted(name for name, topic in model.topics.items() if topic.cleanup != Cleanup.TIERED)

    def new_path(self, prefix):
        return self.folder / f"{prefix}{next(self.numbers)}"

    def tool(self, *args, **options):
        print("    cordwood", *(getattr(arg, "name", arg) for arg in args))
        return self.cordwood(*args, **options)

    def some(self, items):
        return self.random.sample(sorted(items), self.random.randint(1, len(items)))

    def records(self):
        # Batches of equal size have equal sequence numbers, so a confusion of producers makes a false duplicate.
        return [(b"k%d" % self.random.randrange(4), b"v%d" % next(self.numbers)) for _ in range(2)]

    def run(self, rounds, operations):
        """Alternates client work with two or three tools. `operations` yields the names of the tools."""
        for _ in range(rounds):
            self.broker = self.start(self.directory)
            with self.connect(self.broker) as client:
                self.model.check(client)
                self.work(client)
                self.model.check(client)
            if self.random.random() < 0.2:
                self.backup()
            self.stop()
            for _ in range(self.random.randint(2, 3)):
                name = next(operations)
                print(f"  {name}")
                getattr(self, name)()
                self.check_stopped()

    def stop(self):
        if self.random.random() < 0.5:
            print("stop")
            assert self.broker.stop() == 0, self.broker.output()
        else:
            print("kill")
            self.broker.kill()

    def check_stopped(self):
        verified = self.cordwood("verify", self.directory, *self.store_option(), check=False)
        assert verified.returncode == 0, f"verify rejects a sound directory:\n{verified.stdout}{verified.stderr}"
        self.check_copy(copy_directory(self.directory, self.new_path("check")))

    def check_copy(self, directory):
        with self.start(directory) as broker, self.connect(broker) as client:
            self.model.check(client)
        shutil.rmtree(directory)

    # Client work

    def work(self, client):
        while len(self.model.topics) < 2 or (len(self.model.topics) < 4 and self.random.random() < 0.3):
            name, cleanup = f"t{next(self.numbers)}", self.random.choice(self.cleanups)
            self.model.topics[name] = Topic(cleanup, [Partition() for _ in range(self.random.randint(1, 2))])
            wire.create_topic(client, name, len(self.model.topics[name].partitions), CONFIGS[cleanup])
        self.producers += [client.new_producer(), client.new_producer()]
        for name, topic in self.model.topics.items():
            for producer in self.random.sample(self.producers, min(len(self.producers), 4)):
                self.produce(client, producer, name, topic)
            if topic.cleanup == Cleanup.KEPT and self.random.random() < 0.3:
                print(f"{name} becomes compacted")
                client.set_configs(name, CONFIGS[Cleanup.COMPACTED])
                topic.cleanup = Cleanup.COMPACTED
            group, offset = f"group-{self.random.randrange(6)}", next(self.numbers)
            client.commit(group, name, offset)
            self.model.group_offsets[group, name] = offset

    def produce(self, client, producer, name, topic):
        index = self.random.randrange(len(topic.partitions))
        partition, records = topic.partitions[index], self.records()
        # Retention stops at the first recent record, so old ones are useful only at the front.
        is_expired = all(entry.is_expired for entry in partition.entries.values()) and self.random.random() < 0.9
        offset = producer.send(client, name, records, index, now_ms() - (2 * HOUR_MS if is_expired else 0))
        partition.add(offset, records, is_expired=is_expired)
        if self.random.random() < 0.3:
            assert client.append(name, producer.last_batch, index) == offset, "a retry was stored a second time"

    # Tools

    def backup(self):
        path = self.new_path("backup")
        # Hard links would share the corruption that this test causes.
        self.tool("backup", "--copy", self.directory, path)
        self.backups.append((path, copy.deepcopy(self.model)))

    def pick_backup(self):
        if not self.backups or self.random.random() < 0.6:
            self.backup()
        path, model = self.random.choice(self.backups[-2:])
        return path, copy.deepcopy(model)

    def restore_whole(self):
        backup, self.model = self.pick_backup()
        self.directory, self.producers = self.new_path("data"), []
        self.tool("restore", backup, self.directory)

    def restore_topics(self):
        backup, model = self.pick_backup()
        names, with_groups = self.some(self.ordinary_topics(model)), self.random.random() < 0.7
        self.directory, self.producers = self.new_path("data"), []
        self.tool("restore", backup, self.directory, *names, *(["--with-groups"] if with_groups else []))
        offsets = {key: offset for key, offset in model.group_offsets.items() if with_groups and key[1] in names}
        self.model = Model({name: model.topics[name] for name in names}, offsets)
        for topic in self.model.topics.values():
            if topic.cleanup == Cleanup.DEFAULT:
                topic.cleanup = Cleanup.KEPT

    def adopt(self):
        shutil.rmtree(self.directory / METADATA)
        self.start(self.directory).kill()
        self.producers = []
        for name in self.ordinary_topics(self.model):
            self.model.topics[name].cleanup = Cleanup.KEPT

    def import_backed_up(self):
        """Imports a topic of a backup under a new name. Its producer ids are those of producers that still run."""
        backup, model = self.pick_backup()
        old, new = self.random.choice(self.ordinary_topics(model)), f"t{next(self.numbers)}"
        staging, partitions = self.new_path("staging"), model.topics[old].partitions
        staging.mkdir()
        for index in range(len(partitions)):
            source = copy_directory(backup / "0" / f"{old}-{index}", staging / f"{new}-{index}")
            (source / "partition.metadata").unlink(missing_ok=True)
        self.tool("import", self.directory, *sorted(staging.iterdir()))
        self.model.topics[new] = Topic(Cleanup.KEPT, partitions)

    def import_transactions(self):
        """Imports interleaved transactions of producers whose ids this broker has handed out or will hand out next."""
        name, partition = f"t{next(self.numbers)}", Partition()
        log = LogWriter(self.new_path("staging") / f"{name}-0")
        newest = max((producer.id for producer in self.producers), default=0)
        ids = [0, newest, newest // 1000 * 1000 + 1000, newest // 1000 * 1000 + 1001]
        ongoing = {}

        def end(producer_id):
            outcome = self.random.choice([Outcome.COMMITTED, Outcome.ABORTED])
            log.end_transaction(producer_id, commit=outcome == Outcome.COMMITTED)
            partition.end_offset += 1
            for offset in ongoing.pop(producer_id):
                partition.entries[offset].outcome = outcome

        for _ in range(16):
            producer_id = self.random.choice(ids)
            if producer_id in ongoing and self.random.random() < 0.6:
                end(producer_id)
                continue
            if self.random.random() < 0.2:
                log.roll()
            records = self.records()
            offset = log.append(producer_id, records, transactional=True)
            partition.add(offset, records, Outcome.OPEN)
            ongoing.setdefault(producer_id, []).extend(range(offset, partition.end_offset))
        for producer_id in list(ongoing):
            if self.random.random() < 0.85:
                end(producer_id)
        self.tool("import", self.directory, log.directory)
        self.model.topics[name] = Topic(Cleanup.KEPT, [partition])

    def roll(self):
        self.tool("roll", self.directory)

    def clean(self, *command):
        """Topics with settings of their own, and moved ones, must withstand any defaults."""
        protected = [name for name, topic in self.model.topics.items() if topic.cleanup != Cleanup.DEFAULT]
        if self.random.random() < 0.5:
            self.roll()
        if protected:
            self.tool(*command, self.directory, *protected, "--config", "strict.properties")
        self.tool(*command, self.directory, "--config", "empty.properties")

    def retain(self):
        self.clean("retain")

    def compact(self):
        self.clean("compact", "--force")

    def lose_snapshots(self):
        for path in self.directory.glob("*/*.snapshot"):
            path.unlink()

    def damage_small_file(self):
        """Works on a copy, because a start may rightly be impossible afterwards."""
        damaged = copy_directory(self.directory, self.new_path("check"))
        files = [path for path in damaged.rglob("*") if path.is_file() and path.suffix not in (".log", ".checkpoint")]
        kind = self.random.choice(sorted({path.suffix or path.name for path in files}))
        path = self.random.choice(sorted(path for path in files if (path.suffix or path.name) == kind))
        content = self.random.choice([None, b"", bytes(min(path.stat().st_size, 4096)), b"garbage\n" * 5])
        print(f"    {path.relative_to(damaged)} becomes {content and content[:8]}")
        path.unlink()
        if content is not None:
            path.write_bytes(content)
        is_clean = self.cordwood("verify", damaged, check=False).returncode == 0
        try:
            self.start(damaged).kill()
        except harness.TestFailure:
            assert not is_clean, f"verify is clean, but the broker does not start with a damaged {path.name}"
            return
        self.check_copy(damaged)

    def corruptible_batches(self):
        """Data batches and abort markers. Nothing records the outcome that a lost commit marker had."""
        for name, topic in self.model.topics.items():
            for index, partition in enumerate(topic.partitions):
                for segment in sorted((self.directory / f"{name}-{index}").glob("*.log")):
                    position = 0
                    for _, data in wire.batches(segment.read_bytes()):
                        batch, entry = Batch(data), partition.entries.get(Batch(data).base_offset)
                        if batch.is_abort() or (entry and entry.outcome != Outcome.OPEN):
                            yield name, index, segment, position, batch
                        position += len(data)

    def corrupt_and_repair(self):
        candidates = list(self.corruptible_batches())
        markers = [candidate for candidate in candidates if candidate[-1].attributes & CONTROL]
        if not candidates:
            return
        name, index, segment, position, batch = self.random.choice(
            self.random.choice([candidates, markers or candidates])
        )
        at = self.random.choice([11, 18, 47, self.random.randrange(HEADER_SIZE, len(batch.data))])
        print(f"    byte {at} of the batch at offset {batch.base_offset} of {name}-{index}")
        content = bytearray(segment.read_bytes())
        content[position + at] ^= 1 << self.random.randrange(8)
        segment.write_bytes(content)
        assert self.cordwood("verify", self.directory, check=False).returncode == 1, "verify misses the corruption"

        plain_start = self.read_copy(name, index)
        repair = self.tool("repair", self.directory, *self.store_option(), check=False)
        repaired = self.read_copy(name, index)
        assert set(plain_start[0]) <= set(repaired[0]), "repair kept less than a plain start"

        partition = self.model.topics[name].partitions[index]
        lost = set(partition.entries) - {record.offset for record in repaired[0]}
        assert lost <= set(range(batch.base_offset, batch.last_offset + 1)), f"repair lost the sound offsets {lost}"
        assert not lost or (repair.returncode == 1 and "lost" in repair.stdout), "repair did not report the loss"
        for offset in lost:
            del partition.entries[offset]
        # A corrupt last batch cannot be told from a torn write, so the log may end before it.
        if batch.last_offset + 1 == partition.end_offset and max(partition.entries, default=-1) < repaired[1]:
            partition.end_offset = min(partition.end_offset, repaired[1])
        # A producer whose batch was lost would get OUT_OF_ORDER_SEQUENCE_NUMBER and start again with a new id.
        self.producers = [producer for producer in self.producers if producer.id != batch.producer_id]

    def read_copy(self, name, index):
        """Returns the intact records and the end offset that a start on a copy of the directory serves."""
        directory = copy_directory(self.directory, self.new_path("check"))
        with self.start(directory) as broker, self.connect(broker) as client:
            served = client.read(name, index, salvage=True), client.end_offset(name, index)
        shutil.rmtree(directory)
        return served


class TieredClient(Client):
    def fetch(self, topic, partition, offset, committed):
        """Waits while the catalog is loading, and while a remote read is under way."""

        def attempt():
            error, end, _, batches = result = Client.fetch(self, topic, partition, offset, committed)
            is_empty = not error and not batches and offset < end
            is_reading = is_empty and offset < tiered.Topic(self.broker, topic, partition).offset(tiered.EARLIEST_LOCAL)
            return None if error == tiered.REPLICA_NOT_AVAILABLE or is_reading else result

        return harness.wait_until(attempt, f"the records of {topic}-{partition} at offset {offset}")


class TieredHistory(History):
    """Every directory has its own copy of the store, except in delete_in_restored_copy()."""

    # Local retention runs in the broker, and the model cannot follow records that expire while it reads.
    cleanups = (Cleanup.DEFAULT, Cleanup.COMPACTED)

    def __init__(self, *args):
        super().__init__(*args)
        self.store = self.new_path("store")
        self.store.mkdir()
        self.stores_of_backups = {}
        self.picked_backup = None

    def copy_store(self, store):
        return shutil.copytree(store, self.new_path("store"), ignore=shutil.ignore_patterns(".cordwood-uploads"))

    def start(self, directory, store=None):
        settings = {**tiered.fast_settings(), **SETTINGS}
        if directory == self.directory:
            store, settings["log.initial.task.delay.ms"] = self.store, 0
        store = store or self.copy_store(self.store)
        return self.start_broker(directory, settings={**settings, **tiered.directory_store(store)})

    def connect(self, broker):
        client = TieredClient(broker)
        client.broker = broker
        return client

    def store_option(self, store=None):
        return ["--remote-storage", (store or self.store).as_uri()]

    def tiered_topics(self, model):
        return sorted(set(model.topics) - set(self.ordinary_topics(model)))

    def work(self, client):
        super().work(client)
        if not self.tiered_topics(self.model):
            name = f"t{next(self.numbers)}"
            self.model.topics[name] = Topic(Cleanup.TIERED, [Partition()])
            wire.create_topic(client, name, 1, TIERED)
        for name in self.tiered_topics(self.model):
            client.set_configs(name, TIERED)  # Adoption and imports lose these settings.
            topic = self.model.topics[name]
            end_offset = topic.partitions[0].end_offset
            for _ in range(8):
                self.produce(client, self.random.choice(self.producers), name, topic)
            tiered.Topic(self.broker, name).wait_for_offset(tiered.EARLIEST_LOCAL, end_offset + 1)

    def backup(self):
        super().backup()
        self.stores_of_backups[self.backups[-1][0]] = self.copy_store(self.store)

    def pick_backup(self):
        self.picked_backup, model = super().pick_backup()
        return self.picked_backup, model

    def restore_whole(self):
        super().restore_whole()
        self.store = self.copy_store(self.stores_of_backups[self.picked_backup])

    def restore_topics(self):
        """The tiered topics come along through `import`, which downloads their remote records."""
        super().restore_topics()
        backup = self.picked_backup
        model = dict(self.backups)[backup]
        for name in self.tiered_topics(model):
            source = backup / "0" / f"{name}-0"
            self.tool("import", self.directory, source, *self.store_option(self.stores_of_backups[backup]))
            self.model.topics[name] = copy.deepcopy(model.topics[name])
        self.store = self.new_path("store")
        self.store.mkdir()

    def reindex(self):
        self.tool("reindex", self.directory)

    def delete_in_restored_copy(self):
        backup, restored = self.new_path("backup"), self.new_path("check")
        self.tool("backup", "--copy", self.directory, backup)
        self.tool("restore", backup, restored)
        with self.start(restored, self.store) as broker:
            for name in self.tiered_topics(self.model):
                tiered.Topic(broker, name).delete()
                harness.wait_until(
                    lambda name=name: not any(tiered.remote_segments(broker, name, state) for state in range(3)),
                    "an empty catalog",
                )

    def rebuild_from_store(self):
        """The store alone gives a prefix of the log, which reaches at least to the local segments."""
        for name in self.tiered_topics(self.model):
            if not tiered.stored_files(self.store, name, ".log"):
                continue
            rebuilt = self.new_path("check")
            self.start_broker(rebuilt, settings=SETTINGS).stop()
            self.tool("import", rebuilt, name, *self.store_option())
            with self.start_broker(rebuilt, settings=SETTINGS) as broker, Client(broker) as client:
                records = client.read(name)
            entries = self.model.topics[name].partitions[0].entries
            local_start = min(int(path.stem) for path in (self.directory / f"{name}-0").glob("*.log"))
            end_offset = max(local_start, records[-1].offset + 1)
            assert records == [(o, entry.key, entry.value) for o, entry in entries.items() if o < end_offset]


OPERATIONS = [
    "backup",
    "restore_whole",
    "restore_topics",
    "adopt",
    "import_backed_up",
    "import_transactions",
    "roll",
    "retain",
    "compact",
    "lose_snapshots",
    "damage_small_file",
    "corrupt_and_repair",
]


TIERED_OPERATIONS = [*OPERATIONS, "reindex", "delete_in_restored_copy", "rebuild_from_store"]


def shuffled_forever(generator, operations):
    """Every operation occurs once before any occurs again, so even a short run uses all of them."""
    while True:
        yield from generator.sample(operations, len(operations))


@pytest.fixture
def run_histories(tmp_path, start_broker):
    def run(name, kind, operations, fixed_seeds, rounds):
        for seed in seeds.for_scenario(name, fixed_seeds):
            folder = tmp_path / str(seed)
            folder.mkdir()
            history = kind(seed, folder, functools.partial(harness.cordwood, cwd=folder), start_broker)
            history.run(rounds, shuffled_forever(history.random, operations))
            shutil.rmtree(folder)

    return run


# The budget for new seeds has no upper bound, so a long case leaves the timeout to ctest.
LONG = {"id": "long", "marks": [pytest.mark.long, pytest.mark.timeout(0)]}


@pytest.mark.parametrize(
    ("fixed_seeds", "rounds"), [pytest.param([1], 6, id="short"), pytest.param([2, 3], 12, **LONG)]
)
def test_any_sequence_of_operations_loses_nothing(fixed_seeds, rounds, run_histories):
    run_histories("data_movement.local", History, OPERATIONS, fixed_seeds, rounds)


@pytest.mark.parametrize("fixed_seeds", [pytest.param([1], id="short"), pytest.param([2, 3], **LONG)])
def test_any_sequence_of_operations_on_tiered_topics_loses_nothing(fixed_seeds, run_histories):
    run_histories("data_movement.tiered", TieredHistory, TIERED_OPERATIONS, fixed_seeds, rounds=6)
