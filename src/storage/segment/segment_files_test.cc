#include "storage/segment/segment_files.h"

#include <cerrno>
#include <memory>
#include <optional>
#include <thread>

#include "storage/segment/segment_testing.h"

namespace cordwood::storage::segment_parts::segment_files_test {
namespace {

using SegmentFilesTest = SegmentPartsTest;

std::optional<Result<void>> rename_nothing(std::string_view /*extension*/, const io::Path& /*to*/) {
  return std::nullopt;
}

TEST_F(SegmentFilesTest, CloseSyncsTheLogAndOnlyAWaitingReadReopensIt) {
  fs.clear_trace();
  ASSERT_TRUE(files.close());
  EXPECT_EQ(fs.trace(), std::vector<std::string>{"sync " + files.path_of(kLogSuffix)});
  EXPECT_TRUE(is_would_wait(files.log_file(ReadMode::cached_only).error()));
  const std::shared_ptr<io::File> log = files.log_file().value();
  EXPECT_EQ(files.log_file(ReadMode::cached_only).value(), log);
}

TEST_F(SegmentFilesTest, StaysOpenWhileTheTransactionIndexIsHeld) {
  std::shared_ptr<TxnIndex> held = files.writable_txn_index().value();
  EXPECT_FALSE(files.close());
  EXPECT_TRUE(files.is_log_open());
  held.reset();
  EXPECT_TRUE(files.close());
}

TEST_F(SegmentFilesTest, AFailedFsyncFailsEveryLaterSync) {
  fs.arm({.counted = io::FileCall::sync, .fail_at = 1});
  EXPECT_FALSE(files.sync());
  fs.disarm();
  EXPECT_EQ(files.sync().error().sys_errno, EIO);
  EXPECT_FALSE(files.close());
}

TEST_F(SegmentFilesTest, AFailedOpenLeavesTheSyncForTheNextCall) {
  ASSERT_TRUE(files.close());
  files.mark_log_unsynced();
  fs.arm({.counted = io::FileCall::open, .fail_at = 1, .sys_errno = EMFILE});
  EXPECT_FALSE(files.sync());
  EXPECT_TRUE(files.has_unsynced());
  EXPECT_TRUE(files.sync());
  EXPECT_FALSE(files.has_unsynced());
}

TEST_F(SegmentFilesTest, AnOpenLogIsAvailableWhileARenameStalls) {
  gate.stall("/log");
  std::thread renamer([&] { EXPECT_TRUE(files.change_suffix(kDeletedSuffix, rename_nothing)); });
  gate.wait_for_visitor();
  EXPECT_TRUE(files.log_file(ReadMode::cached_only));
  gate.resume();
  renamer.join();
}

TEST_F(SegmentFilesTest, TheLogDropsItsSuffixBeforeTheOtherFiles) {
  files.writable_txn_index().value();
  files.change_suffix(kSwapSuffix, rename_nothing).value();
  files.drop_log_suffix().value();
  EXPECT_EQ(files.path_of(kLogSuffix), "/log/00000000000000000000.log");
  EXPECT_EQ(files.path_of(kTxnIndexSuffix), "/log/00000000000000000000.txnindex.swap");
  EXPECT_TRUE(exists(kLogSuffix) && exists(kTxnIndexSuffix));
  files.change_suffix({}, rename_nothing).value();
  EXPECT_TRUE(fs.exists("/log/00000000000000000000.txnindex").value());
}

TEST_F(SegmentFilesTest, AReaderDoesNotRecreateADeletedTransactionIndex) {
  files.set_has_txn_index(true);
  EXPECT_EQ(files.txn_index(ReadMode::may_wait).error().code, Errc::not_found);
  EXPECT_FALSE(exists(kTxnIndexSuffix));
  EXPECT_EQ(files.find_loss().value(), SegmentFiles::Loss::txn_index);
}

TEST_F(SegmentFilesTest, RestoresADeletedLogOnlyWhileItIsOpen) {
  append_batches(3);
  fs.remove_file(files.path_of(kLogSuffix)).value();
  EXPECT_EQ(files.find_loss().value(), SegmentFiles::Loss::none);
  EXPECT_TRUE(files.restore_log_file().value());
  EXPECT_EQ(size_of(kLogSuffix), files.size());

  ASSERT_TRUE(files.close());
  fs.remove_file(files.path_of(kLogSuffix)).value();
  EXPECT_FALSE(files.restore_log_file().value());
  EXPECT_EQ(files.find_loss().value(), SegmentFiles::Loss::log_file);
}

TEST_F(SegmentFilesTest, AStandInKeepsItsBatchesWhenClosed) {
  SegmentFiles stand_in(fs, "/log", Offset{5}, nullptr);
  stand_in.become_stand_in(batch_at(5)).value();
  EXPECT_TRUE(stand_in.close());
  EXPECT_EQ(stand_in.log_file().value()->size().value().value, position_of(1).value);
  EXPECT_FALSE(stand_in.restore_log_file().value());
}

}  // namespace
}  // namespace cordwood::storage::segment_parts::segment_files_test
