#include "storage/repair/checked_reads.h"

#include <gtest/gtest.h>

#include "storage/directory_files.h"
#include "storage/health/log_integrity.h"
#include "storage/log_testing.h"
#include "storage/repair/checked_compaction.h"
#include "storage/repair/segment_scrub.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::checked_reads_test {
namespace {

using Layout = std::vector<std::vector<std::int64_t>>;  // the offsets in each segment
constexpr std::int64_t kBatchSize = 100;

TimestampMs time_at(std::int64_t offset) {
  return {1'700'000'000'000 + offset};
}

// A log as a Kafka follower leaves it: no file says that it was compacted.
struct CopiedLog {
  explicit CopiedLog(const Layout& layout) {
    OpenOptions options = testing_support::small_segments(StopKind::unclean);
    for (const std::vector<std::int64_t>& segment : layout) {
      std::string bytes;
      for (const std::int64_t offset : segment) {
        bytes += as_text(testing_support::make_batch_of_size(
            kBatchSize, {.timestamp = time_at(offset), .base_offset = {offset}, .leader_epoch = 0}));
      }
      testing_support::put(*world.fs, path(&segment == &layout.front() ? 0 : segment.front()), bytes);
    }
    options.config.cleanup_compact = true;
    log = testing_support::open_log(world, options);
    reopen();
  }
  void reopen() {
    OpenOptions options = testing_support::small_segments();
    options.recovery_point_checkpoint = options.high_watermark_checkpoint = log->log_end_offset();
    log->close_cleanly().value();
    log = testing_support::open_log(world, options);
    log->integrity().set_health({});
    log->integrity().watch([](LogIntegrity::Event) {});
  }
  static io::Path path(std::int64_t base) {
    return io::join(testing_support::kDirectory, segment_file_name(Offset{base}, kLogSuffix));
  }
  std::shared_ptr<io::File> file(std::int64_t base) const {
    return world.fs->open(path(base), io::OpenMode::read_write).value();
  }
  void set_byte(std::int64_t base, std::int64_t position, std::uint8_t value) const {
    file(base)->write_at({position}, ByteVector{std::byte{value}}).value();
  }

  testing_support::World world;
  std::shared_ptr<PartitionLog> log;
};

enum class Check : std::uint8_t { read, read_committed, scrub, cleaner };

class CompactionGaps : public testing::TestWithParam<Check> {
 protected:
  static bool finds_fault(const CopiedLog& copy) {
    PartitionLog& log = *copy.log;
    if (GetParam() == Check::cleaner) {
      const Offset end = log.segment_list()->back()->base_offset();
      return !prepare_compaction(*copy.world.fs, log, end, [](ByteCount) { return Result<void>(); });
    }
    if (GetParam() == Check::scrub) {
      for (Offset from{0}; const auto scrub = SegmentScrub::begin(*copy.world.fs, log, from);
           from = next(scrub->base_offset())) {
        if (scrub->check(log, {MiB}).fault) return true;
      }
      return false;
    }
    const ReadLimit limit = GetParam() == Check::read ? ReadLimit::high_watermark : ReadLimit::last_stable;
    for (Offset from{0}; from < log.log_end_offset(); from = next(from)) {
      if (!log.read({from, ByteCount{1}, true, limit})) return true;
    }
    return false;
  }
};

TEST_P(CompactionGaps, AreNoFault) {
  for (const Layout& layout : std::vector<Layout>{{{0, 4, 5}, {6}},
                                                  {{4, 5}, {6}},
                                                  {{0, 4}, {5}},
                                                  {{0, 4, 5}},
                                                  {{0, 4}},
                                                  {{0}, {4}, {8, 12, 13}, {14}},
                                                  {{0, 2}, {4, 6}, {8, 10, 11}}}) {
    EXPECT_FALSE(finds_fault(CopiedLog(layout))) << testing::PrintToString(layout);
  }
}

TEST_P(CompactionGaps, DoNotHideALaterMissingSegment) {
  EXPECT_TRUE(finds_fault(CopiedLog({{0, 1}, {4, 5}, {6}})));
  EXPECT_TRUE(finds_fault(CopiedLog({{0, 4, 5}, {8, 9}, {10}})));
}

TEST_P(CompactionGaps, DoNotHideTheLostEndOfASegment) {
  CopiedLog copy({{0, 4, 5, 6}, {7, 9, 10}, {11}});
  copy.file(0)->truncate({3 * kBatchSize}).value();
  EXPECT_TRUE(finds_fault(copy));
}

TEST_P(CompactionGaps, AreNotMadeByAChangedOffset) {
  for (const std::int64_t batch : {0, 1, 2}) {
    CopiedLog copy({{0, 1, 2}, {3}});
    copy.set_byte(0, batch * kBatchSize + 7, static_cast<std::uint8_t>(batch + 1));
    EXPECT_TRUE(finds_fault(copy)) << batch;
  }
  CopiedLog moved_down({{0, 4, 5, 6}, {7}});
  moved_down.log->integrity().set_health({.compacted_below = {4}});
  moved_down.set_byte(0, kBatchSize + 7, 3);
  EXPECT_TRUE(finds_fault(moved_down));
}

INSTANTIATE_TEST_SUITE_P(, CompactionGaps,
                         testing::Values(Check::read, Check::read_committed, Check::scrub, Check::cleaner));

TEST(CheckedTimeLookup, AcceptsTheGapsOfCompaction) {
  const CopiedLog copy({{0, 4, 5}, {6}});
  EXPECT_EQ(copy.log->find_by_timestamp(time_at(2)).value().value().offset, Offset{4});
}

// Each byte of a batch header is cleared or set, in the middle and at the end of a closed segment.
void for_each_changed_header(const std::function<void(CopiedLog&, std::int64_t offset)>& check) {
  for (const std::int64_t offset : {1, 2}) {
    for (std::int64_t byte = 0; byte < std::int64_t{record::kHeaderSize}; ++byte) {
      for (const int value : {0x00, 0x7f}) {
        SCOPED_TRACE(testing::Message() << "offset " << offset << ", byte " << byte << ", value " << value);
        CopiedLog copy({{0, 1, 2}, {3}});
        copy.set_byte(0, offset * kBatchSize + byte, static_cast<std::uint8_t>(value));
        check(copy, offset);
      }
    }
  }
}

TEST(CheckedTimeLookup, OfAReplicaIsRightOrAsksForARepair) {
  for_each_changed_header([](CopiedLog& copy, std::int64_t offset) {
    const auto found = copy.log->find_by_timestamp(time_at(offset));
    EXPECT_TRUE(found ? *found && (*found)->offset == Offset{offset} : copy.log->integrity().needs_repair());
  });
  for_each_changed_header([](CopiedLog& copy, std::int64_t /*offset*/) {
    const auto found = copy.log->find_max_timestamp();
    EXPECT_TRUE(found ? *found && (*found)->offset == Offset{3} : copy.log->integrity().needs_repair());
  });
}

TEST(CheckedTimeLookup, OfAnOnlyCopySkipsNoIntactRecord) {
  for_each_changed_header([](CopiedLog& copy, std::int64_t offset) {
    copy.log->integrity().watch({});
    for (const std::int64_t target : {offset, offset + 1}) {
      const auto found = copy.log->find_by_timestamp(time_at(target));
      EXPECT_TRUE(!found || (*found && (*found)->offset <= Offset{offset + 1})) << target;
    }
  });
}

TEST(ActiveSegmentScrub, FindsACorruptValueOrOffsetInTheLastBatch) {
  for (const std::int64_t byte : {7, 90}) {
    const CopiedLog copy({{0, 1, 2}});
    copy.set_byte(0, 2 * kBatchSize + byte, 9);
    EXPECT_TRUE(SegmentScrub::begin(*copy.world.fs, *copy.log, {0})->check(*copy.log, {MiB}).fault) << byte;
  }
}

TEST(ActiveSegmentScrub, IsNotMisledByAppendsOrATruncation) {
  for (const std::int64_t end : {3, 1}) {
    const CopiedLog copy({{0, 1, 2}});
    const auto scrub = SegmentScrub::begin(*copy.world.fs, *copy.log, {0});
    EXPECT_FALSE(scrub->check(*copy.log, {kBatchSize + 1}).is_done);
    copy.log->truncate_to({end}).value();
    testing_support::append(*copy.log, {.value_size = 300}, AppendOrigin::client, LeaderEpoch{1});
    const SegmentScrub::Progress progress = scrub->check(*copy.log, {MiB});
    EXPECT_TRUE(progress.is_done && !progress.fault) << end;
    EXPECT_EQ(progress.is_sound, end == 3);
  }
}

}  // namespace
}  // namespace cordwood::storage::checked_reads_test
