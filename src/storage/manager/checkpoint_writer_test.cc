#include "storage/manager/checkpoint_writer.h"

#include <cerrno>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::checkpoint_writer_test {

using namespace manager_testing;

TEST(CheckpointWriter, WritesNothingBeforeItIsEnabledAndNothingTwice) {
  ManagerParts parts;
  parts.add_log("t", 0, 1);
  parts.fs.clear_trace();
  ASSERT_TRUE(parts.checkpoints.checkpoint_all(CheckpointFiles::all));
  EXPECT_TRUE(parts.fs.trace().empty());

  parts.checkpoints.enable();
  ASSERT_TRUE(parts.checkpoints.checkpoint_all(CheckpointFiles::high_watermarks));
  EXPECT_EQ(parts.read_checkpoint(0, kReplicationCheckpoint), (OffsetsByPartition{{partition_of("t"), Offset{1}}}));
  EXPECT_FALSE(parts.exists(io::join("/d0", kRecoveryPointCheckpoint)));
  parts.fs.clear_trace();
  ASSERT_TRUE(parts.checkpoints.checkpoint_all(CheckpointFiles::high_watermarks));
  EXPECT_TRUE(parts.fs.trace().empty());
}

TEST(CheckpointWriter, APendingLogKeepsItsEntriesAndItsRecoveryProgress) {
  ManagerParts parts;
  const PendingLogPtr log = make_pending_log("t", 1);
  log->log_start = Offset{3};
  log->recovery_point = Offset{5};
  log->recovered_to = Offset{8};
  parts.pending.assign({log});
  parts.checkpoints.enable();
  ASSERT_TRUE(parts.checkpoints.checkpoint_all(CheckpointFiles::all));
  EXPECT_EQ(parts.read_checkpoint(1, kLogStartCheckpoint).at(log->partition), Offset{3});
  EXPECT_EQ(parts.read_checkpoint(1, kRecoveryPointCheckpoint).at(log->partition), Offset{8});
  EXPECT_TRUE(parts.read_checkpoint(1, kReplicationCheckpoint).empty());
  EXPECT_TRUE(parts.read_checkpoint(0, kLogStartCheckpoint).empty());
}

TEST(CheckpointWriter, TheTargetOfAMoveListsTheIncomingLog) {
  ManagerParts parts;
  parts.checkpoints.enable();
  parts.add_log("t", 0, 2)->advance_log_start(Offset{1}).value();
  EXPECT_TRUE(parts.checkpoints.has_unsaved_log_starts(0));
  parts.checkpoints.set_incoming(CheckpointWriter::IncomingLog{partition_of("t"), 1});
  ASSERT_TRUE(parts.checkpoints.checkpoint_all(CheckpointFiles::all));
  EXPECT_FALSE(parts.checkpoints.has_unsaved_log_starts(0));
  EXPECT_EQ(parts.read_checkpoint(1, kLogStartCheckpoint).at(partition_of("t")), Offset{1});
  parts.checkpoints.set_incoming(std::nullopt);
  ASSERT_TRUE(parts.checkpoints.checkpoint_all(CheckpointFiles::all));
  EXPECT_TRUE(parts.read_checkpoint(1, kLogStartCheckpoint).empty());
}

TEST(CheckpointWriter, AFullDiskLeavesTheDirectoryOnlineAndAnIoErrorDoesNot) {
  ManagerParts parts;
  parts.checkpoints.enable();
  parts.fail(io::FileCall::write, ENOSPC);
  EXPECT_FALSE(parts.checkpoints.checkpoint(0, CheckpointFiles::all));
  parts.fail(io::FileCall::write, EIO);
  EXPECT_FALSE(parts.checkpoints.write(0, CheckpointFiles::all));
  EXPECT_FALSE(parts.directories->is_offline(0));
  EXPECT_FALSE(parts.checkpoints.checkpoint(0, CheckpointFiles::all));
  EXPECT_TRUE(parts.directories->is_offline(0));
  EXPECT_TRUE(parts.checkpoints.checkpoint(0, CheckpointFiles::all)) << "an offline directory is skipped";
}

TEST(CheckpointWriter, AStaleEntryStaysStaleWhileItsLogIsPending) {
  ManagerParts parts;
  const PendingLogPtr stray = make_pending_log("stray");
  stray->log_start = Offset{7};
  parts.pending.assign({stray});
  parts.checkpoints.enable();
  parts.checkpoints.mark_stale(stray->partition);
  parts.checkpoints.mark_stale(partition_of("other"));
  ASSERT_TRUE(parts.checkpoints.purge_stale_entries(partition_of("other")));
  EXPECT_EQ(parts.read_checkpoint(0, kLogStartCheckpoint).size(), 1u);
  parts.pending.erase(stray);
  ASSERT_TRUE(parts.checkpoints.purge_stale_entries(stray->partition));
  EXPECT_TRUE(parts.read_checkpoint(0, kLogStartCheckpoint).empty());
}

TEST(CheckpointWriter, AStaleNameRewritesTheFilesOnlyIfOneListsIt) {
  ManagerParts parts;
  parts.checkpoints.enable();
  parts.add_log("listed");
  ASSERT_TRUE(parts.checkpoints.checkpoint_all(CheckpointFiles::all));
  ASSERT_TRUE(parts.registry.take(partition_of("listed")));
  parts.checkpoints.mark_stale(partition_of("listed"));
  parts.checkpoints.mark_stale(partition_of("brief"));
  ASSERT_TRUE(parts.checkpoints.purge_stale_entries(partition_of("brief")));
  EXPECT_EQ(parts.read_checkpoint(0, kRecoveryPointCheckpoint).size(), 1u);
  ASSERT_TRUE(parts.checkpoints.purge_stale_entries(partition_of("listed")));
  EXPECT_TRUE(parts.read_checkpoint(0, kRecoveryPointCheckpoint).empty());
}

TEST(CheckpointWriter, RejectsRequestsAfterTheyWereStopped) {
  ManagerParts parts;
  parts.checkpoints.enable();
  parts.add_log("t");
  ASSERT_TRUE(parts.checkpoints.checkpoint_on_request());
  parts.checkpoints.stop_requests();
  parts.registry.close_all();
  EXPECT_EQ(parts.checkpoints.checkpoint_on_request().error().code, Errc::closed);
  EXPECT_EQ(parts.read_checkpoint(0, kRecoveryPointCheckpoint).size(), 1u);
}

}  // namespace cordwood::storage::checkpoint_writer_test
