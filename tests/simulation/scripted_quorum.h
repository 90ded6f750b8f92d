// A controller quorum that a test controls: who leads, what is committed, and which node is frozen.
//
// It serves ApiVersions, Fetch, FetchSnapshot, DescribeQuorum and BrokerHeartbeat as Kafka's controllers do, and is
// also the loop on which the broker's side runs. Nothing happens outside of run_ready(). Node N listens on
// "controller":N.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/executor.h"
#include "broker/metadata/log/metadata_batch.h"
#include "broker/metadata/log/snapshot.h"
#include "protocol/client_connection.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/broker_heartbeat.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/fetch_snapshot.h"

namespace cordwood::broker::metadata {

class ScriptedQuorum final : public protocol::ClientLoop {
 public:
  enum class Health : std::uint8_t { up, down, frozen, other_cluster };

  explicit ScriptedQuorum(ManualClock& clock) : clock_(clock), executor_(std::make_unique<ManualExecutor>(clock)) {}

  std::map<std::uint16_t, Health> nodes{{1, Health::up}, {2, Health::up}, {3, Health::up}};
  // Ports whose new connections lead to another node, as a load balancer's or a shared name's do.
  std::map<std::uint16_t, std::uint16_t> routes;
  std::uint16_t leader = 1;
  std::int32_t epoch = 1;
  std::vector<ByteVector> batches;
  Offset high_watermark{0};
  std::optional<SnapshotId> snapshot_id;  // fetches below its end get the snapshot
  ByteVector snapshot;
  std::int16_t max_heartbeat_version = protocol::BrokerHeartbeatRequest::kMaxVersion;
  std::function<void(ByteVector&)> damage;  // gets the records of each response
  bool denies_describe = false;
  std::map<std::int32_t, Offset> acknowledged;  // the latest fetch offset of each replica id

  Offset end() const { return batches.empty() ? Offset{0} : record::BatchView(batches.back()).header().next_offset(); }
  void append(const std::vector<RecordBody>& bodies) {
    std::vector<MetadataRecord> records;
    for (const RecordBody& body : bodies) records.push_back({body, 0});
    batches.push_back(encode_batch(std::span<const MetadataRecord>(records), {end(), epoch, clock_.now()}));
  }
  void commit(const std::vector<RecordBody>& bodies) {
    append(bodies);
    high_watermark = end();
  }
  // The new leader has only the committed records.
  void elect(std::uint16_t node) {
    while (end() > high_watermark) batches.pop_back();
    leader = node;
    ++epoch;
    commit({NoOpRecord()});
  }
  // As in Kafka, the new voter counts as soon as the record is in the leader's log.
  void add_voter(std::uint16_t node) {
    nodes[node] = Health::down;
    std::vector<Voter> voters;
    for (const auto& [id, health] : nodes) voters.push_back({.id = NodeId{id}});
    const std::vector<ControlRecord> records{to_record(voters)};
    batches.push_back(encode_batch(std::span(records), {end(), epoch, clock_.now()}));
  }
  std::size_t run_ready() { return executor_->run_ready(); }

  void post(std::function<void()> function) override { executor_->post(std::move(function)); }
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override {
    return executor_->schedule(deadline, std::move(function));
  }
  void cancel(TimerId id) override { executor_->cancel(id); }
  // Drops what is posted or scheduled. The loop can then serve the next process of the broker.
  void stop() override { executor_ = std::make_unique<ManualExecutor>(clock_); }
  std::unique_ptr<protocol::ClientConnection> connect(protocol::NodeAddress address,
                                                      std::string /*client_id*/) override {
    return std::make_unique<Connection>(*this, routes.contains(address.port) ? routes.at(address.port) : address.port);
  }

 private:
  using ErrorCode = protocol::ErrorCode;
  static constexpr DurationMs kRoundTrip{10};

  struct OwnedFrame final : protocol::Frame {
    ByteVector content;
    MutableBytesView bytes() override { return content; }
  };

  // It carries one request at a time.
  class Connection final : public protocol::ClientConnection {
   public:
    Connection(ScriptedQuorum& quorum, std::uint16_t node) : quorum_(quorum), node_(node) {}
    ~Connection() override { quorum_.cancel(timer_); }

    void send(std::int16_t api_key, std::int16_t version, protocol::Payload body, DurationMs timeout,
              Done done) override {
      const Health health = quorum_.nodes.at(node_);
      const MonotonicNs due = quorum_.clock_.monotonic() + to_ns(health == Health::frozen ? timeout : kRoundTrip);
      const ByteVector request = body.pieces.empty() ? ByteVector() : std::get<ByteVector>(body.pieces.front());
      timer_ = quorum_.schedule(due, [=, this] {
        if (health == Health::frozen) return done(Error{Errc::io, "no response"});
        if (health == Health::down) return done(Error{Errc::io, "connection refused"});
        const auto frame = std::make_shared<OwnedFrame>();
        frame->content = quorum_.respond(node_, api_key, version, request);
        done(protocol::ResponseBody{frame, frame->content});
      });
    }

   private:
    ScriptedQuorum& quorum_;
    std::uint16_t node_;
    TimerId timer_ = 0;
  };

  template <class Request>
  ByteVector serve(std::uint16_t node, std::int16_t version, BytesView body) {
    Request request;
    protocol::Decoder decoder(body, Request::form(version));
    decode(request, decoder, version);
    CHECK(decoder.ok());
    protocol::Encoder encoder(Request::form(version));
    encode(handle(node, request), encoder, version);
    return encoder.take_bytes();
  }

  ByteVector respond(std::uint16_t node, std::int16_t api_key, std::int16_t version, BytesView body) {
    if (api_key == protocol::FetchRequest::kApiKey) return serve<protocol::FetchRequest>(node, version, body);
    if (api_key == protocol::FetchSnapshotRequest::kApiKey)
      return serve<protocol::FetchSnapshotRequest>(node, version, body);
    if (api_key == protocol::ApiVersionsRequest::kApiKey)
      return serve<protocol::ApiVersionsRequest>(node, version, body);
    if (api_key == protocol::DescribeQuorumRequest::kApiKey)
      return serve<protocol::DescribeQuorumRequest>(node, version, body);
    return serve<protocol::BrokerHeartbeatRequest>(node, version, body);
  }

  protocol::ApiVersionsResponse handle(std::uint16_t /*node*/, const protocol::ApiVersionsRequest& /*request*/) const {
    protocol::ApiVersionsResponse response;
    response.api_keys = {{protocol::FetchRequest::kApiKey, 4, 18},
                         {protocol::FetchSnapshotRequest::kApiKey, 0, 1},
                         {protocol::DescribeQuorumRequest::kApiKey, 0, 2},
                         {protocol::BrokerHeartbeatRequest::kApiKey, 0, max_heartbeat_version}};
    return response;
  }

  protocol::BrokerHeartbeatResponse handle(std::uint16_t node,
                                           const protocol::BrokerHeartbeatRequest& /*request*/) const {
    return {.error_code = node == leader ? ErrorCode::NONE : ErrorCode::NOT_CONTROLLER};
  }

  protocol::DescribeQuorumResponse handle(std::uint16_t node,
                                          const protocol::DescribeQuorumRequest& /*request*/) const {
    if (denies_describe) return {.error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED};
    protocol::DescribeQuorumResponse response;
    auto& partition = response.topics.emplace_back().partitions.emplace_back();
    partition.error_code = check_leader(node, epoch);
    partition.leader_id = leader;
    partition.leader_epoch = epoch;
    for (const auto& [id, health] : nodes) partition.current_voters.emplace_back().replica_id = id;
    return response;
  }

  ErrorCode check_leader(std::uint16_t node, std::int32_t their_epoch) const {
    if (their_epoch < epoch) return ErrorCode::FENCED_LEADER_EPOCH;
    if (their_epoch > epoch) return ErrorCode::UNKNOWN_LEADER_EPOCH;
    return node == leader ? ErrorCode::NONE : ErrorCode::NOT_LEADER_OR_FOLLOWER;
  }

  protocol::FetchResponse handle(std::uint16_t node, const protocol::FetchRequest& request) {
    if (nodes.at(node) == Health::other_cluster) return {.error_code = ErrorCode::INCONSISTENT_CLUSTER_ID};
    const auto& asked = request.topics.front().partitions.front();
    protocol::FetchResponse response;
    response.node_endpoints.push_back({leader, "controller", leader, std::nullopt});
    auto& partition = response.responses.emplace_back().partitions.emplace_back();
    partition.current_leader = {leader, epoch};
    partition.error_code = check_leader(node, asked.current_leader_epoch);
    if (partition.error_code != ErrorCode::NONE) return response;
    acknowledged[request.replica_state.replica_id] = Offset{asked.fetch_offset};
    partition.high_watermark = high_watermark.value;
    if (snapshot_id && asked.fetch_offset < snapshot_id->end_offset.value) {
      partition.snapshot_id = {snapshot_id->end_offset.value, snapshot_id->epoch};
      return response;
    }
    protocol::FetchResponse::DivergingEpoch common{0, 0};
    records_.clear();
    for (const ByteVector& batch : batches) {
      const record::BatchHeader header = record::BatchView(batch).header();
      if (header.partition_leader_epoch <= asked.last_fetched_epoch) {
        common = {header.partition_leader_epoch, header.next_offset().value};
      }
      if (header.base_offset.value >= asked.fetch_offset) records_.insert(records_.end(), batch.begin(), batch.end());
    }
    if (common.epoch != asked.last_fetched_epoch || common.end_offset < asked.fetch_offset) {
      partition.diverging_epoch = common;
      return response;
    }
    if (damage && !records_.empty()) damage(records_);
    partition.records = protocol::Records{records_, {}};
    return response;
  }

  protocol::FetchSnapshotResponse handle(std::uint16_t node, const protocol::FetchSnapshotRequest& request) {
    const auto& asked = request.topics.front().partitions.front();
    acknowledged.try_emplace(request.replica_id);
    protocol::FetchSnapshotResponse response;
    auto& partition = response.topics.emplace_back().partitions.emplace_back();
    partition.current_leader = {leader, epoch};
    partition.error_code = check_leader(node, asked.current_leader_epoch);
    partition.snapshot_id = {asked.snapshot_id.end_offset, asked.snapshot_id.epoch};
    partition.size = std::ssize(snapshot);
    partition.position = asked.position;
    const auto first = snapshot.begin() + asked.position;
    records_.assign(first, first + std::min<std::int64_t>(request.max_bytes, snapshot.end() - first));
    if (damage) damage(records_);
    partition.unaligned_records = {records_, {}};
    return response;
  }

  ManualClock& clock_;
  std::unique_ptr<ManualExecutor> executor_;
  ByteVector records_;  // of the response that is being encoded
};

}  // namespace cordwood::broker::metadata
