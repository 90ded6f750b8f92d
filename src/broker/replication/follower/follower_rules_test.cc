#include "broker/replication/follower/follower_rules.h"

#include "storage/log_testing.h"

namespace cordwood::broker::follower_rules_test {
namespace {

ByteVector batch(std::int64_t base, std::int32_t epoch = 3, int records = 2) {
  return storage::testing_support::make_batch({.records = records, .base_offset = {base}, .leader_epoch = epoch});
}

ByteVector flipped(ByteVector bytes, std::size_t position) {
  bytes.at(position) ^= std::byte{0x40};
  return bytes;
}

ByteVector first_bytes(ByteVector bytes, std::size_t count) {
  bytes.resize(count);
  return bytes;
}

TEST(FollowerRules, VersionsFollowTheMetadataVersion) {
  struct Case {
    std::int16_t metadata_version, fetch, list_offsets;
  };
  for (const Case& c : {Case{7, 13, 7}, Case{9, 14, 8}, Case{10, 15, 8}, Case{18, 15, 8}, Case{19, 16, 8},
                        Case{21, 17, 9}, Case{25, 17, 10}, Case{27, 18, 10}, Case{29, 18, 11}, Case{33, 18, 11}}) {
    EXPECT_EQ(replica_fetch_version(c.metadata_version), c.fetch) << c.metadata_version;
    EXPECT_EQ(replica_list_offsets_version(c.metadata_version), c.list_offsets) << c.metadata_version;
  }
}

TEST(FollowerRules, TruncatesWhereTheCommonEpochEndsFirst) {
  struct Case {
    const char* name;
    storage::EpochEndOffset leader, local;
    std::int64_t expected;
  };
  const std::vector<Case> cases{
      {"the follower has more of the epoch", {4, {11}}, {4, {16}}, 11},
      {"the leader has more of the epoch", {4, {14}}, {4, {9}}, 9},
      {"the follower never had the epoch", {4, {14}}, {2, {7}}, 7},
      {"an earlier epoch of the follower reaches further", {4, {5}}, {2, {7}}, 5},
      {"the follower knows no epoch", {4, {11}}, {}, 11},
      {"never beyond the log end", {4, {99}}, {}, 16},
  };
  for (const Case& c : cases) EXPECT_EQ(truncation_offset(c.leader, c.local, Offset{16}).value, c.expected) << c.name;
}

TEST(FollowerRules, AcceptsOnlyTheValidLeadingBatches) {
  struct Case {
    const char* name;
    std::vector<ByteVector> batches;
    std::size_t accepted = 0;
    bool is_corrupt = false;
    std::int64_t log_start = 0;
    std::optional<Offset> restart_at = std::nullopt;
  };
  const std::vector<Case> cases{
      {"nothing", {}},
      {"consecutive", {batch(10), batch(12)}, 2},
      {"gaps left by compaction", {batch(15), batch(40)}, 2},
      {"a cut-off last batch", {batch(10), first_bytes(batch(12), 70)}, 1},
      {"a cut-off header", {batch(10), first_bytes(batch(12), 9)}, 1},
      {"a wrong CRC", {batch(10), flipped(batch(12), 70), batch(14)}, 1, true},
      {"a wrong magic", {flipped(batch(10), 16)}, 0, true},
      {"zeros", {batch(10), ByteVector(100)}, 1, true},
      {"a base offset that is too high", {batch(10), flipped(batch(12), 5), batch(14)}, 1, true},
      {"overlapping batches", {batch(10), batch(11)}, 0, true},
      {"a negative offset", {batch(-5)}, 0, true},
      {"an epoch above that of the fetch", {batch(10), batch(12, 6), batch(14)}, 1},
      {"corruption after such an epoch", {batch(10, 6), flipped(batch(12), 70)}, 0},
      {"a batch that overlaps the log", {batch(9)}, 0, true},
      {"a log start inside the batch", {batch(9), batch(11)}, 2, false, 10, Offset{9}},
      {"a batch below an empty log", {batch(4)}, 0, true, 10},
  };
  for (const Case& c : cases) {
    SCOPED_TRACE(c.name);
    ByteVector bytes;
    std::size_t accepted_size = 0;
    for (std::size_t i = 0; i < c.batches.size(); ++i) {
      bytes.insert(bytes.end(), c.batches[i].begin(), c.batches[i].end());
      if (i < c.accepted) accepted_size = bytes.size();
    }
    const CheckedRecords checked = check_fetched_records(bytes, {Offset{c.log_start}, Offset{10}}, LeaderEpoch{5});
    EXPECT_EQ(checked.accepted.batches.size(), c.accepted);
    EXPECT_EQ(checked.accepted.bytes.size(), accepted_size);
    EXPECT_EQ(checked.corruption.has_value(), c.is_corrupt);
    EXPECT_EQ(checked.restart_at, c.restart_at);
  }
}

TEST(FollowerRules, ResolvesAnOffsetOutOfRange) {
  const LogBounds leader{Offset{10}, Offset{20}};
  EXPECT_EQ(resolve_out_of_range(Offset{9}, leader), OutOfRangeAction::restart_at_leader_start);
  EXPECT_EQ(resolve_out_of_range(Offset{10}, leader), OutOfRangeAction::retry);
  EXPECT_EQ(resolve_out_of_range(Offset{20}, leader), OutOfRangeAction::retry);
  EXPECT_EQ(resolve_out_of_range(Offset{21}, leader), OutOfRangeAction::truncate_to_leader_end);
}

TEST(FollowerRules, QuickRetriesDoubleUpToTheBackoff) {
  EXPECT_EQ(quick_retry_delay(1, DurationMs{1000}), DurationMs{5});
  EXPECT_EQ(quick_retry_delay(3, DurationMs{1000}), DurationMs{20});
  EXPECT_EQ(quick_retry_delay(INT32_MAX, DurationMs{1000}), DurationMs{1000});
}

}  // namespace
}  // namespace cordwood::broker::follower_rules_test
