#include "offline/remote/listed_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "datadir/remote/remote_range.h"
#include "remote_log/catalog/catalog_testing.h"

namespace cordwood::offline::listed_log_test {
namespace {

using remote_log::TestEpochs;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;

class ListedLogTest : public testing::Test {
 protected:
  // `own` are the epochs within the segment, and `all` those of its whole log.
  void upload(std::int64_t base, std::int64_t last, TestEpochs own, TestEpochs all) {
    uploads.complete.push_back({ids.segment_of(base, last, own), remote_log::epoch_entries(all)});
  }

  // Pairs of a range's first offset and the number of its upload, or 0 for a gap.
  static std::vector<std::pair<std::int64_t, std::uint64_t>> sources_of(const ListedLog& log) {
    std::vector<std::pair<std::int64_t, std::uint64_t>> sources;
    for (const RemoteRange& range : remote_ranges(log.catalog(), log.history(), log.start, log.end)) {
      sources.emplace_back(range.from.value, range.segment ? range.segment->id.low : 0);
    }
    return sources;
  }

  remote_log::TestCatalog ids;
  Uploads uploads;
};

TEST_F(ListedLogTest, ReadsOverlappingCopiesOnce) {
  upload(0, 9, {{0, 0}}, {{0, 0}});
  upload(6, 19, {{0, 6}, {1, 15}}, {{0, 0}, {1, 15}});
  const ListedLog log = follow_newest_history(uploads);
  EXPECT_THAT(sources_of(log), ElementsAre(Pair(0, 1U), Pair(10, 2U)));
  EXPECT_THAT(log.notes, IsEmpty());
}

TEST_F(ListedLogTest, FollowsTheNewestEpochAlthoughAnAbandonedLogIsLonger) {
  upload(0, 9, {{0, 0}}, {{0, 0}});
  upload(10, 29, {{0, 10}}, {{0, 0}});
  upload(5, 14, {{3, 5}}, {{0, 0}, {3, 5}});
  const ListedLog log = follow_newest_history(uploads);
  EXPECT_EQ(log.end, Offset{15});
  EXPECT_THAT(sources_of(log), ElementsAre(Pair(0, 1U), Pair(5, 3U)));
  EXPECT_THAT(log.notes, ElementsAre(HasSubstr("offsets 5 to 9"), HasSubstr("offsets 10 to 29")));
  EXPECT_THAT(log.losses, IsEmpty());
}

TEST_F(ListedLogTest, DoesNotFillAGapWithAbandonedRecords) {
  upload(0, 19, {{0, 0}}, {{0, 0}});
  upload(15, 24, {{2, 15}}, {{0, 0}, {2, 10}});
  EXPECT_THAT(follow_newest_history(uploads).losses, ElementsAre("no upload holds offsets 10 to 14"));
}

TEST_F(ListedLogTest, LeavesOutRecordsThatWereDeletedBeforeTheLastUpload) {
  upload(0, 9, {{0, 0}}, {{0, 0}});
  upload(20, 29, {{0, 20}}, {{0, 0}});
  upload(30, 39, {{0, 30}}, {{0, 25}});
  const ListedLog log = follow_newest_history(uploads);
  EXPECT_THAT(sources_of(log), ElementsAre(Pair(25, 2U), Pair(30, 3U)));
  EXPECT_THAT(log.losses, IsEmpty());
}

TEST_F(ListedLogTest, StartsAtTheOldestUploadThatRetentionHasLeft) {
  upload(20, 29, {{0, 20}}, {{0, 0}});
  const ListedLog log = follow_newest_history(uploads);
  EXPECT_EQ(log.start, Offset{20});
  EXPECT_THAT(log.notes, ElementsAre(HasSubstr("offsets 0 to 19")));
  EXPECT_THAT(log.losses, IsEmpty());
}

TEST_F(ListedLogTest, CountsACorruptUploadAtEitherEndAsALoss) {
  upload(10, 19, {{0, 10}}, {{0, 0}});
  uploads.corrupt = {{Offset{0}, "torn"}, {Offset{10}, "torn"}, {Offset{20}, "torn"}};
  EXPECT_THAT(follow_newest_history(uploads).losses, ElementsAre(HasSubstr("offset 0 "), HasSubstr("offset 20 ")));
}

TEST_F(ListedLogTest, TakesTheHeadOfALocalLogFromItsOwnHistory) {
  upload(0, 19, {{0, 0}}, {{0, 0}});
  upload(10, 29, {{7, 10}}, {{0, 0}, {7, 10}});
  const TieredLog local{.log_start = {3}, .local_start = {15}, .epochs = remote_log::epoch_entries({{0, 3}, {1, 40}})};
  EXPECT_THAT(sources_of(follow_history_of(local, uploads)), ElementsAre(Pair(3, 1U)));
}

}  // namespace
}  // namespace cordwood::offline::listed_log_test
