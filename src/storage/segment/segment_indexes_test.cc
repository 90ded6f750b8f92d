#include "storage/segment/segment_indexes.h"

#include <memory>

#include "storage/segment/segment_testing.h"

namespace cordwood::storage::segment_parts::segment_indexes_test {
namespace {

using SegmentIndexesTest = SegmentPartsTest;

TEST_F(SegmentIndexesTest, LookupsDoNotCreateMissingFilesButSealingDoes) {
  indexes.set_has_offset_index(true);
  fs.clear_trace();
  EXPECT_EQ(indexes.floor({5}, ReadMode::may_wait).value().position, FilePosition{0});
  EXPECT_EQ(indexes.time_floor({5}).value().timestamp, kNoTimestamp);
  EXPECT_EQ(indexes.sizes().value().time_index, ByteCount{0});
  EXPECT_EQ(fs.trace(), std::vector<std::string>());
  indexes.seal().value();
  EXPECT_TRUE(exists(kOffsetIndexSuffix));
  EXPECT_TRUE(exists(kTimeIndexSuffix));
}

TEST_F(SegmentIndexesTest, CachedLookupsNeedAMappedIndexInMemory) {
  append_batches(10);
  const IndexEntry expected{{4}, position_of(4)};
  EXPECT_EQ(indexes.floor({5}, ReadMode::cached_only).value(), expected);
  gate.stall(".index");
  EXPECT_TRUE(is_would_wait(indexes.floor({5}, ReadMode::cached_only).error()));
  EXPECT_TRUE(is_would_wait(indexes.neighbors_of({0}, ReadMode::cached_only).error()));
  gate.resume();
  indexes.unmap();
  EXPECT_TRUE(is_would_wait(indexes.floor({5}, ReadMode::cached_only).error()));
  EXPECT_EQ(indexes.floor({5}, ReadMode::may_wait).value(), expected);
  EXPECT_EQ(indexes.neighbors_of(position_of(5), ReadMode::cached_only).value().at_or_before, expected);
}

TEST_F(SegmentIndexesTest, AnOpenIndexFollowsARename) {
  append_batches(10);
  indexes.unmap();
  indexes.follow_rename([&] {
    fs.rename("/log", "/moved").value();
    files.set_directory("/moved");
  });
  EXPECT_EQ(indexes.floor({5}, ReadMode::may_wait).value().offset, Offset{4});
  EXPECT_FALSE(indexes.is_suspect());
}

TEST_F(SegmentIndexesTest, ReadsTheMaxTimestampFromTheBatchesIfTheIndexIsMissing) {
  append_batches(10);
  writer.become_inactive().value();
  fs.remove_file(files.path_of(kTimeIndexSuffix)).value();
  const SegmentIndexes loaded(files, kIndexBytes, kIndexInterval);
  EXPECT_FALSE(loaded.known_max_timestamp());
  EXPECT_EQ(loaded.max_timestamp().value(), (TimeEntry{{1009}, {9}}));
  EXPECT_TRUE(loaded.is_suspect());
}

TEST_F(SegmentIndexesTest, ALongScanIsSuspectUntilTheIndexIsVerified) {
  indexes.note_scan({1 * MiB});
  EXPECT_FALSE(indexes.is_suspect());
  indexes.note_scan({2 * MiB});
  EXPECT_TRUE(indexes.is_suspect());
  indexes.mark_verified();
  indexes.note_scan({2 * MiB});
  EXPECT_FALSE(indexes.is_suspect());
}

TEST_F(SegmentIndexesTest, AFailedSyncIsRepeated) {
  append_batches(10);
  fs.arm({.counted = io::FileCall::sync, .fail_at = 2});
  EXPECT_FALSE(indexes.sync());
  EXPECT_TRUE(indexes.has_unsynced());
  EXPECT_TRUE(indexes.sync());
  EXPECT_FALSE(indexes.has_unsynced());
}

}  // namespace
}  // namespace cordwood::storage::segment_parts::segment_indexes_test
