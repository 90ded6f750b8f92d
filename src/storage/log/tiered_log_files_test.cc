// A tiered log starts below its first local segment. Kafka finds its remote segments by the leader epochs and by the
// log's line in log-start-offset-checkpoint, so opening and closing the log must change neither.
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/log_testing.h"
#include "storage/manager/log_manager.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::tiered_log_files_test {
namespace {

using namespace testing_support;
using Epochs = std::vector<EpochEntry>;

const TopicPartition kPartition{"t", {0}};
const io::Path kStarts = io::join("/data", kLogStartCheckpoint);

// Offsets 0 to 5, two in each of the epochs 0 to 2. Only the segment from offset 4 on is on the disk.
class TieredLogFilesTest : public testing::Test {
 protected:
  TieredLogFilesTest() {
    const auto manager = start();
    const auto log = manager->get_or_create(kPartition, {7, 7}, {}).value();
    for (int i = 0; i < 6; ++i) {
      if (i == 4) log->roll().value();
      append(*log, {}, AppendOrigin::client, {i / 2});
    }
    manager->shut_down(1).value();
    world_.fs->remove_file(io::join(kDirectory, segment_file_name({0}, kLogSuffix))).value();
  }

  std::unique_ptr<LogManager> start() {
    auto manager = LogManager::open(world_.environment(), {.log_dirs = {"/data"}}).value();
    manager->load({}).value();
    return manager;
  }
  void set_line(Offset start) { write_offset_checkpoint(*world_.fs, kStarts, {{kPartition, start}}).value(); }
  OffsetsByPartition lines() { return read_offset_checkpoint(*world_.fs, kStarts).value(); }
  Epochs epochs() { return read_epoch_checkpoint(*world_.fs, io::join(kDirectory, kLeaderEpochCheckpoint)).value(); }

  World world_;
};

TEST_F(TieredLogFilesTest, WithoutALineNoEpochIsCut) {
  start()->shut_down(1).value();
  EXPECT_EQ(epochs(), (Epochs{{{0}, {0}}, {{1}, {2}}, {{2}, {4}}}));
  EXPECT_TRUE(lines().empty());
}

TEST_F(TieredLogFilesTest, EpochsAreCutAtTheLineWhichStays) {
  const std::pair<Offset, Epochs> cases[] = {
      {{0}, {{{0}, {0}}, {{1}, {2}}, {{2}, {4}}}},
      {{3}, {{{1}, {3}}, {{2}, {4}}}},
      {{4}, {{{2}, {4}}}},
  };
  for (const auto& [line, expected] : cases) {
    set_line(line);
    const auto manager = start();
    EXPECT_EQ(manager->find(kPartition)->log_start_offset(), Offset{4});
    manager->shut_down(1).value();
    EXPECT_EQ(epochs(), expected);
    EXPECT_EQ(lines(), (OffsetsByPartition{{kPartition, line}}));
  }
}

TEST_F(TieredLogFilesTest, AfterAKillOnlyALineOfZeroStays) {
  for (const Offset line : {Offset{0}, Offset{3}}) {
    set_line(line);
    remove_clean_shutdown(*world_.fs, "/data").value();
    start()->shut_down(1).value();
    EXPECT_EQ(lines().contains(kPartition), line == Offset{0});
  }
}

TEST_F(TieredLogFilesTest, TheLineFollowsTheLogStartOnceThatMoves) {
  set_line({3});
  const auto manager = start();
  manager->find(kPartition)->advance_log_start({5}).value();
  manager->shut_down(1).value();
  EXPECT_EQ(lines(), (OffsetsByPartition{{kPartition, {5}}}));
}

}  // namespace
}  // namespace cordwood::storage::tiered_log_files_test
