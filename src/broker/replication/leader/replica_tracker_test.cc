#include "broker/replication/leader/replica_tracker.h"

#include <gtest/gtest.h>

#include <vector>

#include "base/clock.h"

namespace cordwood::broker::replica_tracker_test {
namespace {

using protocol::ErrorCode;
using Resolution = ReplicaTracker::Resolution;
using Ids = std::vector<int>;

constexpr LeaderEpoch kEpoch{7};
constexpr std::int32_t kPartitionEpoch = 20;
constexpr std::int64_t kMaxLagMs = 1000;

std::vector<NodeId> nodes(const Ids& ids) {
  std::vector<NodeId> all;
  for (const int id : ids) all.push_back({id});
  return all;
}

metadata::PartitionState state_with(const Ids& isr, std::int32_t partition_epoch = kPartitionEpoch,
                                    const Ids& replicas = {1, 2, 3}) {
  metadata::PartitionState state;
  state.replicas = nodes(replicas);
  state.isr = nodes(isr);
  state.leader = NodeId{1};
  state.leader_epoch = kEpoch.value;
  state.partition_epoch = partition_epoch;
  return state;
}

// Broker N is registered with the epoch 100 + N.
metadata::Image image_with_live(const Ids& live) {
  metadata::Image image;
  for (const int id : {1, 2, 3}) image.brokers[{id}] = {.id = {id}, .epoch = 100 + id};
  for (const int id : live) image.brokers[{id}].fenced = false;
  return image;
}

// Broker 1 leads. Its log ends at 10, where its epoch began at 4.
struct Leader {
  explicit Leader(const Ids& isr, const Ids& replicas = {1, 2, 3})
      : tracker(state_with(isr, kPartitionEpoch, replicas), Offset{4}) {
    at(0);
  }
  void at(std::int64_t ms) {
    now = MonotonicNs{} + to_ns(DurationMs{ms});
    tracker.set_time(now, to_ns(DurationMs{kMaxLagMs}));
  }
  void append_to(std::int64_t end) { log.end_offset = log.settled_end = Offset{end}; }
  FollowerFetch request(int id, std::int64_t offset) const {
    return {NodeId{id}, 100 + id, true, kEpoch, Offset{offset}, Offset{0}, now};
  }
  bool fetch(int id, std::int64_t offset) { return tracker.record_fetch(request(id, offset), log); }
  std::int64_t high_watermark() { return tracker.advance_high_watermark(log).value; }
  Ids proposed() const {
    Ids ids;
    if (!tracker.pending()) return ids;
    for (const IsrProposal::Member& member : tracker.pending()->isr) ids.push_back(member.id.value);
    return ids;
  }
  Resolution respond(ErrorCode error) {
    const IsrProposal sent = tracker.pending().value();
    return tracker.resolve(sent, {error, kEpoch, sent.partition_epoch + 1, nodes(proposed())});
  }

  ReplicaTracker tracker;
  LeaderLog log{Offset{10}, Offset{10}, Offset{0}, 1};
  MonotonicNs now;
};

TEST(ReplicaTracker, HighWatermarkRule) {
  struct Row {
    const char* name;
    Ids replicas;
    Ids isr;
    std::int32_t min_isr;
    std::vector<std::pair<int, std::int64_t>> fetches;
    std::int64_t high_watermark;
  };
  const std::vector<Row> rows = {
      {"the slowest member decides", {1, 2, 3}, {1, 2, 3}, 1, {{2, 10}, {3, 6}}, 6},
      {"a member that has not fetched holds it", {1, 2, 3}, {1, 2, 3}, 1, {{2, 10}}, 0},
      {"a lagging replica outside the ISR does not", {1, 2, 3}, {1, 2}, 1, {{3, 2}, {2, 8}}, 8},
      {"a leader alone", {1, 2, 3}, {1}, 1, {}, 10},
      {"at the minimum", {1, 2, 3}, {1, 2}, 2, {{2, 10}}, 10},
      {"below the minimum", {1, 2, 3}, {1}, 2, {}, 0},
      {"a pending member does not count for the minimum", {1, 2, 3}, {1}, 2, {{2, 10}}, 0},
      {"a pending member holds it", {1, 2, 3}, {1}, 1, {{2, 5}}, 5},
      {"the replicas cap the minimum", {1, 2}, {1, 2}, 3, {{2, 10}}, 10},
      {"a stranger is ignored", {1, 2}, {1, 2}, 1, {{9, 10}}, 0},
  };
  for (const Row& row : rows) {
    Leader leader(row.isr, row.replicas);
    leader.log.min_insync_replicas = row.min_isr;
    for (const auto& [id, offset] : row.fetches) leader.fetch(id, offset);
    EXPECT_EQ(leader.high_watermark(), row.high_watermark) << row.name;
  }
}

TEST(ReplicaTracker, HighWatermarkStopsAtUnflushedRecordsAndNeverMovesBack) {
  Leader leader({1, 2});
  leader.log.settled_end = Offset{7};
  leader.fetch(2, 10);
  EXPECT_EQ(leader.high_watermark(), 7);
  leader.fetch(2, 3);
  EXPECT_EQ(leader.high_watermark(), 7);
}

TEST(ReplicaTracker, ConditionsForJoining) {
  struct Row {
    const char* name;
    std::int64_t high_watermark;
    std::int64_t offset;
    bool is_eligible;
    LeaderEpoch epoch;
    bool joins;
  };
  for (const Row& row : std::vector<Row>{{"at the high watermark", 6, 6, true, kEpoch, true},
                                         {"below the high watermark", 6, 5, true, kEpoch, false},
                                         {"at the start of the epoch", 2, 4, true, kEpoch, true},
                                         {"below the start of the epoch", 2, 3, true, kEpoch, false},
                                         {"fenced", 6, 10, false, kEpoch, false},
                                         {"checked in another epoch", 6, 10, true, LeaderEpoch{6}, false}}) {
    Leader leader({1, 2});
    leader.fetch(2, row.high_watermark);
    // The log does not have this high watermark yet, but the decision counts.
    ASSERT_EQ(leader.high_watermark(), row.high_watermark);
    FollowerFetch fetch = leader.request(3, row.offset);
    fetch.is_eligible = row.is_eligible;
    fetch.leader_epoch = row.epoch;
    EXPECT_EQ(leader.tracker.record_fetch(fetch, leader.log), row.joins) << row.name;
  }
}

TEST(ReplicaTracker, Eligibility) {
  metadata::Image image = image_with_live({1, 2});
  image.brokers[{1}].in_controlled_shutdown = true;
  EXPECT_TRUE(may_join_isr(image, {2}, 102));
  EXPECT_TRUE(may_join_isr(image, {2}, kUnknownBrokerEpoch));
  EXPECT_FALSE(may_join_isr(image, {2}, 101));
  EXPECT_FALSE(may_join_isr(image, {2}, 103));
  EXPECT_FALSE(may_join_isr(image, {1}, 101));
  EXPECT_FALSE(may_join_isr(image, {3}, 103));
  EXPECT_FALSE(may_join_isr(image, {4}, kUnknownBrokerEpoch));
}

TEST(ReplicaTracker, AProposalNamesTheBrokerEpochsOfTheFetchesAndIsTheOnlyOne) {
  Leader leader({3, 1}, {3, 1, 2, 4});
  ASSERT_TRUE(leader.fetch(2, 10));
  EXPECT_EQ(leader.tracker.pending(), (IsrProposal{kEpoch, kPartitionEpoch, {{{1}, -1}, {{2}, 102}, {{3}, -1}}, true}));
  EXPECT_FALSE(leader.fetch(4, 10));
  leader.at(2 * kMaxLagMs);
  EXPECT_FALSE(leader.tracker.remove_lagging_followers(leader.log));
}

TEST(ReplicaTracker, AFetchOfAnEarlierProcessDoesNotCount) {
  Leader leader({1, 2});
  leader.fetch(2, 0);
  FollowerFetch late = leader.request(2, 10);
  late.broker_epoch = 50;
  leader.tracker.record_fetch(late, leader.log);
  EXPECT_EQ(leader.high_watermark(), 0);
}

TEST(ReplicaTracker, OnlyAFollowerThatLagsForTooLongIsRemoved) {
  Leader leader({1, 2, 3});
  leader.fetch(2, 10);
  leader.at(kMaxLagMs);
  EXPECT_FALSE(leader.tracker.remove_lagging_followers(leader.log));
  leader.at(kMaxLagMs + 1);
  EXPECT_TRUE(leader.tracker.remove_lagging_followers(leader.log));
  EXPECT_EQ(leader.proposed(), (Ids{1, 2})) << "a silent follower that has everything stays";
  EXPECT_EQ(leader.high_watermark(), 0) << "the leader does not shrink the ISR by itself";
  EXPECT_EQ(leader.respond(ErrorCode::NONE), Resolution::committed);
  EXPECT_EQ(leader.high_watermark(), 10);
}

TEST(ReplicaTracker, SteadyWritesDoNotRemoveAFollowerThatKeepsUp) {
  Leader leader({1, 2, 3});
  for (std::int64_t step = 1; step <= 20; ++step) {
    const std::int64_t previous_end = leader.log.end_offset.value;
    leader.at(step * 100);
    leader.append_to(previous_end + 10);
    leader.fetch(2, previous_end);
    leader.fetch(3, previous_end - 1);
  }
  ASSERT_TRUE(leader.tracker.remove_lagging_followers(leader.log));
  EXPECT_EQ(leader.proposed(), (Ids{1, 2}));
}

TEST(ReplicaTracker, ResponsesOfTheController) {
  struct Row {
    ErrorCode error;
    Resolution resolution;
    bool is_member;
    bool stays_pending;
  };
  const std::vector<Row> rows = {
      {ErrorCode::NONE, Resolution::committed, true, false},
      {ErrorCode::INELIGIBLE_REPLICA, Resolution::withdrawn, false, false},
      {ErrorCode::OPERATION_NOT_ATTEMPTED, Resolution::withdrawn, false, false},
      {ErrorCode::FENCED_LEADER_EPOCH, Resolution::awaits_metadata, false, true},
      {ErrorCode::INVALID_UPDATE_VERSION, Resolution::awaits_metadata, false, true},
      {ErrorCode::NEW_LEADER_ELECTED, Resolution::awaits_metadata, false, true},
      {ErrorCode::INVALID_REQUEST, Resolution::awaits_metadata, false, true},
      {ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Resolution::awaits_metadata, false, true},
      {ErrorCode::UNKNOWN_TOPIC_ID, Resolution::awaits_metadata, false, true},
      {ErrorCode::UNKNOWN_SERVER_ERROR, Resolution::send_again, false, true},
      {ErrorCode::REQUEST_TIMED_OUT, Resolution::send_again, false, true},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(protocol::name_of(row.error));
    Leader leader({1});
    ASSERT_TRUE(leader.fetch(2, 6));
    EXPECT_EQ(leader.respond(row.error), row.resolution);
    EXPECT_EQ(leader.tracker.is_in_sync({2}), row.is_member);
    EXPECT_EQ(leader.tracker.pending().has_value(), row.stays_pending);
    EXPECT_EQ(leader.high_watermark(), row.is_member || row.stays_pending ? 6 : 10);
  }
}

TEST(ReplicaTracker, AResponseThatTheMetadataHasOvertakenIsIgnored) {
  Leader leader({1});
  ASSERT_TRUE(leader.fetch(2, 10));
  const IsrProposal sent = leader.tracker.pending().value();
  leader.tracker.apply(state_with({1}, kPartitionEpoch + 2));
  EXPECT_EQ(leader.tracker.resolve(sent, {ErrorCode::NONE, kEpoch, kPartitionEpoch + 1, nodes({1, 2})}),
            Resolution::obsolete);
  EXPECT_FALSE(leader.tracker.is_in_sync({2}));
}

TEST(ReplicaTracker, MetadataThatTrailsTheResponsesChangesNothing) {
  Leader leader({1});
  ASSERT_TRUE(leader.fetch(2, 10));
  ASSERT_EQ(leader.respond(ErrorCode::NONE), Resolution::committed);
  ASSERT_TRUE(leader.fetch(3, 6));
  leader.tracker.apply(state_with({1}, kPartitionEpoch));
  EXPECT_TRUE(leader.tracker.is_in_sync({2}));
  leader.tracker.apply(state_with({1, 2}, kPartitionEpoch + 1));
  EXPECT_EQ(leader.proposed(), (Ids{1, 2, 3}));
  EXPECT_EQ(leader.high_watermark(), 6);
}

TEST(ReplicaTracker, TheHighWatermarkWaitsForAFollowerThatIsAboutToJoin) {
  Leader leader({1});
  ASSERT_EQ(leader.high_watermark(), 10);
  ASSERT_FALSE(leader.fetch(2, 0));
  leader.append_to(20);
  ASSERT_EQ(leader.high_watermark(), 20);
  ASSERT_FALSE(leader.fetch(2, 10));
  leader.append_to(30);
  EXPECT_EQ(leader.high_watermark(), 20);
  leader.at(kMaxLagMs + 1);
  EXPECT_EQ(leader.high_watermark(), 30) << "but not for ever";
}

TEST(ReplicaTracker, TheHighWatermarkDoesNotWaitForAFollowerThatHasLeftAndMakesNoProgress) {
  Leader leader({1, 2, 3});
  leader.fetch(2, 10);
  leader.tracker.apply(state_with({1, 3}, kPartitionEpoch + 1));
  for (const std::int64_t end : {20, 30, 40}) {
    leader.append_to(end);
    leader.fetch(3, end);
    EXPECT_EQ(leader.high_watermark(), end);
    EXPECT_FALSE(leader.fetch(2, 10));
  }
}

TEST(ReplicaTracker, UnfencingAddsAFollowerOnlyIfItHasFetchedSinceItLeft) {
  Leader leader({1, 2});
  leader.fetch(2, 10);
  leader.tracker.apply(state_with({1}, kPartitionEpoch + 1));
  EXPECT_FALSE(leader.tracker.update_eligibility(image_with_live({1}), leader.log));
  EXPECT_FALSE(leader.tracker.update_eligibility(image_with_live({1, 2}), leader.log));

  FollowerFetch while_fenced = leader.request(2, 10);
  while_fenced.is_eligible = false;
  EXPECT_FALSE(leader.tracker.record_fetch(while_fenced, leader.log));
  EXPECT_TRUE(leader.tracker.update_eligibility(image_with_live({1, 2}), leader.log));
}

}  // namespace
}  // namespace cordwood::broker::replica_tracker_test
