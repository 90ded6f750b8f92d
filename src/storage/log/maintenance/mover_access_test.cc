#include "storage/log/maintenance/mover_access.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::mover_access_test {
namespace {

using MoverAccessTest = testing_support::LogPartsTest;

TEST_F(MoverAccessTest, SwitchesOnlyToACopyThatHasCaughtUp) {
  LogCopy copy{.directory = "/other/t-0.x-future"};
  const auto move = [&] { return log->mover.move_into(copy, "/other/t-0", "/data/t-0.x-delete", ByteCount{1000}); };
  add();
  EXPECT_EQ(log->mover.copy_into(copy, ByteCount{1000}).value(), ByteCount{0});
  add_segments(1);
  EXPECT_EQ(move().error().code, Errc::limit);
  log->mover.copy_into(copy, ByteCount{1000}).value();
  add();
  move().value();
  EXPECT_EQ(log->context.directory(), "/other/t-0");
  EXPECT_FALSE(add().rolled);
  EXPECT_EQ(testing_support::batches_in(
                log->reader.read({Offset{2}, ByteCount{1000}, false, ReadLimit::log_end}, nullptr)->range)
                .size(),
            2u);
}

TEST_F(MoverAccessTest, ARenamedLogCanBeReadButIsNotWritten) {
  add();
  log->mover.rename_directory("/data/t-0.x-delete").value();
  disk.clear_trace();
  EXPECT_EQ(add().error.value().code, Errc::closed);
  EXPECT_TRUE(log->flusher.flush(end(), FlushScope::everything));
  EXPECT_TRUE(disk.trace().empty());
  EXPECT_TRUE(log->reader.read({Offset{0}, ByteCount{1000}, false, ReadLimit::log_end}, nullptr));
}

}  // namespace
}  // namespace cordwood::storage::mover_access_test
