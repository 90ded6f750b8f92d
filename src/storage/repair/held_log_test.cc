#include "storage/repair/held_log.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <memory>

#include "storage/log_testing.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::held_log_test {
namespace {

using testing_support::kDirectory;

TEST(HeldLogTest, ASegmentThatIsCutDuringItsRepairIsSurveyedAgain) {
  testing_support::World world;
  OpenOptions options = testing_support::small_segments();
  options.config.segment_bytes = {MiB};
  const auto log = testing_support::open_log(world, options);
  for (int i = 0; i < 4; ++i) testing_support::append(*log, {});
  const auto batch_bytes = log->size().value / 4;
  log->roll().value();
  log->close_cleanly().value();
  const auto file =
      world.fs->open(io::join(kDirectory, segment_file_name({0}, kLogSuffix)), io::OpenMode::read_write).value();
  // The last byte of the batch at offset 2.
  file->write_at({3 * batch_bytes - 1}, ByteVector{std::byte{0x55}}).value();

  HeldLog held(*world.fs, {.directory = kDirectory,
                           .health = {.suspect_offsets = {Offset{0}}},
                           .max_epoch = LeaderEpoch{9},
                           .forget_cleaning_from = [](Offset) {},
                           .save_log_start = [](Offset) { return Result<void>(); }});
  const Hole hole = held.next_hole().value().value();
  ASSERT_EQ(hole.from, Offset{2});
  held.begin_fill(hole).value();
  file->truncate({batch_bytes + 20}).value();
  const Result<void> committed = held.commit({});
  ASSERT_FALSE(committed);
  EXPECT_EQ(committed.error().code, Errc::corrupt);

  const Hole wider = held.next_hole().value().value();
  EXPECT_EQ(wider.from, Offset{1});
  EXPECT_EQ(wider.to, Offset{4});
}

}  // namespace
}  // namespace cordwood::storage::held_log_test
