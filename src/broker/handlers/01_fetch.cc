// Fetch (key 1), versions 4-18: v5 log start offset, v7 sessions, v9 epoch fencing, v12 flexible and diverging epochs, v13
// topic ids, v15 replica state, v16 leader hints.
//
// This file decodes a request and plans it (replication/fetch_session.h). fetch_wait.h reads and waits, and
// fetch_response.h responds. What is read stays in its file: an answer holds ranges. Every code was seen on Apache Kafka
// 4.4.0. Known difference: we send whole batches only, Kafka cuts the last one off at the limit.
//
// A follower's fetch also tells the leader its position (fetch_followers.h).
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/fetch_followers.h"
#include "broker/handlers/fetch_memory.h"
#include "broker/handlers/fetch_reading.h"
#include "broker/handlers/fetch_wait.h"
#include "broker/handlers/held_replica_requests.h"
#include "broker/handlers/scratch.h"
#include "broker/replication/fetch_session.h"
#include "broker/replication/repair/repair_rules.h"
#include "broker/request_meter.h"
#include "broker/role/cluster_role.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/security.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr std::int16_t kFetchFromFollowerFrom = 11;
constexpr std::int16_t kFetchByIdFrom = 13;
constexpr std::int16_t kReplicaStateFrom = 15;

// A request that is refused as a whole: every partition with the code of the request.
void refuse(Exchange& exchange, const FetchRequest& request, ErrorCode error) {
  FetchResponse response;
  response.error_code = error;
  response.session_id = request.session_id;
  for (const FetchRequest::Topic& topic : request.topics) {
    auto& answers = response.responses.emplace_back();
    answers.topic = topic.topic;
    answers.topic_id = topic.topic_id;
    for (const FetchRequest::Partition& partition : topic.partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = partition.partition;
      answer.error_code = error;
      answer.high_watermark = -1;
      answer.records.emplace();
    }
  }
  exchange.answer(response);
}

std::size_t count_partitions(const FetchRequest& request) {
  std::size_t partitions = 0;
  for (const FetchRequest::Topic& topic : request.topics) partitions += topic.partitions.size();
  return partitions;
}

FetchSessionCache::Request session_request(const FetchRequest& request, std::int16_t version, bool is_follower) {
  FetchSessionCache::Request asked;
  asked.session_id = request.session_id;
  asked.epoch = request.session_epoch;
  asked.uses_topic_ids = version >= kFetchByIdFrom;
  asked.privileged = is_follower;
  const std::size_t partitions = count_partitions(request);
  if (partitions > 0) asked.partitions = take_spare<std::vector<FetchPartition>>();
  asked.partitions.reserve(partitions);
  for (const FetchRequest::Topic& topic : request.topics) {
    for (const FetchRequest::Partition& partition : topic.partitions) {
      asked.partitions.push_back({{topic.topic_id, reused_topic_name(topic.topic), PartitionId{partition.partition}},
                                  partition.fetch_offset,
                                  partition.partition_max_bytes,
                                  partition.current_leader_epoch,
                                  partition.last_fetched_epoch,
                                  partition.log_start_offset,
                                  partition.high_watermark});
    }
  }
  if (!request.forgotten_topics_data.empty()) asked.forgotten = take_spare<std::vector<FetchKey>>();
  for (const FetchRequest::ForgottenTopic& topic : request.forgotten_topics_data) {
    for (std::int32_t partition : topic.partitions) {
      asked.forgotten.push_back({topic.topic_id, reused_topic_name(topic.topic), PartitionId{partition}});
    }
  }
  return asked;
}

// A follower counts as caught up only as of its last recorded fetch, so idle partitions are looked at well within the lag
// limit. A fetch that waits for more than one byte has to watch all of its partitions.
std::optional<IdleFollower> idle_follower_of(const Broker& broker, const FetchParams& params) {
  constexpr std::int64_t kMaxIdleMs = 1000;
  constexpr std::int64_t kChecksPerLagLimit = 8;
  if (!params.reader.is_follower() || params.min_bytes > 1) return std::nullopt;
  if (!broker.cluster_role().has_followers()) return std::nullopt;
  const DurationMs max_idle{std::min(kMaxIdleMs, broker.config().replica_lag_time_max_ms.value / kChecksPerLagLimit)};
  return IdleFollower{NodeId{params.reader.replica_id}, to_ns(max_idle)};
}

// The choice of a read replica depends on the followers' positions, which wake nobody.
std::optional<IdleConsumer> idle_consumer_of(const FetchReader& reader) {
  if (reader.is_follower() || reader.is_denied || reader.is_repairing || !reader.rack.empty()) return std::nullopt;
  return IdleConsumer{.read_committed = reader.read_committed, .needs_leader = reader.needs_leader()};
}

// Followers are exempt. A consumer's response is capped, because a larger one would be throttled at every attempt.
void apply_fetch_quotas(Broker& broker, const Exchange& exchange, FetchParams& params) {
  if (params.reader.is_follower()) return exchange.meter()->settle();
  const std::optional<ByteCount> allowed = broker.security().quotas().max_fetch_bytes(exchange);
  params.has_byte_quota = allowed.has_value();
  if (allowed) params.max_bytes = std::min(params.max_bytes, allowed->value);
}

// `memory` is absent at the first attempt.
void plan_fetch(Broker& broker, Exchange exchange, std::optional<MemoryReservation> memory) {
  FetchParams params;
  FetchPlan plan;
  {
    const FetchRequestLease scratch = take_fetch_request();
    FetchRequest& request = *scratch;
    if (!exchange.decode(request)) return;
    params.reader.replica_id =
        exchange.version() >= kReplicaStateFrom ? request.replica_state.replica_id : request.replica_id;
    if (!memory) exchange.set_fetch_kind(params.reader.is_follower() ? FetchKind::follower : FetchKind::consumer);
    const ClusterRole& role = broker.cluster_role();
    if (role.repairs_replicas() && fetch_from_held_replica(broker, exchange, request, params.reader.replica_id)) return;
    params.reader.read_committed = request.isolation_level == 1;
    params.reader.by_topic_id = exchange.version() >= kFetchByIdFrom;
    if (params.reader.is_follower() &&
        authorise(exchange, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::denied) {
      // It goes on as a consumer, so that it has a quota, moves no replica and cannot evict other sessions.
      params.reader.replica_id = -1;
      params.reader.is_denied = true;
    }
    if (request.isolation_level != 0 && request.isolation_level != 1) {
      return refuse(exchange, request, ErrorCode::UNKNOWN_SERVER_ERROR);
    }
    // Followers are few, and producers wait for them.
    if (params.reader.is_follower()) memory.emplace();
    if (!memory) memory = broker.scratch().fetch_memory->reserve_for_reading(count_partitions(request));
    if (!memory) return wait_for_fetch_memory(broker, std::move(exchange), count_partitions(request), plan_fetch);
    params.max_wait_ms = request.max_wait_ms;
    params.max_bytes =
        std::clamp<std::int64_t>(request.max_bytes, 0, std::max<std::int64_t>(0, broker.config().fetch_max_bytes.value));
    if (exchange.meter()) apply_fetch_quotas(broker, exchange, params);
    params.min_bytes = std::min<std::int64_t>(request.min_bytes, params.max_bytes);
    params.reader.is_repairing = params.reader.replica_id == kRepairingFetcher && role.repairs_replicas();
    if (params.reader.is_follower()) {
      identify_follower(broker, request.replica_state.replica_epoch, params.reader);
    } else if (role.has_followers() && exchange.version() >= kFetchFromFollowerFrom) {
      params.reader.may_read_follower = true;
      if (broker.config().replica_selector == ReplicaSelector::rack_aware) params.reader.rack = request.rack_id;
    }
    FetchSessionCache::Request asked = session_request(request, exchange.version(), params.reader.is_follower());
    asked.follower = idle_follower_of(broker, params);
    asked.consumer = idle_consumer_of(params.reader);
    if (asked.consumer && exchange.admission().authorizer != nullptr) {
      asked.may_read_topic = [&exchange](std::string_view topic) {
        return authorize_quietly(exchange, Operation::read, Resource::topic, topic) == Verdict::allowed;
      };
    }
    plan = broker.fetch_sessions().begin(std::move(asked));
  }
  if (plan.error != ErrorCode::NONE) {
    FetchResponse response;
    response.error_code = plan.error;
    return exchange.answer(response);
  }
  if (params.reader.is_follower()) {
    record_follower_positions(broker, params.reader, plan.partitions);
    record_follower_positions(broker, params.reader, plan.still_idle);
    recycle(plan.still_idle);
  }
  run_fetch(broker, std::move(exchange), std::move(plan), std::move(params), *std::move(memory));
}

}  // namespace

void handle_fetch(Broker& broker, Exchange exchange) { plan_fetch(broker, std::move(exchange), std::nullopt); }

}  // namespace cordwood::broker
