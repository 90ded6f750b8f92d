// Fetches and lookups of remote records through a whole broker. remote_log/reading tests the checks of the objects.
#include "broker/tiering/reads/remote_reads.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "broker/broker_testing.h"
#include "broker/replication/delayed_operation.h"
#include "broker/share_fetch/dead_letters/writer.h"
#include "broker/share_fetch/manager.h"
#include "broker/tiering/reads/remote_fetch.h"
#include "broker/tiering/remote_log_manager.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_offsets.h"
#include "record/builder.h"
#include "record/record.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::tiering::remote_reads_test {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using protocol::ListOffsetsResponse;

// Passes the work of the store on to the broker's loop, or holds it back as a store that hangs would.
class HangingExecutor final : public Executor {
 public:
  Executor* loop = nullptr;

  void hang() {
    const MutexLock lock(mu_);
    is_hanging_ = true;
  }
  void resume() {
    const MutexLock lock(mu_);
    is_hanging_ = false;
    for (auto& function : std::exchange(held_, {})) loop->post(std::move(function));
  }
  void post(std::function<void()> function) override {
    const MutexLock lock(mu_);
    is_hanging_ ? held_.push_back(std::move(function)) : loop->post(std::move(function));
  }
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override {
    return loop->schedule(deadline, std::move(function));
  }
  void cancel(TimerId id) override { loop->cancel(id); }

 private:
  Mutex mu_;
  bool is_hanging_ GUARDED_BY(mu_) = false;
  std::vector<std::function<void()>> held_ GUARDED_BY(mu_);
};

// The base offsets of each partition's batches, or its error, such as "0: 0 2 4; 1: OFFSET_OUT_OF_RANGE".
std::string summary(const TestAnswer<FetchResponse>& response) {
  std::string text;
  for (const auto& topic : response->responses) {
    for (const auto& partition : topic.partitions) {
      text += fmt::format("{}{}:", text.empty() ? "" : "; ", partition.partition_index);
      if (partition.error_code != ErrorCode::NONE) text += fmt::format(" {}", name_of(partition.error_code));
      for (BytesView rest = partition.records->bytes; !rest.empty();) {
        const record::BatchView batch = record::BatchView::parse(rest).value();
        text += fmt::format(" {}", batch.base_offset());
        rest = rest.subspan(batch.bytes().size());
      }
    }
  }
  return text;
}

// Partitions 0 and 1 of "t" have the offsets 0 to 5 only in the store, in three batches. Partition 2 is empty.
class RemoteReadsTest : public testing::Test {
 protected:
  explicit RemoteReadsTest(Config config = TestBroker::tiered_config()) : broker_(std::move(config)) {
    store_.loop = broker_.connection()->peer->loop;
    broker_.start_options.remote_executor = &store_;
    broker_.restart();
    broker_.create_topic("t", 3, {{"remote.storage.enable", "true"}, {"local.retention.bytes", "0"}});
    for (const int partition : {0, 1}) {
      for (int i = 0; i < 3; ++i) broker_.produce("t", partition, {"value-1", "value-2"});
      batch_size_ = static_cast<std::int32_t>(log(partition).size().value / 3);
      broker_.tier("t", partition);
      EXPECT_EQ(log(partition).tiering().local_start_offset(), Offset{6});
    }
  }

  std::shared_ptr<Partition> partition(int index) { return broker_->partitions().find("t", PartitionId{index}); }
  storage::PartitionLog& log(int index) { return *partition(index)->log(); }

  static FetchRequest request(const std::vector<std::pair<int, std::int64_t>>& positions) {
    FetchRequest request{.max_wait_ms = 10'000, .min_bytes = 1};
    FetchRequest::Topic& topic = request.topics.emplace_back();
    topic.topic = "t";
    for (const auto& [index, offset] : positions) {
      topic.partitions.push_back({.partition = index, .fetch_offset = offset, .partition_max_bytes = 1 << 20});
    }
    return request;
  }
  Waiting<FetchResponse> send(const FetchRequest& request) {
    return broker_.send<FetchResponse>(request, 12, broker_.connect());
  }
  std::string fetch(const FetchRequest& request) { return summary(send(request).get()); }

  Waiting<ListOffsetsResponse> send_lookup(int index, std::int64_t timestamp, std::int32_t timeout_ms = 0) {
    const protocol::ListOffsetsRequest request{
        .replica_id = -1, .topics = {{"t", {{index, -1, timestamp}}}}, .timeout_ms = timeout_ms};
    return broker_.send<ListOffsetsResponse>(request, 11, broker_.connect());
  }
  ListOffsetsResponse::Partition look_up(int index, std::int64_t timestamp) {
    return send_lookup(index, timestamp).get()->topics.at(0).partitions.at(0);
  }

  void set(metadata::ResourceType type, const std::string& name, const std::string& key, const std::string& value) {
    const protocol::IncrementalAlterConfigsRequest request{
        .resources = {{static_cast<std::int8_t>(type), name, {{key, 0, value}}}}};
    ASSERT_EQ(broker_.call<protocol::IncrementalAlterConfigsResponse>(request, 1)->responses.at(0).error_code,
              ErrorCode::NONE);
  }

  HangingExecutor store_;
  TestBroker broker_;
  std::int32_t batch_size_ = 0;
};

TEST_F(RemoteReadsTest, OneResponseServesRemoteAndLocalPartitionsWithinItsLimits) {
  broker_.produce("t", 2, {"value-1", "value-2"});
  FetchRequest all = request({{0, 3}, {2, 0}, {1, 0}});
  EXPECT_EQ(fetch(all), "0: 2 4; 2: 0; 1: 0 2 4");
  all.max_bytes = 4 * batch_size_ + 1;
  all.topics[0].partitions[0].partition_max_bytes = 2 * batch_size_;
  EXPECT_EQ(fetch(all), "0: 2 4; 2: 0; 1: 0");
  all.max_bytes = 1;
  EXPECT_EQ(fetch(all), "0: 2; 2:; 1:");
}

TEST_F(RemoteReadsTest, AFetchSessionKeepsAskingForARemotePartition) {
  store_.hang();
  FetchRequest full = request({{0, 0}});
  full.session_epoch = 0;
  auto first = send(full);
  broker_.advance({500});
  const FetchRequest incremental{
      .max_wait_ms = 10'000, .min_bytes = 1, .session_id = first.get()->session_id, .session_epoch = 1};
  auto second = send(incremental);
  EXPECT_FALSE(second.done());
  store_.resume();
  EXPECT_EQ(summary(second.get()), "0: 0 2 4");
}

TEST_F(RemoteReadsTest, ASlowStoreDoesNotStarveAConsumer) {
  store_.hang();
  FetchRequest impatient = request({{0, 0}});
  impatient.max_wait_ms = 0;
  auto waiting = send(impatient);
  broker_.advance({499});
  EXPECT_FALSE(waiting.done());
  broker_.advance({1});
  EXPECT_EQ(summary(waiting.get()), "0:");
  store_.resume();
  broker_.step();
  store_.hang();
  EXPECT_EQ(fetch(impatient), "0: 0 2 4");
}

TEST_F(RemoteReadsTest, AStoreThatHangsDelaysLocalRecordsOnlyOnceAndBriefly) {
  store_.hang();
  broker_.produce("t", 2, {"a"});
  auto first = send(request({{0, 0}, {2, 0}}));
  broker_.advance(RemoteFetch::kMaxDelayOfLocalRecords);
  EXPECT_EQ(summary(first.get()), "0:; 2: 0");
  EXPECT_EQ(fetch(request({{0, 0}, {2, 0}})), "0:; 2: 0");

  auto tailing = send(request({{0, 0}, {2, 1}}));
  broker_.produce("t", 0, {"not for a remote reader"});
  EXPECT_FALSE(tailing.done());
  broker_.produce("t", 2, {"b"});
  EXPECT_EQ(summary(tailing.get()), "0:; 2: 1");
}

TEST_F(RemoteReadsTest, AReadThatHangsLeavesTheResponseToOtherRemotePartitions) {
  store_.hang();
  FetchRequest both = request({{0, 0}, {1, 0}});
  both.max_bytes = 1 << 20;
  for (int i = 0; i < 2; ++i) {
    auto waiting = send(both);
    broker_.advance({500});
    EXPECT_EQ(summary(waiting.get()), "0:; 1:");
  }
  store_.resume();
  broker_.step();
  store_.hang();
  EXPECT_EQ(fetch(request({{1, 0}})), "1: 0 2 4");
}

TEST_F(RemoteReadsTest, DeleteRecordsOutranksAKeptResult) {
  store_.hang();
  auto waiting = send(request({{0, 0}}));
  broker_.advance({500});
  store_.resume();
  broker_.step();
  ASSERT_TRUE(log(0).advance_log_start({3}));
  EXPECT_EQ(fetch(request({{0, 0}})), "0: OFFSET_OUT_OF_RANGE");
  EXPECT_EQ(fetch(request({{0, 3}})), "0: 2 4");
}

TEST_F(RemoteReadsTest, AFetchOverTheQuotaGetsNoRemoteRecordsAndNoError) {
  set(metadata::ResourceType::broker, "", "remote.log.manager.fetch.max.bytes.per.second", "1");
  FetchRequest at_once = request({{0, 0}});
  at_once.max_wait_ms = 0;
  EXPECT_EQ(fetch(at_once), "0: 0 2 4");
  EXPECT_EQ(fetch(at_once), "0:");
  broker_.advance({12'000});
  EXPECT_EQ(fetch(at_once), "0: 0 2 4");
}

TEST_F(RemoteReadsTest, ADivergingEpochComesBeforeARemoteRead) {
  FetchRequest asked = request({{0, 2}});
  asked.topics[0].partitions[0].last_fetched_epoch = partition(0)->leadership().leader_epoch;
  EXPECT_EQ(fetch(asked), "0: 2 4");
  broker_.restart();
  broker_.produce("t", 0, {"a", "b", "c"});
  broker_.tier("t", 0);
  asked.topics[0].partitions[0].fetch_offset = 7;
  ASSERT_NE(log(0).tiering().epoch_of({7}), log(0).tiering().epoch_of({5}));
  EXPECT_EQ(send(asked).get()->responses.at(0).partitions.at(0).diverging_epoch.end_offset, 6);
}

TEST_F(RemoteReadsTest, ACatalogThatLoadsGivesARetriableErrorInPlaceOfOffsetOutOfRange) {
  struct Loading final : CatalogSource {
    CatalogState query(const remote_log::TopicIdPartition& /*partition*/,
                       const remote_log::CatalogQuery& /*query*/) const override {
      return CatalogState::loading;
    }
  } const catalogs;
  const ServiceEnvironment& env = broker_->service_environment();
  metrics::Registry metrics;
  const ServiceEnvironment own{env.config, env.clock,  env.random,  env.logger,         env.memory,
                               metrics,    env.timers, env.io_pool, env.metadata_source};
  RemoteReads reads(own, catalogs, broker_->remote_logs()->store(), &store_);
  ErrorCode read_error = ErrorCode::NONE;
  reads.read_once(partition(0), {.from = {0}}, [&](const RemoteRecords& records) { read_error = records.error; });
  broker_.step();
  EXPECT_EQ(read_error, ErrorCode::REPLICA_NOT_AVAILABLE);
  ErrorCode search_error = ErrorCode::NONE;
  reads.complete_search(partition(0), TimestampMs{0}, std::nullopt, partition(0),
                        [&](const SearchOutcome& outcome) { search_error = outcome.error; });
  EXPECT_EQ(search_error, ErrorCode::REPLICA_NOT_AVAILABLE);
}

// Partition 2 has offset 0 in the store, and then nothing before the local offset kFar.
class RemoteGapTest : public RemoteReadsTest {
 protected:
  // An offset that does not fit the index starts a new segment.
  static constexpr std::int64_t kFar = std::int64_t{1} << 32;

  void SetUp() override {
    append(0);
    append(kFar);
    broker_.run_remote_tasks();
    ASSERT_TRUE(log(2).apply_retention(broker_.clock().now()));
    ASSERT_EQ(log(2).tiering().local_start_offset(), Offset{kFar});
  }

  void append(std::int64_t offset) {
    record::BatchBuilder builder(
        {.base_offset = {offset}, .partition_leader_epoch = partition(2)->leadership().leader_epoch});
    builder.add(broker_.clock().now(), std::nullopt, as_bytes("value"));
    ASSERT_EQ(log(2).append_as_follower(builder.build()).fault, storage::AppendFault::none);
    log(2).set_high_watermark({offset + 1});
  }
};

TEST_F(RemoteGapTest, AGapAtTheEndOfTheRemoteTierContinuesInTheLocalLog) {
  EXPECT_EQ(fetch(request({{2, 1}})), fmt::format("2: {}", kFar));
}

TEST_F(RemoteGapTest, AFailureOfTheLocalDiskGivesARetriableError) {
  io::FaultyFileSystem& faults = broker_.faults();
  faults.before_each_call([&faults](io::FileCall call, const std::string& subject) {
    if (call == io::FileCall::read && subject.contains(fmt::format("{}.log", kFar))) {
      faults.arm({.counted = io::FileCall::read, .fail_at = 1});
    }
  });
  EXPECT_EQ(fetch(request({{2, 1}})), "2: KAFKA_STORAGE_ERROR");
  faults.before_each_call({});
}

TEST_F(RemoteReadsTest, ListsTheBoundariesOfTheTiersWithTheirEpochs) {
  const auto offsets = [&](int index) {
    std::vector<std::int64_t> found;
    for (const std::int64_t timestamp : {-1, -2, -4, -5, -6}) found.push_back(look_up(index, timestamp).offset);
    return found;
  };
  using Offsets = std::vector<std::int64_t>;
  EXPECT_EQ(offsets(0), (Offsets{6, 0, 6, 5, -1}));
  broker_.produce("t", 0, {"a"});
  broker_.produce("t", 2, {"a"});
  EXPECT_EQ(offsets(0), (Offsets{7, 0, 6, 5, 6}));
  EXPECT_EQ(offsets(2), (Offsets{1, 0, 0, -1, 0}));
  for (const std::int64_t timestamp : {0, -2, -3, -4, -5, -6}) {
    EXPECT_EQ(look_up(0, timestamp).leader_epoch, partition(0)->leadership().leader_epoch) << timestamp;
  }
}

TEST_F(RemoteReadsTest, OnlyALookupThatNeedsTheStoreTimesOutWhenItHangs) {
  broker_.advance({10});
  broker_.produce("t", 0, {"later"});
  store_.hang();
  EXPECT_EQ(look_up(0, broker_.clock().now().value).offset, 6);
  EXPECT_EQ(look_up(0, -3).offset, 6);
  for (const auto& [timeout_ms, effective_ms] : {std::pair(700, 700), std::pair(0, 30'000)}) {
    auto waiting = send_lookup(0, 0, timeout_ms);
    // The request worker passes the request on to the loop, which then sets the deadline.
    while (broker_->delayed_operations().size() == 0) broker_.step();
    int waited_ms = 0;
    for (; !waiting.done(); waited_ms += 100) broker_.advance({100});
    EXPECT_GE(waited_ms, effective_ms);
    EXPECT_EQ(waiting.get()->topics.at(0).partitions.at(0).error_code, ErrorCode::REQUEST_TIMED_OUT);
  }
}

TEST_F(RemoteReadsTest, DeadLettersCopyRemoteAndLocalRecords) {
  broker_.create_topic("dlq.g", 1, {{"errors.deadletterqueue.group.enable", "true"}});
  set(metadata::ResourceType::group, "g", "errors.deadletterqueue.topic.name", "dlq.g");
  set(metadata::ResourceType::group, "g", "errors.deadletterqueue.copy.record.enable", "true");
  broker_.produce("t", 0, {"local"});
  const auto writer = std::make_shared<share_fetch::DeadLetterWriter>(broker_->share_partitions().dependencies());
  std::atomic<bool> is_done = false;
  writer->write("g", partition(0), {{Offset{5}, Offset{6}, 1}, {Offset{0}, Offset{0}, 1}}, [&] { is_done = true; });
  while (!is_done) {
    broker_.advance({1});
    std::this_thread::yield();
  }
  writer->stop();
  FetchRequest letters = request({{0, 0}});
  letters.topics[0].topic = "dlq.g";
  const auto response = send(letters).get();
  std::string values;
  for (BytesView rest = response->responses.at(0).partitions.at(0).records->bytes; !rest.empty();) {
    const record::BatchView batch = record::BatchView::parse(rest).value();
    ASSERT_TRUE(record::for_each_record(batch, [&](const record::RecordView& letter) {
      values += fmt::format("{} ", letter.value ? as_text(*letter.value) : "null");
      return record::Walk::go_on;
    }));
    rest = rest.subspan(batch.bytes().size());
  }
  EXPECT_EQ(values, "value-2 local value-1 ");
}

class OneReaderThreadTest : public RemoteReadsTest {
 protected:
  static Config config() {
    Config config = TestBroker::tiered_config();
    config.remote_log.reader_threads = 1;
    config.remote_log.reader_max_pending_tasks = 1;
    return config;
  }
  OneReaderThreadTest() : RemoteReadsTest(config()) {}
};

TEST_F(OneReaderThreadTest, AFullQueueDefersAReadWithoutAnError) {
  store_.hang();
  auto running = send(request({{0, 0}}));
  auto queued = send(request({{0, 2}}));
  FetchRequest deferred = request({{0, 4}});
  deferred.max_wait_ms = 0;
  EXPECT_EQ(fetch(deferred), "0:");
  store_.resume();
  EXPECT_EQ(summary(running.get()), "0: 0 2 4");
  EXPECT_EQ(summary(queued.get()), "0: 2 4");
  EXPECT_EQ(fetch(deferred), "0: 4");
}

}  // namespace cordwood::broker::tiering::remote_reads_test
