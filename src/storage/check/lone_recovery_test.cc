#include "storage/check/lone_recovery.h"

#include <gmock/gmock.h>

#include "io/faulty_file_system.h"
#include "storage/directory_files.h"
#include "storage/index/txn_index_audit.h"
#include "storage/log_testing.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Each segment has four batches with one offset.
class LoneRecoveryTest : public testing::Test {
 protected:
  using Offsets = std::vector<std::int64_t>;

  // `.` is a plain batch, `i` an idempotent one and `t` a transactional one. `A` and `C` are markers.
  void write(std::string_view batches) {
    const auto log = open().value();
    std::int32_t sequence = 0;
    for (const char batch : batches) {
      if (!starts_.empty() && starts_.size() % 4 == 0) log->roll().value();
      starts_.push_back({log->segment_list()->back()->size().value});
      if (batch == '.') testing_support::append(*log, {});
      if (batch == 'i' || batch == 't')
        testing_support::append(*log, {.producer_id = 7, .sequence = sequence++, .transactional = batch == 't'});
      if (batch == 'A' || batch == 'C') testing_support::append_marker(*log, 7, batch == 'A');
    }
    if (last_stop_ == StopKind::clean) log->close_cleanly().value();
    if (last_stop_ == StopKind::unclean) log->close_abruptly();
  }

  Result<std::shared_ptr<PartitionLog>> open() {
    OpenOptions options = testing_support::small_segments(last_stop_);
    options.recover_alone = recover_alone;
    options.config.remote_storage_enable = is_tiered_;
    return PartitionLog::open(world_.environment(), directory(), {topic_, PartitionId{0}}, options);
  }

  io::Path directory() const { return "/data/" + topic_ + "-0"; }
  io::Path file_of(std::int64_t offset, std::string_view suffix = kLogSuffix) const {
    return io::join(directory(), segment_file_name({offset / 4 * 4}, suffix));
  }
  void overwrite(std::int64_t offset, std::int64_t byte, const ByteVector& bytes) {
    world_.fs->open(file_of(offset), io::OpenMode::read_write)
        .value()
        ->write_at(starts_.at(offset) + ByteCount{byte}, bytes)
        .value();
  }
  void corrupt(std::int64_t offset) { overwrite(offset, 74, {std::byte{0x55}}); }
  void zero(std::int64_t offset) { overwrite(offset, 0, ByteVector(70)); }

  // The offsets of the records that are in no transaction, or that a COMMIT marker follows.
  Offsets committed() {
    const auto log = open().value();
    log->set_high_watermark(log->log_end_offset());
    Offsets offsets;
    Offsets undecided;
    for (const record::BatchHeader& header : testing_support::read_all(*log, Offset{0})) {
      if (!header.is_control()) {
        if (header.record_count > 0)
          (header.is_transactional() ? undecided : offsets).push_back(header.base_offset.value);
        continue;
      }
      const auto& segments = *log->segment_list();
      const auto aborts =
          read_txn_index(*world_.fs, segments[floor_segment(segments, header.base_offset)]->path_of(kTxnIndexSuffix))
              .value()
              .entries;
      if (std::ranges::count(aborts, header.base_offset, &AbortedEntry::last_offset) == 0)
        offsets.insert(offsets.end(), undecided.begin(), undecided.end());
      undecided.clear();
    }
    end_ = log->log_end_offset().value;
    std::ranges::sort(offsets);
    return offsets;
  }
  bool has_saved_cut() const { return world_.fs->exists(directory() + "/damaged/cut-000001/report.txt").value(); }

  testing_support::World world_;
  std::string topic_ = "t";
  bool is_tiered_ = false;
  StopKind last_stop_ = StopKind::unclean;
  std::vector<FilePosition> starts_;
  std::int64_t end_ = 0;
};

TEST_F(LoneRecoveryTest, KeepsTheBatchesAfterACorruptOne) {
  write("iiiiii");
  corrupt(1);
  for (int start = 0; start < 2; ++start) EXPECT_EQ(committed(), (Offsets{0, 2, 3, 4, 5}));
  EXPECT_EQ(end_, 6);
  EXPECT_TRUE(has_saved_cut());
  EXPECT_THAT(world_.logger.lines(), testing::Contains(testing::HasSubstr("t-0: offsets 1 to 1 are lost")).Times(1));
}

TEST_F(LoneRecoveryTest, CutsAndSavesAnInternalTopic) {
  topic_ = "__consumer_offsets";
  write("......");
  corrupt(1);
  EXPECT_EQ(committed(), Offsets{0});
  EXPECT_TRUE(has_saved_cut());
}

TEST_F(LoneRecoveryTest, CutsATornWriteWhoseBatchesMayStillBeRetried) {
  write("iiii");
  zero(1);
  EXPECT_EQ(committed(), Offsets{0});
  EXPECT_TRUE(has_saved_cut());
}

TEST_F(LoneRecoveryTest, KeepsBatchesThatMustHaveBeenAcknowledged) {
  write("iiiiiiii");
  zero(1);
  EXPECT_EQ(committed(), (Offsets{0, 2, 3, 4, 5, 6, 7}));
}

TEST_F(LoneRecoveryTest, KeepsTheRestOfATransactionWithACorruptRecord) {
  write("tttC.");
  corrupt(1);
  EXPECT_EQ(committed(), (Offsets{0, 2, 4}));
}

TEST_F(LoneRecoveryTest, WritesALostAbortMarkerThatTheIndexKnows) {
  write("tAtC.");
  corrupt(1);
  EXPECT_EQ(committed(), (Offsets{2, 4}));
}

TEST_F(LoneRecoveryTest, ALaterCommitDoesNotCloseATransactionWhoseAbortAPowerCutTook) {
  write("tAtC........");
  zero(1);
  testing_support::put(*world_.fs, file_of(1, kTxnIndexSuffix), "");
  EXPECT_EQ(committed(), Offsets{});
  EXPECT_TRUE(has_saved_cut());
}

TEST_F(LoneRecoveryTest, WaitsIfAMissingSegmentMayHaveHeldAnAbortMarker) {
  last_stop_ = StopKind::clean;
  write("...tA...tC");
  for (const std::string_view suffix : kSegmentSuffixes)
    world_.fs->rename(file_of(4, suffix), "/data/away" + std::string(suffix)).value();
  for (int start = 0; start < 2; ++start) {
    const auto log = open();
    ASSERT_FALSE(log);
    EXPECT_THAT(log.error().what, testing::HasSubstr("offsets 4 to 7 are lost, and a transaction"));
  }
  for (const std::string_view suffix : kSegmentSuffixes)
    world_.fs->rename("/data/away" + std::string(suffix), file_of(4, suffix)).value();
  EXPECT_EQ(committed(), (Offsets{0, 1, 2, 5, 6, 7, 8}));
}

TEST_F(LoneRecoveryTest, AnAbortMarkerWhoseTypeIsCorruptIsNotTakenForACommit) {
  write("tAtC");
  overwrite(1, 69, {std::byte{1}});
  world_.fs->remove_file(file_of(1, kTxnIndexSuffix)).value();
  EXPECT_EQ(committed(), Offsets{});
}

TEST_F(LoneRecoveryTest, WaitsIfASegmentHasLostItsAbortMarkerAndItsIndex) {
  last_stop_ = StopKind::clean;
  write("..tAtC");
  world_.fs->open(file_of(3), io::OpenMode::read_write).value()->truncate({starts_.at(3).value}).value();
  world_.fs->remove_file(file_of(3, kTxnIndexSuffix)).value();
  EXPECT_FALSE(open());
}

TEST_F(LoneRecoveryTest, DoesNotGuessAnAbortAtTheEndOfTheLog) {
  last_stop_ = StopKind::clean;
  write("...tC...");
  const auto log = open().value();
  log->roll().value();
  log->close_cleanly().value();
  for (const std::string_view suffix : kSegmentSuffixes) world_.fs->remove_file(file_of(4, suffix)).has_value();
  EXPECT_FALSE(open());
}

TEST_F(LoneRecoveryTest, ATieredLogWaitsForAMissingMarkerToo) {
  last_stop_ = StopKind::clean;
  is_tiered_ = true;
  write("...tA...tC");
  for (const std::string_view suffix : kSegmentSuffixes) world_.fs->remove_file(file_of(4, suffix)).value();
  EXPECT_FALSE(open());
}

TEST_F(LoneRecoveryTest, AnOpenLogServesNothingOnceTheSegmentOfAnAbortMarkerIsRemoved) {
  last_stop_ = StopKind::clean;
  write("...tA...tC");
  const auto log = open().value();
  log->set_high_watermark(log->log_end_offset());
  for (const std::string_view suffix : kSegmentSuffixes) world_.fs->remove_file(file_of(4, suffix)).value();
  for (int attempt = 0; attempt < 2; ++attempt)
    EXPECT_FALSE(log->read({Offset{3}, ByteCount{1'000}, true, ReadLimit::last_stable}));
}

TEST_F(LoneRecoveryTest, ReportsAMissingSegmentWithoutTransactionsAndGoesOn) {
  last_stop_ = StopKind::clean;
  write(".........");
  for (const std::string_view suffix : kSegmentSuffixes) world_.fs->remove_file(file_of(4, suffix)).has_value();
  EXPECT_EQ(committed(), (Offsets{0, 1, 2, 3, 8}));
  EXPECT_THAT(world_.logger.lines(), testing::Contains(testing::HasSubstr("with offsets 4 to 7 is missing")));
}

TEST_F(LoneRecoveryTest, AFailureAtAnyCallLosesNoIntactBatch) {
  write("......");
  corrupt(1);
  const std::unique_ptr<io::MemFileSystem> corrupted = std::move(world_.memory);
  for (std::int64_t call = 1;; ++call) {
    world_.memory = corrupted->process_crash_clone();
    io::FaultyFileSystem failing(*world_.memory);
    failing.arm({.fail_at = call, .repeat = io::Fault::Repeat::from_then_on});
    world_.fs = &failing;
    const bool has_opened = open().has_value();
    world_.fs = world_.memory.get();
    ASSERT_EQ(committed(), (Offsets{0, 2, 3, 4, 5})) << call;
    if (has_opened) break;
  }
}

}  // namespace
}  // namespace cordwood::storage
