#include "broker/share_fetch/log_slice.h"

#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <string>

#include "base/source_path_testing.h"
#include "storage/log_testing.h"

namespace cordwood::broker::share_fetch::log_slice_test {
namespace {

namespace logs = storage::testing_support;

class LogSliceTest : public ::testing::Test {
 protected:
  // Appends batches of 10 records and about 10 KB each.
  void fill(int batches) {
    for (int i = 0; i < batches; ++i) logs::append(*log_, {.records = 10, .value_size = 1000});
    batch_size_ = log_->size().value / batches;
  }
  static SliceOptions from(std::int64_t offset, std::int64_t max_records) {
    return {.position = {Offset{offset}, Offset{offset}, 2000},
            .max_records = max_records,
            .min_bytes = {1},
            .max_bytes = {50 * MiB},
            .expected_bytes = {},
            .at_least_one_batch = true};
  }
  LogSlice read(const SliceOptions& options) { return read_slice(*log_, options, ReadMode::may_wait).value(); }
  void overwrite(std::int64_t position, std::string_view bytes) {
    const auto file = world_.fs->open(kSegment, io::OpenMode::read_write).value();
    ASSERT_TRUE(file->write_at({position}, as_bytes(bytes)));
  }

  static constexpr const char* kSegment = "/data/t-0/00000000000000000000.log";
  logs::World world_;
  std::shared_ptr<storage::PartitionLog> log_ = logs::open_log(world_, {});
  std::int64_t batch_size_ = 0;
};

TEST_F(LogSliceTest, ReadsOnlyTheHeadersThatAnAcquisitionCanReach) {
  fill(60);
  EXPECT_EQ(read(from(15, 5)).batches.size(), 1U);
  EXPECT_EQ(read(from(15, 6)).batches.size(), 2U);
  EXPECT_EQ(read(from(0, 500)).batches.size(), 50U) << "the first read is too small for these";
  EXPECT_EQ(read(from(0, 5000)).batches.size(), 60U);

  SliceOptions options = from(0, 500);
  options.position = {Offset{0}, Offset{100}, 20};
  EXPECT_EQ(read(options).batches.back().last_offset, Offset{119});
}

TEST_F(LogSliceTest, CutsAtBatchBoundaries) {
  fill(5);
  const FileRange range = read(from(10, 100)).cut(Offset{25}, Offset{30});
  EXPECT_EQ(range.position.value, 2 * batch_size_);
  EXPECT_EQ(range.size.value, 2 * batch_size_);
}

TEST_F(LogSliceTest, KeepsTheLimitsOnBytes) {
  fill(5);
  SliceOptions options = from(0, 100);
  options.max_bytes = {batch_size_ * 5 / 2};
  options.min_bytes = options.max_bytes;
  EXPECT_EQ(read(options).batches.size(), 2U);
  EXPECT_EQ(read(options).available, options.max_bytes);
  options.max_bytes = {1};
  EXPECT_EQ(read(options).batches.size(), 1U);
  options.at_least_one_batch = false;
  EXPECT_TRUE(read(options).batches.empty());
}

TEST_F(LogSliceTest, EndsBeforeABatchWithImpossibleOffsets) {
  fill(3);
  overwrite(batch_size_ + 2, "\x10");  // a high byte of the second batch's base offset
  EXPECT_EQ(read(from(0, 100)).range.size.value, batch_size_);
  const Result<LogSlice> corrupt = read_slice(*log_, from(10, 100), ReadMode::may_wait);
  ASSERT_FALSE(corrupt);
  EXPECT_EQ(corrupt.error().code, Errc::corrupt);
}

TEST_F(LogSliceTest, CoversEveryOffsetOfTheOldMessageFormats) {
  std::ifstream golden(source_path("tests/golden/record/legacy_segment.log"), std::ios::binary);
  const std::string segment{std::istreambuf_iterator<char>(golden), {}};
  ASSERT_FALSE(segment.empty());
  ASSERT_TRUE(world_.fs->create_directories("/old/t-0"));
  logs::put(*world_.fs, "/old/t-0/00000000000000000000.log", segment);
  log_ = logs::open_log(world_, {}, "/old/t-0");
  log_->set_high_watermark(log_->log_end_offset());
  const LogSlice slice = read(from(0, 1000));
  Offset expected{0};
  for (const LogBatch& batch : slice.batches) {
    EXPECT_EQ(batch.base_offset, expected);
    expected = next(batch.last_offset);
  }
  EXPECT_EQ(expected, log_->log_end_offset());
  EXPECT_LT(std::ssize(slice.batches), expected.value) << "some messages are compressed wrappers";
}

}  // namespace
}  // namespace cordwood::broker::share_fetch::log_slice_test
