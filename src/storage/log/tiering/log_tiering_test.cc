#include "storage/log/tiering/log_tiering.h"

#include <cerrno>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "io/faulty_file_system.h"
#include "storage/check/partition_check.h"
#include "storage/check/salvage.h"
#include "storage/cleaner/cleanable.h"
#include "storage/directory_files.h"
#include "storage/health/load_guard.h"
#include "storage/log/maintenance/log_copy.h"
#include "storage/log/retention_outlook.h"
#include "storage/log/tiering/copy_rule.h"
#include "storage/log/tiering/tiering_testing.h"
#include "storage/manager/log_manager.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::log_tiering_test {
namespace {

using namespace testing_support;
using namespace tiering_testing;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

TEST(CopyRule, FollowsKafka) {
  struct Case {
    std::int64_t lag_ms, lag_bytes, local_ms, local_bytes, age_ms, size_after;
    CopyHold hold;
  };
  constexpr Case kCases[] = {
      {0, -1, 50, 50, 0, 0, CopyHold::none},
      {50, 0, 50, 50, 0, 0, CopyHold::none},
      {50, 50, -1, -1, 49, 49, CopyHold::lag_setting},
      {50, 50, -1, -1, 50, 0, CopyHold::none},
      {50, 50, -1, -1, 0, 50, CopyHold::none},
      {50, 50, -1, -1, -1, 0, CopyHold::none},
      {-1, -1, 50, -1, 49, 999, CopyHold::lag_setting},
      {-1, -1, 50, -1, 50, 0, CopyHold::none},
      {-1, -1, -1, 50, 999, 50, CopyHold::none},
      {-1, -1, -1, -1, 999, 999, CopyHold::lag_setting},
  };
  const TimestampMs now{1000};
  LogConfig config = tiered_options().config;
  for (const Case& one : kCases) {
    config.remote_copy_lag_ms = {one.lag_ms};
    config.remote_copy_lag_bytes = {one.lag_bytes};
    config.local_retention_ms = {one.local_ms};
    config.local_retention_bytes = {one.local_bytes};
    const CopyCandidate segment{Offset{5}, now - DurationMs{one.age_ms}, ByteCount{one.size_after}};
    EXPECT_EQ(copy_hold(config, segment, Offset{5}, now), one.hold) << "case " << &one - kCases;
    EXPECT_EQ(copy_hold(config, segment, Offset{4}, now), CopyHold::not_stable);
  }
  EXPECT_EQ(copy_hold(config, {.is_active = true}, Offset{5}, now), CopyHold::active);
  config.remote_log_copy_disable = true;
  EXPECT_EQ(copy_hold(config, {}, Offset{5}, now), CopyHold::disabled);
}

class TieredLog : public testing::Test {
 protected:
  TieredLog() {
    world_.fs = &faults_;
    log_ = open_log(world_, options_);
    write_history(*log_);
  }

  LogTiering& tiering() { return log_->tiering(); }
  std::size_t retain() { return log_->apply_retention(world_.clock.now()).value().size(); }
  // Leaves offsets 0 to 3 only in remote storage.
  void tier() {
    remote_ = upload(*log_);
    ASSERT_EQ(retain(), 2U);
  }
  void close() { log_->close_cleanly().value(); }
  void reopen(StopKind last_stop = StopKind::clean) {
    log_->close_abruptly();
    options_.last_stop = last_stop;
    options_.high_watermark_checkpoint = log_->high_watermark();
    log_ = open_log(world_, options_);
  }
  static io::Path path(std::string_view name) { return io::join(kDirectory, name); }
  static io::Path path(std::int64_t base, std::string_view suffix) { return path(segment_file_name({base}, suffix)); }
  void remove(const io::Path& file) { world_.fs->remove_file(file).value(); }
  void expect_intact() {
    EXPECT_EQ(log_->log_start_offset(), Offset{0});
    EXPECT_EQ(tiering().local_start_offset(), Offset{4});
    EXPECT_EQ(log_->epochs(), history_epochs());
    EXPECT_FALSE(tiering().lacks_remote_epochs());
    EXPECT_EQ(tiering().aborted_transactions({2}, {4}).value().aborted, (Aborts{{kTransactional, {2}}}));
    EXPECT_TRUE(knows_first_batch(*log_));
  }

  World world_;
  io::FaultyFileSystem faults_{*world_.memory};
  OpenOptions options_ = tiered_options();
  std::shared_ptr<PartitionLog> log_;
  std::vector<ClosedSegment> remote_;
};

TEST_F(TieredLog, RetentionWaitsForTheUploadAndSaysSo) {
  EXPECT_EQ(retain(), 0U);
  const RetentionVerdict oldest = log_->explain_retention(world_.clock.now()).value().front();
  EXPECT_EQ(oldest.hold, RetentionHold::not_uploaded);
  EXPECT_THAT(describe(oldest), HasSubstr("local.retention.bytes=1 (default): it is not uploaded"));
  EXPECT_EQ(tiering().copy_lag().segments, 2);
  EXPECT_EQ(tiering().local_only(), (SegmentTotals{3, log_->size()}));

  // Another replica may have rolled inside our second segment.
  tiering().set_highest_remote_offset(Offset{2}, tiering().truncations());
  EXPECT_EQ(retain(), 1U);
  EXPECT_EQ(tiering().copy_lag().segments, 1);
  EXPECT_EQ(tiering().local_only().segments, 1);
  EXPECT_EQ(tiering().upload_candidates({}).value().front().base_offset, Offset{2});
}

TEST_F(TieredLog, LocalRetentionKeepsTheLogStartTheEpochsAndTheProducers) {
  EXPECT_EQ(expiring_end_offset(*log_, world_.clock.now()), Offset{0});
  tier();
  expect_intact();
  EXPECT_EQ(log_->read({Offset{3}, ByteCount{100}}).error().code, Errc::out_of_range);
  EXPECT_TRUE(tiering().is_only_remote({3}));
  EXPECT_FALSE(tiering().is_only_remote({4}));
  log_->advance_log_start({3}).value();
  EXPECT_FALSE(tiering().is_only_remote({2}));
  EXPECT_EQ(log_->recovery_point(), Offset{4});
}

TEST_F(TieredLog, AnIdleLogIsRolledAndEndsUpEmptyLocally) {
  options_.config.local_retention_bytes = ByteCount{0};
  log_->update_config(options_.config);
  tier();
  EXPECT_EQ(upload(*log_).size(), 1U);
  EXPECT_EQ(retain(), 1U);
  EXPECT_FALSE(log_->retention_due(world_.clock.now()).value());
  reopen(StopKind::unclean);
  EXPECT_EQ(log_->size(), ByteCount{0});
  EXPECT_EQ(log_->log_start_offset(), Offset{0});
  EXPECT_EQ(log_->high_watermark(), Offset{6});
  EXPECT_EQ(log_->last_record_epoch(), LeaderEpoch{2});
  EXPECT_TRUE(knows_first_batch(*log_));
}

TEST_F(TieredLog, AnOpenTransactionHoldsBackTheUpload) {
  upload(*log_);
  append(*log_, {.producer_id = 9, .transactional = true}, AppendOrigin::client, {2});
  log_->roll().value();
  EXPECT_THAT(tiering().upload_candidates({}).value(), IsEmpty());
  append_marker(*log_, 9, false, 0, {2});
  const ClosedSegment segment = upload(*log_).at(0);
  EXPECT_THAT(decode_txn_index(segment.companions.txn_index.value()).value(),
              ElementsAre(AbortedEntry{kTransactional, {2}, {4}, {5}}));
}

TEST_F(TieredLog, AClosedSegmentHasTheFilesOfTheLog) {
  const ClosedSegment segment = upload(*log_).at(1);
  EXPECT_EQ(batches_in(segment.log).size(), 2U);
  EXPECT_EQ(segment.epochs, (Epochs{{{1}, {2}}}));
  EXPECT_EQ(as_text(segment.companions.leader_epochs), "0\n2\n0 0\n1 2\n");
  EXPECT_EQ(as_text(segment.companions.time_index), content_of(*world_.fs, path(2, kTimeIndexSuffix)));
  EXPECT_EQ(as_text(segment.companions.producer_snapshot), content_of(*world_.fs, path(4, kSnapshotSuffix)));
  EXPECT_FALSE(segment.companions.txn_index);
  EXPECT_GE(log_->recovery_point(), Offset{4});
}

TEST_F(TieredLog, AMissingOrCorruptSnapshotDoesNotBlockTheUpload) {
  const std::string snapshot = content_of(*world_.fs, path(4, kSnapshotSuffix));
  remove(path(2, kSnapshotSuffix));
  put(*world_.fs, path(4, kSnapshotSuffix), "garbage");
  tier();
  EXPECT_EQ(as_text(remote_.at(1).companions.producer_snapshot), snapshot);
  reopen(StopKind::unclean);
  expect_intact();
}

TEST_F(TieredLog, ADamagedSegmentIsNotUploaded) {
  std::string bytes = content_of(*world_.fs, path(0, kLogSuffix));
  bytes[7] = 9;  // the base offset, which no checksum covers
  put(*world_.fs, path(0, kLogSuffix), bytes);
  EXPECT_EQ(tiering().closed_segment(tiering().upload_candidates({}).value().front()).error().code, Errc::corrupt);

  close();
  reopen();
  remove(path(2, kLogSuffix));
  ASSERT_TRUE(log_->check_files().value());
  EXPECT_EQ(tiering().closed_segment({{2}, {4}, {}}).error().code, Errc::corrupt);
}

TEST_F(TieredLog, ATruncationVoidsWhatWasKnownAboutTheUploads) {
  const std::vector<UploadCandidate> candidates = tiering().upload_candidates({}).value();
  const std::uint64_t before = tiering().truncations();
  upload(*log_);
  log_->truncate_as_follower({5}).value();
  EXPECT_EQ(tiering().highest_remote_offset(), Offset{3});
  log_->truncate_as_follower({3}).value();
  EXPECT_EQ(tiering().highest_remote_offset(), std::nullopt);
  EXPECT_FALSE(tiering().set_highest_remote_offset(Offset{3}, before));
  EXPECT_EQ(tiering().closed_segment(candidates.at(1)).error().code, Errc::not_found);
  EXPECT_EQ(retain(), 0U);
}

TEST_F(TieredLog, ATruncationToTheLocalStartKeepsTheRemoteLog) {
  tier();
  log_->truncate_as_follower({4}).value();
  EXPECT_EQ(log_->log_start_offset(), Offset{0});
  EXPECT_EQ(log_->epochs(), epochs_before(history_epochs(), {4}));
  EXPECT_EQ(log_->last_stable_offset(), Offset{2});
  EXPECT_TRUE(knows_first_batch(*log_));
}

TEST_F(TieredLog, AFollowerThatTruncatesBelowTheLocalStartReturnsToTheLogStart) {
  tier();
  log_->advance_log_start({1}).value();
  log_->truncate_as_follower({3}).value();
  EXPECT_EQ(log_->log_start_offset(), Offset{1});
  EXPECT_EQ(log_->log_end_offset(), Offset{1});
  EXPECT_THAT(log_->active_producers(), IsEmpty());
  EXPECT_FALSE(has_remote_epoch_file(*world_.fs, kDirectory));
}

TEST_F(TieredLog, WithoutCopyingTheTotalLimitsMoveTheLogStart) {
  tiering().set_highest_remote_offset(Offset{1}, tiering().truncations());
  ASSERT_EQ(retain(), 1U);
  options_.config.remote_log_copy_disable = true;
  log_->update_config(options_.config);
  EXPECT_THAT(tiering().upload_candidates({}).value(), IsEmpty());
  EXPECT_EQ(retain(), 0U);
  options_.config.retention_bytes = ByteCount{1};
  log_->update_config(options_.config);
  EXPECT_EQ(retain(), 1U);
  EXPECT_EQ(log_->log_start_offset(), Offset{4});
}

TEST_F(TieredLog, SettingsThatDoNotMentionTieringNeverMoveTheLogStart) {
  tier();
  options_.config = small_segments().config;
  options_.config.retention_bytes = ByteCount{0};
  log_->update_config(options_.config);
  EXPECT_EQ(retain(), 0U);
  reopen(StopKind::unclean);
  EXPECT_TRUE(tiering().is_tiered());
  EXPECT_EQ(retain(), 0U);
  expect_intact();

  options_.config.remote_log_delete_on_disable = true;
  log_->update_config(options_.config);
  EXPECT_FALSE(tiering().is_tiered());
  EXPECT_EQ(log_->log_start_offset(), Offset{4});
  EXPECT_EQ(retain(), 1U);
  EXPECT_FALSE(has_remote_epoch_file(*world_.fs, kDirectory));
}

TEST_F(TieredLog, TieringCanEndWhileTheLogIsClosed) {
  tier();
  options_.config.remote_storage_enable = false;
  options_.config.remote_log_delete_on_disable = true;
  reopen(StopKind::unclean);
  EXPECT_EQ(log_->log_start_offset(), Offset{4});
  EXPECT_EQ(log_->epochs(), (Epochs{{{2}, {4}}}));
  EXPECT_FALSE(has_remote_epoch_file(*world_.fs, kDirectory));
}

TEST_F(TieredLog, AStaleCheckpointDoesNotLeaveTheLogStartUnreadable) {
  tier();
  log_->advance_log_start({3}).value();
  log_->flush().value();
  options_.log_start_checkpoint = Offset{1};
  remove_log_manifest(*world_.fs, kDirectory).value();
  reopen(StopKind::unclean);
  EXPECT_EQ(log_->log_start_offset(), Offset{3});
  EXPECT_EQ(tiering().epoch_of({3}), LeaderEpoch{1});
}

TEST_F(TieredLog, ALostEpochFileComesBackFromItsCopy) {
  tier();
  for (const char* content : {"", "garbage"}) {
    close();
    put(*world_.fs, path(kLeaderEpochCheckpoint), content);
    reopen();
    expect_intact();
  }
}

TEST_F(TieredLog, EpochsThatAreLostEntirelyNeverRaiseTheLogStart) {
  tier();
  close();
  remove(path(kLeaderEpochCheckpoint));
  remove(path(kRemoteEpochCheckpoint));
  for (int start = 0; start < 2; ++start) {
    reopen(StopKind::unclean);
    EXPECT_EQ(log_->log_start_offset(), Offset{0});
    EXPECT_TRUE(tiering().lacks_remote_epochs());
    log_->flush().value();
  }
  EXPECT_EQ(tiering().restore_remote_epochs(Epochs{{{5}, {0}}}).error().code, Errc::invalid);
  tiering().restore_remote_epochs(history_epochs()).value();
  reopen(StopKind::unclean);
  expect_intact();
}

TEST_F(TieredLog, ARebuiltTransactionIndexStillHidesRemoteRecords) {
  tier();
  close();
  EXPECT_FALSE(check_partition(*world_.fs, kDirectory, {.recovery_point = {6}}).value().is_damaged());
  remove(path(4, kTxnIndexSuffix));
  const PartitionCheck check = check_partition(*world_.fs, kDirectory, {.recovery_point = {6}}).value();
  EXPECT_THAT(check.right_txn_indexes.at({4}), ElementsAre(AbortedEntry{kTransactional, {2}, {4}, {5}}));
  const Salvage salvage = plan_salvage(*world_.fs, kDirectory, check, CheckDepth::batches).value();
  EXPECT_THAT(salvage.lost, IsEmpty());
  EXPECT_FALSE(salvage.changes_logs());
  reopen();
  expect_intact();
}

TEST_F(TieredLog, TheMissingHeadIsNoFaultOfAReplica) {
  tier();
  LoadGuard guard(*world_.fs, kDirectory, {.leader_epoch = {2}}, false, {});
  options_.guard = &guard;
  reopen(StopKind::unclean);
  EXPECT_TRUE(guard.health().is_intact()) << guard.health().cause;
  expect_intact();
}

TEST_F(TieredLog, AfterTieringHasEndedTheMissingHeadIsAFaultAgain) {
  tier();
  log_->roll().value();
  options_.config.remote_storage_enable = false;
  options_.config.remote_log_delete_on_disable = true;
  LoadGuard guard(*world_.fs, kDirectory, {.leader_epoch = {2}}, false, {});
  options_.guard = &guard;
  reopen(StopKind::unclean);
  EXPECT_TRUE(guard.health().is_intact()) << guard.health().cause;
  close();
  remove(path(4, kLogSuffix));
  LoadGuard next_guard(*world_.fs, kDirectory, {.leader_epoch = {2}}, false, {});
  next_guard.note_config(options_.config);
  EXPECT_FALSE(next_guard.check_files(world_.fs->list(kDirectory).value(), Offset{0}, Offset{4}));
  EXPECT_THAT(next_guard.health().suspect_offsets, ElementsAre(Offset{4}));
}

TEST_F(TieredLog, ARecoveryWithoutTheSnapshotAtTheLocalStartStillHidesRemoteRecords) {
  tier();
  remove(path(4, kSnapshotSuffix));
  reopen(StopKind::unclean);
  EXPECT_EQ(tiering().aborted_transactions({2}, {4}).value().aborted, (Aborts{{kTransactional, {2}}}));
  log_->set_high_watermark(log_->log_end_offset());
  EXPECT_EQ(log_->last_stable_offset(), Offset{6});
}

TEST_F(TieredLog, TheRemoteSnapshotBringsBackProducersAndAborts) {
  tier();
  log_->roll().value();
  close();
  remove(path(4, kSnapshotSuffix));
  remove(path(4, kTxnIndexSuffix));
  remove(path(6, kSnapshotSuffix));
  reopen(StopKind::unclean);
  reopen(StopKind::unclean);
  EXPECT_EQ(tiering().require_remote_producers().error().code, Errc::locked);
  tiering().aborted_transactions({2}, {4}).value();
  const RemotePrefix prefix = prefix_ending_with(remote_.at(1));
  tiering().restore_remote_producers(&prefix).value();
  for (int start = 0; start < 2; ++start) {
    EXPECT_TRUE(tiering().require_remote_producers());
    EXPECT_EQ(tiering().aborted_transactions({2}, {4}).value().aborted, (Aborts{{kTransactional, {2}}}));
    EXPECT_TRUE(knows_first_batch(*log_));
    reopen(StopKind::unclean);
  }
}

TEST_F(TieredLog, TheCleanerLeavesTheMarkersOfRemoteRecords) {
  tier();
  log_->roll().value();
  options_.config.remote_storage_enable = false;
  options_.config.cleanup_compact = true;
  log_->update_config(options_.config);
  const auto is_due = [&] { return judge(log_->cleanable_facts({}).value(), options_.config, {}).is_due(); };
  EXPECT_FALSE(is_due());
  log_->advance_log_start({4}).value();
  EXPECT_TRUE(is_due());
}

TEST_F(TieredLog, WithoutAnySegmentTheLogContinuesAfterItsRemoteRecords) {
  tier();
  remove(path(4, kLogSuffix));
  reopen(StopKind::unclean);
  EXPECT_EQ(log_->log_start_offset(), Offset{0});
  EXPECT_EQ(log_->log_end_offset(), Offset{4});
  EXPECT_TRUE(knows_first_batch(*log_));
}

TEST_F(TieredLog, AFullDiskDoesNotStopLocalRetention) {
  upload(*log_);
  log_->begin_leader_epoch({3}).value();
  faults_.arm(
      {.counted = io::FileCall::write, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  EXPECT_EQ(retain(), 2U);
  faults_.disarm();
  reopen(StopKind::unclean);
  expect_intact();
}

TEST_F(TieredLog, AFullDiskLeavesNoOutdatedCopyOfTheEpochs) {
  upload(*log_);
  tiering().delete_local_before({2}).value();
  faults_.arm(
      {.counted = io::FileCall::write, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  EXPECT_EQ(retain(), 1U);
  faults_.disarm();
  remove(path(kLeaderEpochCheckpoint));
  reopen(StopKind::unclean);
  // The copy had only epoch 0, but offsets 2 and 3 have epoch 1.
  EXPECT_TRUE(tiering().lacks_remote_epochs());
  EXPECT_EQ(log_->log_start_offset(), Offset{0});
}

TEST_F(TieredLog, AMoveTakesTheRemoteEpochsAlong) {
  tier();
  LogCopy copy{.directory = "/other/t-0.future"};
  log_->copy_into(copy, ByteCount{MiB}).value();
  log_->move_into(copy, "/other/t-0", "/data/t-0.delete", ByteCount{MiB}).value();
  EXPECT_TRUE(has_remote_epoch_file(*world_.fs, "/other/t-0"));
  expect_intact();
}

TEST_F(TieredLog, ANewFollowerKeepsTheRemoteProducersAndOpenTransactions) {
  tier();
  const TopicPartition partition{"t", {0}};
  const auto start = [&] {
    auto manager = LogManager::open(world_.environment(), {.log_dirs = {"/follower"}, .producer = options_.producer});
    (*manager)->load({.config_of = [&](const std::string&) { return options_.config; }}).value();
    return std::move(manager).value();
  };
  auto manager = start();
  log_ = manager->get_or_create(partition, {7, 7}, options_.config).value();
  RemotePrefix damaged = prefix_ending_with(remote_.at(1));
  damaged.producer_snapshot.pop_back();
  EXPECT_EQ(manager->restart_after_remote(partition, damaged).error().code, Errc::corrupt);
  manager->restart_after_remote(partition, prefix_ending_with(remote_.at(1))).value();
  const auto log_starts = [&] { return content_of(*world_.fs, io::join("/follower", kLogStartCheckpoint)); };
  EXPECT_EQ(log_starts(), "0\n1\nt 0 0\n");
  EXPECT_EQ(log_->last_stable_offset(), Offset{2});

  manager->abandon();
  manager = start();
  log_ = manager->find(partition);
  EXPECT_EQ(log_->high_watermark(), Offset{4});
  EXPECT_EQ(log_->last_stable_offset(), Offset{2});
  append_marker(*log_, kTransactional, true, 0, {2});
  expect_intact();

  log_->advance_log_start({3}).value();
  manager->save_log_start(*log_).value();
  EXPECT_EQ(log_starts(), "0\n1\nt 0 3\n");
  manager->shut_down(1).value();
  EXPECT_EQ(manager->save_log_start(*log_).error().code, Errc::closed);
}

}  // namespace
}  // namespace cordwood::storage::log_tiering_test
