#include "remote_log/catalog/partition_catalog.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <set>

#include "base/random.h"
#include "remote_log/catalog/catalog_testing.h"
#include "remote_log/catalog/lost_epochs.h"
#include "remote_log/catalog/segment_tree.h"

namespace cordwood::remote_log::partition_catalog_test {
namespace {

using enum SegmentState;

// The id, or 0 for none.
std::uint64_t id_of(const std::optional<FoundSegment>& found) {
  return found ? found->segment.id.low : 0;
}

TEST(PartitionCatalog, AllowsKafkasTransitions) {
  const std::set<std::pair<SegmentState, SegmentState>> allowed{
      {copy_started, copy_finished},   {copy_started, delete_started},   {copy_finished, copy_finished},
      {copy_finished, delete_started}, {delete_started, delete_started}, {delete_started, delete_finished}};
  for (const SegmentState from : {copy_started, copy_finished, delete_started}) {
    for (const SegmentState to : {copy_started, copy_finished, delete_started, delete_finished}) {
      SCOPED_TRACE(fmt::format("{} to {}", to_string(from), to_string(to)));
      TestCatalog catalog;
      const RemoteSegment segment = catalog.segment_of(0, 9);
      catalog.add(segment);
      catalog.move(segment, from);
      EXPECT_EQ(catalog.add(segment), from == copy_started);
      const bool is_allowed = allowed.contains({from, to});
      EXPECT_EQ(catalog.move(segment, to), is_allowed);
      const SegmentState state = is_allowed ? to : from;
      EXPECT_EQ(catalog.empty(), state == delete_finished);
      EXPECT_EQ(catalog.find(LeaderEpoch{0}, {5}).has_value(), state == copy_finished);
      EXPECT_EQ(catalog.totals().size.value, state == copy_finished ? 10 : 0);
      EXPECT_EQ(catalog.totals().deleting_segments, state == delete_started ? 1 : 0);
    }
  }
}

TEST(PartitionCatalog, KeepsCustomMetadataAndSeveralEpochs) {
  TestCatalog catalog;
  RemoteSegment segment = catalog.segment_of(0, 9, {{0, 0}, {2, 5}});
  catalog.add(segment);
  segment.custom_metadata = to_vector(as_bytes("key"));
  catalog.move(segment, copy_finished);
  EXPECT_EQ(catalog.find(LeaderEpoch{2}, {5})->custom_metadata, segment.custom_metadata);
  EXPECT_EQ(catalog.find(LeaderEpoch{0}, {4})->epochs, segment.epochs);
  EXPECT_FALSE(catalog.find(LeaderEpoch{0}, {5}));
  EXPECT_FALSE(catalog.find(LeaderEpoch{2}, {4}));
  EXPECT_FALSE(catalog.find(LeaderEpoch{2}, {10}));
}

TEST(PartitionCatalog, ReadsOverlappingCopiesFromTheOneThatReachesFurthest) {
  TestCatalog catalog;
  const LogHistory history = test_history({{0, 0}}, 400);
  catalog.copy(0, 99);
  catalog.copy(100, 199);
  catalog.copy(50, 299);
  catalog.copy(120, 130);
  EXPECT_EQ(id_of(catalog.find(history, {49})), 1U);
  EXPECT_EQ(id_of(catalog.find(history, {125})), 3U);
  EXPECT_EQ(id_of(catalog.find(history, {250})), 3U);
  EXPECT_EQ(id_of(catalog.find(history, {300})), 0U);
  EXPECT_EQ(catalog.segments().size(), 4U);
}

TEST(LogHistory, SharesAPrefixWithASegment) {
  const LogHistory history = test_history({{2, 100}, {3, 200}, {4, 200}, {6, 300}}, 400);
  const auto shared = [&](TestEpochs epochs, std::int64_t last) {
    const std::vector<storage::EpochEntry> entries = epoch_entries(epochs);
    return history.shared_end(entries, entries.front().start_offset, {last}).value;
  };
  EXPECT_EQ(shared({{2, 100}}, 199), 200);
  EXPECT_EQ(shared({{2, 150}, {3, 200}, {4, 200}, {6, 300}}, 350), 351) << "an epoch without records is ignored";
  EXPECT_EQ(shared({{1, 50}, {2, 80}}, 150), 151) << "the log start lies within it";
  EXPECT_EQ(shared({{2, 150}}, 250), 200) << "its epoch ended earlier";
  EXPECT_EQ(shared({{4, 200}, {5, 250}}, 290), 250) << "it continues in an unknown epoch";
  EXPECT_EQ(shared({{5, 250}}, 290), 250) << "it shares nothing";
  EXPECT_EQ(shared({{4, 150}}, 250), 251) << "compaction has removed the first records of its epoch";
  EXPECT_EQ(shared({{2, 100}, {4, 150}}, 180), 181) << "it ends among those records";
  EXPECT_EQ(shared({{1, 50}}, 150), 100) << "an older epoch ran past the start of the first";
  EXPECT_EQ(shared({{6, 350}}, 450), 400) << "the log ends within it";
}

TEST(PartitionCatalog, ServesTheSharedPartOfAnAbandonedSegment) {
  TestCatalog catalog;
  catalog.copy(0, 199);
  catalog.copy(200, 299);
  const LogHistory history = test_history({{0, 0}, {1, 150}}, 260);
  EXPECT_EQ(catalog.find(history, {10})->end_offset, Offset{150});
  EXPECT_FALSE(catalog.find(history, {150}));
  EXPECT_EQ(catalog.highest_offset(history, {0}), Offset{149});
  EXPECT_EQ(catalog.valid_size(history), ByteCount{0});
  catalog.copy(120, 249, {{0, 120}, {1, 150}});
  EXPECT_EQ(id_of(catalog.find(history, {210})), 3U);
  EXPECT_EQ(catalog.highest_offset(history, {0}), Offset{249});
  EXPECT_EQ(catalog.valid_size(history), ByteCount{130});
}

TEST(PartitionCatalog, TheHighestOffsetSurvivesRetentionButNotTheLossOfALocalSegmentsCopy) {
  TestCatalog catalog;
  const LogHistory history = test_history({{0, 0}, {1, 400}}, 400);
  EXPECT_EQ(catalog.highest_offset(history, {0}), std::nullopt);
  const std::vector<RemoteSegment> segments{catalog.copy(0, 99), catalog.copy(100, 199), catalog.copy(200, 299)};
  EXPECT_EQ(catalog.highest_offset(history, {100}), Offset{299});
  catalog.remove(segments[0]);
  catalog.remove(segments[1]);
  EXPECT_EQ(catalog.highest_offset(history, {100}, Offset{299}), Offset{99});
  catalog.remove(segments[2]);
  EXPECT_EQ(catalog.highest_offset(history, {300}), Offset{299});
}

TEST(PartitionCatalog, OnlyARecordedDeletionRaisesTheLogStart) {
  TestCatalog catalog;
  const LogHistory history = test_history({{0, 0}}, 600);
  EXPECT_EQ(catalog.retained_start(history, {0}, {500}), Offset{0}) << "the catalog was lost";
  const RemoteSegment first = catalog.copy(100, 199);
  catalog.copy(300, 399);
  EXPECT_EQ(catalog.retained_start(history, {0}, {500}), Offset{0}) << "its beginning was lost";
  catalog.remove(first);
  EXPECT_EQ(catalog.retained_start(history, {0}, {500}), Offset{200});
  EXPECT_EQ(catalog.retained_start(history, {0}, {150}), Offset{150}) << "local records stay";
  EXPECT_EQ(catalog.first_missing(history, {300}, {400}), std::nullopt);
  EXPECT_EQ(catalog.first_missing(history, {350}, {500}), Offset{400});
}

TEST(PartitionCatalog, ALookupByTimeCanContinueAfterASegmentThatMatchesOnlyBelowTheLogStart) {
  TestCatalog catalog;
  const LogHistory history = test_history({{0, 0}}, 300);
  RemoteSegment first = catalog.segment_of(0, 99);
  first.max_timestamp = {1000};
  catalog.copy(first);
  catalog.copy(100, 199);
  catalog.copy(200, 299);
  const std::optional<FoundSegment> found = catalog.find_by_time(history, {250}, {50});
  EXPECT_EQ(id_of(found), 1U);
  EXPECT_EQ(id_of(catalog.find_by_time(history, {250}, found->end_offset)), 3U);
}

TEST(PartitionCatalog, AgreesWithAScanAfterRandomChanges) {
  SeededRandom random(405);
  const auto below = [&](std::uint64_t bound) { return static_cast<std::int64_t>(random.below(bound)); };
  const LogHistory history = test_history({{0, 0}, {2, 500}}, 1000);
  TestCatalog catalog;
  std::vector<RemoteSegment> all;
  for (int step = 0; step < 400; ++step) {
    if (!all.empty() && below(3) == 0) {
      const auto victim = all.begin() + below(all.size());
      catalog.remove(*victim);
      all.erase(victim);
    } else {
      const std::int64_t base = below(1100);
      RemoteSegment segment = catalog.segment_of(base, base + below(30), {{static_cast<int>(below(3)), base}});
      segment.max_timestamp = {below(200)};
      segment.txn_index_empty = below(8) > 0;
      all.push_back(catalog.copy(segment));
      std::ranges::sort(all, {}, [](const RemoteSegment& each) { return std::pair(each.base_offset, each.id); });
    }
    const Offset from{below(1000)};
    const TimestampMs time{below(200)};
    const RemoteSegment* by_time = nullptr;
    const RemoteSegment* with_txn = nullptr;
    const RemoteSegment* newest = nullptr;
    ByteCount valid;
    Offset covered = from;
    for (const RemoteSegment& each : all) {
      if (each.base_offset <= covered) {
        covered = std::max(covered, history.shared_end(each.epochs, each.base_offset, each.last_offset));
      }
    }
    ASSERT_EQ(catalog.first_missing(history, from, {1200}), covered);
    Offset counted{0};
    for (const RemoteSegment& each : all) {
      if (history.is_valid(each)) {
        valid += size_from(each, counted);
        counted = std::max(counted, next(each.last_offset));
      }
      if (history.shared_end(each.epochs, each.base_offset, each.last_offset) <= std::max(from, each.base_offset))
        continue;
      if (by_time == nullptr && each.max_timestamp >= time) by_time = &each;
      if (with_txn == nullptr && !each.txn_index_empty) with_txn = &each;
      if (newest == nullptr || each.max_timestamp > newest->max_timestamp) newest = &each;
    }
    const auto expected = [](const RemoteSegment* each) { return each != nullptr ? each->id.low : 0; };
    ASSERT_EQ(id_of(catalog.find_by_time(history, time, from)), expected(by_time)) << step;
    ASSERT_EQ(id_of(catalog.find_next_with_txn_index(history, from)), expected(with_txn)) << step;
    ASSERT_EQ(id_of(catalog.find_max_timestamp(history, from)), expected(newest)) << step;
    ASSERT_EQ(catalog.valid_size(history), valid) << step;
  }
  EXPECT_TRUE(catalog.segments() == all);
}

TEST(SegmentTree, AWalkLooksAtFewOfManySegments) {
  constexpr std::int64_t kSegments = 10'000;
  TestCatalog source;
  std::deque<SegmentTree::Node> nodes;
  SegmentTree tree;
  for (std::int64_t i = 0; i < kSegments; ++i) {
    RemoteSegment segment = source.segment_of(10 * i, 10 * i + 9);
    segment.id = {segment.id.low, 0 - segment.id.low * 0x9e3779b97f4a7c15ULL};  // These collide in a common hash.
    tree.insert(nodes.emplace_back(segment));
  }
  for (std::int64_t time = 0; time < 10 * kSegments; time += 997) {
    int summaries = 0;
    tree.walk([&](const SegmentTree::Summary& s) { return ++summaries > 0 && s.max_timestamp.value >= time; },
              [&](const SegmentEntry& entry) {
                EXPECT_EQ(entry.base_offset().value, time / 10 * 10);
                return false;
              });
    EXPECT_LT(summaries, 100) << time;
  }
  EXPECT_LE(sizeof(SegmentTree::Node), 144U);
}

TEST(LostEpochs, FollowTheNewestHistoryBackToTheLogStart) {
  TestCatalog catalog;
  catalog.copy(0, 99);
  catalog.copy(100, 249);
  catalog.copy(100, 199, {{0, 100}, {2, 150}});
  catalog.copy(200, 299, {{2, 200}});
  catalog.copy(200, 399, {{7, 200}});
  EXPECT_EQ(recover_remote_epochs(catalog, {30}, {300}, {3}), epoch_entries({{0, 30}, {2, 150}}));
  EXPECT_TRUE(recover_remote_epochs(catalog, {0}, {500}, {9}).empty());
}

}  // namespace
}  // namespace cordwood::remote_log::partition_catalog_test
