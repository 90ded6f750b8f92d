#include "broker/fetch/service.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/authorizer.h"
#include "broker/fetch/delayed_fetch.h"
#include "broker/fetch/followers.h"
#include "broker/replication/repair/repair_rules.h"
#include "broker/request_meter.h"

namespace cordwood::broker {
namespace {

using protocol::FetchRequest;

constexpr std::int16_t kFetchFromFollowerFrom = 11;

std::size_t count_partitions(const FetchRequest& request) {
  std::size_t partitions = 0;
  for (const FetchRequest::Topic& topic : request.topics) partitions += topic.partitions.size();
  return partitions;
}

FetchSessionCache::Request session_request(const FetchRequest& request, const FetchReader& reader) {
  FetchSessionCache::Request asked;
  asked.session_id = request.session_id;
  asked.epoch = request.session_epoch;
  asked.uses_topic_ids = reader.by_topic_id;
  asked.privileged = reader.is_follower();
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

// A follower counts as caught up only as of its last recorded fetch, so idle partitions are looked at well within the
// lag limit. A fetch that waits for more than one byte has to watch all of its partitions.
std::optional<IdleFollower> idle_follower_of(const FetchDependencies& deps, const FetchParams& params) {
  constexpr std::int64_t kMaxIdleMs = 1000;
  constexpr std::int64_t kChecksPerLagLimit = 8;
  if (!params.reader.is_follower() || params.min_bytes > 1) return std::nullopt;
  if (!deps.role.has_followers()) return std::nullopt;
  const DurationMs max_idle{std::min(kMaxIdleMs, deps.env.config.replica_lag_time_max_ms.value / kChecksPerLagLimit)};
  return IdleFollower{NodeId{params.reader.replica_id}, to_ns(max_idle)};
}

// The choice of a read replica depends on the followers' positions, which wake nobody.
std::optional<IdleConsumer> idle_consumer_of(const FetchReader& reader) {
  if (reader.is_follower() || reader.is_denied || reader.is_repairing || !reader.rack.empty()) return std::nullopt;
  return IdleConsumer{.read_committed = reader.read_committed, .needs_leader = reader.needs_leader()};
}

// Followers are exempt. A consumer's response is capped, because a larger one would be throttled at every attempt.
void apply_fetch_quotas(const FetchDependencies& deps, const Exchange& exchange, FetchParams& params) {
  if (params.reader.is_follower()) return exchange.meter()->settle();
  const std::optional<ByteCount> allowed = deps.quotas.max_fetch_bytes(exchange);
  params.has_byte_quota = allowed.has_value();
  if (allowed) params.max_bytes = std::min(params.max_bytes, allowed->value);
}

FetchParams fetch_params_of(const FetchDependencies& deps, const Exchange& exchange, const FetchRequest& request,
                            const FetchReader& reader) {
  const Config& config = deps.env.config;
  FetchParams params{.reader = reader, .max_wait_ms = request.max_wait_ms};
  params.max_bytes =
      std::clamp<std::int64_t>(request.max_bytes, 0, std::max<std::int64_t>(0, config.fetch_max_bytes.value));
  if (exchange.meter()) apply_fetch_quotas(deps, exchange, params);
  params.min_bytes = std::min<std::int64_t>(request.min_bytes, params.max_bytes);
  params.reader.is_repairing = reader.replica_id == kRepairingFetcher && deps.role.repairs_replicas();
  if (reader.is_follower()) {
    identify_follower(deps, request.replica_state.replica_epoch, params.reader);
  } else if (deps.role.has_followers() && exchange.version() >= kFetchFromFollowerFrom) {
    params.reader.may_read_follower = true;
    if (config.replica_selector == ReplicaSelector::rack_aware) params.reader.rack = request.rack_id;
  }
  return params;
}

FetchPlan plan_fetch(const FetchDependencies& deps, const Exchange& exchange, const FetchRequest& request,
                     const FetchParams& params) {
  FetchSessionCache::Request asked = session_request(request, params.reader);
  // An idle partition would not be read, and so would not get its error.
  if (exchange.partition_errors() != nullptr) return deps.sessions.begin(std::move(asked));
  asked.follower = idle_follower_of(deps, params);
  asked.consumer = idle_consumer_of(params.reader);
  if (asked.consumer && exchange.admission().authorizer != nullptr) {
    asked.may_read_topic = [&exchange](std::string_view topic) {
      return authorize_quietly(exchange, Operation::read, Resource::topic, topic) == Verdict::allowed;
    };
  }
  return deps.sessions.begin(std::move(asked));
}

}  // namespace

void FetchService::fetch(Exchange exchange, FetchRequestLease request, const FetchReader& reader) {
  const std::size_t partitions = count_partitions(*request);
  // Followers are few, and producers wait for them.
  std::optional<MemoryReservation> memory =
      reader.is_follower() ? MemoryReservation() : memory_.reserve_for_reading(partitions);
  if (memory) return start(std::move(exchange), std::move(request), reader, *std::move(memory));
  // The decoded request takes memory too, so it is dropped during the wait.
  wait_for_fetch_memory(deps_, memory_, std::move(exchange), partitions,
                        [this, reader](Exchange same, MemoryReservation reserved) {
                          FetchRequestLease again = take_fetch_request();
                          if (same.decode(*again))
                            start(std::move(same), std::move(again), reader, std::move(reserved));
                        });
}

void FetchService::start(Exchange exchange, FetchRequestLease request, const FetchReader& reader,
                         MemoryReservation memory) {
  FetchParams params = fetch_params_of(deps_, exchange, *request, reader);
  FetchPlan plan = plan_fetch(deps_, exchange, *request, params);
  request.reset();
  if (plan.error != protocol::ErrorCode::NONE)
    return exchange.answer(protocol::FetchResponse{.error_code = plan.error});
  if (reader.is_follower()) {
    record_follower_positions(deps_, params.reader, plan.partitions);
    record_follower_positions(deps_, params.reader, plan.still_idle);
    recycle(plan.still_idle);
  }
  run_fetch(deps_, memory_, std::move(exchange), std::move(plan), std::move(params), std::move(memory));
}

}  // namespace cordwood::broker
