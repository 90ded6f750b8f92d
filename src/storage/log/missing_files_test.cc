// Files that another process removes while their log is open.
#include <algorithm>
#include <thread>

#include "storage/checkpoint_file.h"
#include "storage/cleaner/cleaner_testing.h"
#include "storage/manager/log_manager.h"
#include "storage/manager/log_mover.h"
#include "storage/segment/segment.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::missing_files_test {
namespace {

using namespace testing_support;
using Offsets = std::vector<std::int64_t>;

const TopicPartition kVictim{"t", {0}};
const TopicPartition kOther{"other", {0}};

class MissingFilesTest : public testing::Test {
 protected:
  MissingFilesTest() {
    start();
    append(*manager_->get_or_create(kOther, {8, 8}, config_, manager_->directories()[0].id).value(), {});
  }

  void start() {
    manager_.reset();
    manager_ = LogManager::open(world_.environment(), {.log_dirs = {"/data", "/second"}}).value();
    manager_->format("cluster", NodeId{1}).value();
    manager_->load({.config_of = [this](const std::string&) { return config_; }}).value();
    log_ = manager_->get_or_create(kVictim, {7, 7}, config_, manager_->directories()[0].id).value();
    log_->set_high_watermark(log_->log_end_offset());
  }

  // After this no file of the log is open, as after a minute without use.
  void restart() {
    manager_->shut_down(1).value();
    start();
    close_files();
  }

  void close_files() {
    for (const auto& segment : *log_->segment_list()) ASSERT_TRUE(segment->close_files());
  }

  // Segments 0, 2 and 4 with two records each. Each record has its own key, and its offset added to the clock's time.
  void fill() {
    for (int i = 0; i < 6; ++i) {
      if (i > 0 && i % 2 == 0) log_->roll().value();
      append_keyed(*log_, {{{std::to_string(i), "value", world_.clock.now() + DurationMs{i}}}, {}});
    }
  }

  void remove(std::int64_t base, std::string_view suffix = kLogSuffix) {
    world_.fs->remove_file(io::join(kDirectory, segment_file_name({base}, suffix))).value();
  }

  Offsets offsets() const {
    Offsets found;
    for (const ReadBack& record : records_of(*log_)) found.push_back(record.offset);
    return found;
  }

  std::ptrdiff_t lines_with(std::string_view text) const {
    return std::ranges::count_if(world_.logger.lines(), [&](const std::string& line) { return line.contains(text); });
  }

  void TearDown() override {
    EXPECT_FALSE(manager_->directories()[0].offline);
    EXPECT_EQ(append(*manager_->find(kOther), {}).fault, AppendFault::none);
    EXPECT_TRUE(manager_->shut_down(1));
  }

  World world_;
  LogConfig config_ = small_segments().config;
  std::unique_ptr<LogManager> manager_;
  std::shared_ptr<PartitionLog> log_;
};

TEST_F(MissingFilesTest, AFetchSkipsTheGapWhichIsReportedOnce) {
  fill();
  restart();
  remove(2);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(offsets(), (Offsets{0, 1, 4, 5}));
  EXPECT_EQ(lines_with("Offsets 2 to 3 are lost"), 1);
  EXPECT_EQ(lines_with("ERROR"), 1);
  restart();
  EXPECT_EQ(offsets(), (Offsets{0, 1, 4, 5}));
}

TEST_F(MissingFilesTest, AFileThatIsPutBackIsServedAfterARestart) {
  fill();
  restart();
  const io::Path path = io::join(kDirectory, segment_file_name({0}, kLogSuffix));
  world_.fs->rename(path, "/aside").value();
  EXPECT_EQ(offsets(), (Offsets{2, 3, 4, 5}));
  world_.fs->rename("/aside", path).value();
  restart();
  EXPECT_EQ(offsets(), (Offsets{0, 1, 2, 3, 4, 5}));
}

TEST_F(MissingFilesTest, ALookupByTimeFindsTheNextRecord) {
  fill();
  restart();
  remove(2);
  EXPECT_EQ(log_->find_by_timestamp(world_.clock.now() + DurationMs{2}).value().value().offset, Offset{4});
  remove(0);
  EXPECT_EQ(log_->find_max_timestamp().value().value().offset, Offset{5});
}

TEST_F(MissingFilesTest, RetentionDeletesWhatIsLeftOfTheSegment) {
  fill();
  restart();
  remove(2);
  world_.clock.advance(config_.retention_ms + DurationMs{4});
  manager_->check_retention();
  EXPECT_EQ(log_->log_start_offset(), Offset{4});
  EXPECT_FALSE(world_.fs->exists(io::join(kDirectory, segment_file_name({2}, kOffsetIndexSuffix))).value());
}

TEST_F(MissingFilesTest, TheCleanerGoesOnInItsNextRound) {
  config_ = compacted().config;
  fill();
  restart();
  remove(0);
  EXPECT_FALSE(manager_->cleaner().clean_once());
  EXPECT_TRUE(manager_->cleaner().clean_once());
  EXPECT_EQ(offsets(), (Offsets{2, 3, 4, 5}));
  EXPECT_EQ(lines_with("cannot compact"), 0);
}

TEST_F(MissingFilesTest, AFlushAfterAKillSkipsTheSegment) {
  fill();
  start();
  close_files();
  log_->segment_list()->at(1)->mark_unsynced();
  remove(2);
  EXPECT_TRUE(log_->flush());
  EXPECT_EQ(log_->recovery_point(), Offset{6});
}

TEST_F(MissingFilesTest, AMoveCopiesTheRest) {
  fill();
  restart();
  remove(2);
  LogMover mover(world_.environment(), *manager_, [](const TopicPartition&, Uuid) {});
  mover.move(kVictim, 1).value();
  while (!mover.moves().empty()) std::this_thread::yield();
  EXPECT_EQ(log_->directory(), "/second/t-0");
  EXPECT_EQ(offsets(), (Offsets{0, 1, 4, 5}));
}

TEST_F(MissingFilesTest, WithoutTheActiveSegmentConsumersReachTheEnd) {
  fill();
  restart();
  remove(4);
  EXPECT_EQ(read_all(*log_, {0}).back().next_offset(), Offset{6});
  EXPECT_EQ(offsets(), (Offsets{0, 1, 2, 3}));
}

TEST_F(MissingFilesTest, WithoutTheActiveSegmentTheRetryOfAnAppendSucceeds) {
  fill();
  restart();
  remove(4);
  EXPECT_EQ(append(*log_, {}).fault, AppendFault::storage_error);
  EXPECT_EQ(append(*log_, {}).base_offset, Offset{6});
  restart();
  EXPECT_EQ(offsets(), (Offsets{0, 1, 2, 3, 6}));
}

TEST_F(MissingFilesTest, WithoutTheActiveSegmentAStopKeepsTheLogEnd) {
  fill();
  restart();
  remove(4);
  restart();
  EXPECT_EQ(log_->log_end_offset(), Offset{6});
}

TEST_F(MissingFilesTest, RecordsAppendedToARemovedFileAreWrittenBack) {
  fill();
  const std::function<void()> occasions[] = {
      [&] { manager_->check_space(); },
      [&] { log_->roll().value(); },
      [&] { manager_->shut_down(1).value(); },
  };
  for (const auto& occasion : occasions) {
    append(*log_, {});
    remove(log_->segments().back().base_offset.value);
    const Offset end = next(append(*log_, {}).base_offset);
    occasion();
    start();  // as after a kill
    EXPECT_EQ(std::ssize(offsets()), end.value);
  }
  EXPECT_EQ(lines_with("has been written back"), 3);
}

TEST_F(MissingFilesTest, WithoutItsDirectoryOnlyThatPartitionFails) {
  fill();
  world_.fs->remove_directory_tree(kDirectory).value();
  manager_->check_space();
  EXPECT_EQ(append(*log_, {}).fault, AppendFault::storage_error);
  EXPECT_FALSE(log_->read({{0}, {100}, true}));
  manager_->check_retention();
  EXPECT_EQ(lines_with("t-0 is offline"), 1);
}

TEST_F(MissingFilesTest, ATopicWithoutItsDirectoryCanBeDeleted) {
  world_.fs->remove_directory_tree(kDirectory).value();
  EXPECT_TRUE(manager_->remove(kVictim));
}

TEST_F(MissingFilesTest, ARemovedCheckpointIsWrittenAgain) {
  fill();
  log_->advance_log_start({1}).value();
  manager_->write_checkpoints().value();
  world_.fs->remove_file(io::join("/data", kLogStartCheckpoint)).value();
  restart();
  EXPECT_EQ(log_->log_start_offset(), Offset{1});
}

// Offset 0 is aborted by the marker at 1, in a segment of its own. The same producer then commits offset 2.
class MissingTransactionFilesTest : public MissingFilesTest {
 protected:
  MissingTransactionFilesTest() {
    config_ = compacted().config;
    append_keyed(*log_, {{{"aborted", "value"}}, from_producer(5, 0, true)});
    log_->roll().value();
    append_marker(*log_, 5, true);
    log_->roll().value();
    append_keyed(*log_, {{{"committed", "value"}}, from_producer(5, 1, true)});
    append_marker(*log_, 5, false);
    log_->roll().value();
    restart();
  }

  std::vector<AbortedTransaction> aborted_at(Offset from) const {
    return log_->read({from, {1000}, true, ReadLimit::last_stable}).value().aborted;
  }
};

TEST_F(MissingTransactionFilesTest, ARemovedTransactionIndexIsRebuilt) {
  remove(1, kTxnIndexSuffix);
  EXPECT_EQ(aborted_at({0}), (std::vector<AbortedTransaction>{{5, {0}}}));
  EXPECT_TRUE(world_.fs->exists(io::join(kDirectory, segment_file_name({1}, kTxnIndexSuffix))).value());
}

TEST_F(MissingTransactionFilesTest, WithoutTheMarkerAbortedRecordsStayHiddenAndCommittedOnesStay) {
  remove(1);
  EXPECT_EQ(aborted_at({0}), (std::vector<AbortedTransaction>{{5, {0}}}));
  EXPECT_TRUE(aborted_at({1}).empty());
  EXPECT_TRUE(manager_->cleaner().clean_once());
  EXPECT_EQ(offsets(), Offsets{2});
}

}  // namespace
}  // namespace cordwood::storage::missing_files_test
