#include "broker/controller_node/controller_node.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <optional>
#include <variant>

#include "broker/metadata/features.h"
#include "broker/metadata/first_use.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/role/client_identity.h"
#include "io/faulty_file_system.h"
#include "io/memory_file_system.h"
#include "protocol/header.h"
#include "protocol/messages/allocate_producer_ids.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/broker_heartbeat.h"
#include "protocol/messages/broker_registration.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/envelope.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/fetch_snapshot.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker::controller_node_test {
namespace {

using protocol::ErrorCode;
using protocol::FetchResponse;

class BytesFrame final : public protocol::Frame {
 public:
  explicit BytesFrame(ByteVector bytes) : bytes_(std::move(bytes)) {}
  MutableBytesView bytes() override { return bytes_; }

 private:
  ByteVector bytes_;
};

struct Outcome final : protocol::ResponseChannel {
  void send(std::uint64_t /*sequence*/, protocol::Payload payload) override {
    ByteVector& all = bytes.emplace();
    for (const auto& piece : payload.pieces) {
      if (const auto* memory = std::get_if<ByteVector>(&piece)) {
        all.insert(all.end(), memory->begin(), memory->end());
        continue;
      }
      const auto& range = std::get<FileRange>(piece);
      const auto size = static_cast<std::size_t>(range.size.value);
      all.resize(all.size() + size);
      EXPECT_EQ(range.source->read_at(range.position, MutableBytesView(all).last(size)).value(), size);
    }
  }
  void send_nothing(std::uint64_t /*sequence*/) override { ADD_FAILURE() << "every request has a response"; }
  void close(std::uint64_t /*sequence*/, std::string /*why*/) override { is_closed = true; }

  std::optional<ByteVector> bytes;
  bool is_closed = false;
};

template <class Request>
ByteVector frame_of(const Request& request, std::int16_t version = Request::kMaxVersion) {
  protocol::Encoder encoder(Request::form(version));
  protocol::encode_request_header({.api_key = Request::kApiKey, .version = version, .correlation_id = 7}, encoder);
  encode(request, encoder, version);
  return encoder.take_bytes();
}

template <class Response>
Response parse(BytesView bytes, std::int16_t version = Response::kMaxVersion) {
  const bool has_tags = protocol::response_header_form(Response::kApiKey, version) == protocol::Form::flexible;
  protocol::Decoder decoder(bytes.subspan(has_tags ? 5 : 4), Response::form(version));
  Response response;
  decode(response, decoder, version);
  EXPECT_TRUE(decoder.ok());
  return response;
}

protocol::CreateTopicsRequest topic_request(const std::string& name) {
  return {.topics = {{.name = name, .num_partitions = 1, .replication_factor = 1}}};
}

class ControllerNodeTest : public testing::Test {
 protected:
  ControllerNodeTest() {
    config.node_id = NodeId{100};
    config.log_dirs = {"/controller"};
    config.cluster_id = "test-cluster";
  }

  Result<void> open(BrokerLocation brokers = BrokerLocation::other_processes) {
    node = TRY(ControllerNode::open({faults.get(), &clock, &random, &logger}, executor, config, brokers));
    executor.run_ready();
    return {};
  }
  void cut_power(std::uint64_t seed = 1) {
    std::unique_ptr<io::MemFileSystem> survivor = disk->crash_clone(seed);
    node.reset();
    faults = std::make_unique<io::FaultyFileSystem>(*survivor);
    disk = std::move(survivor);
  }
  void advance(DurationMs by) {
    clock.advance(by);
    executor.run_ready();
  }

  std::shared_ptr<Outcome> hand_in(ByteVector frame) {
    auto outcome = outcomes.emplace_back(std::make_shared<Outcome>());
    node->handle({std::make_unique<BytesFrame>(std::move(frame)), peer, protocol::Responder(outcome, 0), {}});
    return outcome;
  }
  std::shared_ptr<Outcome> send(ByteVector frame) {
    auto outcome = hand_in(std::move(frame));
    executor.run_ready();
    return outcome;
  }
  template <class Response, class Request>
  Response call(const Request& request) {
    return parse<Response>(send(frame_of(request))->bytes.value());
  }

  protocol::BrokerRegistrationResponse register_broker() {
    protocol::BrokerRegistrationRequest request{
        .broker_id = 1, .cluster_id = "test-cluster", .incarnation_id = Uuid::random(random), .log_dirs = {{1, 1}}};
    for (const auto& feature : metadata::supported_features()) {
      request.features.push_back({std::string(feature.name), feature.min, feature.max});
    }
    return call<protocol::BrokerRegistrationResponse>(request);
  }
  // Registers and unfences broker 1, and returns its epoch.
  std::int64_t join() {
    const std::int64_t epoch = register_broker().broker_epoch;
    EXPECT_FALSE(call<protocol::BrokerHeartbeatResponse>(protocol::BrokerHeartbeatRequest{1, epoch, epoch}).is_fenced);
    return epoch;
  }
  bool is_fenced() const { return node->image()->brokers.at(NodeId{1}).fenced; }
  ErrorCode create(const std::string& name) {
    return call<protocol::CreateTopicsResponse>(topic_request(name)).topics.at(0).error_code;
  }

  protocol::FetchRequest fetch_request(std::int64_t offset, std::int32_t last_epoch, std::int32_t wait_ms = 0) const {
    return {.replica_state = {1, -1},
            .max_wait_ms = wait_ms,
            .topics = {{.topic_id = kMetadataTopicId,
                        .partitions = {{.current_leader_epoch = node->image()->epoch,
                                        .fetch_offset = offset,
                                        .last_fetched_epoch = last_epoch}}}}};
  }
  FetchResponse::Partition fetch(const protocol::FetchRequest& request) {
    return call<FetchResponse>(request).responses.at(0).partitions.at(0);
  }
  std::int64_t end() const { return node->image()->next_offset.value; }

  ManualClock clock;
  SeededRandom random{1};
  MemoryLogger logger;
  std::unique_ptr<io::MemFileSystem> disk = std::make_unique<io::MemFileSystem>();
  std::unique_ptr<io::FaultyFileSystem> faults = std::make_unique<io::FaultyFileSystem>(*disk);
  ManualExecutor executor{clock};
  Config config;
  std::shared_ptr<protocol::Peer> peer = std::make_shared<protocol::Peer>();
  std::vector<std::shared_ptr<Outcome>> outcomes;  // the records of responses point into them
  std::unique_ptr<ControllerNode> node;
};

TEST_F(ControllerNodeTest, FormatsAnEmptyDirectoryAndRejectsThatOfAnotherNode) {
  ASSERT_TRUE(open());
  EXPECT_TRUE(metadata::is_elr_enabled(*node->image()));
  EXPECT_EQ(open().error().code, Errc::locked);
  ASSERT_TRUE(node->shut_down());
  config.cluster_id = "other";
  EXPECT_EQ(open().error().code, Errc::invalid);
  config.cluster_id.reset();
  config.node_id = NodeId{101};
  EXPECT_EQ(open().error().code, Errc::invalid);
  config.node_id = NodeId{100};
  ASSERT_TRUE(open());
  EXPECT_EQ(node->cluster_id(), "test-cluster");
  EXPECT_EQ(node->image()->epoch, 2);
}

TEST_F(ControllerNodeTest, WhateverWasAcknowledgedSurvivesAFailureAtAnyWrite) {
  config.metadata_log_max_record_bytes_between_snapshots = {400};
  for (std::int64_t fail_at = 1;; ++fail_at) {
    SCOPED_TRACE(fail_at);
    config.log_dirs = {fmt::format("/controller{}", fail_at)};
    ASSERT_TRUE(open());
    join();
    faults->arm({.fail_at = fail_at, .repeat = io::Fault::Repeat::from_then_on});
    std::vector<std::string> acknowledged;
    for (const char* name : {"a", "b", "c", "d"}) {
      const auto outcome = send(frame_of(topic_request(name)));
      if (!outcome->bytes) continue;
      ASSERT_EQ(parse<protocol::CreateTopicsResponse>(*outcome->bytes).topics.at(0).error_code, ErrorCode::NONE);
      acknowledged.emplace_back(name);
    }
    EXPECT_EQ(node->image()->topics.size(), acknowledged.size());
    const bool has_failed = faults->has_failed();
    cut_power(static_cast<std::uint64_t>(fail_at));
    const Result<void> opened = open();
    ASSERT_TRUE(opened) << opened.error().message();
    for (const std::string& name : acknowledged) EXPECT_TRUE(node->image()->topic(name)) << name;
    if (!has_failed) break;
  }
}

TEST_F(ControllerNodeTest, NobodySeesRecordsBeforeTheirSharedFlush) {
  ASSERT_TRUE(open());
  join();
  const auto first = hand_in(frame_of(topic_request("a")));
  const auto duplicate = hand_in(frame_of(topic_request("a")));
  const auto second = hand_in(frame_of(topic_request("b")));
  const auto fetched = hand_in(frame_of(fetch_request(end(), 1, 500)));
  int syncs = 0;
  faults->before_each_call([&](io::FileCall kind, const std::string& subject) {
    if (kind != io::FileCall::sync || !subject.contains(".log")) return;
    ++syncs;
    EXPECT_FALSE(first->bytes || duplicate->bytes || second->bytes || fetched->bytes);
    EXPECT_TRUE(node->image()->topics.empty());
  });
  executor.run_ready();
  faults->before_each_call({});
  EXPECT_EQ(syncs, 1);
  EXPECT_EQ(parse<protocol::CreateTopicsResponse>(duplicate->bytes.value()).topics.at(0).error_code,
            ErrorCode::TOPIC_ALREADY_EXISTS);
  const auto result = parse<FetchResponse>(fetched->bytes.value()).responses.at(0).partitions.at(0);
  EXPECT_GT(result.records->size(), 0);
  EXPECT_EQ(result.high_watermark, end());
}

TEST_F(ControllerNodeTest, AFullDiskRejectsChangesUntilThereIsSpace) {
  ASSERT_TRUE(open());
  join();
  faults->arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
  EXPECT_EQ(create("a"), ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(create("a"), ErrorCode::NONE);
}

TEST_F(ControllerNodeTest, TheFirstUseOfAFeatureCanBeRepeatedAfterAFullDisk) {
  ASSERT_TRUE(open());
  join();
  protocol::UpdateFeaturesRequest request;
  request.feature_updates.push_back(
      {.feature = "share.version", .max_version_level = 1, .upgrade_type = metadata::kUpgradeAtFirstUse});
  faults->arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
  EXPECT_EQ(call<protocol::UpdateFeaturesResponse>(request).error_code, ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(call<protocol::UpdateFeaturesResponse>(request).error_code, ErrorCode::NONE);
}

TEST_F(ControllerNodeTest, AFetchWaitsOnlyIfThereIsNoNews) {
  ASSERT_TRUE(open());
  protocol::FetchRequest request = fetch_request(end(), 1, 500);
  const auto waiting = send(frame_of(request));
  advance({499});
  EXPECT_FALSE(waiting->bytes);
  advance({1});
  EXPECT_TRUE(waiting->bytes);

  const auto dropped = send(frame_of(request));
  node->disconnected(*peer);
  executor.run_ready();
  EXPECT_TRUE(dropped->is_closed);

  const auto at_shutdown = send(frame_of(request));
  request.topics[0].partitions[0].high_watermark = end() - 1;
  EXPECT_EQ(fetch(request).high_watermark, end());
  const auto quorum =
      call<protocol::DescribeQuorumResponse>(protocol::DescribeQuorumRequest{{{std::string(kClusterMetadata), {{0}}}}});
  EXPECT_EQ(quorum.topics.at(0).partitions.at(0).observers.at(0).log_end_offset, end());
  ASSERT_TRUE(node->shut_down());
  EXPECT_TRUE(at_shutdown->bytes);
  EXPECT_TRUE(send(frame_of(request))->is_closed);
}

TEST_F(ControllerNodeTest, AFetchIsCheckedAgainstTheEpochsOfTheLog) {
  ASSERT_TRUE(open());
  const std::int64_t first_end = end();
  cut_power();
  ASSERT_TRUE(open());
  EXPECT_EQ(fetch(fetch_request(first_end + 1, 1)).diverging_epoch, (FetchResponse::DivergingEpoch{1, first_end}));
  EXPECT_EQ(fetch(fetch_request(end() + 5, 2)).diverging_epoch, (FetchResponse::DivergingEpoch{2, end()}));
  EXPECT_GT(fetch(fetch_request(first_end, 1)).records->size(), 0);
  EXPECT_EQ(fetch(fetch_request(0, -1)).error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(fetch(fetch_request(-1, 0)).error_code, ErrorCode::INVALID_REQUEST);

  protocol::FetchRequest request = fetch_request(0, 0);
  request.topics[0].partitions[0].current_leader_epoch = 0;
  EXPECT_EQ(fetch(request).error_code, ErrorCode::FENCED_LEADER_EPOCH);
  EXPECT_EQ(fetch(request).current_leader, (FetchResponse::CurrentLeader{100, 2}));
  request.topics[0].partitions[0].current_leader_epoch = 3;
  EXPECT_EQ(fetch(request).error_code, ErrorCode::UNKNOWN_LEADER_EPOCH);
  request.topics.clear();
  EXPECT_EQ(call<FetchResponse>(request).error_code, ErrorCode::INVALID_REQUEST);
  request.cluster_id = "other";
  EXPECT_EQ(call<FetchResponse>(request).error_code, ErrorCode::INCONSISTENT_CLUSTER_ID);
}

TEST_F(ControllerNodeTest, AnObserverBeforeTheLogStartLoadsASnapshot) {
  config.metadata_log_max_record_bytes_between_snapshots = {1 * KiB};
  config.metadata_log_segment_bytes = {1 * KiB};
  config.metadata_max_retention_bytes = {1};
  ASSERT_TRUE(open());
  join();
  for (int i = 0; i < 30; ++i) ASSERT_EQ(create(fmt::format("t{}", i)), ErrorCode::NONE);
  const FetchResponse::SnapshotId id = fetch(fetch_request(0, 0)).snapshot_id;
  ASSERT_GT(id.end_offset, 0);
  EXPECT_EQ(fetch(fetch_request(3, 1)).snapshot_id, id);

  protocol::FetchSnapshotRequest request{
      .max_bytes = 100, .topics = {{std::string(kClusterMetadata), {{0, 1, {id.end_offset, id.epoch}}}}}};
  auto& wanted = request.topics[0].partitions[0];
  const auto next_piece = [&] { return call<protocol::FetchSnapshotResponse>(request).topics.at(0).partitions.at(0); };
  ByteVector bytes;
  for (auto piece = next_piece(); piece.error_code == ErrorCode::NONE; piece = next_piece()) {
    bytes.insert(bytes.end(), piece.unaligned_records.bytes.begin(), piece.unaligned_records.bytes.end());
    wanted.position = std::ssize(bytes);
  }
  EXPECT_EQ(next_piece().error_code, ErrorCode::POSITION_OUT_OF_RANGE);
  const std::string name = metadata::snapshot_file_name({Offset{id.end_offset}, id.epoch});
  EXPECT_EQ(bytes, io::read_file(*disk, "/controller/__cluster_metadata-0/" + name).value());
  --wanted.snapshot_id.end_offset;
  EXPECT_EQ(next_piece().error_code, ErrorCode::SNAPSHOT_NOT_FOUND);

  create("after");
  const FetchResponse::Partition rest = fetch(fetch_request(id.end_offset, id.epoch));
  EXPECT_TRUE(rest.records->size() > 0 || rest.snapshot_id.end_offset > id.end_offset);
}

TEST_F(ControllerNodeTest, SessionsExpireOnTimeOrWhenTheOwnerSaysSo) {
  ASSERT_TRUE(open());
  advance({4'000});
  join();
  advance({8'999});
  EXPECT_FALSE(is_fenced());
  advance({1});
  EXPECT_TRUE(is_fenced());

  join();
  EXPECT_EQ(register_broker().error_code, ErrorCode::DUPLICATE_BROKER_REGISTRATION);
  int calls = 0;
  node->expire_session(NodeId{1}, [&] { calls += is_fenced() ? 1 : 100; });
  EXPECT_EQ(register_broker().error_code, ErrorCode::NONE);
  node->expire_session(NodeId{7}, [&] { ++calls; });
  ASSERT_TRUE(node->shut_down());
  node->expire_session(NodeId{1}, [&] { ++calls; });
  executor.run_ready();
  EXPECT_EQ(calls, 3);
}

TEST_F(ControllerNodeTest, ARestartKeepsSessionsOnlyForBrokersInOtherProcesses) {
  ASSERT_TRUE(open());
  const protocol::AllocateProducerIdsRequest request{1, join()};
  EXPECT_EQ(call<protocol::AllocateProducerIdsResponse>(request).producer_id_start, 0);
  cut_power();
  ASSERT_TRUE(open());
  EXPECT_FALSE(is_fenced());
  EXPECT_EQ(register_broker().error_code, ErrorCode::DUPLICATE_BROKER_REGISTRATION);
  EXPECT_EQ(call<protocol::AllocateProducerIdsResponse>(request).producer_id_start, 1000);
  cut_power();
  ASSERT_TRUE(open(BrokerLocation::same_process));
  EXPECT_TRUE(is_fenced());
  EXPECT_EQ(register_broker().error_code, ErrorCode::NONE);
  EXPECT_EQ(call<protocol::AllocateProducerIdsResponse>(request).error_code, ErrorCode::STALE_BROKER_EPOCH);
}

TEST_F(ControllerNodeTest, AnEnvelopeCarriesOnlyWellFormedAdminRequests) {
  ASSERT_TRUE(open());
  join();
  const auto forward = [&](ByteVector frame) {
    return call<protocol::EnvelopeResponse>(
        protocol::EnvelopeRequest{std::move(frame), encode_forwarded_principal({}), ByteVector(4)});
  };
  const protocol::EnvelopeResponse response = forward(frame_of(topic_request("a"), 3));
  EXPECT_EQ(parse<protocol::CreateTopicsResponse>(response.response_data.value(), 3).topics.at(0).name, "a");
  EXPECT_TRUE(node->image()->topic("a"));

  ByteVector cut = frame_of(topic_request("b"));
  cut.resize(cut.size() - 4);
  EXPECT_EQ(forward(cut).error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(forward({}).error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(forward(frame_of(protocol::BrokerHeartbeatRequest{})).error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(forward(frame_of(protocol::EnvelopeRequest{})).error_code, ErrorCode::INVALID_REQUEST);
  ByteVector too_new = frame_of(topic_request("b"));
  too_new[3] = std::byte{99};
  EXPECT_EQ(forward(too_new).error_code, ErrorCode::UNSUPPORTED_VERSION);
}

TEST_F(ControllerNodeTest, CorruptedRequestsGetAResponseOrAClosedConnection) {
  ASSERT_TRUE(open());
  const std::int64_t epoch = join();
  ByteVector too_new = frame_of(protocol::ApiVersionsRequest{});
  too_new[3] = std::byte{99};
  EXPECT_EQ(parse<protocol::ApiVersionsResponse>(send(too_new)->bytes.value(), 0).error_code,
            ErrorCode::UNSUPPORTED_VERSION);
  const std::vector<ByteVector> frames = {
      frame_of(fetch_request(1, 1)), frame_of(protocol::BrokerHeartbeatRequest{1, epoch, epoch}),
      frame_of(protocol::EnvelopeRequest{frame_of(protocol::DescribeQuorumRequest{}), encode_forwarded_principal({}),
                                         ByteVector(4)})};
  for (const ByteVector& frame : frames) {
    for (std::size_t i = 0; i < frame.size(); ++i) {
      EXPECT_TRUE(send(ByteVector(frame.begin(), frame.begin() + static_cast<std::ptrdiff_t>(i)))->is_closed) << i;
      ByteVector corrupted = frame;
      corrupted[i] ^= std::byte{0xff};
      const auto outcome = send(corrupted);
      EXPECT_NE(outcome->is_closed, outcome->bytes.has_value()) << i;
    }
  }
}

}  // namespace
}  // namespace cordwood::broker::controller_node_test
