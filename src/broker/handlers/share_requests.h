// The steps that ShareFetch and ShareAcknowledge have in common.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/threads/spares.h"
#include "broker/exchange.h"
#include "broker/handlers/partition_lookup.h"
#include "broker/share_fetch/delayed_request.h"

namespace cordwood::broker {

// A decoded request that keeps the capacity of its lists for the thread's next one.
template <class Request>
class ReusedShareRequest {
 public:
  explicit ReusedShareRequest(const Exchange& exchange)
      : is_small_(exchange.request_bytes().value <= kMaxReusedBytes) {}
  ~ReusedShareRequest() {
    if (is_small_) Spares<Request>::keep(request_, kMaxReusedBytes);
  }
  ReusedShareRequest(const ReusedShareRequest&) = delete;
  ReusedShareRequest& operator=(const ReusedShareRequest&) = delete;

  Request& get() { return request_; }

 private:
  static constexpr std::int64_t kMaxReusedBytes = 4 * KiB;
  const bool is_small_;
  Request request_ = Spares<Request>::take();
};

// Encodes and sends the response, as a share_fetch::ShareResponder does.
using RespondToShareRequest = void (*)(Broker&, Exchange&, share_fetch::ShareRequest&);

// Passes an admitted request to the broker's share partitions.
void start_share_request(Broker& broker, Exchange exchange, share_fetch::ShareRequest request,
                         RespondToShareRequest respond);

// Checks the feature, the group with its ACL, and the member ID. Returns the error for the whole request.
protocol::ErrorCode check_share_member(Broker& broker, const Exchange& exchange,
                                       const std::optional<std::string>& group_id,
                                       const std::optional<std::string>& member_id);

// Like locate(), with TOPIC_AUTHORIZATION_FAILED for a topic that the client may not read.
Located locate_for_share_request(Broker& broker, const Exchange& exchange, const share_fetch::PartitionKey& key);
// Whether this result of locate_for_share_request() stands for a partition that exists, here or on another broker.
bool is_readable_somewhere(const Located& located);

// Sorts the partitions, and sets the error of each or marks it for submission.
void check_acknowledgements(Broker& broker, const Exchange& exchange, bool may_renew,
                            share_fetch::RequestAcknowledgements& acknowledgements);

// The result points into `request`.
template <class Request>
void collect_acknowledgements(Broker& broker, const Exchange& exchange, const Request& request,
                              share_fetch::RequestAcknowledgements& into) {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      share_fetch::PartitionAcknowledgements& entry = into.partitions.emplace_back();
      entry.key = {topic.topic_id, PartitionId{partition.partition_index}};
      entry.position = into.partitions.size();
      entry.first_batch = into.batches.size();
      entry.batch_count = partition.acknowledgement_batches.size();
      for (const auto& batch : partition.acknowledgement_batches) {
        into.batches.push_back({Offset{batch.first_offset}, Offset{batch.last_offset}, batch.acknowledge_types});
      }
    }
  }
  check_acknowledgements(broker, exchange, request.is_renew_ack, into);
}

// A response whose lists come from the thread's spares and return there.
template <class Response>
class ShareResponseBuilder {
 public:
  using Topics = decltype(Response::responses);
  using Partitions = decltype(Topics::value_type::partitions);
  using Entry = typename Partitions::value_type;

  ShareResponseBuilder(Broker& broker, const Exchange& exchange, DurationMs record_lock_duration)
      : broker_(broker), exchange_(exchange) {
    response_.acquisition_lock_timeout_ms = static_cast<std::int32_t>(record_lock_duration.value);
    response_.responses = take_spare<Topics>();
  }
  ~ShareResponseBuilder() {
    for (auto& topic : response_.responses) {
      if constexpr (requires(Entry entry) { entry.acquired_records; }) {
        for (Entry& entry : topic.partitions) keep_spare(entry.acquired_records);
      }
      keep_spare(topic.partitions);
    }
    keep_spare(response_.responses);
  }
  ShareResponseBuilder(const ShareResponseBuilder&) = delete;
  ShareResponseBuilder& operator=(const ShareResponseBuilder&) = delete;

  // Keys must come in ascending order. Repeating the last key returns the same entry.
  Entry& entry(const share_fetch::PartitionKey& key) {
    Topics& topics = response_.responses;
    if (topics.empty() || topics.back().topic_id != key.topic_id) {
      topics.emplace_back().topic_id = key.topic_id;
      topics.back().partitions = take_spare<Partitions>();
    }
    Partitions& partitions = topics.back().partitions;
    if (partitions.empty() || partitions.back().partition_index != key.partition.value) {
      partitions.emplace_back().partition_index = key.partition.value;
    }
    return partitions.back();
  }

  // Sets the error, and names the leader for a client that has reached the wrong broker (KIP-951).
  void set_error(const share_fetch::PartitionKey& key, protocol::ErrorCode error) {
    Entry& into = entry(key);
    into.error_code = error;
    if (error != protocol::ErrorCode::NOT_LEADER_OR_FOLLOWER && error != protocol::ErrorCode::FENCED_LEADER_EPOCH)
      return;
    const LeaderHint leader = leader_hint(broker_, key.topic_id, key.partition);
    into.current_leader.leader_id = leader.leader_id;
    into.current_leader.leader_epoch = leader.leader_epoch;
    add_node_endpoint(broker_, exchange_.peer(), leader.leader_id, response_.node_endpoints);
  }

  const Response& response() const { return response_; }

 private:
  Broker& broker_;
  const Exchange& exchange_;
  Response response_;
};

// As in Kafka, the response has no message.
template <class Response>
void reject_share_request(Exchange& exchange, protocol::ErrorCode error) {
  Response response;
  response.error_code = error;
  exchange.answer(response);
}

}  // namespace cordwood::broker
