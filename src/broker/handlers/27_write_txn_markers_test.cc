// Markers, and what happens to a partition while a transaction is open in it.
#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "broker/handlers/transactional_requests_testing.h"
#include "broker/maintenance.h"
#include "protocol/messages/alter_replica_log_dirs.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::broker::write_txn_markers_test {
namespace {

using namespace transactional_testing;
using protocol::ErrorCode;
using protocol::WriteTxnMarkersRequest;
using protocol::WriteTxnMarkersResponse;
using Values = std::vector<std::string>;

const TopicPartition kPartition{"t", PartitionId{0}};
const Identity kProducer{"tx", 7, 3};

Config two_directories() {
  Config config = TestBroker::test_config();
  config.log_dirs = {"/data", "/other"};
  return config;
}

class WriteTxnMarkers : public testing::Test {
 protected:
  // Creates the topic, with a plain record at offset 0 and the record of an open transaction at offset 1.
  void open_transaction(const std::map<std::string, std::string>& configs = {}) {
    broker_.create_topic("t", 1, configs);
    append({}, -1, "plain");
    append(kProducer, 0, "transactional");
  }
  void append(const Identity& producer, std::int32_t sequence, std::string_view value) {
    ByteVector batch = one_record_batch(producer, sequence, broker_.clock().now(), "key", value);
    ASSERT_EQ(partition().append(batch, storage::AppendOrigin::client).code, ErrorCode::NONE);
  }
  ErrorCode write(const WriteTxnMarkersRequest& request, std::int16_t version = 1) {
    return broker_.call<WriteTxnMarkersResponse>(request, version)
        ->markers.at(0)
        .topics.at(0)
        .partitions.at(0)
        .error_code;
  }
  ErrorCode write(End end) { return write(marker_request(kProducer, end, kPartition)); }
  Values committed_values() {
    std::vector<FetchedRecord> records;
    for (std::int64_t offset = log().log_start_offset().value; offset >= 0;) {
      const auto response =
          broker_.call<protocol::FetchResponse>(read_committed_request(kPartition, offset), kFetchByName);
      offset = read_fetched(response->responses.at(0).partitions.at(0), records);
    }
    Values values;
    for (const FetchedRecord& record : records) {
      if (!record.is_aborted) values.push_back(record.value);
    }
    return values;
  }
  std::int64_t latest_committed_offset() {
    protocol::ListOffsetsRequest request;
    request.replica_id = -1;
    request.isolation_level = 1;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().timestamp = -1;
    return broker_.call<protocol::ListOffsetsResponse>(request, 7)->topics.at(0).partitions.at(0).offset;
  }
  Partition& partition() { return *broker_->partitions().find(kPartition); }
  storage::PartitionLog& log() { return *partition().log(); }

  TestBroker broker_{two_directories()};
};

TEST_F(WriteTxnMarkers, ACommitWakesAWaitingReaderAndMovesTheLatestOffset) {
  open_transaction();
  protocol::FetchRequest fetch = read_committed_request(kPartition, 1);
  fetch.min_bytes = 1;
  fetch.max_wait_ms = 60'000;
  auto waiting = broker_.send<protocol::FetchResponse>(fetch, kFetchByName, broker_.connect());
  EXPECT_FALSE(waiting.done());
  EXPECT_EQ(latest_committed_offset(), 1);
  EXPECT_EQ(write(End::commit), ErrorCode::NONE);
  EXPECT_EQ(waiting.get()->responses.at(0).partitions.at(0).last_stable_offset, 3);
  EXPECT_EQ(latest_committed_offset(), 3);
  EXPECT_EQ(committed_values(), (Values{"plain", "transactional"}));
}

TEST_F(WriteTxnMarkers, OldProducersAndCoordinatorsAreFenced) {
  open_transaction();
  EXPECT_EQ(write(marker_request({"tx", 7, 2}, End::abort, kPartition)), ErrorCode::INVALID_PRODUCER_EPOCH);
  WriteTxnMarkersRequest bumping = marker_request(kProducer, End::abort, kPartition, 5);
  bumping.markers[0].transaction_version = 2;
  EXPECT_EQ(write(bumping, 2), ErrorCode::INVALID_PRODUCER_EPOCH);
  ++bumping.markers[0].producer_epoch;
  EXPECT_EQ(write(bumping, 2), ErrorCode::NONE);
  EXPECT_EQ(write(bumping, 2), ErrorCode::NONE) << "a retry";
  --bumping.markers[0].coordinator_epoch;
  EXPECT_EQ(write(bumping, 2), ErrorCode::TRANSACTION_COORDINATOR_FENCED);
  EXPECT_EQ(committed_values(), Values{"plain"});
}

TEST_F(WriteTxnMarkers, OddRequestsGetOneResultPerPartition) {
  open_transaction();
  EXPECT_TRUE(broker_.call<WriteTxnMarkersResponse>(WriteTxnMarkersRequest(), 1)->markers.empty());
  EXPECT_EQ(write(marker_request({"tx", -1, 0}, End::abort, kPartition)), ErrorCode::UNKNOWN_SERVER_ERROR);
  WriteTxnMarkersRequest request = marker_request({"other", 99, 0}, End::abort, kPartition);
  request.markers[0].topics[0].partition_indexes = {0, 1, 0};
  const auto response = broker_.call<WriteTxnMarkersResponse>(request, 1);
  const auto& results = response->markers.at(0).topics.at(0).partitions;
  ASSERT_EQ(results.size(), 2u);
  EXPECT_EQ(results[0].error_code, ErrorCode::NONE);
  EXPECT_EQ(results[1].error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(log().log_end_offset(), Offset{3});
}

TEST_F(WriteTxnMarkers, TheResponseAndTheReadersWaitForTheFlushAndTheLoopDoesNot) {
  broker_.use_io_threads();
  open_transaction({{"flush.messages", "1"}});
  broker_.gate().stall("t-0");
  auto waiting =
      broker_.send<WriteTxnMarkersResponse>(marker_request(kProducer, End::commit, kPartition), 1, broker_.connect());
  broker_.gate().wait_for_visitor();
  EXPECT_FALSE(waiting.done());
  EXPECT_EQ(log().last_stable_offset(), Offset{1});
  broker_.gate().resume();
  EXPECT_EQ(waiting.get()->markers.at(0).topics.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  broker_.crash();
  EXPECT_EQ(committed_values(), (Values{"plain", "transactional"}));
}

TEST_F(WriteTxnMarkers, AnAbortOnAStalledDiskDoesNotBlockTheLoop) {
  broker_.use_io_threads();
  open_transaction();
  broker_.gate().stall("t-0");
  auto waiting = broker_.send<WriteTxnMarkersResponse>(marker_request(kProducer, End::abort, kPartition), 1);
  broker_.gate().wait_for_visitor();
  EXPECT_FALSE(waiting.done());
  broker_.gate().resume();
  EXPECT_EQ(waiting.get()->markers.at(0).topics.at(0).partitions.at(0).error_code, ErrorCode::NONE);
}

TEST_F(WriteTxnMarkers, TheResponseWaitsForTheHighWatermark) {
  open_transaction();
  metadata::PartitionState state = *broker_->image()->partition(kPartition);
  metadata::PartitionState with_follower = state;
  with_follower.isr = with_follower.replicas = {NodeId{1}, NodeId{2}};
  partition().apply(with_follower).value();
  auto waiting = broker_.send<WriteTxnMarkersResponse>(marker_request(kProducer, End::commit, kPartition), 1);
  EXPECT_FALSE(waiting.done());
  EXPECT_EQ(log().last_stable_offset(), Offset{1});
  partition().apply(state).value();
  EXPECT_EQ(waiting.get()->markers.at(0).topics.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(log().last_stable_offset(), Offset{3});
}

TEST_F(WriteTxnMarkers, AMarkerFitsOnADiskThatIsTooFullForRecords) {
  open_transaction();
  log().set_short_of_space(true);
  ByteVector batch = one_record_batch(kProducer, 1, broker_.clock().now(), "key", "more");
  EXPECT_EQ(partition().append(batch, storage::AppendOrigin::client).code, ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(write(End::abort), ErrorCode::NONE);
  EXPECT_EQ(latest_committed_offset(), 3);
}

TEST_F(WriteTxnMarkers, AMarkerThatFindsNoSpaceCanBeSentAgain) {
  open_transaction();
  broker_.faults().arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = 28});
  EXPECT_EQ(write(End::abort), ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(latest_committed_offset(), 1);
  EXPECT_EQ(write(End::abort), ErrorCode::NONE);
  EXPECT_EQ(committed_values(), Values{"plain"});
}

TEST_F(WriteTxnMarkers, ATransactionWhoseStartWasDeletedStillAborts) {
  open_transaction();
  append(kProducer, 1, "later");
  protocol::DeleteRecordsRequest request;
  request.topics.push_back({"t", {{0, 2}}});
  broker_.call<protocol::DeleteRecordsResponse>(request, 2);
  broker_.restart();
  EXPECT_EQ(latest_committed_offset(), 2);
  EXPECT_EQ(write(End::abort), ErrorCode::NONE);
  EXPECT_EQ(latest_committed_offset(), 4);
  EXPECT_EQ(committed_values(), Values{});
}

TEST_F(WriteTxnMarkers, RetentionAndProducerExpiryDoNotForgetAnOpenTransaction) {
  open_transaction({{"retention.ms", "1000"}});
  Maintenance(*broker_).roll(kPartition).value();
  broker_.advance({172'800'000});
  log().expire_producers();
  append(kProducer, 1, "later");
  EXPECT_EQ(Maintenance(*broker_).apply_retention(kPartition).value().log_start_offset, Offset{2});
  log().flush().value();
  broker_.crash();
  EXPECT_EQ(latest_committed_offset(), 2);
  EXPECT_EQ(write(End::abort), ErrorCode::NONE);
  EXPECT_EQ(committed_values(), Values{});
}

TEST_F(WriteTxnMarkers, CompactionDoesNotReplaceARecordWithOneOfAnOpenTransaction) {
  open_transaction({{"cleanup.policy", "compact"}});
  for (int pass = 0; pass < 2; ++pass) {
    Maintenance(*broker_).roll(kPartition).value();
    Maintenance(*broker_).compact(kPartition).value();
    EXPECT_EQ(committed_values(), Values{"plain"});
    EXPECT_EQ(write(End::abort), ErrorCode::NONE);
  }
}

TEST_F(WriteTxnMarkers, ATransactionMovesToAnotherDirectoryWithItsLog) {
  open_transaction();
  EXPECT_EQ(write(End::abort), ErrorCode::NONE);
  append(kProducer, 1, "open during the move");
  const std::string target = log().directory().starts_with("/data") ? "/other" : "/data";
  protocol::AlterReplicaLogDirsRequest request;
  request.dirs.push_back({target, {{"t", {0}}}});
  broker_.call<protocol::AlterReplicaLogDirsResponse>(request, 2);
  while (!broker_.files().exists(target + "/t-0").value()) latest_committed_offset();
  EXPECT_EQ(latest_committed_offset(), 3);
  EXPECT_EQ(write(End::abort), ErrorCode::NONE);
  EXPECT_EQ(committed_values(), Values{"plain"});
  broker_.restart();
  EXPECT_EQ(committed_values(), Values{"plain"});
}

}  // namespace
}  // namespace cordwood::broker::write_txn_markers_test
