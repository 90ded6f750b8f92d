#include "storage/log/write/log_appender.h"

#include <cerrno>
#include <vector>

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::log_appender_test {
namespace {

using LogAppenderTest = testing_support::LogPartsTest;

TEST_F(LogAppenderTest, AFullDiskLeavesTheLogOpenAndAnyOtherErrorFailsIt) {
  add();
  disk.arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
  EXPECT_EQ(add().error.value().code, Errc::no_space);
  EXPECT_EQ(state(), LogState::short_of_space);
  EXPECT_EQ(add().base_offset, Offset{1});
  disk.arm({.counted = io::FileCall::write, .fail_at = 1});
  EXPECT_EQ(add().error.value().code, Errc::io);
  EXPECT_EQ(add().error.value().code, Errc::closed);
  EXPECT_EQ(end(), Offset{2});
}

TEST_F(LogAppenderTest, AFailedFlushByTheAppendIsReportedOnce) {
  options.config.flush_messages = 1;
  load();
  add();
  std::vector<Errc> failures;
  log->context.listeners().on_failure([&](const Error& why) { failures.push_back(why.code); });
  disk.arm({.counted = io::FileCall::sync, .fail_at = 1});
  EXPECT_EQ(add().error.value().code, Errc::io);
  EXPECT_EQ(add().error.value().code, Errc::closed);
  EXPECT_EQ(failures, std::vector{Errc::io});
}

TEST_F(LogAppenderTest, ADuplicateWaitsForTheFlushOfTheOriginal) {
  options.config.flush_messages = 1;
  load();
  EXPECT_EQ(add({.producer_id = 7}, DueFlush::by_caller).flush_to, Offset{1});
  const AppendResult retry = add({.producer_id = 7}, DueFlush::by_caller);
  EXPECT_TRUE(retry.duplicate);
  EXPECT_EQ(retry.flush_to, Offset{1});
}

TEST_F(LogAppenderTest, AProducerIsRememberedFromItsFirstBatchUntilItExpires) {
  EXPECT_FALSE(log->ledger.remembers_batch_of({7}));
  add({.timestamp = world.clock.now(), .producer_id = 7});
  EXPECT_TRUE(log->ledger.remembers_batch_of({7}));
  EXPECT_FALSE(log->ledger.remembers_batch_of({8}));
  log->ledger.set_producer_expiration({1000});
  log->ledger.expire_producers(world.clock.now() + DurationMs{1000});
  EXPECT_FALSE(log->ledger.remembers_batch_of({7}));
}

TEST_F(LogAppenderTest, PredictsRollsBySizeAndByTime) {
  add({.timestamp = world.clock.now()});
  const ByteCount free_bytes = options.config.segment_bytes - total_log_size(*log->segments.published());
  EXPECT_FALSE(log->appender.append_may_wait(free_bytes));
  EXPECT_TRUE(log->appender.append_may_wait(free_bytes + ByteCount{1}));
  world.clock.advance(options.config.segment_ms + DurationMs{1});
  EXPECT_TRUE(log->appender.append_may_wait(ByteCount{100}));
}

TEST_F(LogAppenderTest, DoesNotPredictARollForOldTimestamps) {
  add({.timestamp = TimestampMs{1000}});
  EXPECT_FALSE(log->appender.append_may_wait(ByteCount{100}));
}

TEST_F(LogAppenderTest, TheFirstAppendToASegmentMayWait) {
  add_segments(1);
  EXPECT_TRUE(log->appender.append_may_wait(ByteCount{100}));
  add();
  EXPECT_FALSE(log->appender.append_may_wait(ByteCount{100}));
  close();
  load();
  EXPECT_TRUE(log->appender.append_may_wait(ByteCount{100}));
}

}  // namespace
}  // namespace cordwood::storage::log_appender_test
