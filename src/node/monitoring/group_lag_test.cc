// The lag and traffic metrics of a broker in memory, and what a scrape costs its disk.
#include "node/monitoring/group_lag.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/broker_testing.h"
#include "node/metrics.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/offset_commit.h"
#include "storage/log/retention_outlook.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/segment/segment.h"

namespace cordwood::node::group_lag_test {
namespace {

using testing::HasSubstr;
using testing::Not;

class GroupLagTest : public testing::Test {
 protected:
  explicit GroupLagTest(broker::Config config = broker::TestBroker::test_config()) : broker_(std::move(config)) {}

  void commit(const std::string& group, const std::string& topic, std::int32_t partition, std::int64_t offset) {
    if (!broker_->image()->topic("__consumer_offsets")) broker_.create_topic("__consumer_offsets");
    protocol::OffsetCommitRequest request;
    request.group_id = group;
    request.topics.emplace_back().name = topic;
    auto& position = request.topics.back().partitions.emplace_back();
    position.partition_index = partition;
    position.committed_offset = offset;
    const auto response = broker_.call<protocol::OffsetCommitResponse>(request, 2);
    ASSERT_EQ(response->topics.at(0).partitions.at(0).error_code, protocol::ErrorCode::NONE);
  }

  storage::PartitionLog& log() { return *broker_->partitions().find("t", PartitionId{0})->log(); }

  // Appends a segment of two records to t-0.
  void add_segment() {
    broker_.produce("t", 0, {std::string(500, 'a'), std::string(500, 'b')});
    ASSERT_TRUE(log().roll().has_value());
  }

  GroupLags measure(DurationMs later = {0}) {
    return measure_group_lags(broker::View(*broker_), broker_.clock().now() + later, nullptr);
  }

  // The lag, and its expiring and deleted parts, of the only series.
  std::tuple<std::int64_t, std::int64_t, std::int64_t> only_lag(DurationMs later = {0}) {
    const GroupLags lags = measure(later);
    EXPECT_EQ(lags.series.size(), 1U);
    return {lags.series.at(0).lag, lags.series.at(0).expiring, lags.series.at(0).deleted};
  }

  std::string scrape() {
    io::MemFileSystem no_proc;
    return broker_metrics_text(broker::View(*broker_), no_proc, broker_.clock(), "1", broker_.clock().now());
  }

  broker::TestBroker broker_;
};

TEST_F(GroupLagTest, AddsUpThePartitionsOfATopic) {
  broker_.create_topic("t", 5);
  for (std::int32_t partition = 0; partition < 5; ++partition) broker_.produce("t", partition, {"a", "b", "c"});
  commit("g", "t", 0, 1);
  commit("g", "t", 1, 0);
  commit("g", "t", 2, INT64_MAX);
  commit("g", "t", 3, -1);
  EXPECT_EQ(only_lag(), std::tuple(5, 0, 0));
  EXPECT_THAT(scrape(), HasSubstr("\ncordwood_group_lag{group=\"g\",topic=\"t\"} 5\n"));
}

TEST_F(GroupLagTest, WarnsInTheLastTenthOfRetentionMsAndThenCountsTheLoss) {
  broker_.create_topic("t", 1, {{"retention.ms", "10000"}});
  add_segment();
  broker_.advance({500});
  add_segment();
  commit("g", "t", 0, 1);
  EXPECT_EQ(only_lag({8'400}), std::tuple(3, 0, 0));
  EXPECT_EQ(only_lag({8'600}), std::tuple(3, 1, 0));
  EXPECT_EQ(only_lag({9'100}), std::tuple(3, 3, 0));
  ASSERT_TRUE(log().apply_retention(broker_.clock().now() + DurationMs{9'600}).has_value());
  EXPECT_EQ(only_lag({9'600}), std::tuple(3, 2, 1));
  commit("g", "t", 0, 4);
  EXPECT_EQ(only_lag({9'600}), std::tuple(0, 0, 0));
}

TEST_F(GroupLagTest, WarnsInTheLastTenthOfRetentionBytes) {
  broker_.create_topic("t", 1, {{"retention.ms", "-1"}, {"retention.bytes", "2300"}});
  commit("g", "t", 0, 0);
  add_segment();
  add_segment();
  EXPECT_EQ(only_lag(), std::tuple(4, 0, 0));
  add_segment();
  EXPECT_FALSE(log().retention_due(broker_.clock().now()).value());
  EXPECT_EQ(only_lag(), std::tuple(6, 2, 0));
}

class TieredGroupLagTest : public GroupLagTest {
 protected:
  TieredGroupLagTest() : GroupLagTest(broker::TestBroker::tiered_config()) {}
};

TEST_F(TieredGroupLagTest, WarnsInTheLastTenthOfRemoteRetentionMs) {
  broker_.create_topic("t", 1,
                       {{"remote.storage.enable", "true"}, {"local.retention.bytes", "0"}, {"retention.ms", "10000"}});
  add_segment();
  broker_.advance({500});
  add_segment();
  commit("g", "t", 0, 1);
  broker_.tier("t");
  ASSERT_EQ(log().tiering().local_start_offset(), Offset{4});
  EXPECT_EQ(only_lag({8'400}), std::tuple(3, 0, 0));
  EXPECT_EQ(only_lag({8'600}), std::tuple(3, 1, 0));
  EXPECT_EQ(only_lag({9'100}), std::tuple(3, 3, 0));
}

TEST_F(TieredGroupLagTest, WarnsInTheLastTenthOfRemoteRetentionBytes) {
  broker_.create_topic(
      "t", 1, {{"remote.storage.enable", "true"}, {"local.retention.bytes", "0"}, {"retention.bytes", "2300"}});
  commit("g", "t", 0, 0);
  add_segment();
  add_segment();
  broker_.tier("t");
  EXPECT_EQ(only_lag(), std::tuple(4, 0, 0));
  add_segment();
  EXPECT_EQ(only_lag(), std::tuple(6, 2, 0));
}

TEST_F(GroupLagTest, NothingExpiresWithoutALimit) {
  broker_.create_topic("t", 1, {{"retention.ms", "-1"}});
  add_segment();
  commit("g", "t", 0, 0);
  EXPECT_EQ(only_lag({INT32_MAX}), std::tuple(2, 0, 0));
}

TEST_F(GroupLagTest, AScrapeReadsNoSegmentAndTheSamplerOnlyTheExpiringOnes) {
  broker_.create_topic("t", 1, {{"retention.ms", "10000"}});
  for (int i = 0; i < 6; ++i) {
    add_segment();
    broker_.advance({1'000});
  }
  commit("g", "t", 0, 0);
  broker_.restart();
  const auto known_timestamps = [&] {
    std::string known;
    const auto segments = log().segment_list();
    for (const auto& segment : *segments) known += segment->known_max_timestamp() ? 'x' : '-';
    return known.substr(0, 5);
  };
  scrape();
  EXPECT_EQ(known_timestamps(), "-----");

  const DurationMs later{4'500};
  ASSERT_TRUE(log().retention_due(broker_.clock().now()).has_value());
  EXPECT_EQ(only_lag(later), std::tuple(12, 2, 0));
  storage::load_expiring_timestamps(log(), broker_.clock().now() + later);
  EXPECT_EQ(known_timestamps(), "xxx--");
  EXPECT_EQ(only_lag(later), std::tuple(12, 4, 0));
}

TEST_F(GroupLagTest, KeepsTheLargestLagsAndThoseThatLoseRecords) {
  broker_.create_topic("big");
  broker_.produce("big", 0, std::vector<std::string>(10, "x"));
  broker_.create_topic("t", 1, {{"retention.ms", "10000"}});
  add_segment();
  commit("losing", "t", 0, 1);
  commit("slowest", "big", 0, 0);
  for (std::size_t i = 0; i < 2 * kMostSeries; ++i) commit(fmt::format("g{}", i), "big", 0, 5);
  const GroupLags lags = measure({9'500});
  ASSERT_EQ(lags.series.size(), kMostSeries);
  EXPECT_EQ(lags.left_out, kMostSeries + 2);
  EXPECT_THAT(lags.series.at(kMostSeries - 2).labels, HasSubstr("losing"));
  EXPECT_THAT(lags.series.back().labels, HasSubstr("slowest"));
}

TEST_F(GroupLagTest, ADeletedTopicLeavesItsTrafficInTheTotal) {
  broker_.create_topic("t");
  broker_.produce("t", 0, {"a", "b"});
  protocol::DeleteTopicsRequest request;
  request.topic_names = {"t"};
  request.timeout_ms = 60'000;
  broker_.call<protocol::DeleteTopicsResponse>(request, 4);
  const std::string text = scrape();
  EXPECT_THAT(text, Not(HasSubstr("topic=\"t\"")));
  EXPECT_THAT(text, HasSubstr("\nkafka_server_brokertopicmetrics_messagesin_total 2\n"));
  EXPECT_THAT(text, HasSubstr("\nkafka_server_brokertopicmetrics_totalproducerequests_total 1\n"));
}

}  // namespace
}  // namespace cordwood::node::group_lag_test
