#include "storage/segment/segment_writer.h"

#include <cerrno>

#include "storage/segment/segment_testing.h"

namespace cordwood::storage::segment_parts::segment_writer_test {
namespace {

using SegmentWriterTest = SegmentPartsTest;

TEST_F(SegmentWriterTest, AFullDiskLeavesNoPartOfTheBatch) {
  append_batches(1);
  fs.arm({.counted = io::FileCall::write, .fail_at = 1, .shape = io::Fault::Shape::shorten, .sys_errno = ENOSPC});
  EXPECT_EQ(append_next().error().code, Errc::no_space);
  EXPECT_EQ(files.end(), position_of(1));
  EXPECT_EQ(size_of(kLogSuffix), files.size());
  EXPECT_EQ(indexes.known_max_timestamp()->timestamp, TimestampMs{1000});
}

TEST_F(SegmentWriterTest, AnIndexEntryWithoutDiskSpaceMovesToTheNextBatch) {
  append_batches(2);
  fs.arm({.counted = io::FileCall::reserve, .fail_at = 1, .sys_errno = ENOSPC});
  append_batches(2);
  EXPECT_TRUE(fs.has_failed());
  EXPECT_EQ(indexes.floor({2}, ReadMode::may_wait).value().position, FilePosition{0});
  EXPECT_EQ(indexes.floor({3}, ReadMode::may_wait).value().position, position_of(3));
}

TEST_F(SegmentWriterTest, AppendMayWaitPredictsEveryCallExceptTheWrite) {
  int waits = 0;
  for (int i = 0; i < 1500; ++i) {
    if (i == 700) indexes.unmap();
    if (i == 800) files.close();
    const bool may_wait = writer.append_may_wait();
    fs.arm({.counted = io::FileCall::all});
    append_next().value();
    writer.roll_candidate().value();
    EXPECT_EQ(may_wait, fs.calls() > 1) << "batch " << i;
    waits += may_wait ? 1 : 0;
  }
  EXPECT_LT(waits, 10);
}

TEST_F(SegmentWriterTest, ALoadedSegmentMayWaitUntilItsFirstBatchIsRead) {
  append_batches(1);
  SegmentWriter loaded(files, indexes, {});
  loaded.prepare_for_append().value();
  EXPECT_TRUE(loaded.append_may_wait());
  EXPECT_EQ(loaded.roll_candidate().value().rolling_timestamp, TimestampMs{1000});
  EXPECT_FALSE(loaded.append_may_wait());
}

TEST_F(SegmentWriterTest, TruncationCoversEveryFile) {
  append_batches(10);
  writer.append_aborted({1, {0}, {3}, {4}}).value();
  writer.append_aborted({1, {4}, {7}, {8}}).value();
  files.sync().value();
  EXPECT_EQ(writer.truncate_to({5}, {77}).value(), position_of(10) - position_of(5));
  EXPECT_EQ(size_of(kLogSuffix).value, position_of(5).value);
  EXPECT_EQ(size_of(kTxnIndexSuffix).value, TxnIndex::kEntrySize);
  EXPECT_EQ(indexes.floor({9}, ReadMode::may_wait).value().offset, Offset{4});
  EXPECT_EQ(indexes.known_max_timestamp(), (TimeEntry{{1004}, {4}}));
  EXPECT_TRUE(files.has_unsynced());

  writer.truncate_to({0}, {77}).value();
  EXPECT_EQ(writer.roll_candidate().value().rolling_timestamp, kNoTimestamp);
  EXPECT_EQ(writer.roll_candidate().value().created, TimestampMs{77});
}

TEST_F(SegmentWriterTest, RecoveryCutsTheLogAndLeavesItUnsynced) {
  append_batches(10);
  files.sync().value();
  writer.begin_rebuild().value();
  EXPECT_TRUE(files.has_unsynced());
  for (int i = 0; i < 4; ++i) writer.rebuild_with(describe_batch(batch_at(i), position_of(i)).value());
  writer.end_rebuild(position_of(4)).value();
  EXPECT_EQ(size_of(kLogSuffix).value, position_of(4).value);
  EXPECT_EQ(size_of(kOffsetIndexSuffix).value, OffsetIndex::kEntrySize);
  EXPECT_EQ(indexes.time_floor({2000}).value(), (TimeEntry{{1003}, {3}}));
  EXPECT_FALSE(writer.is_prepared());
}

}  // namespace
}  // namespace cordwood::storage::segment_parts::segment_writer_test
