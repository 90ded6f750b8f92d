#include <thread>

#include "io/gated_file_system_testing.h"
#include "storage/index/lookup_trace.h"
#include "storage/log_testing.h"

namespace cordwood::storage::partition_log_no_wait_test {
namespace {

using namespace testing_support;

// A call that waits for a stalled disk hangs its test.
class PartitionLogNoWait : public testing::Test {
 protected:
  PartitionLogNoWait() {
    world.fs = &disk;
    log = open_log(world, small_segments());
    append(*log, {.producer_id = 7, .transactional = true});
    append_marker(*log, 7, true);
  }
  void restart() {
    log->close_cleanly().value();
    log = open_log(world, small_segments());
    log->set_high_watermark(log->log_end_offset());
  }

  static constexpr ReadOptions kUncommitted{Offset{0}, ByteCount{1000}, true, ReadLimit::high_watermark};
  static constexpr ReadOptions kCommitted{Offset{0}, ByteCount{1000}, true, ReadLimit::last_stable};
  World world;
  io::GatedFileSystem disk{*world.memory};
  std::shared_ptr<PartitionLog> log;
};

TEST_F(PartitionLogNoWait, ACachedReadReturnsWhatReadReturns) {
  const ReadResult cached = log->read_if_cached(kCommitted).value().value();
  const ReadResult waited = log->read(kCommitted).value();
  EXPECT_EQ(cached.range.size, waited.range.size);
  EXPECT_EQ(cached.aborted, (std::vector<AbortedTransaction>{{7, {0}}}));
  EXPECT_EQ(log->read_if_cached({Offset{3}, ByteCount{1000}}).error().code, Errc::out_of_range);
  log->close_abruptly();
  EXPECT_EQ(log->read_if_cached(kCommitted).error().code, Errc::closed);
}

TEST_F(PartitionLogNoWait, AColdReadIsGivenUpWithoutATrace) {
  disk.stall("t-0");
  LookupTrace trace;
  EXPECT_FALSE(log->read_if_cached(kUncommitted, &trace).value());
  EXPECT_TRUE(trace.steps().empty());
  EXPECT_TRUE(log->read_if_cached({log->log_end_offset(), ByteCount{1000}}).value());
  disk.resume();
  EXPECT_TRUE(log->read_if_cached(kUncommitted, &trace).value());
  EXPECT_FALSE(trace.steps().empty());
}

TEST_F(PartitionLogNoWait, OnlyReadVerifiesATransactionIndex) {
  const io::Path index = io::join(kDirectory, "00000000000000000000.txnindex");
  log->close_cleanly().value();
  world.fs->remove_file(index).value();
  restart();
  log->read(kUncommitted).value();
  EXPECT_TRUE(log->read_if_cached(kUncommitted).value());
  EXPECT_FALSE(log->read_if_cached(kCommitted).value());
  EXPECT_FALSE(world.fs->exists(index).value());
  EXPECT_EQ(log->read(kCommitted).value().aborted.size(), 1u);
  EXPECT_EQ(log->read_if_cached(kCommitted).value().value().aborted.size(), 1u);
}

TEST_F(PartitionLogNoWait, QueriesDoNotWaitForARollThatIsStalled) {
  EXPECT_FALSE(log->append_may_wait(ByteCount{100}));
  disk.stall("t-0");
  std::thread roller([&] { EXPECT_TRUE(log->roll()); });
  disk.wait_for_visitor();
  EXPECT_TRUE(log->append_may_wait(ByteCount{100}));
  EXPECT_FALSE(log->read_if_cached(kUncommitted).value());
  EXPECT_EQ(log->config(), small_segments().config);
  EXPECT_EQ(log->end_offset_for_epoch(0).end_offset, Offset{2});
  EXPECT_EQ(log->earliest_epoch(), log->latest_epoch());
  EXPECT_EQ(log->settled_end(), log->last_stable_offset());
  EXPECT_GT(log->size(), ByteCount{0});
  EXPECT_FALSE(log->topic_id());
  disk.resume();
  roller.join();
}

}  // namespace
}  // namespace cordwood::storage::partition_log_no_wait_test
