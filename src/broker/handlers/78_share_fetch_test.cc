// ShareFetch and ShareAcknowledge through a whole broker. The rules of the window are tested in share_fetch/partition/.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <numeric>
#include <thread>

#include "base/metrics/registry.h"
#include "base/metrics/text_writer.h"
#include "broker/api/request_worker.h"
#include "broker/authorizer.h"
#include "broker/broker_testing.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/handlers/transactional_requests_testing.h"
#include "broker/metadata/topic_name.h"
#include "broker/replication/delayed_operation.h"
#include "broker/role/topic_creator.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "broker/share_state/coordinator.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker::share_fetch_test {
namespace {

using protocol::ErrorCode;
using protocol::ShareAcknowledgeRequest;
using protocol::ShareAcknowledgeResponse;
using protocol::ShareFetchRequest;
using protocol::ShareFetchResponse;
using Batch = ShareFetchRequest::AcknowledgementBatch;

constexpr std::int8_t kAccept = 1;
constexpr std::int8_t kRelease = 2;
constexpr std::int8_t kRenew = 4;

// Such as "0: 0-2 x1; 1: UNKNOWN_TOPIC_ID ack=INVALID_REQUEST", or the error of the whole request.
std::string summary(const TestAnswer<ShareFetchResponse>& response) {
  if (response->error_code != ErrorCode::NONE) return std::string(name_of(response->error_code));
  std::string text;
  for (const auto& topic : response->responses) {
    for (const auto& entry : topic.partitions) {
      text += fmt::format("{}{}:", text.empty() ? "" : "; ", entry.partition_index);
      if (entry.error_code != ErrorCode::NONE) text += fmt::format(" {}", name_of(entry.error_code));
      if (entry.acknowledge_error_code != ErrorCode::NONE)
        text += fmt::format(" ack={}", name_of(entry.acknowledge_error_code));
      for (const auto& range : entry.acquired_records) {
        text += fmt::format(" {}-{} x{}", range.first_offset, range.last_offset, range.delivery_count);
      }
    }
  }
  return text;
}

class NameAuthorizer final : public Authorizer {
 public:
  Verdict authorize(const Exchange& /*request*/, Operation operation, Resource /*resource*/,
                    std::string_view name) const override {
    return operation == Operation::read && name == "secret" ? Verdict::denied : Verdict::allowed;
  }
};

class ShareFetchTest : public ::testing::Test {
 protected:
  struct Member {
    std::string id;
    std::shared_ptr<TestConnection> connection;
    std::int32_t epoch = 0;
  };

  static Config config() {
    Config config = TestBroker::test_config();
    config.transaction_state_log_num_partitions = 1;
    config.given["group.share.max.share.sessions"] = "3";
    config.given["share.coordinator.state.topic.num.partitions"] = "1";
    config.given["share.coordinator.append.linger.ms"] = "0";
    return config;
  }

  ShareFetchTest() {
    broker_.create_topic("t", 2);
    topic_ = broker_.topic_id("t");
    const auto is_enabled = std::make_shared<std::atomic<bool>>(false);
    broker_->groups().features().enable_on_first_use(groups::GroupFeature::share,
                                                     [is_enabled](bool enabled) { *is_enabled = enabled; });
    wait_until([&] { return is_enabled->load(); });
    for (const int partition : {0, 1}) initialize(partition, 1, 0);
  }

  void wait_until(const std::function<bool()>& condition) {
    const SystemClock real_time;
    const MonotonicNs deadline = real_time.monotonic() + to_ns(DurationMs{60'000});
    for (broker_.step(); !condition(); broker_.step()) {
      if (real_time.monotonic() > deadline) fail_test("the condition did not come true");
      std::this_thread::yield();
    }
  }

  // The persister retries on timers while it creates its topic, so the clock has to move. That can time an attempt out.
  void initialize(int partition, std::int32_t state_epoch, std::int64_t start_offset) {
    enum class Attempt { due, running, succeeded };
    const auto attempt = std::make_shared<std::atomic<Attempt>>(Attempt::due);
    const auto done = [attempt](const share_state::Status& status) {
      *attempt = status.is_ok() ? Attempt::succeeded : Attempt::due;
    };
    wait_until([&] {
      if (*attempt == Attempt::running) broker_.advance({1});
      if (*attempt == Attempt::due) {
        *attempt = Attempt::running;
        broker_->share_coordinator().persister().initialize({"g", topic_, PartitionId{partition}}, state_epoch,
                                                            Offset{start_offset}, done);
      }
      return *attempt == Attempt::succeeded;
    });
  }

  Member member(std::string id) { return {std::move(id), broker_.connect()}; }

  // Waits for records without end, unless the test moves the clock.
  ShareFetchRequest request(Member& from, const std::vector<int>& partitions = {}) {
    ShareFetchRequest request;
    request.group_id = "g";
    request.member_id = from.id;
    request.share_session_epoch = from.epoch++;
    request.max_wait_ms = 500;
    request.min_bytes = 1;
    request.max_records = 100;
    request.batch_size = 100;
    if (!partitions.empty()) request.topics.push_back({topic_, {}});
    for (const int partition : partitions) request.topics[0].partitions.push_back({partition, {}});
    return request;
  }
  Waiting<ShareFetchResponse> send(const Member& from, const ShareFetchRequest& request) {
    return broker_.send<ShareFetchResponse>(request, 2, from.connection);
  }
  std::string call(const Member& from, const ShareFetchRequest& request) { return summary(send(from, request).get()); }
  std::string fetch(Member& from, const std::vector<int>& partitions = {}, std::int32_t max_records = 100) {
    ShareFetchRequest asked = request(from, partitions);
    asked.max_records = max_records;
    return call(from, asked);
  }
  // A fetch that does not wait. Share partitions that are still loading say nothing.
  std::string poll(Member& from, const std::vector<int>& partitions = {}, std::vector<Batch> batches = {}) {
    ShareFetchRequest asked = request(from, partitions);
    asked.max_wait_ms = 0;
    if (!batches.empty()) asked.topics[0].partitions[0].acknowledgement_batches = std::move(batches);
    return call(from, asked);
  }
  ErrorCode acknowledge(Member& from, int partition, const Batch& batch) {
    ShareAcknowledgeRequest request;
    request.group_id = "g";
    request.member_id = from.id;
    request.share_session_epoch = from.epoch++;
    request.topics = {{topic_, {{partition, {{batch.first_offset, batch.last_offset, batch.acknowledge_types}}}}}};
    const auto response = broker_.call<ShareAcknowledgeResponse>(request, 2, from.connection);
    return response->error_code != ErrorCode::NONE ? response->error_code
                                                   : response->responses.at(0).partitions.at(0).error_code;
  }

  // Batches of three records each.
  void produce(int partition, int batches = 1, std::size_t value_size = 5) {
    for (int i = 0; i < batches; ++i)
      broker_.produce("t", partition, std::vector<std::string>(3, std::string(value_size, 'v')));
  }
  std::int64_t log_size() { return broker_->partitions().find("t", PartitionId{0})->log()->size().value; }
  std::size_t open_partitions(const std::string& group_id = "g") {
    const auto group = broker_->share_partitions().sessions().find_group(group_id);
    return group ? group->all().size() : 0;
  }
  void set_group_config(const std::string& name, const std::string& value) {
    const protocol::IncrementalAlterConfigsRequest request{.resources = {{32, "g", {{name, 0, value}}}}};
    ASSERT_EQ(broker_.call<protocol::IncrementalAlterConfigsResponse>(request, 1)->responses.at(0).error_code,
              ErrorCode::NONE);
  }
  // The request worker does nothing else until the result is destroyed.
  std::unique_ptr<std::promise<void>> occupy_worker() {
    auto released = std::make_unique<std::promise<void>>();
    broker_->request_worker().post([until = released->get_future().share()] { until.wait(); });
    return released;
  }
  // Only the first two of these partitions exist.
  static std::vector<int> many_partitions() {
    std::vector<int> partitions(12'000);
    std::iota(partitions.begin(), partitions.end(), 0);
    return partitions;
  }
  std::string metrics_text() {
    metrics::TextWriter writer;
    broker_->metrics_registry().write(writer);
    return writer.take();
  }

  TestBroker broker_{config()};
  Uuid topic_;
  Member a_ = member("a");
  Member b_ = member("b");
};

TEST_F(ShareFetchTest, MembersShareAPartitionAndGetTheirBatchesAsFileRanges) {
  EXPECT_FALSE(metrics_text().contains("sharesessioncache"));
  produce(0, 4);
  ShareFetchRequest first = request(a_, {0});
  first.max_records = 4;
  const auto response = send(a_, first).get();
  EXPECT_EQ(summary(response), "0: 0-5 x1");
  EXPECT_EQ(static_cast<std::int64_t>(response.file_bytes), log_size() / 2);
  EXPECT_EQ(response->acquisition_lock_timeout_ms, 30'000);
  EXPECT_EQ(fetch(b_, {0}), "0: 6-11 x1");

  EXPECT_EQ(acknowledge(b_, 0, {0, 2, {kAccept}}), ErrorCode::INVALID_RECORD_STATE);
  EXPECT_EQ(acknowledge(a_, 0, {0, 5, {kAccept, kAccept, kAccept, kAccept, kRelease, kAccept}}), ErrorCode::NONE);
  const auto again = send(b_, request(b_)).get();
  EXPECT_EQ(summary(again), "0: 4-4 x2");
  EXPECT_EQ(static_cast<std::int64_t>(again.file_bytes), log_size() / 4);
  EXPECT_EQ(broker_->share_partitions().windows_of_partition(topic_, PartitionId{0}).at(0).window.start_offset,
            Offset{4});
  EXPECT_TRUE(metrics_text().contains("recordacknowledgements_total{acktype=\"Accept\"} 5\n"));
  EXPECT_TRUE(metrics_text().contains("sharesessionscount 2\n"));
}

TEST_F(ShareFetchTest, AcknowledgedRecordsStayAcknowledgedAfterARestart) {
  produce(0, 2);
  EXPECT_EQ(fetch(a_, {0}), "0: 0-5 x1");
  EXPECT_EQ(poll(a_, {0}, {{0, 2, {kAccept}}}), "0:");
  broker_.restart();
  Member later = member("a");
  EXPECT_EQ(fetch(later, {0}), "0: 3-5 x1");
}

TEST_F(ShareFetchTest, SessionEpochs) {
  EXPECT_EQ(acknowledge(a_, 0, {0, 0, {kAccept}}), ErrorCode::INVALID_SHARE_SESSION_EPOCH);
  EXPECT_EQ(poll(a_), "SHARE_SESSION_NOT_FOUND");
  a_.epoch = 0;
  EXPECT_EQ(poll(a_, {0}, {{0, 0, {kAccept}}}), "INVALID_REQUEST");
  a_.epoch = 0;
  EXPECT_EQ(poll(a_), "");
  for (const std::int32_t wrong : {2, -2}) {
    a_.epoch = wrong;
    EXPECT_EQ(poll(a_), "INVALID_SHARE_SESSION_EPOCH");
  }
  a_.epoch = 1;
  EXPECT_EQ(acknowledge(a_, 0, {0, 0, {kAccept}}), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(poll(a_), "");
  for (const char* expected : {"", "SHARE_SESSION_NOT_FOUND"}) {
    a_.epoch = -1;
    EXPECT_EQ(poll(a_), expected);
  }
}

TEST_F(ShareFetchTest, InvalidRequests) {
  for (const std::string& id : {std::string(), std::string(37, 'm')}) {
    Member invalid = member(id);
    EXPECT_EQ(poll(invalid), "INVALID_REQUEST");
  }
  produce(0);
  EXPECT_EQ(fetch(a_, {0}), "0: 0-2 x1");
  for (const Batch& batch : std::vector<Batch>{{2, 1, {kAccept}},
                                               {0, 2, {}},
                                               {0, 2, {kAccept, kAccept}},
                                               {0, 2, {5}},
                                               {0, 2, {-1}},
                                               {0, 2, {kRenew}},
                                               {-1, INT64_MAX, {kAccept, kAccept}}}) {
    EXPECT_EQ(acknowledge(a_, 0, batch), ErrorCode::INVALID_REQUEST);
  }
  EXPECT_EQ(poll(a_, {0}, {{1, 2, {kAccept}}, {0, 0, {kAccept}}}), "0: ack=INVALID_REQUEST");

  ShareFetchRequest renewal = request(a_, {0});
  renewal.is_renew_ack = true;
  renewal.topics[0].partitions[0].acknowledgement_batches = {{0, 2, {kRenew}}};
  EXPECT_EQ(call(a_, renewal), "INVALID_REQUEST");
  renewal.max_bytes = renewal.min_bytes = renewal.max_records = renewal.max_wait_ms = 0;
  produce(0);
  EXPECT_EQ(call(a_, renewal), "0:");
}

TEST_F(ShareFetchTest, IncrementalResponsesListOnlyNews) {
  produce(0);
  EXPECT_EQ(fetch(a_, {0, 7}), "0: 0-2 x1; 7: UNKNOWN_TOPIC_OR_PARTITION");
  EXPECT_EQ(poll(a_), "7: UNKNOWN_TOPIC_OR_PARTITION");
  ShareFetchRequest forgetting = request(a_, {1});
  forgetting.forgotten_topics_data = {{topic_, {0, 7}}};
  produce(0);
  produce(1);
  EXPECT_EQ(call(a_, forgetting), "1: 0-2 x1");
  EXPECT_EQ(poll(a_, {0}), "0: 3-5 x1");
  EXPECT_EQ(poll(a_), "");
}

TEST_F(ShareFetchTest, SessionLimitIsReportedAfterTheWait) {
  Member c = member("c");
  for (Member* each : {&a_, &b_, &c}) EXPECT_EQ(poll(*each), "");
  Member late = member("late");
  auto waiting = send(late, request(late));
  EXPECT_FALSE(waiting.done());
  broker_.advance({500});
  EXPECT_EQ(summary(waiting.get()), "SHARE_SESSION_LIMIT_REACHED");
  a_.epoch = 0;
  EXPECT_EQ(poll(a_), "") << "a member may replace its own session";
  broker_.disconnect(c.connection);
  late.epoch = 0;
  EXPECT_EQ(poll(late), "");
}

TEST_F(ShareFetchTest, LargeRequestsAndLargeSessionsGoThroughTheRequestWorker) {
  produce(0);
  auto busy = occupy_worker();
  auto large = send(a_, request(a_, many_partitions()));
  EXPECT_EQ(fetch(b_, {0}), "0: 0-2 x1");
  EXPECT_FALSE(large.done());
  busy.reset();
  produce(0);
  EXPECT_TRUE(summary(large.get()).starts_with("0: 3-5 x1; 1:; 2: UNKNOWN_TOPIC_OR_PARTITION"));

  busy = occupy_worker();
  produce(0);
  ShareFetchRequest next = request(a_, {0});
  next.topics[0].partitions[0].acknowledgement_batches = {{3, 5, {kAccept}}};
  auto small = send(a_, next);
  EXPECT_FALSE(small.done());
  busy.reset();
  EXPECT_TRUE(summary(small.get()).starts_with("0: 6-8 x1; 2: UNKNOWN_TOPIC_OR_PARTITION"));

  busy = occupy_worker();
  ShareAcknowledgeRequest release{.group_id = "g", .member_id = a_.id, .share_session_epoch = a_.epoch};
  release.topics = {{topic_, {}}};
  for (const int partition : many_partitions()) release.topics[0].partitions.push_back({partition, {}});
  release.topics[0].partitions[0].acknowledgement_batches = {{6, 8, {kRelease}}};
  auto released = broker_.send<ShareAcknowledgeResponse>(release, 2, a_.connection);
  EXPECT_FALSE(released.done());
  busy.reset();
  EXPECT_EQ(released.get()->responses.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(fetch(b_), "0: 6-8 x2");
}

TEST_F(ShareFetchTest, ALargeRequestOfAClosedConnectionLeavesNoSession) {
  auto busy = occupy_worker();
  auto abandoned = send(a_, request(a_, many_partitions()));
  broker_.disconnect(a_.connection);
  busy.reset();
  EXPECT_EQ(abandoned.outcome().kind, TestOutcome::Kind::closed);
  EXPECT_TRUE(broker_->share_partitions().sessions().groups().empty());
  EXPECT_EQ(broker_->delayed_operations().size(), 0U);
}

TEST_F(ShareFetchTest, WakesForNewRecordsAndForThoseOfAMemberThatLeaves) {
  auto first = send(a_, request(a_, {0}));
  EXPECT_FALSE(first.done());
  produce(0);
  EXPECT_EQ(summary(first.get()), "0: 0-2 x1");
  auto second = send(b_, request(b_, {0}));
  EXPECT_FALSE(second.done());
  broker_.disconnect(a_.connection);
  EXPECT_EQ(summary(second.get()), "0: 0-2 x2");

  Member c = member("c");
  auto third = send(c, request(c, {0}));
  b_.epoch = -1;
  EXPECT_EQ(acknowledge(b_, 0, {0, 0, {kAccept}}), ErrorCode::NONE);
  EXPECT_EQ(summary(third.get()), "0: 1-2 x3");
  EXPECT_EQ(broker_->delayed_operations().size(), 0U);
}

TEST_F(ShareFetchTest, WakesWhenAFullWindowGetsCapacity) {
  set_group_config("share.partition.max.record.locks", "100");
  produce(0, 35);
  EXPECT_EQ(fetch(a_, {0}, 1000), "0: 0-101 x1");
  auto waiting = send(b_, request(b_, {0}));
  EXPECT_FALSE(waiting.done());
  EXPECT_EQ(acknowledge(a_, 0, {0, 101, {kAccept}}), ErrorCode::NONE);
  EXPECT_EQ(summary(waiting.get()), "0: 102-104 x1");
}

TEST_F(ShareFetchTest, WaitsForMinBytesOrItsDeadline) {
  produce(0);
  EXPECT_EQ(fetch(a_, {0}), "0: 0-2 x1");
  const auto wait_for_two_batches = [&, batch_size = log_size()] {
    ShareFetchRequest asked = request(a_);
    asked.min_bytes = static_cast<std::int32_t>(2 * batch_size);
    return send(a_, asked);
  };
  auto waiting = wait_for_two_batches();
  produce(0);
  EXPECT_FALSE(waiting.done());
  produce(0);
  EXPECT_EQ(summary(waiting.get()), "0: 3-8 x1");
  waiting = wait_for_two_batches();
  produce(0);
  broker_.advance({500});
  EXPECT_EQ(summary(waiting.get()), "0: 9-11 x1");
}

TEST_F(ShareFetchTest, NoPartitionStarvesWhenAcknowledgementsUseEverySecondEpoch) {
  produce(0, 12);
  produce(1, 12);
  std::string served;
  for (int round = 0; round < 12; ++round) {
    const auto response = send(a_,
                               [&] {
                                 ShareFetchRequest asked = request(a_, {0, 1});
                                 asked.max_records = 3;
                                 return asked;
                               }())
                              .get();
    for (const auto& entry : response->responses.at(0).partitions) {
      for (const auto& range : entry.acquired_records) {
        if (round > 0) served += std::to_string(entry.partition_index);
        ASSERT_EQ(acknowledge(a_, entry.partition_index, {range.first_offset, range.last_offset, {kAccept}}),
                  ErrorCode::NONE);
      }
    }
  }
  EXPECT_TRUE(served.contains('0') && served.contains('1')) << served;
}

TEST_F(ShareFetchTest, SkipsRecordsBelowTheLogStart) {
  produce(0, 2);
  const protocol::DeleteRecordsRequest deletion{.topics = {{"t", {{0, 3}}}}};
  broker_.call<protocol::DeleteRecordsResponse>(deletion, 2);
  EXPECT_EQ(fetch(a_, {0}), "0:");
  EXPECT_EQ(fetch(a_), "0: 3-5 x1");
}

TEST_F(ShareFetchTest, WarnsIfTheStoredStateIsPastTheLogEnd) {
  produce(0);
  produce(1);
  initialize(0, 2, 3);
  initialize(1, 2, 10);
  Member a = member("a");
  poll(a, {0, 1});
  wait_until([&] { return broker_.logger().contains("has reached offset 10 of t-1, but the log ends at offset 3"); });
  EXPECT_FALSE(broker_.logger().contains("has reached offset 3 of t-0"));
}

TEST_F(ShareFetchTest, ReadCommittedWaitsForTheTransactionAndSkipsAnAbortedOne) {
  namespace txn = transactional_testing;
  set_group_config("share.isolation.level", "read_committed");
  broker_->topic_creator().create(std::string(metadata::kTransactionState), [](ErrorCode /*error*/) {});
  TestAnswer<protocol::InitProducerIdResponse> init;
  wait_until([&] {
    init = broker_.call<protocol::InitProducerIdResponse>(txn::init_request("tx", {60'000}), 4);
    return init->error_code == ErrorCode::NONE;
  });
  const txn::Identity producer{"tx", init->producer_id, init->producer_epoch};
  const TopicPartition partition{"t", PartitionId{0}};
  broker_.call<protocol::AddPartitionsToTxnResponse>(txn::add_partition_request(producer, partition),
                                                     txn::kClientAddPartitions);
  const ByteVector batch = txn::one_record_batch(producer, 0, broker_.clock().now(), "k", "v");
  broker_.call<protocol::ProduceResponse>(txn::produce_request(producer, {{partition, batch}}), txn::kOldProduce);
  produce(0);
  auto waiting = send(a_, request(a_, {0}));
  EXPECT_FALSE(waiting.done());
  broker_.call<protocol::EndTxnResponse>(txn::end_request(producer, txn::End::abort), txn::kOldEndTxn);
  EXPECT_EQ(summary(waiting.get()), "0: 1-4 x1");
}

TEST_F(ShareFetchTest, ColdRecordsAreReadOnThePoolAndNotAcquiredForAClosedConnection) {
  produce(0);
  broker_.use_io_threads();
  Member gone = member("gone");
  Member stays = member("stays");
  broker_.gate().stall("/t-0/");
  auto abandoned = send(gone, request(gone, {0}));
  auto waiting = send(stays, request(stays, {0}));
  wait_until([&] { return broker_.gate().waiting() > 0; });
  broker_.disconnect(gone.connection);
  broker_.advance({1000});
  EXPECT_FALSE(waiting.done());
  broker_.gate().resume();
  EXPECT_EQ(summary(waiting.get()), "0: 0-2 x1");
}

TEST_F(ShareFetchTest, ThrottledFetchConfirmsAcknowledgementsAndAcquiresNothing) {
  produce(0, 2, 20'000);
  const protocol::AlterClientQuotasRequest quota{
      .entries = {{{{"client-id", std::nullopt}}, {{"consumer_byte_rate", 10'000, false}}}}};
  ASSERT_EQ(broker_.call<protocol::AlterClientQuotasResponse>(quota, 1)->entries.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(fetch(a_, {0}), "0: 0-2 x1");
  ShareFetchRequest second = request(a_, {0});
  second.topics[0].partitions[0].acknowledgement_batches = {{0, 2, {kAccept}}};
  const auto withheld = send(a_, second).get();
  EXPECT_EQ(summary(withheld), "0:");
  EXPECT_EQ(withheld->throttle_time_ms / 1000, 2);
  broker_.advance({11'000});
  EXPECT_EQ(fetch(a_), "0: 3-5 x1");
}

TEST_F(ShareFetchTest, NeedsReadOnTheGroupAndOnEachTopic) {
  broker_.create_topic("secret");
  broker_.start_options.authorizer = std::make_shared<NameAuthorizer>();
  broker_.restart();
  Member client = member("a");
  ShareFetchRequest asked = request(client);
  asked.group_id = "secret";
  EXPECT_EQ(call(client, asked), "GROUP_AUTHORIZATION_FAILED");
  client.epoch = 0;
  topic_ = broker_.topic_id("secret");
  EXPECT_EQ(poll(client, {0, 9}), "0: TOPIC_AUTHORIZATION_FAILED; 9: TOPIC_AUTHORIZATION_FAILED");
  EXPECT_EQ(acknowledge(client, 0, {0, 0, {kAccept}}), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
}

TEST_F(ShareFetchTest, GroupIsLoadedAgainAfterItsLastConsumerHasDisconnected) {
  produce(0, 2);
  EXPECT_EQ(fetch(a_, {0}), "0: 0-5 x1");
  broker_.disconnect(a_.connection);
  wait_until([&] { return broker_->share_partitions().sessions().groups().empty(); });
  initialize(0, 2, 3);
  EXPECT_EQ(fetch(b_, {0}), "0: 3-5 x1");
}

TEST_F(ShareFetchTest, DeliveryCountsSurviveWhenAllMembersDisconnectDuringAWrite) {
  // The write of the first start offset waits for an fsync.
  set_group_config("share.auto.offset.reset", "earliest");
  initialize(0, 2, -1);
  produce(0, 2);
  broker_.use_io_threads();
  Member first = member("first");
  Member second = member("second");
  Member idle = member("idle");
  EXPECT_EQ(fetch(first, {0}, 3), "0: 0-2 x1");
  EXPECT_EQ(fetch(second, {0}), "0: 3-5 x1");
  EXPECT_EQ(poll(idle), "");
  broker_.gate().stall("/__share_group_state-0/");
  for (const Member* each : {&first, &second, &idle}) broker_.disconnect(each->connection);
  EXPECT_EQ(open_partitions(), 1U);
  broker_.gate().resume();
  wait_until([&] { return broker_->share_partitions().sessions().groups().empty(); });
  Member later = member("later");
  EXPECT_EQ(fetch(later, {0}), "0: 0-5 x2");
}

TEST_F(ShareFetchTest, UnknownGroupsLeaveNothingBehind) {
  for (const char* group_id : {"x", "y", "z"}) {
    a_.epoch = 0;
    ShareFetchRequest asked = request(a_, {0});
    asked.group_id = group_id;
    auto waiting = send(a_, asked);
    wait_until([&] { return open_partitions(group_id) == 0; });
    broker_.advance({500});
    EXPECT_TRUE(summary(waiting.get()).starts_with("0: ")) << "an error";
    asked.share_session_epoch = -1;
    EXPECT_EQ(call(a_, asked), "");
  }
  EXPECT_EQ(broker_->share_partitions().sessions().groups().size(), 1U);
  broker_.disconnect(a_.connection);
  EXPECT_TRUE(broker_->share_partitions().sessions().groups().empty());
}

TEST_F(ShareFetchTest, DeletingTheTopicEndsTheWaitAndDropsTheSharePartition) {
  produce(0);
  EXPECT_EQ(fetch(a_, {0}), "0: 0-2 x1");
  auto waiting = send(a_, request(a_));
  protocol::DeleteTopicsRequest deletion;
  deletion.topic_names = {"t"};
  deletion.timeout_ms = 1000;
  broker_.call<protocol::DeleteTopicsResponse>(deletion, 5);
  EXPECT_EQ(summary(waiting.get()), "");
  wait_until([&] { return open_partitions() == 0; });
  EXPECT_EQ(poll(a_), "0: UNKNOWN_TOPIC_OR_PARTITION");
  EXPECT_EQ(poll(b_, {0}), "0: UNKNOWN_TOPIC_ID");
}

TEST_F(ShareFetchTest, FollowsGroupConfigsAndTheFeatureLevel) {
  produce(0);
  EXPECT_EQ(fetch(a_, {0}), "0: 0-2 x1");
  set_group_config("share.record.lock.duration.ms", "20000");
  produce(0);
  EXPECT_EQ(send(a_, request(a_)).get()->acquisition_lock_timeout_ms, 20'000);

  protocol::UpdateFeaturesRequest downgrade;
  downgrade.feature_updates = {{"share.version", 0, false, 2}};
  ASSERT_EQ(broker_.call<protocol::UpdateFeaturesResponse>(downgrade, 2)->error_code, ErrorCode::NONE);
  EXPECT_EQ(poll(a_), "UNSUPPORTED_VERSION");
  wait_until([&] { return broker_->share_partitions().sessions().groups().empty(); });
}

TEST(SessionCacheTest, OneConnectionCannotUseUpTheLimitsOfTheBroker) {
  TestBroker broker;
  const auto open = [&](const std::string& member_id, std::uint64_t connection_id, std::size_t partition_count) {
    std::vector<share_fetch::PartitionKey> keys;
    while (keys.size() < partition_count) keys.push_back({{1, 1}, {static_cast<std::int32_t>(keys.size())}});
    return broker->share_partitions().sessions().admit({"g", member_id, 0, connection_id, keys, {}}, nullptr).error;
  };
  EXPECT_EQ(open("large", 1, share_fetch::kMaxShareSessionPartitionsPerConnection), ErrorCode::NONE);
  EXPECT_EQ(open("small", 1, 1), ErrorCode::SHARE_SESSION_LIMIT_REACHED);
  EXPECT_EQ(open("other", 2, 1), ErrorCode::NONE);
  EXPECT_EQ(open("large", 1, 1), ErrorCode::NONE);
  for (std::size_t count = 1; count < share_fetch::kMaxShareSessionsPerConnection; ++count) {
    EXPECT_EQ(open(std::to_string(count), 1, 1), ErrorCode::NONE);
  }
  EXPECT_EQ(open("small", 1, 1), ErrorCode::SHARE_SESSION_LIMIT_REACHED);
  EXPECT_EQ(open("other", 1, 1), ErrorCode::SHARE_SESSION_LIMIT_REACHED);
  EXPECT_EQ(open("large", 1, 1), ErrorCode::NONE) << "a member may replace its own session";
  EXPECT_EQ(open("small", 2, 1), ErrorCode::NONE);
}

TEST(SessionCacheTest, UnknownPartitionsDoNotLockOutOtherConsumers) {
  TestBroker broker;
  broker.create_topic("t", 2);
  share_fetch::SessionCache& sessions = broker->share_partitions().sessions();
  std::uint64_t last_connection = 0;
  const auto open = [&](Uuid topic_id, std::size_t partition_count) {
    std::vector<share_fetch::PartitionKey> keys;
    while (keys.size() < partition_count) keys.push_back({topic_id, {static_cast<std::int32_t>(keys.size())}});
    ++last_connection;
    return sessions.admit({"g", std::to_string(last_connection), 0, last_connection, keys, {}}, nullptr).error;
  };
  constexpr std::size_t kAllowance = share_fetch::UnknownPartitions::kAllowance;
  const Uuid unknown{1, 1};
  for (int i = 0; i < 10; ++i) ASSERT_EQ(open(unknown, 100'000), ErrorCode::NONE);
  ASSERT_EQ(open(unknown, 11 * kAllowance), ErrorCode::NONE);
  EXPECT_EQ(open(unknown, kAllowance + 1), ErrorCode::SHARE_SESSION_LIMIT_REACHED);
  EXPECT_EQ(sessions.existing_partition_count(), 0U);
  EXPECT_EQ(open(broker.topic_id("t"), 2 + kAllowance), ErrorCode::NONE);
  EXPECT_EQ(sessions.existing_partition_count(), 2U);
  sessions.disconnected(11);
  EXPECT_EQ(open(unknown, 11 * kAllowance + 1), ErrorCode::SHARE_SESSION_LIMIT_REACHED);
  EXPECT_EQ(open(unknown, 11 * kAllowance), ErrorCode::NONE);
}

TEST_F(ShareFetchTest, APartitionCountsAgainstTheBudgetOnlyWhileItExists) {
  const share_fetch::SessionCache& sessions = broker_->share_partitions().sessions();
  produce(0);
  EXPECT_EQ(fetch(a_, {0, 2}), "0: 0-2 x1; 2: UNKNOWN_TOPIC_OR_PARTITION");
  EXPECT_EQ(sessions.existing_partition_count(), 1U);
  const protocol::CreatePartitionsRequest growth{.topics = {{.name = "t", .count = 3, .assignments = std::nullopt}},
                                                 .timeout_ms = 1000};
  ASSERT_EQ(broker_.call<protocol::CreatePartitionsResponse>(growth, 3)->results.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(sessions.existing_partition_count(), 2U);
  const protocol::DeleteTopicsRequest deletion{.topic_names = {"t"}, .timeout_ms = 1000};
  broker_.call<protocol::DeleteTopicsResponse>(deletion, 5);
  EXPECT_EQ(sessions.existing_partition_count(), 0U);
  broker_.disconnect(a_.connection);
  EXPECT_EQ(sessions.existing_partition_count(), 0U);
}

TEST(SessionTest, PartitionsCountAgainstOneBudget) {
  share_fetch::SessionPartitionBudget budget(2);
  share_fetch::Session session(nullptr, "a", 1, budget);
  const std::vector<share_fetch::PartitionKey> keys{{{1, 1}, {0}}, {{1, 1}, {1}}, {{1, 1}, {2}}};
  const std::span all(keys);
  EXPECT_EQ(session.advance(0, all.first(2), {}, nullptr), ErrorCode::NONE);
  EXPECT_EQ(session.advance(1, all, {}, nullptr), ErrorCode::SHARE_SESSION_LIMIT_REACHED);
  EXPECT_EQ(session.advance(1, {}, all.first(1), nullptr), ErrorCode::NONE);
  EXPECT_EQ(session.advance(2, all.last(2), {}, nullptr), ErrorCode::NONE);
  EXPECT_EQ(session.end().size(), 2U);
  EXPECT_EQ(budget.used(), 0U);
}

}  // namespace
}  // namespace cordwood::broker::share_fetch_test
