#include "broker/share_fetch/requests/response.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/share_fetch/group_partitions.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::broker::share_fetch {
namespace {

using protocol::ErrorCode;
using protocol::ShareAcknowledgeResponse;
using protocol::ShareFetchResponse;

// A response whose lists come from the thread's spares and return there.
template <class Response>
class ShareResponseBuilder {
 public:
  using Topics = decltype(Response::responses);
  using Partitions = decltype(Topics::value_type::partitions);
  using Entry = typename Partitions::value_type;

  ShareResponseBuilder(const Dependencies& deps, const Exchange& exchange, DurationMs record_lock_duration)
      : deps_(deps), exchange_(exchange) {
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
  Entry& entry(const PartitionKey& key) {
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
  void set_error(const PartitionKey& key, protocol::ErrorCode error) {
    Entry& into = entry(key);
    into.error_code = error;
    if (error != protocol::ErrorCode::NOT_LEADER_OR_FOLLOWER && error != protocol::ErrorCode::FENCED_LEADER_EPOCH)
      return;
    const LeaderHint leader = deps_.locator.leader_hint(key.topic_id, key.partition);
    into.current_leader.leader_id = leader.leader_id;
    into.current_leader.leader_epoch = leader.leader_epoch;
    deps_.locator.add_node_endpoint(exchange_.peer(), leader.leader_id, response_.node_endpoints);
  }

  const Response& response() const { return response_; }

 private:
  const Dependencies& deps_;
  const Exchange& exchange_;
  Response response_;
};

PartitionVerdict share_verdict_of(const FetchTarget& target) {
  return {.key = target.entry.key,
          .has_outcome = target.has_outcome(),
          .has_error = target.error != ErrorCode::NONE,
          .has_records = !target.acquired.empty(),
          .was_skipped = target.acquired.empty() && target.has_unread_records(),
          .has_existed = target.entry.has_existed};
}

void add_share_fetch_outcome(FetchTarget& target, ShareResponseBuilder<ShareFetchResponse>& builder) {
  builder.set_error(target.entry.key, target.error);
  if (target.acquired.empty()) return;
  auto& entry = builder.entry(target.entry.key);
  entry.acquired_records = take_spare<decltype(entry.acquired_records)>();
  for (const AcquiredRange& range : target.acquired) {
    entry.acquired_records.push_back({range.first_offset.value, range.last_offset.value, range.delivery_count});
  }
  target.open->partition->count_fetched(target.records.size);
  entry.records.range = std::move(target.records);
}

void respond_to_share_fetch(const Dependencies& deps, Exchange& exchange, ShareRequest& request) {
  const auto targets = request.is_throttled ? std::span<FetchTarget>() : request.fetch.targets();
  Reused<std::vector<PartitionVerdict>> verdicts;
  for (const FetchTarget& target : targets) verdicts.push_back(share_verdict_of(target));
  request.session->conclude(request.epoch, verdicts);

  // Both lists are ascending by key, and are merged.
  ShareResponseBuilder<ShareFetchResponse> builder(deps, exchange, request.session->group()->record_lock_duration());
  std::size_t next = 0;
  const auto add_targets_through = [&](const PartitionKey* last) {
    for (; next < targets.size() && (last == nullptr || targets[next].entry.key <= *last); ++next) {
      if (verdicts[next].is_reported) add_share_fetch_outcome(targets[next], builder);
    }
  };
  for (PartitionAcknowledgements& acknowledged : request.acknowledgements.partitions) {
    add_targets_through(&acknowledged.key);
    auto& entry = builder.entry(acknowledged.key);
    entry.acknowledge_error_code = acknowledged.status.error;
    entry.acknowledge_error_message = std::move(acknowledged.status.message);
  }
  add_targets_through(nullptr);
  exchange.answer(builder.response());
}

void respond_to_share_acknowledge(const Dependencies& deps, Exchange& exchange, ShareRequest& request) {
  ShareResponseBuilder<ShareAcknowledgeResponse> builder(deps, exchange,
                                                         request.session->group()->record_lock_duration());
  for (PartitionAcknowledgements& entry : request.acknowledgements.partitions) {
    builder.set_error(entry.key, entry.status.error);
    builder.entry(entry.key).error_message = std::move(entry.status.message);
  }
  exchange.answer(builder.response());
}

}  // namespace

void respond_to_share_request(const Dependencies& deps, Exchange& exchange, ShareRequest& request) {
  if (request.error == ErrorCode::NONE) {
    request.is_fetch ? respond_to_share_fetch(deps, exchange, request)
                     : respond_to_share_acknowledge(deps, exchange, request);
  } else if (request.is_fetch) {
    exchange.answer(ShareFetchResponse{.error_code = request.error});
  } else {
    exchange.answer(ShareAcknowledgeResponse{.error_code = request.error});
  }
}

}  // namespace cordwood::broker::share_fetch
