#include "broker/share_fetch/requests/admission.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/api/partition_errors.h"
#include "broker/authorizer.h"
#include "broker/groups/share/admission.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_fetch/session_cache.h"

namespace cordwood::broker::share_fetch {
namespace {

using protocol::ErrorCode;
using protocol::ShareFetchRequest;
using SessionPartitions = Reused<std::vector<SessionPartition>>;

// Like locate(), with TOPIC_AUTHORIZATION_FAILED for a topic that the client may not read.
Located locate_for_share_request(const Dependencies& deps, const Exchange& exchange, const PartitionKey& key) {
  Located located = deps.locator.locate(key.topic_id, key.partition);
  if (deps.locator.authorize_by_topic_id(exchange, Operation::read, key.topic_id, located) == Verdict::denied) {
    return {nullptr, ErrorCode::TOPIC_AUTHORIZATION_FAILED};
  }
  return located;
}

// Whether this result of locate_for_share_request() stands for a partition that exists, here or on another broker.
bool is_readable_somewhere(const Located& located) {
  return located.error != ErrorCode::UNKNOWN_TOPIC_ID && located.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION &&
         located.error != ErrorCode::TOPIC_AUTHORIZATION_FAILED;
}

// Sorts the partitions, and sets the error of each or marks it for submission.
void check_acknowledgements(const Dependencies& deps, const Exchange& exchange, bool may_renew,
                            RequestAcknowledgements& acknowledgements) {
  acknowledgements.sort_partitions();
  for (PartitionAcknowledgements& entry : acknowledgements.partitions) {
    const auto batches = acknowledgements.batches_of(entry);
    const Located located = locate_for_share_request(deps, exchange, entry.key);
    const ErrorCode preset = preset_error(exchange, {}, entry.key.topic_id, entry.key.partition);
    if (preset != ErrorCode::NONE) {
      entry.status.error = preset;
    } else if (located.error != ErrorCode::UNKNOWN_TOPIC_ID && !are_well_formed(batches, may_renew)) {
      entry.status.error = ErrorCode::INVALID_REQUEST;
    } else if (!is_readable_somewhere(located)) {
      entry.status.error = located.error;
    } else if (!batches.empty()) {
      entry.is_submitted = true;
      entry.counts = count_by_type(batches);
    }
  }
  // Kafka lists the partitions without batches only beside one that it has submitted.
  if (std::ranges::none_of(acknowledgements.partitions, &PartitionAcknowledgements::is_submitted)) {
    std::erase_if(acknowledgements.partitions,
                  [](const PartitionAcknowledgements& entry) { return entry.status.is_ok(); });
  }
}

template <class Request>
void collect_acknowledgements(const Dependencies& deps, const Exchange& exchange, const Request& request,
                              RequestAcknowledgements& into) {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      PartitionAcknowledgements& entry = into.partitions.emplace_back();
      entry.key = {topic.topic_id, PartitionId{partition.partition_index}};
      entry.position = into.partitions.size();
      entry.first_batch = into.batches.size();
      entry.batch_count = partition.acknowledgement_batches.size();
      for (const auto& batch : partition.acknowledgement_batches) {
        into.batches.push_back({Offset{batch.first_offset}, Offset{batch.last_offset}, batch.acknowledge_types});
      }
    }
  }
  check_acknowledgements(deps, exchange, request.is_renew_ack, into);
}

SessionCache::Admission advance_share_session(Manager& manager, const Exchange& exchange,
                                              const ShareFetchRequest& request, SessionPartitions& partitions) {
  Reused<std::vector<PartitionKey>> added;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions)
      added.push_back({topic.topic_id, PartitionId{partition.partition_index}});
  }
  std::vector<PartitionKey> forgotten;
  for (const auto& topic : request.forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions) forgotten.push_back({topic.topic_id, PartitionId{partition}});
  }
  return manager.sessions().admit({*request.group_id, *request.member_id, request.share_session_epoch,
                                   exchange.peer().connection_id, added, forgotten},
                                  &partitions);
}

void open_share_fetch_target(GroupPartitions& group, const Located& located, FetchTarget& target) {
  target.is_rotated = true;
  target.error = located.partition ? located.partition->check_leader(-1) : located.error;
  if (target.error == ErrorCode::NONE) target.open = group.find_or_open(located.partition);
}

// Authorizes the partitions of the session, and opens their share partitions.
void plan_share_fetch(const Dependencies& deps, const Exchange& exchange, const ShareFetchRequest& request,
                      const SessionPartitions& partitions, ShareRequest& work) {
  FetchLimits limits{.min_bytes = {request.min_bytes},
                     .max_bytes = std::min(ByteCount{request.max_bytes}, deps.env.config.fetch_max_bytes),
                     .max_records = request.max_records,
                     .batch_size = request.batch_size,
                     .mode = AcquireMode{request.share_acquire_mode}};
  if (exchange.meter()) work.quota_bytes = deps.quotas.max_fetch_bytes(exchange);
  if (work.quota_bytes) limits.max_bytes = std::min(limits.max_bytes, *work.quota_bytes);
  const bool is_known_mode = limits.mode == AcquireMode::batch_optimized || limits.mode == AcquireMode::record_limit;

  FetchTargets targets;
  targets.reserve(partitions.size());
  for (const SessionPartition& entry : partitions) {
    FetchTarget& target = targets.emplace_back();
    target.entry = entry;
    const Located located = locate_for_share_request(deps, exchange, entry.key);
    target.entry.has_existed |= located.error != ErrorCode::UNKNOWN_TOPIC_ID;
    const ErrorCode preset = preset_error(exchange, {}, entry.key.topic_id, entry.key.partition);
    if (preset != ErrorCode::NONE) {
      target.error = preset;
    } else if (!is_readable_somewhere(located)) {
      // A session of Kafka remembers the name of a topic, so a deleted one is not an unknown ID.
      const bool is_deleted = located.error == ErrorCode::UNKNOWN_TOPIC_ID && entry.has_existed;
      target.error = is_deleted ? ErrorCode::UNKNOWN_TOPIC_OR_PARTITION : located.error;
    } else if (!is_known_mode) {
      work.error = ErrorCode::UNKNOWN_SERVER_ERROR;
    } else if (limits.max_records != 0 && limits.max_bytes.value != 0) {
      open_share_fetch_target(*work.session->group(), located, target);
    }
  }
  work.fetch = RecordFetch(std::move(targets), limits, request.share_session_epoch);
}

}  // namespace

ErrorCode check_share_member(const groups::FeatureGate& features, const Exchange& exchange,
                             const std::optional<std::string>& group_id, const std::optional<std::string>& member_id) {
  if (!features.may_be_enabled(groups::GroupFeature::share)) return ErrorCode::UNSUPPORTED_VERSION;
  if (!group_id) return ErrorCode::INVALID_REQUEST;
  if (authorise(exchange, Operation::read, Resource::group, *group_id) == Verdict::denied) {
    return ErrorCode::GROUP_AUTHORIZATION_FAILED;
  }
  return member_id && groups::share::is_valid_member_id(*member_id) ? ErrorCode::NONE : ErrorCode::INVALID_REQUEST;
}

bool has_acknowledgement_batches(const ShareFetchRequest& request) {
  return std::ranges::any_of(request.topics, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions,
                               [](const auto& partition) { return !partition.acknowledgement_batches.empty(); });
  });
}

ErrorCode admit_to_session(Manager& manager, const Exchange& exchange, const ShareFetchRequest& request,
                           ShareRequest& work) {
  const Dependencies& deps = manager.dependencies();
  SessionPartitions partitions;
  auto admission = advance_share_session(manager, exchange, request, partitions);
  // SHARE_SESSION_LIMIT_REACHED is reported after max_wait_ms, because clients repeat the request at once.
  if (admission.error != ErrorCode::NONE && admission.error != ErrorCode::SHARE_SESSION_LIMIT_REACHED) {
    return admission.error;
  }

  work.error = admission.error;
  work.session = std::move(admission.session);
  work.epoch = request.share_session_epoch;
  work.max_wait = {request.max_wait_ms};
  if (work.session) {
    if (has_acknowledgement_batches(request)) collect_acknowledgements(deps, exchange, request, work.acknowledgements);
    if (!request.is_renew_ack) plan_share_fetch(deps, exchange, request, partitions, work);
  }
  return ErrorCode::NONE;
}

ErrorCode admit_to_session(Manager& manager, const Exchange& exchange, const protocol::ShareAcknowledgeRequest& request,
                           ShareRequest& work) {
  auto admission = manager.sessions().admit(
      {*request.group_id, *request.member_id, request.share_session_epoch, exchange.peer().connection_id, {}, {}},
      nullptr);
  if (admission.error != ErrorCode::NONE) return admission.error;

  work.session = std::move(admission.session);
  work.epoch = request.share_session_epoch;
  collect_acknowledgements(manager.dependencies(), exchange, request, work.acknowledgements);
  return ErrorCode::NONE;
}

}  // namespace cordwood::broker::share_fetch
