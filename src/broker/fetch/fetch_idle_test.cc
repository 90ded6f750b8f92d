// A consumer's session skips its idle partitions. The consumer must get the same responses as if it did not.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/authorizer.h"
#include "broker/broker_testing.h"
#include "broker/replication/fetch_session.h"
#include "broker/replication/partition_table.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/fetch.h"
#include "storage/log_testing.h"

namespace cordwood::broker::fetch_idle_test {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using Lines = std::vector<std::string>;

constexpr std::int32_t kPartitions = 24;
const std::string kTopic = "a-topic-with-a-long-name";

// Every read of a partition is authorized, so this also counts the reads.
class CountingAuthorizer final : public Authorizer {
 public:
  Verdict authorize(const Exchange& request, Operation operation, Resource resource,
                    std::string_view name) const override {
    if (operation == Operation::read) ++reads;
    return authorize_quietly(request, operation, resource, name);
  }
  Verdict authorize_quietly(const Exchange& /*request*/, Operation /*operation*/, Resource /*resource*/,
                            std::string_view /*name*/) const override {
    return denies ? Verdict::denied : Verdict::allowed;
  }

  mutable std::atomic<int> reads = 0;
  std::atomic<bool> denies = false;
};

// The parameter is the version of Fetch: one with topic names and one with ids.
class IdleConsumerTest : public ::testing::TestWithParam<std::int16_t> {
 protected:
  // Opens a session in which every partition is idle. Partition 20 has one record, which has been read.
  IdleConsumerTest() {
    broker_.start_options.authorizer = authorizer_;
    broker_.restart();
    broker_.create_topic(kTopic, kPartitions);
    topic_id_ = broker_.topic_id(kTopic);
    broker_.produce(kTopic, 20, {"a"});
    next_.min_bytes = 1;
    next_.session_epoch = 0;
    for (std::int32_t i = 0; i < kPartitions; ++i) ask(i, i == 20 ? 1 : 0);
    next_.session_id = send(0).get()->session_id;
    EXPECT_EQ(poll(), Lines{});
    authorizer_->reads = 0;
  }

  void ask(std::int32_t partition, std::int64_t offset) {
    FetchRequest::Topic& topic = next_.topics.emplace_back();
    topic.topic = kTopic;
    topic.topic_id = topic_id_;
    topic.partitions.push_back({.partition = partition, .fetch_offset = offset, .partition_max_bytes = 1 << 20});
  }
  Waiting<FetchResponse> send(std::int32_t max_wait_ms = 500) {
    next_.max_wait_ms = max_wait_ms;
    auto waiting = broker_.send<FetchResponse>(next_, GetParam(), connection_);
    ++next_.session_epoch;
    next_.topics.clear();
    next_.forgotten_topics_data.clear();
    return waiting;
  }
  Lines poll() { return lines_of(send(0)); }

  // "3 records" for a partition with records, "3 error 6" for an error, and otherwise "3 START..HIGH_WATERMARK".
  static Lines lines_of(Waiting<FetchResponse> waiting) {
    if (!waiting.done()) return {"still waiting"};
    const auto response = waiting.get();
    EXPECT_EQ(response->error_code, ErrorCode::NONE);
    Lines lines;
    for (const auto& topic : response->responses) {
      for (const auto& entry : topic.partitions) {
        std::string what = fmt::format("{}..{}", entry.log_start_offset, entry.high_watermark);
        if (entry.records && entry.records->size() > 0) what = "records";
        if (entry.error_code != ErrorCode::NONE) what = fmt::format("error {}", static_cast<int>(entry.error_code));
        lines.push_back(fmt::format("{} {}", entry.partition_index, what));
      }
    }
    return lines;
  }

  std::shared_ptr<Partition> partition(std::int32_t index) {
    return broker_->partitions().find(kTopic, PartitionId{index});
  }
  void append(std::int32_t index, ByteVector batch, storage::AppendOrigin origin = storage::AppendOrigin::client) {
    ASSERT_EQ(partition(index)->append(batch, origin).code, ErrorCode::NONE);
  }
  void append(std::int32_t index) { append(index, storage::testing_support::make_batch({})); }

  std::shared_ptr<CountingAuthorizer> authorizer_ = std::make_shared<CountingAuthorizer>();
  TestBroker broker_;
  std::shared_ptr<TestConnection> connection_;  // null for the first one
  Uuid topic_id_;
  FetchRequest next_;
};

INSTANTIATE_TEST_SUITE_P(Versions, IdleConsumerTest, ::testing::Values(12, 18));

TEST_P(IdleConsumerTest, ReadsOnlyThePartitionsThatChange) {
  auto empty = send();
  EXPECT_FALSE(empty.done());
  broker_.advance({500});
  EXPECT_EQ(lines_of(empty), Lines{});
  EXPECT_EQ(authorizer_->reads, 0);

  append(7);
  EXPECT_EQ(poll(), Lines{"7 records"});
  EXPECT_EQ(authorizer_->reads, 1);
  EXPECT_EQ(poll(), Lines{"7 records"}) << "the consumer has not moved on";
  ask(7, 1);
  EXPECT_EQ(poll(), Lines{});
  ask(20, 0);
  EXPECT_EQ(poll(), Lines{"20 records"});
  EXPECT_EQ(authorizer_->reads, 4);
}

TEST_P(IdleConsumerTest, KeepsTheOrderOfTheSession) {
  auto waiting = send();
  EXPECT_FALSE(waiting.done());
  for (const std::int32_t index : {9, 2, 5}) append(index);
  EXPECT_EQ(lines_of(waiting), (Lines{"2 records", "5 records", "9 records"}));
  append(11);
  EXPECT_EQ(poll(), (Lines{"11 records", "2 records", "5 records", "9 records"}))
      << "those that had their turn come last";
}

TEST_P(IdleConsumerTest, WaitsForMinBytesAcrossResumedPartitions) {
  next_.min_bytes = 3 * static_cast<std::int32_t>(storage::testing_support::make_batch({}).size());
  auto waiting = send();
  for (const std::int32_t index : {4, 1}) {
    append(index);
    EXPECT_FALSE(waiting.done());
  }
  append(4);
  EXPECT_EQ(lines_of(waiting), (Lines{"1 records", "4 records"}));
}

TEST_P(IdleConsumerTest, ReadCommittedWaitsForTheEndOfTheTransaction) {
  next_.isolation_level = 1;
  EXPECT_EQ(poll(), Lines{});
  auto waiting = send();
  append(3, storage::testing_support::make_batch({.producer_id = 7, .transactional = true}),
         storage::AppendOrigin::coordinator);
  EXPECT_FALSE(waiting.done());
  broker_.advance({500});
  EXPECT_EQ(lines_of(waiting), Lines{"3 0..1"});

  next_.isolation_level = 0;
  EXPECT_EQ(poll(), Lines{"3 records"}) << "idle for one isolation level only";
  next_.isolation_level = 1;
  EXPECT_EQ(poll(), Lines{});
  waiting = send();
  EXPECT_FALSE(waiting.done());
  append(3, storage::testing_support::make_marker(7, 0, true), storage::AppendOrigin::coordinator);
  EXPECT_EQ(lines_of(waiting), Lines{"3 records"});
}

TEST_P(IdleConsumerTest, HearsOfANewLeaderAndALostLog) {
  auto waiting = send();
  EXPECT_FALSE(waiting.done());
  metadata::PartitionState state;
  state.replicas = state.isr = {NodeId{1}, NodeId{2}};
  state.leader = NodeId{2};
  state.leader_epoch = 5;
  partition(12)->apply(state).value();
  EXPECT_EQ(lines_of(waiting), Lines{"12 error 6"});
  partition(15)->lose_log();
  EXPECT_EQ(poll(), (Lines{"12 error 6", "15 error 56"}));
}

TEST_P(IdleConsumerTest, HearsOfADeletedTopic) {
  auto waiting = send();
  EXPECT_FALSE(waiting.done());
  protocol::DeleteTopicsRequest request;
  request.topic_names = {kTopic};
  request.timeout_ms = 1000;
  broker_.call<protocol::DeleteTopicsResponse>(request, 5, broker_.connect());
  // The partitions are removed one after the other, and the first one makes the response due.
  const Lines first = lines_of(waiting);
  ASSERT_FALSE(first.empty());
  EXPECT_TRUE(first.front().contains(" error ")) << first.front();
  EXPECT_EQ(poll().size(), kPartitions);
}

TEST_P(IdleConsumerTest, HearsOfDeletedRecordsAtOnce) {
  protocol::DeleteRecordsRequest request;
  request.topics.emplace_back().name = kTopic;
  request.topics[0].partitions.push_back({20, 1});
  broker_.call<protocol::DeleteRecordsResponse>(request, 2);
  EXPECT_EQ(poll(), Lines{"20 1..1"});
}

TEST_P(IdleConsumerTest, HearsOfRetentionWithinFiveSeconds) {
  partition(20)->log()->advance_log_start(Offset{1}).value();
  broker_.advance({5000});
  EXPECT_EQ(poll(), Lines{"20 1..1"});
}

TEST_P(IdleConsumerTest, HearsThatItHasLostAndRegainedAccess) {
  authorizer_->denies = true;
  const Lines denied = poll();
  ASSERT_EQ(denied.size(), kPartitions);
  EXPECT_EQ(denied.back(), "23 error 29");
  authorizer_->denies = false;
  EXPECT_EQ(poll().size(), kPartitions);
  EXPECT_EQ(poll(), Lines{});
}

TEST_P(IdleConsumerTest, AForgottenPartitionWakesNobodyUntilItIsAddedAgain) {
  next_.forgotten_topics_data.push_back({kTopic, topic_id_, {6}});
  auto waiting = send();
  append(6);
  EXPECT_FALSE(waiting.done());
  broker_.advance({500});
  EXPECT_EQ(lines_of(waiting), Lines{});
  ask(6, 0);
  EXPECT_EQ(poll(), Lines{"6 records"});
}

TEST_P(IdleConsumerTest, HearsOfARemovedDirectoryWithinFiveSeconds) {
  const auto log = partition(20)->log();
  broker_.files().remove_directory_tree(log->directory()).value();
  EXPECT_FALSE(log->check_files().has_value());
  broker_.advance({5000});
  EXPECT_EQ(poll(), Lines{"20 error 56"});
}

TEST_P(IdleConsumerTest, AChangeSurvivesADisconnect) {
  connection_ = broker_.connect();
  next_.min_bytes = 1000;
  auto lost = send();
  append(8);
  EXPECT_FALSE(lost.done());
  broker_.disconnect(connection_);
  connection_ = broker_.connect();
  EXPECT_EQ(poll(), Lines{"8 records"});
}

TEST_P(IdleConsumerTest, AWaitingFetchOutlivesItsSession) {
  auto waiting = send();
  EXPECT_FALSE(waiting.done());
  connection_ = broker_.connect();
  next_.session_epoch = -1;
  EXPECT_EQ(poll(), Lines{});
  EXPECT_EQ(broker_->fetch_sessions().size(), 0U);
  append(0);
  EXPECT_EQ(lines_of(waiting), Lines{"0 records"});
  append(1);
}

}  // namespace
}  // namespace cordwood::broker::fetch_idle_test
