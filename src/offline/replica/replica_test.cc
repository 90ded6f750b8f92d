// The offline tools on the directory of a cluster member, and the backups that a cluster or its clients depend on.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/features.h"
#include "broker/metadata/log/quorum_state.h"
#include "broker/metadata/log/snapshot.h"
#include "datadir/data_directory.h"
#include "io/faulty_file_system.h"
#include "offline/backup/cluster_backup.h"
#include "offline/offline_testing.h"
#include "storage/checkpoint_file.h"
#include "storage/health/replica_health.h"

namespace cordwood::offline {

extern const cli::Command backup_command;
extern const cli::Command compact_command;
extern const cli::Command find_command;
extern const cli::Command import_command;
extern const cli::Command reindex_command;
extern const cli::Command repair_command;
extern const cli::Command restore_command;
extern const cli::Command retain_command;
extern const cli::Command roll_command;
extern const cli::Command verify_command;

}  // namespace cordwood::offline

namespace cordwood::offline::replica_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
namespace metadata = broker::metadata;

const TopicPartition kPartition{"g-size", PartitionId{0}};
const TopicPartition kLostPartition{"lost", PartitionId{0}};
const io::Path kLog = "/data/g-size-0";
constexpr Offset kEnd{89};

// Broker 1 under controller 100, stopped cleanly. Its log has segments at 0, 22, 44, 65 and 85.
class MemberTools : public testing::Test {
 protected:
  MemberTools() {
    load_golden(fs_, "rolled-size");
    storage::write_clean_shutdown(fs_, "/data", {7}).value();
    for (const char* name : {storage::kRecoveryPointCheckpoint, storage::kReplicationCheckpoint}) {
      set_checkpoint(name, {{kPartition, kEnd}});
    }
    assign({1, 2, 3}, {1, 2, 3});
  }

  void assign(const std::vector<std::int32_t>& replicas, const std::vector<std::int32_t>& isr, int voter = 100) {
    metadata::PartitionRecord partition;
    partition.partition_id = 0;
    partition.topic_id = *storage::read_partition_metadata(fs_, kLog).value();
    partition.replicas = replicas;
    partition.isr = isr;
    partition.leader = isr.front();
    partition.leader_epoch = 4;
    metadata::SnapshotContent content{1, {{NodeId{voter}, kZeroUuid, {}}}, {}};
    content.records = {
        {metadata::FeatureLevelRecord{std::string(metadata::kMetadataVersion), metadata::kDefaultMetadataVersion}, 0},
        {metadata::TopicRecord{kPartition.topic, partition.topic_id}, 0},
        {partition, 0},
        {metadata::ConfigRecord{2, kPartition.topic, "retention.bytes", "1"}, 0},
        {metadata::ConfigRecord{2, kPartition.topic, "cleanup.policy", "delete"}, 0}};
    const metadata::SnapshotId id{Offset{10}, 1};
    const io::Path directory = io::join("/data", kMetadataPartition);
    fs_.create_directories(directory).value();
    metadata::write_snapshot_file(fs_, io::join(directory, metadata::snapshot_file_name(id)), content, id, {}, {})
        .value();
  }

  static io::Path file(std::int64_t base, std::string_view suffix = ".log") {
    return io::join(kLog, storage::segment_file_name(Offset{base}, suffix));
  }
  std::string read(const io::Path& path) { return std::string(as_text(io::read_file(fs_, path).value())); }
  void flip(std::int64_t base) {
    std::string bytes = read(file(base));
    bytes[70] ^= 1;
    put_file(fs_, file(base), bytes);
  }
  void remove_segment(std::int64_t base) {
    for (const char* suffix : {".log", ".index", ".timeindex"}) fs_.remove_file(file(base, suffix)).value();
  }
  void set_checkpoint(const char* name, const storage::OffsetsByPartition& offsets) {
    storage::write_offset_checkpoint(fs_, io::join("/data", name), offsets).value();
  }
  storage::OffsetsByPartition checkpoint(const char* name, const io::Path& log_dir = "/data") {
    return storage::read_offset_checkpoint(fs_, io::join(log_dir, name)).value();
  }
  storage::ReplicaHealth health() { return storage::read_replica_health(fs_, kLog).value(); }
  std::map<std::string, std::string> files_without_marks() {
    std::map<std::string, std::string> files = files_below(fs_, "/data");
    files.erase(io::join(kLog, storage::kReplicaHealthFile));
    files.erase("/data/.lock");
    return files;
  }
  CommandRun run(const cli::Command& command, const std::vector<std::string>& words) {
    return run_command(command, words, fs_, &clock_);
  }
  CommandRun succeed(const cli::Command& command, const std::vector<std::string>& words) {
    CommandRun done = run(command, words);
    EXPECT_EQ(done.code, 0) << command.name << ": " << done.out << done.err;
    return done;
  }

  io::MemFileSystem fs_;
  ManualClock clock_;
};

TEST_F(MemberTools, DeleteFromAMemberOnlyIfTheUserInsists) {
  const auto before = files_without_marks();
  for (const cli::Command* command : {&retain_command, &compact_command}) {
    const CommandRun rejected = run(*command, {"/data"});
    EXPECT_EQ(rejected.code, 1);
    EXPECT_THAT(rejected.err, HasSubstr("--inspector"));
    EXPECT_THAT(succeed(*command, {"/data", "--dry-run"}).err, HasSubstr("broker 1 of a cluster"));
  }
  EXPECT_EQ(files_without_marks(), before);
  set_checkpoint(storage::kLogStartCheckpoint, {{kPartition, Offset{3}}});
  succeed(retain_command, {"/data", "--allow-replica"});
  EXPECT_FALSE(fs_.exists(file(0)).value());
  succeed(verify_command, {"/data"});
  EXPECT_EQ(storage::read_clean_shutdown(fs_, "/data").value()->broker_epoch, 7);
}

TEST_F(MemberTools, KeepTheCheckpointEntriesOfAMissingPartition) {
  for (const bool has_metadata : {true, false}) {
    if (!has_metadata) fs_.remove_directory_tree(io::join("/data", kMetadataPartition)).value();
    const storage::OffsetsByPartition entries{{kPartition, kEnd}, {kLostPartition, Offset{20}}};
    set_checkpoint(storage::kReplicationCheckpoint, entries);
    set_checkpoint(storage::kRecoveryPointCheckpoint, entries);
    for (const cli::Command* command : {&reindex_command, &roll_command, &repair_command}) succeed(*command, {"/data"});
    EXPECT_EQ(checkpoint(storage::kReplicationCheckpoint), entries);
    EXPECT_EQ(checkpoint(storage::kRecoveryPointCheckpoint), entries);
  }
}

TEST_F(MemberTools, NeverMakeAMembersCrashLookClean) {
  storage::remove_clean_shutdown(fs_, "/data").value();
  set_checkpoint(storage::kRecoveryPointCheckpoint, {{kPartition, Offset{22}}});
  const std::string intact = read(file(85));
  put_file(fs_, file(85), intact + "torn");
  EXPECT_THAT(succeed(repair_command, {"/data"}).out, HasSubstr("no committed record is known to be missing"));
  EXPECT_THAT(run(roll_command, {"/data"}).err, HasSubstr("a crash has torn its last batch"));
  put_file(fs_, file(85), intact);
  succeed(roll_command, {"/data"});
  EXPECT_TRUE(health().is_intact());
  EXPECT_FALSE(storage::read_clean_shutdown(fs_, "/data").value());
  EXPECT_EQ(checkpoint(storage::kRecoveryPointCheckpoint).at(kPartition), Offset{22});
}

enum class Fault { flipped_byte, missing_segment, orphaned_indexes, missing_head, missing_tail, no_logs, cut_segment };

class FaultyReplica : public MemberTools, public testing::WithParamInterface<Fault> {
 protected:
  // Returns the faults that a tool must record.
  storage::ReplicaHealth inject() {
    switch (GetParam()) {
      case Fault::flipped_byte:
        flip(22);
        flip(65);
        return {.suspect_offsets = {Offset{22}, Offset{65}}};
      case Fault::missing_segment:
        remove_segment(44);
        return {.suspect_offsets = {Offset{44}}};
      case Fault::orphaned_indexes:
        fs_.remove_file(file(44)).value();
        return {.suspect_offsets = {Offset{44}}};
      case Fault::missing_head:
        remove_segment(0);
        return {.suspect_offsets = {Offset{0}}};
      case Fault::missing_tail:
        remove_segment(85);
        return {.is_short = true, .committed_end = kEnd};
      case Fault::no_logs:
        for (const std::int64_t base : {0, 22, 44, 65, 85}) fs_.remove_file(file(base)).value();
        return {.is_short = true, .committed_end = kEnd};
      case Fault::cut_segment:
        put_file(fs_, file(22), read(file(22)).substr(0, 100));
        return {.suspect_offsets = {Offset{22}}};
    }
    return {};
  }
};

TEST_P(FaultyReplica, IsMarkedAndOtherwiseLeftAlone) {
  storage::ReplicaHealth expected = inject();
  expected.flushed_end =
      storage::read_offset_checkpoint(fs_, "/data/recovery-point-offset-checkpoint")->at({"g-size", PartitionId{0}});
  put_file(fs_, io::join(kLog, "repair.1/00000000000000000022.log"), "the broker's");
  const auto before = files_without_marks();
  const CommandRun verified = run(verify_command, {"/data"});
  EXPECT_EQ(verified.code, 1);
  EXPECT_THAT(verified.err, HasSubstr("it changes no record"));
  EXPECT_THAT(verified.out, Not(HasSubstr("from a backup")));
  succeed(repair_command, {"/data", "--dry-run"});
  EXPECT_TRUE(health().is_intact());

  for (const cli::Command* command : {&repair_command, &roll_command, &reindex_command}) {
    storage::write_replica_health(fs_, kLog, {}).value();
    const CommandRun done = run(*command, {"/data"});
    EXPECT_EQ(done.code, command == &repair_command ? 0 : 1) << done.err;
    EXPECT_THAT(done.out + done.err, HasSubstr("from the other replicas"));
    expected.cause = health().cause;
    EXPECT_EQ(health(), expected) << command->name << ": " << done.out << done.err;
    EXPECT_EQ(files_without_marks(), before) << command->name;
  }
  EXPECT_THAT(run(verify_command, {"/data"}).out, HasSubstr("g-size-0/replica-health: "));
  EXPECT_THAT(run(find_command, {"/data", "--count"}).err, HasSubstr("marked as incomplete"));
}

TEST_P(FaultyReplica, StillAsksTheOthersOnceTheLossIsAccepted) {
  const storage::ReplicaHealth faults = inject();
  succeed(repair_command, {"/data"});
  const CommandRun accepted = run(repair_command, {"/data", "--accept-loss"});
  EXPECT_EQ(accepted.code, 1) << accepted.out << accepted.err;
  const storage::ReplicaHealth marked = health();
  EXPECT_TRUE(marked.is_short);
  EXPECT_EQ(marked.committed_end, Offset{0});
  EXPECT_EQ(marked.sparse_below, Offset{0});
  EXPECT_EQ(marked.suspect_offsets, faults.suspect_offsets);
  if (GetParam() == Fault::flipped_byte) EXPECT_EQ(marked.given_up.size(), 2u);
  EXPECT_EQ(storage::read_clean_shutdown(fs_, "/data").value()->broker_epoch, -1);
  succeed(repair_command, {"/data"});
  EXPECT_EQ(health().given_up, marked.given_up);
}

INSTANTIATE_TEST_SUITE_P(Faults, FaultyReplica,
                         testing::Values(Fault::flipped_byte, Fault::missing_segment, Fault::orphaned_indexes,
                                         Fault::missing_head, Fault::missing_tail, Fault::no_logs, Fault::cut_segment));

TEST_F(MemberTools, CountOnlyTheHighWatermarkAsCommitted) {
  set_checkpoint(storage::kReplicationCheckpoint, {{kPartition, Offset{70}}});
  remove_segment(85);
  succeed(repair_command, {kLog});
  EXPECT_TRUE(health().is_short);
  EXPECT_EQ(health().committed_end, Offset{70});
}

TEST_F(MemberTools, RepairAMembersOnlyReplicaAsOnASingleNode) {
  assign({1}, {1});
  flip(22);
  EXPECT_THAT(run(roll_command, {"/data"}).err, HasSubstr("Run `cordwood repair` first"));
  EXPECT_EQ(run(repair_command, {"/data"}).code, 1);
  EXPECT_TRUE(health().is_intact());
  EXPECT_EQ(health().sparse_below, kEnd);
}

TEST_F(MemberTools, RebuildTheIndexOfAnIntactReplica) {
  fs_.remove_file(file(22, ".timeindex")).value();
  succeed(repair_command, {"/data"});
  EXPECT_TRUE(fs_.exists(file(22, ".timeindex")).value());
  EXPECT_FALSE(fs_.exists(io::join(kLog, storage::kReplicaHealthFile)).value());
}

TEST_F(MemberTools, RecognizeAMemberByTheMetadataInItsOtherDirectory) {
  storage::MetaProperties meta = *storage::read_meta_properties(fs_, "/data").value();
  SeededRandom random(2);
  meta.directory_id = Uuid::random(random);
  fs_.create_directories("/other").value();
  storage::write_meta_properties(fs_, "/other", meta, {}).value();
  fs_.rename(io::join("/data", kMetadataPartition), io::join("/other", kMetadataPartition)).value();
  flip(22);
  succeed(repair_command, {"/data,/other"});
  EXPECT_THAT(health().suspect_offsets, ElementsAre(Offset{22}));
}

TEST_F(MemberTools, RecognizeAMemberWhoseMetadataIsUnreadable) {
  const io::Path directory = io::join("/data", kMetadataPartition);
  put_file(fs_, io::join(directory, metadata::snapshot_file_name({Offset{10}, 1})), "corrupt");
  metadata::write_quorum_state(fs_, directory, {.leader = NodeId{100}, .leader_epoch = 1}).value();
  flip(22);
  succeed(repair_command, {kLog});
  EXPECT_THAT(health().suspect_offsets, ElementsAre(Offset{22}));
}

TEST_F(MemberTools, RecognizeAMemberWithoutItsMetadata) {
  fs_.rename(io::join("/data", kMetadataPartition), "/elsewhere").value();
  put_file(fs_, io::join("/data", storage::kMemberFile), "");
  flip(22);
  const auto before = files_without_marks();
  succeed(repair_command, {"/data"});
  EXPECT_THAT(health().suspect_offsets, ElementsAre(Offset{22}));
  EXPECT_EQ(files_without_marks(), before);
}

TEST_F(MemberTools, KnowThatAMemberStartsWithCorruptMetadata) {
  put_file(fs_, io::join(io::join("/data", kMetadataPartition), metadata::snapshot_file_name({Offset{10}, 1})),
           "corrupt");
  EXPECT_THAT(run(verify_command, {"/data"}).out, HasSubstr("would not start"));
  put_file(fs_, io::join("/data", storage::kMemberFile), "");
  EXPECT_THAT(run(verify_command, {"/data"}).out, Not(HasSubstr("would not start")));
}

TEST_F(MemberTools, WarnWhenTheyCopyAReplica) {
  assign({1, 2, 3}, {2, 3});
  constexpr const char* kWarning = "broker 1 was not in the ISR of g-size-0";
  EXPECT_THAT(succeed(backup_command, {"/data", "/saved"}).err, HasSubstr(kWarning));
  EXPECT_THAT(succeed(restore_command, {"/saved", "/topic", "g-size"}).err, HasSubstr(kWarning));
  EXPECT_THAT(succeed(find_command, {"/data", "--format", "segment", "--to", "/found"}).err, HasSubstr(kWarning));
  fs_.remove_directory_tree("/data").value();
  load_golden(fs_, "fresh-kraft");
  EXPECT_THAT(succeed(import_command, {"/data", "/saved/0/g-size-0"}).err, HasSubstr(kWarning));
}

TEST_F(MemberTools, MarkARestoredMember) {
  succeed(backup_command, {"/data", "/saved"});
  EXPECT_THAT(succeed(restore_command, {"/saved", "/back"}).err, HasSubstr("catches up with the other replicas"));
  EXPECT_TRUE(fs_.exists(io::join("/back", storage::kRestoredFile)).value());
  EXPECT_EQ(storage::read_clean_shutdown(fs_, "/back").value()->broker_epoch, -1);
  EXPECT_THAT(succeed(verify_command, {"/back"}).out, HasSubstr("was restored from a backup"));
  EXPECT_THAT(run(roll_command, {"/back"}).err, HasSubstr("comes from a backup"));
  EXPECT_EQ(open_data_directory(fs_, "/back").value().image->partition(kPartition)->leader_epoch, 4);
}

TEST_F(MemberTools, RestoreALostReplicaIntoAMember) {
  set_checkpoint(storage::kLogStartCheckpoint, {{kPartition, Offset{3}}});
  succeed(backup_command, {"/data", "/saved"});
  EXPECT_THAT(run(restore_command, {"/saved", "/data", "g-size"}).err, HasSubstr("because the broker has it"));
  const std::string segment = read(file(22));
  fs_.remove_directory_tree(kLog).value();
  set_checkpoint(storage::kLogStartCheckpoint, {});
  {
    const auto lock = fs_.lock("/data/.lock").value();
    EXPECT_THAT(run(restore_command, {"/saved", "/data", "g-size"}).err, HasSubstr("is in use"));
  }
  succeed(restore_command, {"/saved", "/data", "g-size"});
  EXPECT_EQ(read(file(22)), segment);
  EXPECT_TRUE(health().is_short);
  EXPECT_FALSE(storage::read_clean_shutdown(fs_, "/data").value());
  EXPECT_EQ(checkpoint(storage::kLogStartCheckpoint).at(kPartition), Offset{3});
}

TEST_F(MemberTools, RestoreNoReplicaOfADeletedTopic) {
  succeed(backup_command, {"/data", "/saved"});
  SeededRandom random(2);
  storage::write_partition_metadata(fs_, kLog, Uuid::random(random)).value();
  assign({1, 2}, {1, 2});
  fs_.remove_directory_tree(kLog).value();
  const CommandRun rejected = run(restore_command, {"/saved", "/data", "g-size"});
  EXPECT_EQ(rejected.code, 1);
  EXPECT_THAT(rejected.err, HasSubstr("the topic was deleted"));
  EXPECT_FALSE(fs_.exists(kLog).value());
}

TEST_F(MemberTools, CopyACheckpointThatIsReplacedDuringTheBackup) {
  const auto lock = fs_.lock("/data/.lock").value();
  io::FaultyFileSystem watched(fs_);
  std::atomic<bool> is_replaced = false;
  std::mutex mu;
  watched.before_each_call([&](io::FileCall call, const std::string& subject) {
    // Sizes are listed before the first file is copied. Later copies wait here until the checkpoints are replaced.
    const std::lock_guard guard(mu);
    const bool is_copying = call == io::FileCall::open && subject.contains("/saved/0/");
    if (!is_copying || is_replaced.exchange(true)) return;
    set_checkpoint(storage::kLogStartCheckpoint, {{kPartition, Offset{8}}});
    set_checkpoint(storage::kReplicationCheckpoint, {{kPartition, Offset{1000}}});
    set_checkpoint(storage::kRecoveryPointCheckpoint, {{kPartition, Offset{1000}}});
  });
  ASSERT_EQ(run_command(backup_command, {"/data", "/saved"}, watched).code, 0);
  succeed(restore_command, {"/saved", "/back"});
  EXPECT_EQ(checkpoint(storage::kLogStartCheckpoint, "/back").at(kPartition), Offset{8});
  EXPECT_EQ(checkpoint(storage::kReplicationCheckpoint, "/back").at(kPartition), kEnd);
  EXPECT_EQ(checkpoint(storage::kRecoveryPointCheckpoint, "/back").at(kPartition), kEnd);
}

TEST_F(MemberTools, RestoreTheEvidenceThatAStoppedBrokersLogIsShort) {
  storage::remove_clean_shutdown(fs_, "/data").value();
  remove_segment(85);
  succeed(backup_command, {"/data", "/saved"});
  succeed(restore_command, {"/saved", "/back"});
  EXPECT_EQ(checkpoint(storage::kReplicationCheckpoint, "/back").at(kPartition), kEnd);
}

TEST_F(MemberTools, SkipFurtherAheadAtEachRestoreOfASingleNode) {
  assign({1}, {1}, 1);
  succeed(backup_command, {"/data", "/saved"});
  const auto counters_after = [&](const std::vector<std::string>& words) {
    succeed(restore_command, words);
    const auto image = open_data_directory(fs_, words[1]).value().image;
    return std::pair(image->partition(kPartition)->leader_epoch, image->next_producer_id);
  };
  const auto first = counters_after({"/saved", "/first"});
  EXPECT_GE(first.first, 100'000);
  EXPECT_GE(first.second, 1'000'000'000);
  EXPECT_FALSE(fs_.exists(io::join("/first", storage::kRestoredFile)).value());
  const auto of_topic = counters_after({"/saved", "/topic", "g-size"});
  EXPECT_GE(of_topic.first, 100'000);
  EXPECT_GE(of_topic.second, 1'000'000'000);
  clock_.advance(DurationMs{3'600'000});
  const auto second = counters_after({"/saved", "/second"});
  EXPECT_GE(second.first, first.first + 3600);
  EXPECT_GE(second.second, first.second + 3'600'000);
}

TEST_F(MemberTools, CopyAClustersControllerLastAndRestoreAllNodesOrNone) {
  for (const auto& [path, content] : files_below(fs_, "/data")) {
    put_file(fs_, "/c/broker-1" + path.substr(5), content);
    if (path.contains(kMetadataPartition)) put_file(fs_, "/c/controller" + path.substr(5), content);
  }
  storage::MetaProperties meta = *storage::read_meta_properties(fs_, "/data").value();
  meta.node_id = NodeId{100};
  storage::write_meta_properties(fs_, "/c/controller", meta, {}).value();
  // The partition is created after the running broker has been copied.
  const auto lock = fs_.lock("/c/broker-1/.lock").value();
  fs_.remove_directory_tree("/c/broker-1/g-size-0").value();

  // Any of these may be the root of a volume.
  for (const std::string root : {"/c", "/saved", "/back", "/back/broker-1", "/volumes", "/volumes/broker-1"}) {
    put_file(fs_, root + "/lost+found/#12", "x");
  }

  EXPECT_THAT(succeed(backup_command, {"/c", "/saved"}).out, testing::ContainsRegex("broker-1: .*\ncontroller: "));
  succeed(backup_command, {"--verify", "/saved"});
  succeed(restore_command, {"/saved", "/back"});
  EXPECT_TRUE(fs_.exists(io::join("/back/broker-1", storage::kRestoredFile)).value());
  EXPECT_TRUE(fs_.exists("/back/broker-1/g-size-0/partition.metadata").value());
  EXPECT_GE(open_data_directory(fs_, "/back/controller").value().image->partition(kPartition)->leader_epoch, 100'000);

  put_file(fs_, "/saved/controller/0/meta.properties", "x");
  EXPECT_THAT(run(backup_command, {"--verify", "/saved"}).out, HasSubstr("controller/0/meta.properties: the size"));
  EXPECT_EQ(run(restore_command, {"/saved", "/failed"}).code, 1);
  EXPECT_TRUE(fs_.list("/failed").value().empty());
  const auto volumes = files_below(fs_, "/volumes");
  EXPECT_THAT(run(restore_command, {"/saved", "/volumes"}).err, HasSubstr("the partial copy was deleted"));
  EXPECT_EQ(files_below(fs_, "/volumes"), volumes);
  put_file(fs_, io::join("/saved", kClusterManifest),
           R"({"cordwood_cluster_backup":1,"roots":1,"nodes":[{"name":"../x","roots":[0]},)"
           R"({"name":"controller","roots":[0]}]})");
  EXPECT_THAT(run(restore_command, {"/saved", "/failed"}).err, HasSubstr("is malformed"));
  fs_.remove_file(io::join("/saved", kClusterManifest)).value();
  EXPECT_THAT(run(restore_command, {"/saved", "/failed"}).err, HasSubstr("no complete backup of a cluster"));
}

}  // namespace
}  // namespace cordwood::offline::replica_test
