// Index files that another process truncates or removes while they are mapped. Only a real file system raises SIGBUS.
#include <fmt/format.h>

#include <tuple>

#include "io/temporary_directory_testing.h"
#include "storage/directory_files.h"
#include "storage/index/index_builder.h"
#include "storage/log_testing.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::lost_index_test {
namespace {

using namespace testing_support;

enum class Harm { emptied, cut_inside_a_page, removed };

class LostIndexTest : public testing::TestWithParam<std::tuple<std::string_view, Harm>> {
 protected:
  static constexpr std::int64_t kFirstTimestamp = 1'700'000'000'000;

  LostIndexTest() {
    world_.fs = &disk_;
    options_.config.segment_bytes = {1 * MiB};
    options_.config.segment_index_bytes = {64 * KiB};
    log_ = open_log(world_, options_, directory_.path());
    log_->on_index_damage([this] { ++repairs_requested_; });
    append_batches(100);
  }

  void append_batches(int count) {
    for (int i = 0; i < count; ++i) {
      const TimestampMs timestamp{kFirstTimestamp + log_->log_end_offset().value};
      ASSERT_EQ(append(*log_, {.timestamp = timestamp, .value_size = 200}).fault, AppendFault::none);
    }
  }

  void harm_index() {
    const auto [suffix, harm] = GetParam();
    if (harm == Harm::removed) return disk_.remove_file(path_of(suffix)).value();
    const ByteCount length{harm == Harm::emptied ? 0 : 50};
    disk_.open(path_of(suffix), io::OpenMode::read_write).value()->truncate(length).value();
  }

  void expect_lookups_are_right() {
    for (std::int64_t offset = 0; offset < log_->log_end_offset().value; offset += 33) {
      const ReadResult read = log_->read({{offset}, {500}, true}).value();
      EXPECT_EQ(batches_in(read.range).at(0).base_offset, Offset{offset});
      EXPECT_EQ(log_->find_by_timestamp({kFirstTimestamp + offset}).value().value().offset, Offset{offset});
    }
  }

  void expect_complete_index_files() {
    const auto file = disk_.open(path_of(kLogSuffix), io::OpenMode::read).value();
    const IndexBuilder expected = build_indexes(*file, {file->size()->value}, {0}, options_.config.index_interval_bytes,
                                                options_.config.segment_index_bytes)
                                      .value();
    EXPECT_EQ(io::read_file(disk_, path_of(kOffsetIndexSuffix)).value(), expected.offset_index());
    EXPECT_EQ(io::read_file(disk_, path_of(kTimeIndexSuffix)).value(), expected.time_index(IndexBuilder::Closing::yes));
  }

  io::Path path_of(std::string_view suffix) const { return directory_ / segment_file_name({0}, suffix); }

  io::PosixFileSystem disk_;
  io::TemporaryDirectory directory_;
  World world_;
  OpenOptions options_ = small_segments();
  std::shared_ptr<PartitionLog> log_;
  int repairs_requested_ = 0;
};

TEST_P(LostIndexTest, AppendsGoOnAndRequestOneRebuild) {
  harm_index();
  append_batches(600);  // more than a page of entries
  EXPECT_EQ(repairs_requested_, 1);
  expect_lookups_are_right();
  log_->repair_indexes().value();
  append_batches(10);
  EXPECT_EQ(repairs_requested_, 1);
  log_->close_cleanly().value();
  expect_complete_index_files();
}

TEST_P(LostIndexTest, LookupsInAClosedSegmentStayRight) {
  log_->roll().value();
  append_batches(1);
  expect_lookups_are_right();
  harm_index();
  expect_lookups_are_right();
  log_->flush().value();
  EXPECT_EQ(repairs_requested_, 1);
  log_->repair_indexes().value();
  expect_complete_index_files();
}

TEST_P(LostIndexTest, ARollLeavesCompleteFiles) {
  harm_index();
  log_->roll().value();
  expect_complete_index_files();
  EXPECT_TRUE(world_.logger.contains("rebuilding an index"));
}

TEST_P(LostIndexTest, ACleanStopLeavesCompleteFiles) {
  harm_index();
  log_->close_cleanly().value();
  expect_complete_index_files();
}

INSTANTIATE_TEST_SUITE_P(EachIndex, LostIndexTest,
                         testing::Combine(testing::Values(kOffsetIndexSuffix, kTimeIndexSuffix),
                                          testing::Values(Harm::emptied, Harm::cut_inside_a_page, Harm::removed)));

}  // namespace
}  // namespace cordwood::storage::lost_index_test
