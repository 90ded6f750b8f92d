#include "storage/segment/segment_search.h"

#include <memory>

#include "storage/segment/segment_testing.h"

namespace cordwood::storage::segment_parts::segment_search_test {
namespace {

class SegmentSearchTest : public SegmentPartsTest {
 protected:
  static constexpr int kBatches = 100;
  SegmentSearchTest() { append_batches(kBatches); }

  const SegmentSearch cached{files, indexes, ReadMode::cached_only};
  const SegmentSearch waiting{files, indexes};
};

TEST_F(SegmentSearchTest, BothModesFindEveryBatch) {
  for (const SegmentSearch* search : {&cached, &waiting}) {
    for (int i = 0; i < kBatches; ++i) {
      const FilePosition position = position_of(i);
      const BatchInfo batch = search->find_batch({i}, files.end()).value().value();
      EXPECT_EQ(batch.position, position);
      EXPECT_EQ(search->find_readable_batch({i}, files.end()).value()->position, position);
      EXPECT_EQ(search->last_boundary({0}, position + ByteCount{70}).value(), position);
      EXPECT_EQ(search->range_from(batch, files.end()).value().size, files.end() - position);
    }
    // Every second batch is indexed.
    EXPECT_EQ(search->indexed_offset_at_or_after(position_of(4)).value(), Offset{4});
    EXPECT_EQ(search->indexed_offset_at_or_after(position_of(5)).value(), Offset{6});
    EXPECT_EQ(search->indexed_offset_at_or_after(files.end()).value(), std::nullopt);
  }
  EXPECT_FALSE(indexes.is_suspect());
}

// A search that touched the stalled file would block this test.
TEST_F(SegmentSearchTest, AColdLogIsReportedAndDoesNotMakeTheIndexSuspect) {
  const BatchInfo first = cached.find_batch({50}, files.end()).value().value();
  gate.stall("0.log");
  EXPECT_TRUE(is_would_wait(cached.find_batch({50}, files.end()).error()));
  EXPECT_TRUE(is_would_wait(cached.find_batch({0}, position_of(1)).error()));
  EXPECT_TRUE(is_would_wait(cached.find_readable_batch({50}, files.end()).error()));
  EXPECT_TRUE(is_would_wait(cached.last_boundary({0}, position_of(50)).error()));
  EXPECT_TRUE(is_would_wait(cached.indexed_offset_at_or_after(position_of(50)).error()));
  EXPECT_TRUE(is_would_wait(cached.range_from(first, files.end()).error()));
  EXPECT_FALSE(indexes.is_suspect());
}

TEST_F(SegmentSearchTest, AWaitingSearchWarmsUpAClosedSegment) {
  ASSERT_TRUE(files.close());
  indexes.unmap();
  fs.clear_trace();
  EXPECT_TRUE(is_would_wait(cached.find_batch({50}, files.end()).error()));
  EXPECT_EQ(fs.trace(), std::vector<std::string>());
  waiting.find_batch({50}, files.end()).value();
  EXPECT_EQ(cached.find_batch({50}, files.end()).value()->position, position_of(50));
}

TEST_F(SegmentSearchTest, AWrongEntryIsOnlyRepairedByTheWriter) {
  // The first entry is for offset 2. Make it point at the batch with offset 3.
  ByteWriter wrong;
  wrong.i32(static_cast<std::int32_t>(position_of(3).value));
  indexes.unmap();
  fs.open(files.path_of(kOffsetIndexSuffix), io::OpenMode::read_write).value()->write_at({4}, wrong.view()).value();

  fs.arm({.counted = io::FileCall::write | io::FileCall::truncate | io::FileCall::rename | io::FileCall::remove});
  EXPECT_EQ(waiting.find_batch({2}, files.end()).value()->position, position_of(2));
  EXPECT_EQ(cached.find_batch({2}, files.end()).value()->position, position_of(2));
  EXPECT_TRUE(indexes.is_suspect());
  EXPECT_EQ(fs.calls(), 0);

  writer.rebuild_indexes(SegmentIndexes::State::active).value();
  EXPECT_EQ(indexes.floor({2}, ReadMode::may_wait).value().position, position_of(2));
  EXPECT_FALSE(indexes.is_suspect());
}

}  // namespace
}  // namespace cordwood::storage::segment_parts::segment_search_test
