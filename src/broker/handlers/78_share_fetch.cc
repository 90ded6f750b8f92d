// ShareFetch (key 78), versions 1-2: v2 acquire modes (KIP-1206) and renewals (KIP-1222).
//
// This file checks a request and builds its response; share_fetch/delayed_request.h runs it. As in Kafka, only the
// errors of acknowledgements have messages. See docs/contributing/internals/coordinators.md.
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/large_share_request.h"
#include "broker/handlers/share_requests.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/security.h"
#include "broker/share_fetch/delayed_request.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::ShareFetchRequest;
using protocol::ShareFetchResponse;
using SessionPartitions = Reused<std::vector<share_fetch::SessionPartition>>;

bool has_acknowledgement_batches(const ShareFetchRequest& request) {
  return std::ranges::any_of(request.topics, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions,
                               [](const auto& partition) { return !partition.acknowledgement_batches.empty(); });
  });
}

ErrorCode validate_share_fetch(const ShareFetchRequest& request) {
  // A renewal must not wait for records, because the renewed locks could time out meanwhile.
  const bool fetches =
      request.max_bytes != 0 || request.min_bytes != 0 || request.max_records != 0 || request.max_wait_ms != 0;
  if (request.is_renew_ack && fetches) return ErrorCode::INVALID_REQUEST;
  const bool opens_session = request.share_session_epoch == share_fetch::kInitialShareEpoch;
  return opens_session && has_acknowledgement_batches(request) ? ErrorCode::INVALID_REQUEST : ErrorCode::NONE;
}

share_fetch::SessionCache::Admission admit_share_fetch(Broker& broker, const Exchange& exchange,
                                                       const ShareFetchRequest& request,
                                                       SessionPartitions& partitions) {
  Reused<std::vector<share_fetch::PartitionKey>> added;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions)
      added.push_back({topic.topic_id, PartitionId{partition.partition_index}});
  }
  std::vector<share_fetch::PartitionKey> forgotten;
  for (const auto& topic : request.forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions) forgotten.push_back({topic.topic_id, PartitionId{partition}});
  }
  return broker.share_partitions().sessions().admit({*request.group_id, *request.member_id, request.share_session_epoch,
                                                     exchange.peer().connection_id, added, forgotten},
                                                    &partitions);
}

void open_share_fetch_target(share_fetch::GroupPartitions& group, const Located& located,
                             share_fetch::FetchTarget& target) {
  target.is_rotated = true;
  target.error = located.partition ? located.partition->check_leader(-1) : located.error;
  if (target.error == ErrorCode::NONE) target.open = group.find_or_open(located.partition);
}

// Authorizes the partitions of the session, and opens their share partitions.
void plan_share_fetch(Broker& broker, const Exchange& exchange, const ShareFetchRequest& request,
                      const SessionPartitions& partitions, share_fetch::ShareRequest& work) {
  share_fetch::FetchLimits limits{.min_bytes = {request.min_bytes},
                                  .max_bytes = std::min(ByteCount{request.max_bytes}, broker.config().fetch_max_bytes),
                                  .max_records = request.max_records,
                                  .batch_size = request.batch_size,
                                  .mode = share_fetch::AcquireMode{request.share_acquire_mode}};
  if (exchange.meter()) work.quota_bytes = broker.security().quotas().max_fetch_bytes(exchange);
  if (work.quota_bytes) limits.max_bytes = std::min(limits.max_bytes, *work.quota_bytes);
  const bool is_known_mode =
      limits.mode == share_fetch::AcquireMode::batch_optimized || limits.mode == share_fetch::AcquireMode::record_limit;

  share_fetch::FetchTargets targets;
  targets.reserve(partitions.size());
  for (const share_fetch::SessionPartition& entry : partitions) {
    share_fetch::FetchTarget& target = targets.emplace_back();
    target.entry = entry;
    const Located located = locate_for_share_request(broker, exchange, entry.key);
    target.entry.has_existed |= located.error != ErrorCode::UNKNOWN_TOPIC_ID;
    if (!is_readable_somewhere(located)) {
      // A session of Kafka remembers the name of a topic, so a deleted one is not an unknown ID.
      const bool is_deleted = located.error == ErrorCode::UNKNOWN_TOPIC_ID && entry.has_existed;
      target.error = is_deleted ? ErrorCode::UNKNOWN_TOPIC_OR_PARTITION : located.error;
    } else if (!is_known_mode) {
      work.error = ErrorCode::UNKNOWN_SERVER_ERROR;
    } else if (limits.max_records != 0 && limits.max_bytes.value != 0) {
      open_share_fetch_target(*work.session->group(), located, target);
    }
  }
  work.fetch = share_fetch::RecordFetch(std::move(targets), limits, request.share_session_epoch);
}

share_fetch::PartitionVerdict share_verdict_of(const share_fetch::FetchTarget& target) {
  return {.key = target.entry.key,
          .has_outcome = target.has_outcome(),
          .has_error = target.error != ErrorCode::NONE,
          .has_records = !target.acquired.empty(),
          .was_skipped = target.acquired.empty() && target.has_unread_records(),
          .has_existed = target.entry.has_existed};
}

void add_share_fetch_outcome(share_fetch::FetchTarget& target, ShareResponseBuilder<ShareFetchResponse>& builder) {
  builder.set_error(target.entry.key, target.error);
  if (target.acquired.empty()) return;
  auto& entry = builder.entry(target.entry.key);
  entry.acquired_records = take_spare<decltype(entry.acquired_records)>();
  for (const share_fetch::AcquiredRange& range : target.acquired) {
    entry.acquired_records.push_back({range.first_offset.value, range.last_offset.value, range.delivery_count});
  }
  target.open->partition->count_fetched(target.records.size);
  entry.records.range = std::move(target.records);
}

void respond_to_share_fetch(Broker& broker, Exchange& exchange, share_fetch::ShareRequest& request) {
  if (request.error != ErrorCode::NONE) return reject_share_request<ShareFetchResponse>(exchange, request.error);
  const auto targets = request.is_throttled ? std::span<share_fetch::FetchTarget>() : request.fetch.targets();
  Reused<std::vector<share_fetch::PartitionVerdict>> verdicts;
  for (const share_fetch::FetchTarget& target : targets) verdicts.push_back(share_verdict_of(target));
  request.session->conclude(request.epoch, verdicts);

  // Both lists are ascending by key, and are merged.
  ShareResponseBuilder<ShareFetchResponse> builder(broker, exchange, request.session->group()->record_lock_duration());
  std::size_t next = 0;
  const auto add_targets_through = [&](const share_fetch::PartitionKey* last) {
    for (; next < targets.size() && (last == nullptr || targets[next].entry.key <= *last); ++next) {
      if (verdicts[next].is_reported) add_share_fetch_outcome(targets[next], builder);
    }
  };
  for (share_fetch::PartitionAcknowledgements& acknowledged : request.acknowledgements.partitions) {
    add_targets_through(&acknowledged.key);
    auto& entry = builder.entry(acknowledged.key);
    entry.acknowledge_error_code = acknowledged.status.error;
    entry.acknowledge_error_message = std::move(acknowledged.status.message);
  }
  add_targets_through(nullptr);
  exchange.answer(builder.response());
}

// Returns false if it has rejected the request.
bool prepare_share_fetch(Broker& broker, Exchange& exchange, const ShareFetchRequest& request,
                         share_fetch::ShareRequest& work) {
  const auto reject = [&](ErrorCode error) {
    reject_share_request<ShareFetchResponse>(exchange, error);
    return false;
  };
  ErrorCode error = check_share_member(broker, exchange, request.group_id, request.member_id);
  if (error == ErrorCode::NONE) error = validate_share_fetch(request);
  if (error != ErrorCode::NONE) return reject(error);

  SessionPartitions partitions;
  auto admission = admit_share_fetch(broker, exchange, request, partitions);
  // SHARE_SESSION_LIMIT_REACHED is reported after max_wait_ms, because clients repeat the request at once.
  if (admission.error != ErrorCode::NONE && admission.error != ErrorCode::SHARE_SESSION_LIMIT_REACHED) {
    return reject(admission.error);
  }

  work.error = admission.error;
  work.session = std::move(admission.session);
  work.epoch = request.share_session_epoch;
  work.is_fetch = true;
  work.max_wait = {request.max_wait_ms};
  if (work.session) {
    if (has_acknowledgement_batches(request))
      collect_acknowledgements(broker, exchange, request, work.acknowledgements);
    if (!request.is_renew_ack) plan_share_fetch(broker, exchange, request, partitions, work);
  }
  return true;
}

bool continues_large_share_session(Broker& broker, const ShareFetchRequest& request) {
  return request.share_session_epoch > share_fetch::kInitialShareEpoch && request.group_id && request.member_id &&
         broker.share_partitions().has_more_partitions(*request.group_id, *request.member_id,
                                                       kMaxLoopShareSessionPartitions);
}

}  // namespace

void handle_share_fetch(Broker& broker, Exchange exchange) {
  constexpr auto kHandleLarge =
      handle_large_share_request<ShareFetchRequest, prepare_share_fetch, respond_to_share_fetch>;
  if (exchange.request_bytes() > kMaxLoopShareRequestBytes) return kHandleLarge(broker, std::move(exchange));
  ReusedShareRequest<ShareFetchRequest> decoded(exchange);
  ShareFetchRequest& request = decoded.get();
  if (!exchange.decode(request)) return;
  if (continues_large_share_session(broker, request)) return kHandleLarge(broker, std::move(exchange));
  share_fetch::ShareRequest work;
  if (!prepare_share_fetch(broker, exchange, request, work)) return;
  start_share_request(broker, std::move(exchange), std::move(work), respond_to_share_fetch);
}

}  // namespace cordwood::broker
