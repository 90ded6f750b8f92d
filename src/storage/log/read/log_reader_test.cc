#include "storage/log/read/log_reader.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::log_reader_test {
namespace {

class LogReaderTest : public testing_support::LogPartsTest {
 protected:
  LogReader reader() const { return {log->context.partition(), log->segments}; }
};

TEST_F(LogReaderTest, StopsAtTheLimit) {
  add();
  add({.producer_id = 7, .transactional = true});
  commit();
  add();
  const auto count = [&](ReadLimit limit) {
    LogRead read;
    reader().read({Offset{0}, ByteCount{1000}, false, limit}, ReadMode::may_wait, nullptr, read).value();
    return testing_support::batches_in(read.result.range).size();
  };
  EXPECT_EQ(count(ReadLimit::last_stable), 1u);
  EXPECT_EQ(count(ReadLimit::high_watermark), 2u);
  EXPECT_EQ(count(ReadLimit::log_end), 3u);
}

TEST_F(LogReaderTest, StopsAtEachUnverifiedIndexAndChangesNoFile) {
  add({.producer_id = 8, .transactional = true});
  add_aborted_transaction(7);
  log->appender.roll().value();
  add_abort_marker(8);
  close();
  world.fs->remove_file(path(3, ".txnindex")).value();
  load();
  const auto files = testing_support::files_in(*world.memory);

  LogRead read;
  reader().read({Offset{0}, ByteCount{1000}, false, ReadLimit::last_stable}, ReadMode::may_wait, nullptr, read).value();
  for (const Offset base : {Offset{0}, Offset{3}}) {
    ASSERT_NE(read.unverified, nullptr);
    EXPECT_EQ(read.unverified->base_offset(), base);
    EXPECT_EQ(testing_support::files_in(*world.memory), files);
    log->verifier.verify(*read.unverified).value();
    reader().resume(read, ReadMode::may_wait).value();
  }
  EXPECT_EQ(read.unverified, nullptr);
  EXPECT_EQ(read.result.aborted, (std::vector<AbortedTransaction>{{8, {0}}, {7, {1}}}));
}

}  // namespace
}  // namespace cordwood::storage::log_reader_test
