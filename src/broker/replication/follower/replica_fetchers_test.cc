#include "broker/replication/follower/replica_fetchers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cerrno>

#include "broker/replication/follower/follower_testing.h"

namespace cordwood::broker::replica_fetchers_test {
namespace {

using protocol::ErrorCode;
using Fetched = protocol::FetchResponse::Partition;

ByteVector batch(std::int64_t base, std::int32_t epoch, int records = 1) {
  return storage::testing_support::make_batch({.records = records, .base_offset = {base}, .leader_epoch = epoch});
}

class ReplicaFetchersTest : public follower_testing::FollowerTest {
 protected:
  // Follows broker 2 in epoch 5.
  void follow(int partitions = 1) {
    for (int partition = 0; partition < partitions; ++partition) set_partition(partition, led_by(2, 5));
    start();
  }
  Fetched records(const std::vector<ByteVector>& batches, std::int64_t high_watermark, int partition = 0,
                  std::int64_t log_start = 0) {
    ByteVector& bytes = buffers_.emplace_back();
    for (const ByteVector& one : batches) bytes.insert(bytes.end(), one.begin(), one.end());
    return {.partition_index = partition,
            .high_watermark = high_watermark,
            .log_start_offset = log_start,
            .records = protocol::Records{.bytes = bytes}};
  }
  static Fetched error(ErrorCode code, int partition = 0) { return {.partition_index = partition, .error_code = code}; }
  static Fetched diverging(std::int32_t epoch, std::int64_t end) {
    return {.high_watermark = 99, .log_start_offset = 1, .diverging_epoch = {epoch, end}};
  }
  void list_offset(std::int64_t timestamp, std::int64_t offset) {
    EXPECT_EQ(request<protocol::ListOffsetsRequest>().topics.at(0).partitions.at(0).timestamp, timestamp);
    send_response(protocol::ListOffsetsResponse{.topics = {{"t", {{.offset = offset}}}}});
  }

  // "partition@offset/last fetched epoch" for each named partition, and "-partition" for each forgotten one.
  std::string named(std::uint16_t leader = 2) {
    const protocol::FetchRequest sent = request(leader);
    std::vector<std::string> items;
    for (const auto& topic : sent.topics) {
      for (const auto& one : topic.partitions) {
        items.push_back(fmt::format("{}@{}/{}", one.partition, one.fetch_offset, one.last_fetched_epoch));
      }
    }
    for (const auto& topic : sent.forgotten_topics_data) {
      for (const std::int32_t partition : topic.partitions) items.push_back(fmt::format("-{}", partition));
    }
    return fmt::format("{}", fmt::join(items, " "));
  }
  FollowerStatus status(std::size_t partition = 0) { return fetchers->status().partitions.at(partition); }

 private:
  std::deque<ByteVector> buffers_;
};

TEST_F(ReplicaFetchersTest, AppendsAndFetchesAgainAtOnce) {
  follow(3);
  EXPECT_EQ(network.outstanding[2].at(0).client_id, "broker-1-fetcher-0");
  EXPECT_EQ(network.outstanding[2].at(0).version, 18);
  EXPECT_EQ(request().replica_state.replica_id, 1);
  EXPECT_EQ(request().replica_state.replica_epoch, 101);
  EXPECT_EQ(request().topics.at(0).partitions.at(0).current_leader_epoch, 5);
  EXPECT_EQ(named(), "0@0/-1 1@0/-1 2@0/-1");
  respond({records({batch(0, 4), batch(1, 5)}, 7, 1)});
  EXPECT_EQ(named(), "1@2/5");
  EXPECT_EQ(request().max_wait_ms, 500);
  EXPECT_EQ(log(1).high_watermark(), Offset{2});
  EXPECT_EQ(fetchers->totals().max_lag, OffsetDelta{5});
  EXPECT_EQ(fetchers->totals().bytes_in, static_cast<std::uint64_t>(log(1).size().value));
}

TEST_F(ReplicaFetchersTest, OldMetadataVersionsCarryTheReplicaIdInTheOldField) {
  image.features["metadata.version"] = 7;
  follow();
  EXPECT_EQ(request().replica_id, 1);
}

TEST_F(ReplicaFetchersTest, TheLogStartFollowsTheLeaderUpToTheHighWatermarkAndIsReported) {
  follow();
  respond({records({batch(0, 5), batch(1, 5), batch(2, 5)}, 1, 0, 2)});
  EXPECT_EQ(log().log_start_offset(), Offset{1});
  respond({records({}, 3, 0, 2)});
  EXPECT_EQ(log().high_watermark(), Offset{3});
  EXPECT_EQ(request().topics.at(0).partitions.at(0).log_start_offset, 2);
}

TEST_F(ReplicaFetchersTest, ACorruptBatchIsNotAppendedAndDelaysOnlyItsPartition) {
  follow(2);
  ByteVector corrupt = batch(1, 5);
  corrupt.back() ^= std::byte{1};
  respond({records({batch(0, 5), corrupt}, 2), records({batch(0, 5)}, 1, 1)});
  EXPECT_EQ(log().log_end_offset(), Offset{1});
  EXPECT_EQ(named(), "1@1/5 -0");
  EXPECT_EQ(fetchers->totals().failed_partitions, 1u);
  EXPECT_TRUE(world.logger.contains("t-0: cannot replicate from broker 2 in epoch 5"));
  pass(config.replica_fetch_backoff_ms);
  respond({});
  EXPECT_EQ(named(), "0@1/5");
  respond({records({batch(1, 5)}, 2)});
  EXPECT_EQ(status().state, FollowerState::fetching);
}

TEST_F(ReplicaFetchersTest, UselessRecordsAreNotFetchedInATightLoop) {
  follow();
  respond({records({batch(0, 6)}, 0)});
  EXPECT_EQ(log().log_end_offset(), Offset{0});
  EXPECT_FALSE(has_request());
  pass(DurationMs{5});
  EXPECT_EQ(named(), "0@0/-1");
}

TEST_F(ReplicaFetchersTest, TruncatesInSeveralRoundsAndTakesNoOffsetsFromThoseResponses) {
  follow();
  respond({records({batch(0, 1), batch(1, 1), batch(2, 2), batch(3, 4)}, 0)});
  respond({diverging(3, 4)});
  EXPECT_EQ(named(), "0@3/2");
  EXPECT_EQ(request().session_epoch, 0) << "the leader must repeat its high watermark";
  respond({diverging(1, 1)});
  EXPECT_EQ(named(), "0@1/1");
  EXPECT_EQ(log().high_watermark(), Offset{0});
  EXPECT_EQ(log().log_start_offset(), Offset{0});
  EXPECT_EQ(fetchers->totals().truncations, 2u);
  EXPECT_EQ(status().last_truncation.value().new_end_offset, Offset{1});
  EXPECT_TRUE(world.logger.contains("INFO t-0: truncated the log from offset 3 to 1 to follow broker 2 in epoch 5"));
}

TEST_F(ReplicaFetchersTest, WarnsWhenCommittedRecordsAreTruncated) {
  follow();
  respond({records({batch(0, 1), batch(1, 1)}, 2)});
  respond({diverging(1, 1)});
  EXPECT_EQ(log().high_watermark(), Offset{1});
  EXPECT_TRUE(world.logger.contains("WARN t-0: truncated the log from offset 2 to 1"));
}

// The log has the segments 0 and 3. Offsets 1 and 2 share a batch, and the log ends at 5.
class SavedRecordsTest : public ReplicaFetchersTest {
 protected:
  SavedRecordsTest() {
    follow();
    respond({records({batch(0, 5), batch(1, 5, 2)}, 3)});
    log().roll().value();
    respond({records({batch(3, 5), batch(4, 5)}, 5)});
    log().update_config({.retention_ms = {-1}});
  }
  void elect_broker_3(const std::vector<NodeId>& isr = {{1}, {3}}) {
    metadata::PartitionState state = led_by(3, 6);
    state.isr = isr;
    set_partition(0, state);
    publish();
  }
  void set_free_space(std::int64_t bytes) { world.memory->set_space({.total = {1024 * GiB}, .available = {bytes}}); }
  bool has_saved(const std::string& text = "") {
    const auto report = io::read_file(disk, "/d/t-0/damaged/cut-000001/report.txt");
    return report && as_text(*report).contains(text);
  }
  // Returns whether a copy was saved.
  bool follow_start(std::int64_t start, std::int64_t high_watermark = 5) {
    respond({records({}, high_watermark, 0, start)}, 3);
    EXPECT_EQ(log().log_start_offset(), Offset{start});
    return has_saved();
  }
  void restart_at_9() {
    respond({error(ErrorCode::OFFSET_OUT_OF_RANGE)}, 3);
    for (int i = 0; i < 2; ++i) send_response(protocol::ListOffsetsResponse{.topics = {{"t", {{.offset = 9}}}}}, 3);
  }
};

TEST_F(SavedRecordsTest, ATruncationWaitsUntilTheCommittedRecordsAreSaved) {
  disk.arm({.counted = io::FileCall::write, .fail_at = 2});
  respond({diverging(5, 1)});
  EXPECT_EQ(log().log_end_offset(), Offset{5});
  EXPECT_TRUE(world.logger.contains("the leader lacks offsets 1 to 4, which this replica keeps"));
  pass(config.replica_fetch_backoff_ms);
  respond({diverging(5, 1)});
  EXPECT_EQ(log().log_end_offset(), Offset{1});
  EXPECT_TRUE(has_saved("offsets 1 to 2") && has_saved("offsets 3 to 4"));
}

TEST_F(SavedRecordsTest, TheStartOfANewLeaderIsFollowedOnlyAfterTheRecordsAreSaved) {
  elect_broker_3();
  set_free_space(0);
  respond({records({batch(5, 6)}, 5, 0, 4)}, 3);
  EXPECT_EQ(log().log_start_offset(), Offset{0});
  EXPECT_EQ(named(3), "0@6/6");
  EXPECT_TRUE(world.logger.contains("the leader lacks offsets 0 to 3, which this replica keeps"));
  set_free_space(GiB);
  pass({10'000});
  follow_start(4);
  EXPECT_TRUE(has_saved("offsets 0 to 2") && has_saved("offsets 3 to "));
}

TEST_F(SavedRecordsTest, AReturningReplicaSavesWholeSegmentsThatTheLeaderLacks) {
  elect_broker_3({{3}});
  EXPECT_TRUE(follow_start(3));
}

TEST_F(SavedRecordsTest, AReturningReplicaDeletesUpToAnyOtherOffset) {
  elect_broker_3({{3}});
  EXPECT_FALSE(follow_start(4));
}

TEST_F(SavedRecordsTest, ALaggingReplicaDeletes) {
  elect_broker_3({{3}});
  EXPECT_FALSE(follow_start(3, 9));
}

TEST_F(SavedRecordsTest, AStartThatRisesLaterDeletesEvenOnAFullDisk) {
  elect_broker_3();
  set_free_space(0);
  respond({records({}, 5, 0, 1)}, 3);
  EXPECT_FALSE(follow_start(3));
}

TEST_F(SavedRecordsTest, AStartInsideABatchDeletes) {
  elect_broker_3();
  EXPECT_FALSE(follow_start(2));
}

TEST_F(SavedRecordsTest, RetentionBySizeDeletes) {
  log().update_config({.retention_ms = {-1}, .retention_bytes = {100}});
  elect_broker_3();
  EXPECT_FALSE(follow_start(3));
}

TEST_F(SavedRecordsTest, RetentionByTimeDeletes) {
  log().update_config({.retention_ms = {1}});
  pass({100});
  elect_broker_3();
  EXPECT_FALSE(follow_start(3));
}

TEST_F(SavedRecordsTest, RecordsWithinBothLimitsAreSaved) {
  log().update_config({.retention_ms = {INT64_MAX}, .retention_bytes = {MiB}});
  elect_broker_3();
  EXPECT_TRUE(follow_start(3));
}

TEST_F(SavedRecordsTest, ARestartDeletes) {
  elect_broker_3({{3}});
  restart_at_9();
  EXPECT_EQ(log().log_start_offset(), Offset{9});
  EXPECT_FALSE(has_saved());
}

TEST_F(SavedRecordsTest, ARestartOfALogThatIsOnlyCompactedWaitsUntilItIsSaved) {
  log().update_config({.cleanup_delete = false, .cleanup_compact = true});
  elect_broker_3({{3}});
  set_free_space(0);
  restart_at_9();
  EXPECT_EQ(log().log_start_offset(), Offset{0});
  set_free_space(GiB);
  pass(config.replica_fetch_backoff_ms);
  restart_at_9();
  EXPECT_EQ(log().log_start_offset(), Offset{9});
  EXPECT_TRUE(has_saved("offsets 0 to 2") && has_saved("offsets 3 to 4"));
}

TEST_F(ReplicaFetchersTest, NamesCompactionWhenTheLeaderMayNeverHaveSeenAnEpoch) {
  follow();
  storage::LogConfig compacted;
  compacted.cleanup_compact = true;
  log().update_config(compacted);
  respond({records({batch(0, 1), batch(1, 1), batch(2, 2)}, 3)});
  respond({diverging(1, 3)});
  EXPECT_EQ(log().log_end_offset(), Offset{2});
  EXPECT_TRUE(world.logger.contains("lacks committed offsets below 3, after compaction or an unclean election"));
  EXPECT_FALSE(world.logger.contains("Committed records"));
  respond({diverging(1, 1)});
  EXPECT_TRUE(world.logger.contains("Committed records up to offset 2 were removed"));
}

TEST_F(ReplicaFetchersTest, RecordsWithoutAnEpochAreTruncatedToTheHighWatermark) {
  follow();
  respond({records({batch(0, -1), batch(1, -1)}, 1)});
  set_partition(0, led_by(3, 6));
  publish();
  EXPECT_EQ(named(3), "0@1/-1");
}

TEST_F(ReplicaFetchersTest, RestartsAtALogStartThatLiesInsideABatch) {
  follow();
  respond({records({batch(0, 1)}, 1)});
  respond({error(ErrorCode::OFFSET_OUT_OF_RANGE)});
  list_offset(-1, 20);
  list_offset(-2, 12);
  EXPECT_EQ(named(), "0@12/-1");
  respond({records({batch(10, 5, 5)}, 20, 0, 12)});
  EXPECT_EQ(named(), "0@15/5");
  EXPECT_EQ(log().log_start_offset(), Offset{12});
  EXPECT_EQ(log().first_segment_base(), Offset{10});
}

TEST_F(ReplicaFetchersTest, TruncatesToTheEndOfALeaderThatIsShorter) {
  follow();
  respond({records({batch(0, 1), batch(1, 1)}, 0)});
  respond({error(ErrorCode::OFFSET_OUT_OF_RANGE)});
  list_offset(-1, 1);
  list_offset(-2, 0);
  EXPECT_EQ(named(), "0@1/1");
}

TEST_F(ReplicaFetchersTest, AMissingOffsetOfTheLeaderTruncatesNothing) {
  follow();
  respond({records({batch(0, 1)}, 0)});
  respond({error(ErrorCode::OFFSET_OUT_OF_RANGE)});
  send_response(protocol::ListOffsetsResponse{});
  list_offset(-2, 0);
  EXPECT_EQ(log().log_end_offset(), Offset{1});
  EXPECT_EQ(status().state, FollowerState::retrying);
}

TEST_F(ReplicaFetchersTest, AResponseOfAnEarlierEpochIsDropped) {
  follow();
  set_partition(0, led_by(2, 6));
  publish();
  respond({records({batch(0, 5)}, 1)});
  EXPECT_EQ(log().log_end_offset(), Offset{0});
  EXPECT_EQ(request().topics.at(0).partitions.at(0).current_leader_epoch, 6);
}

TEST_F(ReplicaFetchersTest, AResponseThatArrivesBetweenAnElectionAndTheNextImageIsDropped) {
  follow();
  table->find("t", PartitionId{0})->apply(led_by(1, 6)).value();
  respond({records({batch(0, 5)}, 1)});
  EXPECT_EQ(log().log_end_offset(), Offset{0});
}

TEST_F(ReplicaFetchersTest, RetriesQuicklyWhileTheLeaderHasNotSeenItsMetadata) {
  follow(3);
  respond({error(ErrorCode::UNKNOWN_LEADER_EPOCH), error(ErrorCode::KAFKA_STORAGE_ERROR, 1)});
  EXPECT_EQ(named(), "-0 -1");
  EXPECT_LE(request().max_wait_ms, 6);
  pass(DurationMs{6});
  respond({});
  EXPECT_EQ(named(), "0@0/-1");
  EXPECT_FALSE(world.logger.contains("cannot replicate"));
}

TEST_F(ReplicaFetchersTest, ANewPartitionDoesNotWaitForALongPoll) {
  follow();
  respond({});
  set_partition(1, led_by(2, 0));
  publish();
  pass(DurationMs{10});
  ASSERT_EQ(network.outstanding[2].size(), 2U);
  const std::int32_t overtaken_epoch = request().session_epoch;
  send_response(protocol::FetchResponse{.error_code = ErrorCode::INVALID_FETCH_SESSION_EPOCH});
  EXPECT_EQ(named(), "1@0/-1");
  EXPECT_EQ(request().session_epoch, overtaken_epoch + 1);
  respond({});
  EXPECT_EQ(request().session_epoch, overtaken_epoch + 2);
}

TEST_F(ReplicaFetchersTest, AnOvertakenLongPollWithNewsOrWithoutAResponseReplacesTheSession) {
  follow();
  respond({});
  for (const int partition : {1, 2}) {
    set_partition(partition, led_by(2, 0));
    publish();
    pass(DurationMs{10});
    partition == 1 ? respond({records({batch(0, 5)}, 1)}) : fail_request();
    EXPECT_EQ(log().log_end_offset(), Offset{0});
    respond({});
    EXPECT_EQ(request().session_epoch, 0);
    pass(DurationMs{1'000});
    respond({});
  }
}

TEST_F(ReplicaFetchersTest, ASeriesOfNewPartitionsOvertakesOneLongPoll) {
  follow();
  respond({});
  set_partition(1, led_by(2, 0));
  publish();
  pass(DurationMs{10});
  send_response(protocol::FetchResponse{.session_id = kSessionId});
  respond({});
  for (int partition = 2; partition < 5; ++partition) {
    EXPECT_EQ(request().max_wait_ms, 10);
    set_partition(partition, led_by(2, 0));
    publish();
    pass(DurationMs{900});
    respond({});
    EXPECT_EQ(named(), std::to_string(partition) + "@0/-1");
  }
  pass(DurationMs{100});
  respond({});
  EXPECT_EQ(request().max_wait_ms, 500);
}

TEST_F(ReplicaFetchersTest, AClosedLogReplacesTheSessionOnlyWhenAnotherTakesItsPlace) {
  follow(2);
  const TopicPartition name{"t", PartitionId{0}};
  table->withdraw(name);
  respond({});
  EXPECT_EQ(named(), "-0");
  table->review(name, image);
  pass(DurationMs{1'000});
  respond({});
  EXPECT_EQ(request().session_epoch, 0);
}

TEST_F(ReplicaFetchersTest, ALeaderWithoutSessionsGetsLongPollsInFairOrder) {
  follow(2);
  send_response(
      protocol::FetchResponse{.responses = {{.topic_id = kTopicId, .partitions = {records({batch(0, 5)}, 1)}}}});
  EXPECT_EQ(named(), "1@0/-1 0@1/5");
  EXPECT_EQ(request().max_wait_ms, 500);
}

TEST_F(ReplicaFetchersTest, BacksOffIfTheLeaderRejectsEverySession) {
  follow();
  const protocol::FetchResponse rejection{.error_code = ErrorCode::FETCH_SESSION_ID_NOT_FOUND};
  respond({});
  send_response(rejection);
  respond({});
  send_response(rejection);
  EXPECT_FALSE(has_request());
}

TEST_F(ReplicaFetchersTest, AnUnreachableLeaderDelaysNoOtherAndIsFoundAtItsNewAddress) {
  set_partition(1, led_by(3, 5));
  follow();
  fail_request();
  pass(DurationMs{5});
  fail_request();
  EXPECT_TRUE(world.logger.contains("cannot fetch from broker 2 at localhost:2: connection refused"));
  EXPECT_EQ(status().state, FollowerState::retrying);
  respond({records({batch(0, 5)}, 1, 1)}, 3);
  EXPECT_EQ(log(1).log_end_offset(), Offset{1});
  image.brokers[NodeId{2}].endpoints[0].port = 9;
  publish();
  respond({}, 9);
  EXPECT_EQ(status().state, FollowerState::fetching);
}

TEST_F(ReplicaFetchersTest, SpreadsPartitionsOverTheFetchersOfALeader) {
  config.num_replica_fetchers = 2;
  follow(4);
  ASSERT_EQ(network.outstanding[2].size(), 2u);
  EXPECT_EQ(request().topics.at(0).partitions.size(), 2u);
}

TEST_F(ReplicaFetchersTest, ADynamicNumberOfFetchersAppliesAtOnce) {
  follow(4);
  const auto resize = [&](const char* count) {
    image.configs[{metadata::ResourceType::broker, ""}] = {{"num.replica.fetchers", count}};
    publish();
    network.executor.run_ready();
  };
  resize("2");
  ASSERT_EQ(network.outstanding[2].size(), 2U);
  EXPECT_EQ(network.outstanding[2].at(1).client_id, "broker-1-fetcher-1");
  EXPECT_EQ(fetchers->totals().partitions, 4);
  // The first fetcher still gets records for the partitions that it has given up.
  respond({records({batch(0, 5)}, 1, 0), records({batch(0, 5)}, 1, 1), records({batch(0, 5)}, 1, 2),
           records({batch(0, 5)}, 1, 3)});
  const auto moved = request().topics.at(0).partitions;
  ASSERT_EQ(moved.size(), 2U);
  for (const auto& one : moved) EXPECT_EQ(log(one.partition).log_end_offset(), Offset{0});

  resize("1");
  ASSERT_EQ(network.outstanding[2].size(), 1U);
  EXPECT_EQ(network.outstanding[2].at(0).client_id, "broker-1-fetcher-0");
  EXPECT_EQ(fetchers->totals().partitions, 4);
}

TEST_F(ReplicaFetchersTest, APartitionMovesOnlyAfterItsOldFetcherHasReleasedIt) {
  follow(4);
  image.configs[{metadata::ResourceType::broker, "1"}] = {{"num.replica.fetchers", "2"}};
  network.rejects_loops = true;  // shows each attempt to start the second fetcher
  fetchers->on_image(std::make_shared<const metadata::Image>(image));
  EXPECT_FALSE(world.logger.contains("cannot start fetching"));
  network.executor.run_ready();
  EXPECT_TRUE(world.logger.contains("cannot start fetching"));
}

TEST_F(ReplicaFetchersTest, ThrottlesOnlyReplicasThatLag) {
  image.configs[{metadata::ResourceType::broker, "1"}] = {{"follower.replication.throttled.rate", "10"}};
  image.configs[{metadata::ResourceType::topic, "t"}] = {{"follower.replication.throttled.replicas", "*"}};
  follow(2);
  respond({records({batch(0, 5)}, 50), records({batch(0, 5)}, 1, 1)});
  EXPECT_EQ(named(), "1@1/5 -0");
  EXPECT_EQ(status().state, FollowerState::throttled);
  pass(DurationMs{100});
  respond({});
  EXPECT_EQ(named(), "");
  image.configs.clear();
  publish();
  pass(DurationMs{100});
  respond({});
  EXPECT_EQ(named(), "0@1/5");
}

TEST_F(ReplicaFetchersTest, AControlledShutdownStopsPartitionsThatHaveLeftTheIsr) {
  follow(2);
  respond({});
  metadata::PartitionState state = led_by(2, 5);
  state.isr = {{2}, {3}};
  set_partition(0, state);
  publish();
  image.brokers[kUs].in_controlled_shutdown = true;
  publish();
  respond({});
  EXPECT_EQ(named(), "-0");
}

TEST_F(ReplicaFetchersTest, FlushesBeforeItAcknowledgesIfFlushMessagesRequiresThat) {
  follow();
  storage::LogConfig settings;
  settings.flush_messages = 1;
  log().update_config(settings);
  respond({records({batch(0, 5)}, 0)});
  EXPECT_EQ(log().recovery_point(), Offset{1});
}

TEST_F(ReplicaFetchersTest, PausesWhileTheDiskIsFull) {
  follow();
  disk.arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
  respond({records({batch(0, 5)}, 0)});
  EXPECT_EQ(status().state, FollowerState::failed);
  pass(config.replica_fetch_backoff_ms);
  respond({records({batch(0, 5)}, 0)});
  EXPECT_EQ(log().log_end_offset(), Offset{0});
  logs->check_space();
  pass(config.replica_fetch_backoff_ms);
  respond({records({batch(0, 5)}, 0)});
  EXPECT_EQ(named(), "0@1/5");
  EXPECT_FALSE(logs->directories()[0].offline);
}

TEST_F(ReplicaFetchersTest, AnyFailureInATruncationTakesTheDirectoryOfflineAndStopsItsIdlePartitions) {
  follow(2);
  respond({records({batch(0, 1), batch(1, 1)}, 0)});
  disk.before_each_call([&](io::FileCall call, const std::string& subject) {
    if (call == io::FileCall::open && subject.contains("recovery-point")) {
      disk.arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
    }
  });
  respond({diverging(1, 1)});
  disk.before_each_call({});
  EXPECT_TRUE(logs->directories()[0].offline);
  EXPECT_FALSE(has_request());
  EXPECT_EQ(fetchers->totals().failed_partitions, 2u);
}

TEST_F(ReplicaFetchersTest, ATopicThatWasRecreatedBetweenTwoImagesStartsEmpty) {
  follow();
  respond({records({batch(0, 5)}, 1)});
  const Uuid new_id{8, 8};
  set_partition(0, led_by(2, 5), new_id);
  publish();
  respond({records({batch(1, 5)}, 2)});
  EXPECT_EQ(log().topic_id(), new_id);
  EXPECT_EQ(request().topics.at(0).topic_id, new_id);
  EXPECT_EQ(named(), "0@0/-1 -0");
}

TEST_F(ReplicaFetchersTest, ARemovedReplicaIsDeletedAndStartsEmptyWhenItReturns) {
  follow();
  respond({records({batch(0, 5)}, 1)});
  metadata::PartitionState without_us = led_by(2, 6);
  without_us.replicas = without_us.isr = {{2}, {3}};
  set_partition(0, without_us);
  publish();
  EXPECT_FALSE(has_request());
  EXPECT_FALSE(world.fs->exists("/d/t-0").value());
  set_partition(0, led_by(2, 7));
  publish();
  EXPECT_EQ(named(), "0@0/-1");
}

TEST_F(ReplicaFetchersTest, AFetcherThatCannotStartIsRetriedWithoutANewImage) {
  network.rejects_loops = true;
  follow();
  pass(config.replica_fetch_backoff_ms);
  EXPECT_FALSE(has_request());
  EXPECT_TRUE(world.logger.contains("cannot start fetching from broker 2: too many open files"));
  network.rejects_loops = false;
  pass(config.replica_fetch_backoff_ms);
  EXPECT_TRUE(has_request());
}

}  // namespace
}  // namespace cordwood::broker::replica_fetchers_test
