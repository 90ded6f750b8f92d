// While the disk of one partition stalls, an event loop keeps serving the others, and timers keep firing.
//
// The test's thread is the only event loop. If it blocks, a watchdog ends the stall and fails the test.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "broker/broker_testing.h"
#include "broker/replication/delayed_operation.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/describe_log_dirs.h"
#include "protocol/messages/describe_producers.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/offset_for_leader_epoch.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/sync_group.h"
#include "storage/log_testing.h"

namespace cordwood::broker::stalled_disk_test {
namespace {

using namespace protocol;
using storage::testing_support::make_batch;
using storage::testing_support::make_marker;

constexpr DurationMs kRebalanceDelay{3000};
constexpr std::int64_t kLatestOffset = -1;
constexpr std::int64_t kEarliestOffset = -2;
// Two such records do not fit into one segment.
constexpr std::size_t kLargeValue = 600'000;

class StalledDiskTest : public ::testing::Test {
 protected:
  // Both topics start with one record. "slow" is the one that stalls.
  explicit StalledDiskTest(const char* flush_messages = "1000000") : broker_(config()) {
    broker_.create_topic("slow", 1, {{"segment.bytes", "1048576"}, {"flush.messages", flush_messages}});
    broker_.create_topic("fast", 1, {{"flush.messages", "1"}});
    broker_.use_io_threads();
    EXPECT_EQ(result(produce("slow")).base_offset, 0);
    EXPECT_EQ(result(produce("fast")).base_offset, 0);
    FindCoordinatorRequest find;
    find.coordinator_keys = {"stable"};
    EXPECT_EQ(broker_.call<FindCoordinatorResponse>(find, 4)->coordinators.at(0).error_code, ErrorCode::NONE);
    join_stable_group();
  }

  static Config config() {
    Config config = TestBroker::test_config();
    config.group_initial_rebalance_delay_ms = kRebalanceDelay;
    return config;
  }

  void stall(std::string part = "slow-0") {
    broker_.gate().stall(std::move(part));
    watchdog_ = std::async(std::launch::async, [this, resumed = resumed_.emplace().get_future()] {
      if (resumed.wait_for(std::chrono::seconds(30)) == std::future_status::ready) return;
      ADD_FAILURE() << "the event loop is blocked, or the expected disk access never came";
      broker_.gate().resume();
    });
  }
  void resume() {
    resumed_.reset();
    broker_.gate().resume();
  }

  // Steps the loop until `condition` holds.
  void run_until(const std::function<bool()>& condition) {
    std::promise<void> never;
    const std::future<void> pause = never.get_future();
    for (int round = 0; round < 20'000; ++round) {
      broker_.step();
      if (condition()) return;
      pause.wait_for(std::chrono::milliseconds(1));
    }
    ADD_FAILURE() << "the condition never came true";
  }
  void run_until_a_thread_is_stuck() {
    run_until([&] { return broker_.gate().waiting() > 0; });
  }

  std::shared_ptr<Partition> slow() { return broker_->partitions().find("slow", PartitionId{0}); }

  Waiting<ProduceResponse> produce(const std::string& topic, std::size_t value_size = 20,
                                   std::shared_ptr<TestConnection> on = nullptr) {
    const ByteVector batch = make_batch({.value_size = value_size});
    ProduceRequest request;
    request.acks = -1;
    request.topic_data.emplace_back().name = topic;
    request.topic_data[0].partition_data.push_back({0, Records{batch, {}}});
    return broker_.send<ProduceResponse>(request, 12, on ? std::move(on) : broker_.connect());
  }
  static FetchRequest fetch_request(const std::string& topic, std::int64_t offset, std::int32_t max_wait_ms = 0) {
    FetchRequest request;
    request.max_wait_ms = max_wait_ms;
    request.min_bytes = 1;
    request.topics.emplace_back().topic = topic;
    FetchRequest::Partition& partition = request.topics[0].partitions.emplace_back();
    partition.fetch_offset = offset;
    partition.partition_max_bytes = 10'000;
    return request;
  }
  Waiting<FetchResponse> fetch(const FetchRequest& request, std::shared_ptr<TestConnection> on = nullptr) {
    return broker_.send<FetchResponse>(request, 12, on ? std::move(on) : broker_.connect());
  }
  Waiting<ListOffsetsResponse> list_offsets(const std::string& topic, std::int64_t timestamp) {
    ListOffsetsRequest request;
    request.topics.emplace_back().name = topic;
    request.topics[0].partitions.push_back({0, -1, timestamp});
    return broker_.send<ListOffsetsResponse>(request, 7, broker_.connect());
  }

  static ProduceResponse::Partition result(Waiting<ProduceResponse> waiting) {
    return waiting.get()->responses.at(0).partition_responses.at(0);
  }
  static ListOffsetsResponse::Partition result(Waiting<ListOffsetsResponse> waiting) {
    return waiting.get()->topics.at(0).partitions.at(0);
  }
  // The records of the result stay valid until the next call.
  FetchResponse::Partition result(Waiting<FetchResponse> waiting) {
    last_fetch_ = waiting.get();
    return last_fetch_->responses.at(0).partitions.at(0);
  }
  static std::int64_t batch_size() { return std::ssize(make_batch({})); }

  // The join of a new group ends only when the group's timer fires.
  TestAnswer<JoinGroupResponse> join_new_group(const std::string& group) {
    JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = 600'000;
    request.rebalance_timeout_ms = 600'000;
    request.protocol_type = "test";
    request.protocols.emplace_back().name = "any";
    auto waiting = broker_.send<JoinGroupResponse>(request, 3, broker_.connect());
    EXPECT_FALSE(waiting.done());
    broker_.advance(kRebalanceDelay);
    broker_->timers().post([] {});  // makes the thread look at the manual clock
    return waiting.get();
  }

  void join_stable_group() {
    const auto joined = join_new_group("stable");
    SyncGroupRequest sync;
    heartbeat_.group_id = sync.group_id = "stable";
    heartbeat_.generation_id = sync.generation_id = joined->generation_id;
    heartbeat_.member_id = sync.member_id = joined->member_id;
    EXPECT_EQ(broker_.call<SyncGroupResponse>(sync, 3)->error_code, ErrorCode::NONE);
  }

  // Uses every thread that "slow" could hold up: the loop, the pool, the request worker, group commit and the timers.
  void expect_others_to_be_served() {
    run_until_a_thread_is_stuck();
    const std::int64_t offset = result(produce("fast", kLargeValue)).base_offset;
    EXPECT_GT(offset, 0);
    EXPECT_GT(result(fetch(fetch_request("fast", offset))).records->bytes.size(), kLargeValue);
    EXPECT_EQ(last_fetch_.file_bytes, last_fetch_->responses[0].partitions[0].records->bytes.size()) << "zero-copy";
    EXPECT_EQ(result(list_offsets("fast", 0)).offset, 0);
    EXPECT_EQ(broker_.call<HeartbeatResponse>(heartbeat_, 3)->error_code, ErrorCode::NONE);
    EXPECT_EQ(join_new_group("new")->generation_id, 1);

    DescribeLogDirsRequest describe;
    describe.topics.reset();
    EXPECT_FALSE(broker_.call<DescribeLogDirsResponse>(describe, 4)->results.at(0).topics.empty());
    DeleteRecordsRequest deletion;
    deletion.topics.push_back({"fast", {{0, offset}}});
    EXPECT_EQ(broker_.call<DeleteRecordsResponse>(deletion, 2)->topics.at(0).partitions.at(0).low_watermark, offset);
    EXPECT_GT(broker_.gate().waiting(), 0);
  }

  TestBroker broker_;
  HeartbeatRequest heartbeat_;
  TestAnswer<FetchResponse> last_fetch_;
  std::future<void> watchdog_;
  std::optional<std::promise<void>> resumed_;  // destroying it ends the watchdog
};

// Every produce to "slow" waits for an fsync.
class StalledFlushTest : public StalledDiskTest {
 protected:
  StalledFlushTest() : StalledDiskTest("1") {}
};

TEST_F(StalledDiskTest, ThePoolStartsWithoutThreadsAndCachedReadsDoNotNeedIt) {
  broker_.restart();
  EXPECT_EQ(broker_->io_pool().thread_count(), 0U);
  result(produce("slow"));
  result(fetch(fetch_request("slow", 0)));
  broker_->io_pool().stop();
  // Without the pool, only a read on the loop can return records.
  EXPECT_EQ(result(fetch(fetch_request("slow", 0))).records->size(), 2 * batch_size());
}

TEST_F(StalledDiskTest, ManyColdFetches) {
  stall();
  std::vector<Waiting<FetchResponse>> stalled;
  for (int i = 0; i < 40; ++i) stalled.push_back(fetch(fetch_request("slow", 0, i % 2 * 100)));
  expect_others_to_be_served();
  for (auto& waiting : stalled) EXPECT_FALSE(waiting.done()) << "max_wait_ms does not limit the wait for a disk";
  resume();
  for (const auto& waiting : stalled) {
    EXPECT_EQ(result(waiting).records->size(), batch_size());
    EXPECT_EQ(static_cast<std::int64_t>(last_fetch_.file_bytes), batch_size());
  }
}

TEST_F(StalledDiskTest, AColdPartitionKeepsItsShareOfTheResponse) {
  stall();
  FetchRequest request = fetch_request("slow", 0);
  request.topics.push_back(fetch_request("fast", 0).topics[0]);
  request.max_bytes = static_cast<std::int32_t>(batch_size());
  auto stalled = fetch(request);
  run_until_a_thread_is_stuck();
  resume();
  EXPECT_EQ(result(stalled).records->size(), batch_size());
  EXPECT_EQ(last_fetch_->responses.at(1).partitions.at(0).records->size(), 0);
  EXPECT_EQ(last_fetch_->responses.at(1).partitions.at(0).high_watermark, 1);
}

TEST_F(StalledDiskTest, AWaitingFetchIsWokenByRecordsThatAreCold) {
  FetchRequest request = fetch_request("slow", 1, 60'000);
  auto until_records = fetch(request);
  request.max_wait_ms = 100;
  request.min_bytes = 5000;
  auto until_deadline = fetch(request);
  stall();
  EXPECT_EQ(result(produce("slow")).base_offset, 1);
  expect_others_to_be_served();
  EXPECT_FALSE(until_records.done());
  EXPECT_FALSE(until_deadline.done());
  resume();
  EXPECT_EQ(result(until_records).records->size(), batch_size());
  EXPECT_EQ(result(until_deadline).records->size(), batch_size());
}

TEST_F(StalledDiskTest, ManyLookupsByTime) {
  stall();
  std::vector<Waiting<ListOffsetsResponse>> stalled;
  for (int i = 0; i < 40; ++i) stalled.push_back(list_offsets("slow", 0));
  expect_others_to_be_served();
  EXPECT_FALSE(stalled[0].done());
  resume();
  for (const auto& waiting : stalled) EXPECT_EQ(result(waiting).timestamp, 1'700'000'000'000);
}

TEST_F(StalledDiskTest, TheFirstReadCommittedFetchAfterARestart) {
  ByteVector records = make_batch({.producer_id = 7, .transactional = true});
  ByteVector abort = make_marker(7, 0, true);
  ASSERT_EQ(slow()->append(records, storage::AppendOrigin::coordinator).base_offset, Offset{1});
  ASSERT_EQ(slow()->append(abort, storage::AppendOrigin::coordinator).base_offset, Offset{2});
  broker_.restart();
  // The records are cached after this. Only the transaction index stalls.
  const std::int64_t all_bytes = result(fetch(fetch_request("slow", 0))).records->size();
  stall(".txnindex");
  FetchRequest request = fetch_request("slow", 0);
  request.isolation_level = 1;
  auto stalled = fetch(request);
  run_until_a_thread_is_stuck();
  auto produced = produce("slow");
  expect_others_to_be_served();
  EXPECT_FALSE(stalled.done());
  resume();
  const FetchResponse::Partition fetched = result(stalled);
  EXPECT_GE(fetched.records->size(), all_bytes);
  ASSERT_EQ(fetched.aborted_transactions.value().size(), 1U);
  EXPECT_EQ(fetched.aborted_transactions->front().producer_id, 7);
  EXPECT_EQ(fetched.aborted_transactions->front().first_offset, 1);
  EXPECT_EQ(result(produced).base_offset, 3);
}

TEST_F(StalledDiskTest, ARollKeepsTheOrderOfAppends) {
  result(produce("slow", kLargeValue));
  stall();
  const auto connection = broker_.connect();
  std::vector<Waiting<ProduceResponse>> stalled{produce("slow", kLargeValue, connection)};
  run_until_a_thread_is_stuck();
  // These would fit into the old segment.
  for (int i = 0; i < 20; ++i) {
    stalled.push_back(produce("slow", 20, connection));
    broker_.step();
  }
  DescribeProducersRequest describe;
  describe.topics.push_back({"slow", {0}});
  auto described = broker_.send<DescribeProducersResponse>(describe, 0, broker_.connect());
  expect_others_to_be_served();

  // Requests that need only the memory of the stalled partition are served too.
  EXPECT_EQ(result(list_offsets("slow", kEarliestOffset)).offset, 0);
  EXPECT_EQ(result(list_offsets("slow", kLatestOffset)).offset, 2);
  OffsetForLeaderEpochRequest epochs;
  epochs.topics.push_back({"slow", {{0, -1, slow()->leadership().leader_epoch}}});
  EXPECT_EQ(broker_.call<OffsetForLeaderEpochResponse>(epochs, 4)->topics.at(0).partitions.at(0).end_offset, 2);

  for (auto& waiting : stalled) EXPECT_FALSE(waiting.done());
  resume();
  std::int64_t offset = 2;
  for (const auto& waiting : stalled) EXPECT_EQ(result(waiting).base_offset, offset++);
  EXPECT_EQ(described.get()->topics.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(slow()->log()->segments().size(), 2U);
}

TEST_F(StalledDiskTest, TheBackgroundFlushOfARolledSegment) {
  std::optional<std::promise<void>> rolled(std::in_place);
  broker_->background().post([done = rolled->get_future().share()] { done.wait(); });
  result(produce("slow", kLargeValue));
  result(produce("slow", kLargeValue));
  stall();
  rolled.reset();
  expect_others_to_be_served();
  EXPECT_LT(slow()->log()->recovery_point(), Offset{2});
  resume();
  run_until([&] { return slow()->log()->recovery_point() >= Offset{2}; });
}

TEST_F(StalledFlushTest, AnFsync) {
  stall();
  auto first = produce("slow");
  run_until_a_thread_is_stuck();
  auto second = produce("slow");
  expect_others_to_be_served();
  EXPECT_FALSE(first.done());
  EXPECT_EQ(result(list_offsets("slow", kLatestOffset)).offset, 1) << "records are not visible before the flush";
  resume();
  EXPECT_EQ(result(first).base_offset, 1);
  EXPECT_EQ(result(second).base_offset, 2);
  EXPECT_EQ(slow()->log()->high_watermark(), Offset{3});
}

TEST_F(StalledFlushTest, ADisconnectReleasesRequestsButNotTheirFlushes) {
  result(produce("slow", kLargeValue));
  // This adds the index entry that is due, which would otherwise make the next append wait for the disk.
  result(produce("slow"));
  stall();
  const auto connection = broker_.connect();
  auto fetched = fetch(fetch_request("slow", 0), connection);
  auto flushing = produce("slow", 20, connection);
  run_until([&] { return broker_->delayed_operations().size() == 2; });
  auto rolling = produce("slow", kLargeValue, connection);
  broker_.step();

  broker_.disconnect(connection);
  EXPECT_EQ(broker_->delayed_operations().size(), 0U);
  EXPECT_EQ(fetched.outcome().kind, TestOutcome::Kind::closed);
  EXPECT_EQ(flushing.outcome().kind, TestOutcome::Kind::closed);
  expect_others_to_be_served();
  resume();
  run_until([&] { return slow()->log()->high_watermark() == Offset{5}; });
}

TEST_F(StalledFlushTest, AShutdownWaitsForTheDiskAndRespondsToEverything) {
  stall();
  auto flushing = produce("slow");
  auto cold = fetch(fetch_request("slow", 0));
  auto searching = list_offsets("slow", 0);
  auto idle = fetch(fetch_request("fast", 1, 60'000));
  // This search passes the request worker after the other one.
  EXPECT_EQ(result(list_offsets("fast", 0)).offset, 0);
  run_until([&] { return broker_.gate().waiting() >= 2; });

  auto stopped = std::async(std::launch::async, [&] { return broker_->shut_down(); });
  EXPECT_FALSE(flushing.done());
  EXPECT_EQ(stopped.wait_for(std::chrono::milliseconds(10)), std::future_status::timeout);
  resume();
  EXPECT_TRUE(stopped.get());
  EXPECT_EQ(result(flushing).base_offset, 1);
  EXPECT_EQ(result(searching).offset, 0);
  // The loop gets to these only after the broker has given up its leadership.
  EXPECT_EQ(result(cold).error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(result(idle).error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
  broker_.restart();
  EXPECT_EQ(result(list_offsets("slow", kLatestOffset)).offset, 2);
}

TEST_F(StalledDiskTest, TheTopicIsDeleted) {
  result(produce("slow", kLargeValue));
  stall();
  auto rolling = produce("slow", kLargeValue);
  run_until_a_thread_is_stuck();
  auto queued = produce("slow");
  auto cold = fetch(fetch_request("slow", 0));
  auto searching = list_offsets("slow", 0);

  const std::shared_ptr<Partition> partition = slow();
  DeleteTopicsRequest request;
  request.topic_names = {"slow"};
  request.timeout_ms = 60'000;
  auto deleted = broker_.send<DeleteTopicsResponse>(request, 5, broker_.connect());
  run_until([&] { return partition->check_leader(-1) != ErrorCode::NONE; });
  expect_others_to_be_served();
  EXPECT_EQ(result(produce("slow")).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);

  resume();
  EXPECT_EQ(deleted.get()->responses.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(result(rolling).base_offset, 2) << "it began before the deletion";
  EXPECT_EQ(result(queued).error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(result(cold).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(result(searching).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_FALSE(broker_->logs().directories().at(0).offline);
}

}  // namespace
}  // namespace cordwood::broker::stalled_disk_test
