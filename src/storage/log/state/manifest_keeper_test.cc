#include "storage/log/state/manifest_keeper.h"

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include "io/faulty_file_system.h"
#include "storage/directory_files.h"
#include "storage/log/maintenance/log_copy.h"
#include "storage/log_testing.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::manifest_keeper_test {
namespace {

using namespace testing_support;
using Bases = std::vector<std::int64_t>;

class ManifestKeeperTest : public testing::Test {
 protected:
  ManifestKeeperTest() {
    world.fs = &disk;
    options.config.segment_bytes = ByteCount{GiB};
    options.config.segment_index_bytes = ByteCount{4 * KiB};
    options.config.retention_ms = DurationMs{-1};
    log = open_log(world, options);
  }

  void restart() {
    log->close_cleanly().value();
    log = open_log(world, options);
    log->set_high_watermark(log->log_end_offset());
  }
  // Each has two records.
  void add_segments(int count) {
    for (int i = 0; i < count; ++i) {
      append(*log, {});
      append(*log, {});
      log->roll().value();
    }
  }
  void add_aborted(std::int64_t producer_id) {
    append(*log, {.producer_id = producer_id, .transactional = true});
    append_marker(*log, producer_id, true);
  }
  void add_four_megabytes() {
    for (int i = 0; i < 256; ++i) append(*log, {.value_size = 16 * KiB});
  }
  void compact_first_two() {
    const CleaningView view = log->view_for_cleaning();
    const auto fresh = Segment::create(disk, kDirectory, *log->first_segment_base(),
                                       Segment::Settings::from(options.config, world.random, nullptr),
                                       world.clock.now(), Segment::IndexFiles::at_once, kCleanedSuffix)
                           .value();
    fresh->become_inactive().value();
    fresh->sync().value();
    log->replace_segments(view, {view.segments->at(0), view.segments->at(1)}, {fresh}).value();
  }
  static io::Path path(Offset base, std::string_view suffix) {
    return io::join(kDirectory, segment_file_name(base, suffix));
  }
  Bases listed() {
    const LogManifest manifest = read_log_manifest(*world.memory, log->directory()).value_or(LogManifest());
    Bases bases;
    for (const auto& [base, segment] : manifest.segments) bases.push_back(base.value);
    return bases;
  }
  std::ptrdiff_t traced(std::string_view text) {
    return std::ranges::count_if(disk.trace(), [&](const std::string& call) { return call.contains(text); });
  }
  std::vector<AbortedTransaction> aborted_at(Offset offset) {
    return log->read({offset, ByteCount{1}, true, ReadLimit::last_stable}).value().aborted;
  }
  // The reads of .log files that the first committed fetch needs beyond those of a later one.
  std::int64_t extra_reads() {
    std::int64_t reads = 0;
    disk.before_each_call([&](io::FileCall call, const std::string& subject) {
      if (call == io::FileCall::read && subject.contains(kLogSuffix)) ++reads;
    });
    aborted_at(Offset{0});
    const std::int64_t first = std::exchange(reads, 0);
    aborted_at(Offset{0});
    disk.before_each_call({});
    EXPECT_LE(reads, 2);
    return first - reads;
  }

  World world;
  io::FaultyFileSystem disk{*world.memory};
  OpenOptions options = small_segments();
  std::shared_ptr<PartitionLog> log;
  const std::vector<AbortedTransaction> first_aborted{{7, Offset{0}}};
};

TEST_F(ManifestKeeperTest, ASmallLogHasNoFileAndAnUnchangedLogWritesNone) {
  add_aborted(7);
  restart();
  EXPECT_FALSE(disk.exists(io::join(kDirectory, kLogManifestFile)).value());
  add_segments(1);
  add_four_megabytes();
  restart();
  disk.clear_trace();
  restart();
  EXPECT_EQ(traced(std::string(kLogManifestFile) + ".tmp"), 0);
}

TEST_F(ManifestKeeperTest, AppendsAndTheirFlushesDoNotTouchIt) {
  options.config.flush_messages = 1;
  restart();
  disk.clear_trace();
  add_segments(2);
  log->flush_records().value();
  EXPECT_EQ(traced(kLogManifestFile), 0);
  log->flush_up_to(Offset{4}).value();
  EXPECT_EQ(listed(), (Bases{0, 2}));
}

TEST_F(ManifestKeeperTest, NoCrashLeavesAFalseLossOrUndoesASavedLogStart) {
  world.memory->sync_everything();
  std::uint64_t seed = 0;
  Offset saved_start{0};
  const auto check = [&](io::FileSystem& files, const std::string& moment) {
    const LogManifest manifest = read_log_manifest(files, kDirectory).value_or(LogManifest());
    EXPECT_GE(manifest.log_start, saved_start) << moment << ", seed " << seed;
    for (const auto& [base, segment] : manifest.segments) {
      const auto status = files.status(path(base, kLogSuffix));
      EXPECT_TRUE(status && status->size == segment.size) << base.value << " at " << moment << ", seed " << seed;
    }
  };
  disk.before_each_call([&](io::FileCall call, const std::string& subject) {
    if (!contains(io::FileCall::changing, call)) return;
    check(*world.memory, subject);
    for (int i = 0; i < 3; ++i) check(*world.memory->crash_clone(++seed), subject);
  });
  add_segments(6);
  log->flush_up_to(Offset{4}).value();
  EXPECT_EQ(listed(), (Bases{0, 2}));
  log->advance_log_start(Offset{3}).value();
  ASSERT_TRUE(log->manifest().save_log_start().value());
  saved_start = Offset{3};
  log->apply_retention(world.clock.now()).value();
  restart();
  EXPECT_EQ(listed(), (Bases{2, 4, 6, 8, 10}));
  compact_first_two();
  EXPECT_EQ(listed(), (Bases{2, 6, 8, 10}));
  log->truncate_as_follower(Offset{11}).value();
  log->truncate_to(Offset{9}).value();
  add_segments(2);
  log->flush().value();
  EXPECT_EQ(listed(), (Bases{2, 6, 8, 9, 11}));
  options.config.retention_bytes = ByteCount{200};
  log->update_config(options.config);
  log->apply_retention(world.clock.now()).value();
  EXPECT_EQ(listed(), (Bases{9, 11}));

  // A recovery cuts the first segment, and removes the others.
  log->close_abruptly();
  const auto corrupt = world.memory->open(path(Offset{9}, kLogSuffix), io::OpenMode::read_write).value();
  corrupt->write_at(FilePosition{160}, as_bytes("x")).value();
  options.last_stop = StopKind::unclean;
  log = open_log(world, options);
  add_segments(1);
  log->flush().value();
  EXPECT_EQ(listed(), Bases{9});
  saved_start = Offset{1};
  log->truncate_fully_and_start_at(Offset{1}).value();
  disk.before_each_call({});
  EXPECT_EQ(read_log_manifest(*world.memory->crash_clone(seed), kDirectory).value().log_start, Offset{1});
}

TEST_F(ManifestKeeperTest, AVanishedSegmentStaysListedUntilTheLogIsOpenedWithoutIt) {
  add_segments(3);
  restart();
  disk.remove_file(path(Offset{2}, kLogSuffix)).value();
  ASSERT_TRUE(log->check_files().value());
  add_segments(1);
  log->close_cleanly().value();
  EXPECT_EQ(listed(), (Bases{0, 2, 4, 6}));
  log = open_log(world, options);
  EXPECT_EQ(listed(), (Bases{0, 4, 6}));
}

TEST_F(ManifestKeeperTest, AFullDiskDoesNotStopRetention) {
  add_segments(3);
  log->flush().value();
  disk.arm(
      {.counted = io::FileCall::write, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  log->advance_log_start(Offset{3}).value();
  EXPECT_EQ(log->apply_retention(world.clock.now()).value().size(), 1u);
  EXPECT_FALSE(log->manifest().save_log_start().value());
  EXPECT_FALSE(read_log_manifest(disk, kDirectory));
  disk.disarm();
  log->manifest().prepare_checkpoint().value();
  EXPECT_EQ(listed(), (Bases{2, 4}));
}

TEST_F(ManifestKeeperTest, ANewLogStartCostsTwoFsyncs) {
  add_segments(2);
  log->advance_log_start(Offset{1}).value();
  disk.arm({.counted = io::FileCall::sync | io::FileCall::sync_directory});
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(log->manifest().save_log_start().value());
  EXPECT_EQ(disk.calls(), 2);
}

TEST_F(ManifestKeeperTest, ItMovesWithTheLog) {
  add_aborted(7);
  add_four_megabytes();
  add_segments(1);
  log->flush().value();
  LogCopy copy;
  copy.directory = "/other/future";
  log->copy_into(copy, ByteCount{GiB}).value();
  log->move_into(copy, "/other/t-0", "/data/old", ByteCount{0}).value();
  EXPECT_EQ(listed(), Bases{0});
  EXPECT_EQ(extra_reads(), 0);
}

TEST_F(ManifestKeeperTest, ACommittedFetchAfterACleanRestartReadsNoOtherBatch) {
  append(*log, {});
  restart();  // The segment is too small to be recorded, and nothing reads it while it grows.
  add_four_megabytes();
  world.clock.advance(DurationMs{2 * 86'400'000LL});
  restart();
  EXPECT_EQ(extra_reads(), 0);
  add_aborted(7);
  restart();
  restart();
  EXPECT_EQ(extra_reads(), 0);
  add_segments(1);
  restart();
  EXPECT_EQ(extra_reads(), 0);
}

TEST_F(ManifestKeeperTest, WithoutAManifestOneScanReadsLargeBlocks) {
  add_aborted(7);
  add_four_megabytes();
  restart();
  put(disk, io::join(kDirectory, kLogManifestFile), "corrupt");
  restart();
  const std::int64_t reads = extra_reads();
  EXPECT_GT(reads, 10);
  EXPECT_LT(reads, 50);
  restart();
  EXPECT_EQ(extra_reads(), 0);
}

TEST_F(ManifestKeeperTest, NoChangeOfATransactionIndexExposesAbortedRecords) {
  add_aborted(7);
  add_segments(1);
  const io::Path index = path(Offset{0}, kTxnIndexSuffix);
  const std::string good = content_of(disk, index);
  std::vector<std::string> changes{"", std::string(good.size(), '\0')};
  for (std::size_t i = 0; i < good.size(); ++i) changes.emplace_back(good)[i] ^= 8;
  enum class Moment { file_open, file_closed, stopped, before_cleaning };
  for (const std::string& changed : changes) {
    for (const Moment moment : {Moment::file_open, Moment::file_closed, Moment::stopped, Moment::before_cleaning}) {
      const std::shared_ptr<Segment> segment = log->segment_list()->front();
      put(disk, index, changed);
      if (moment == Moment::file_closed) segment->close_files();
      if (moment == Moment::stopped) restart();
      if (moment == Moment::before_cleaning) {
        log->trust_txn_indexes(log->view_for_cleaning(), Offset{2}).value();
        ASSERT_EQ(segment->aborted_entries().value().at(0).producer_id, 7);
      }
      ASSERT_EQ(aborted_at(Offset{0}), first_aborted);
    }
  }
}

TEST_F(ManifestKeeperTest, AChangedActiveIndexFailsNeitherAMarkerNorATruncation) {
  add_aborted(7);
  put(disk, path(Offset{0}, kTxnIndexSuffix), as_text(encode_txn_index({{{9, Offset{0}, Offset{99}, Offset{100}}}})));
  add_aborted(8);
  ASSERT_EQ(log->log_end_offset(), Offset{4});
  log->truncate_to(Offset{2}).value();
  EXPECT_EQ(aborted_at(Offset{0}), first_aborted);
  EXPECT_EQ(log->segment_list()->front()->aborted_entries().value().size(), 1u);
}

}  // namespace
}  // namespace cordwood::storage::manifest_keeper_test
