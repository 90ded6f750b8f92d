#include "node/monitoring/leader_offsets.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "broker/coordinator/remote/broker_client.h"
#include "broker/replication/leader/forgotten_batches.h"
#include "broker/replication/leader/list_offsets_extension.h"
#include "protocol/client_connection.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::node {
namespace {

using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;

constexpr std::int64_t kLatestOffsetTimestamp = -1;
constexpr std::int64_t kEarliestOffsetTimestamp = -2;
constexpr broker::metadata::VersionRange kListOffsetsVersions{1, 9};

std::optional<LogBounds>* find_entry(BoundsTable& table, const std::string& topic, PartitionId partition) {
  const auto bounds = table.find(topic);
  if (bounds == table.end()) return nullptr;
  const auto entry = bounds->second.find(partition);
  return entry == bounds->second.end() ? nullptr : &entry->second;
}

ListOffsetsRequest list_offsets_request(const BoundsTable& table, std::int64_t timestamp, NodeId sender) {
  ListOffsetsRequest request;
  // Only a consumer gets the high watermark. A broker would get the log end.
  request.replica_id = timestamp == broker::kExpiringEndTimestamp ? sender.value : -1;
  for (const auto& [name, partitions] : table) {
    ListOffsetsRequest::Topic& topic = request.topics.emplace_back();
    topic.name = name;
    for (const auto& [id, bounds] : partitions) {
      ListOffsetsRequest::Partition& partition = topic.partitions.emplace_back();
      partition.partition_index = id.value;
      partition.timestamp = timestamp;
    }
  }
  return request;
}

// The high watermark comes first, and gives an entry its value.
void take_listed_offsets(const ListOffsetsResponse& response, std::int64_t timestamp, BoundsTable& table) {
  for (const ListOffsetsResponse::Topic& topic : response.topics) {
    for (const ListOffsetsResponse::Partition& partition : topic.partitions) {
      std::optional<LogBounds>* entry = find_entry(table, topic.name, PartitionId{partition.partition_index});
      if (entry == nullptr || partition.error_code != protocol::ErrorCode::NONE || partition.offset < 0) continue;
      const Offset offset{partition.offset};
      if (timestamp == kLatestOffsetTimestamp) {
        *entry = LogBounds{Offset{0}, Offset{0}, offset};
      } else if (*entry) {
        (timestamp == kEarliestOffsetTimestamp ? (*entry)->start : (*entry)->expiring_end) = offset;
      }
    }
  }
}

std::map<NodeId, BoundsTable> partitions_by_other_leader(const BoundsTable& table, const broker::metadata::Image& image,
                                                         NodeId this_node) {
  std::map<NodeId, BoundsTable> by_leader;
  for (const auto& [name, partitions] : table) {
    const auto topic = image.topic(name);
    if (!topic) continue;
    for (const auto& [id, bounds] : partitions) {
      const auto state = topic->partitions.find(id);
      const std::optional<NodeId> leader = state == topic->partitions.end() ? std::nullopt : state->second.leader;
      if (leader && leader != this_node) by_leader[*leader][name][id] = std::nullopt;
    }
  }
  return by_leader;
}

bool is_cordwood_broker(const broker::metadata::Image& image, NodeId node) {
  const auto found = image.brokers.find(node);
  return found != image.brokers.end() && found->second.features.contains(std::string(broker::kBatchSearchFeature));
}

}  // namespace

struct LeaderOffsets::Round {
  NodeId leader;
  MonotonicNs started;
  BoundsTable bounds;
  std::vector<std::int64_t> timestamps;  // that have yet to be listed, in order
};

LeaderOffsets::LeaderOffsets(broker::Broker& broker) : broker_(broker) {}

LeaderOffsets::~LeaderOffsets() {
  if (loop_) loop_->stop();
}

bool LeaderOffsets::start_loop() {
  if (loop_) return true;
  auto loop = broker_.network().start_loop("group-lag");
  // The process is out of descriptors. The partitions count as unknown, and the next scrape tries again.
  if (!loop) return false;
  loop_ = *std::move(loop);
  const broker::Config& config = broker_.config();
  client_ = std::make_unique<broker::coordinator::BrokerClient>(
      *loop_, broker_.logger(),
      broker::coordinator::BrokerClient::Options{.client_id = fmt::format("broker-{}-group-lag", config.node_id),
                                                 .listener_name = config.inter_broker_listener_name,
                                                 .request_timeout = config.request_timeout_ms,
                                                 .image = [&broker = broker_] { return broker.image(); },
                                                 .purpose = "Requests for the lag metrics"});
  return true;
}

void LeaderOffsets::fill(BoundsTable& table) {
  const auto image = broker_.image();
  const MonotonicNs now = broker_.clock().monotonic();
  std::map<NodeId, BoundsTable> wanted = partitions_by_other_leader(table, *image, broker_.config().node_id);
  if (!wanted.empty() && !start_loop()) return;
  if (loop_) loop_->post([this] { client_->drop_departed_brokers(); });

  const MutexLock lock(mu_);
  std::vector<const Leader*> asked;
  for (auto& [node, partitions] : wanted) {
    Leader& leader = leaders_[node];
    if (std::exchange(leader.is_being_asked, true)) continue;
    asked.push_back(&leader);
    const auto round = std::make_shared<Round>(
        Round{node, now, std::move(partitions), {kLatestOffsetTimestamp, kEarliestOffsetTimestamp}});
    if (is_cordwood_broker(*image, node)) round->timestamps.push_back(broker::kExpiringEndTimestamp);
    loop_->post([this, round] { send_step(round); });
  }
  round_ended_.wait_for(mu_, std::chrono::milliseconds(kMaxWait.value),
                        [&asked] { return std::ranges::none_of(asked, &Leader::is_being_asked); });

  for (auto& [node, leader] : leaders_) {
    if (now - leader.asked_at > to_ns(kMaxAge)) leader.bounds.clear();
    const bool is_fresh = leader.asked_at >= now;
    for (const auto& [topic, partitions] : leader.bounds) {
      for (const auto& [id, bounds] : partitions) {
        std::optional<LogBounds>* entry = find_entry(table, topic, id);
        if (entry == nullptr || !bounds || (*entry && !is_fresh)) continue;
        LogBounds merged = *bounds;
        // A Kafka leader does not say what is expiring, but a replica here may.
        if (*entry && merged.expiring_end == Offset{0}) merged.expiring_end = (*entry)->expiring_end;
        *entry = merged;
      }
    }
  }
}

void LeaderOffsets::send_step(const std::shared_ptr<Round>& round) {
  const auto encode = [this, round](std::int16_t version) {
    return protocol::encode_body(
        list_offsets_request(round->bounds, round->timestamps.front(), broker_.config().node_id), version);
  };
  const auto done = [this, round](Result<protocol::ResponseBody> body, std::int16_t version) {
    if (!body) return finish(*round);
    const auto reply = protocol::decode_reply<ListOffsetsResponse>(*std::move(body), version);
    if (!reply) return finish(*round);
    take_listed_offsets(reply->message, round->timestamps.front(), round->bounds);
    round->timestamps.erase(round->timestamps.begin());
    if (round->timestamps.empty()) return finish(*round);
    loop_->post([this, round] { send_step(round); });
  };
  client_->send(round->leader, {ListOffsetsRequest::kApiKey, kListOffsetsVersions, encode, done});
}

void LeaderOffsets::finish(Round& round) {
  const MutexLock lock(mu_);
  Leader& leader = leaders_[round.leader];
  leader.is_being_asked = false;
  if (round.timestamps.empty()) {
    leader.bounds = std::move(round.bounds);
    leader.asked_at = round.started;
  }
  round_ended_.notify_all();
}

}  // namespace cordwood::node
