#include "client/consumer/coordinator_client.h"

#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_fetch.h"

namespace cordwood::client {
namespace {

using protocol::ErrorCode;

// The last version of OffsetCommit and OffsetFetch that has topic names.
constexpr std::int16_t kMaxOffsetRequestVersion = 9;

// Fills in the fields of all versions. From version 8 on, a request has a list of groups.
protocol::OffsetFetchRequest offset_fetch_request(const std::string& group_id, const MemberIdentity& member,
                                                  const std::vector<TopicPartition>& partitions) {
  protocol::OffsetFetchRequest request;
  request.group_id = group_id;
  request.require_stable = true;
  request.topics.emplace();
  auto& group = request.groups.emplace_back();
  group.group_id = group_id;
  group.member_id = member.member_id.empty() ? std::nullopt : std::optional(member.member_id);
  group.member_epoch = member.epoch;
  group.topics.emplace();
  std::map<std::string, std::vector<std::int32_t>> by_topic;
  for (const TopicPartition& partition : partitions) by_topic[partition.topic].push_back(partition.partition.value);
  for (const auto& [topic, indexes] : by_topic) {
    request.topics->push_back({.name = topic, .partition_indexes = indexes});
    group.topics->push_back({.name = topic, .partition_indexes = indexes});
  }
  return request;
}

// `fetched` is a response or one of its groups. Returns its error, or that of a partition.
template <class Fetched>
ErrorCode read_fetched_offsets(const Fetched& fetched, Positions& positions) {
  ErrorCode code = fetched.error_code;
  for (const auto& topic : fetched.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != ErrorCode::NONE) code = partition.error_code;
      if (partition.committed_offset < 0) continue;
      positions[{topic.name, {partition.partition_index}}] = {{partition.committed_offset},
                                                              partition.committed_leader_epoch};
    }
  }
  return code;
}

ErrorCode offset_commit_error(const protocol::OffsetCommitResponse& response) {
  ErrorCode code = ErrorCode::NONE;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != ErrorCode::NONE) code = partition.error_code;
    }
  }
  return code;
}

}  // namespace

Outcome<Link*> CoordinatorClient::link(MonotonicNs deadline) {
  // If the coordinator is also the only bootstrap server, its successor can be found only through the other brokers.
  if (!knows_brokers_) TRY(cluster_.metadata(std::vector<std::string>(), "findCoordinator", deadline));
  knows_brokers_ = true;
  Outcome<Link*> found = cluster_.coordinator(CoordinatorType::group, group_id_, "findCoordinator", deadline);
  if (!found && found.error().code == ErrorCode::GROUP_AUTHORIZATION_FAILED) return group_denied(group_id_);
  return found;
}

void CoordinatorClient::forget() {
  knows_brokers_ = false;
  cluster_.forget_coordinator(CoordinatorType::group, group_id_);
}

Outcome<Nothing> CoordinatorClient::prepare_retry(ErrorCode code, int attempt, const char* call, MonotonicNs deadline) {
  if (code == ErrorCode::GROUP_AUTHORIZATION_FAILED) return group_denied(group_id_);
  // A transaction can stay open for longer than a session lasts, so the caller must get to send its heartbeats.
  if (!protocol::is_retriable(code) || code == ErrorCode::UNSTABLE_OFFSET_COMMIT) return failure_of(code);
  if (code == ErrorCode::NOT_COORDINATOR || code == ErrorCode::COORDINATOR_NOT_AVAILABLE) forget();
  return cluster_.back_off(attempt, call, deadline);
}

Outcome<Positions> CoordinatorClient::fetch_offsets(const MemberIdentity& member,
                                                    const std::vector<TopicPartition>& partitions,
                                                    MonotonicNs deadline) {
  const protocol::OffsetFetchRequest request = offset_fetch_request(group_id_, member, partitions);
  for (int attempt = 0;; ++attempt) {
    Link* coordinator = TRY(link(deadline));
    const auto response = coordinator->ask<protocol::OffsetFetchResponse>(request, kMaxOffsetRequestVersion);
    Positions positions;
    const ErrorCode code = !response                     ? response.error().code
                           : (*response)->groups.empty() ? read_fetched_offsets(response->message, positions)
                                                         : read_fetched_offsets((*response)->groups[0], positions);
    if (code == ErrorCode::NONE) return positions;
    TRY(prepare_retry(code, attempt, "offsetFetch", deadline));
  }
}

Outcome<Nothing> CoordinatorClient::commit_offsets(const MemberIdentity& member, const Positions& positions,
                                                   MonotonicNs deadline) {
  if (positions.empty()) return Nothing{};
  protocol::OffsetCommitRequest request;
  request.group_id = group_id_;
  request.generation_id_or_member_epoch = member.epoch;
  request.member_id = member.member_id;
  request.group_instance_id = member.instance_id;
  for (const auto& [partition, position] : positions) {
    if (request.topics.empty() || request.topics.back().name != partition.topic) {
      request.topics.emplace_back().name = partition.topic;
    }
    auto& entry = request.topics.back().partitions.emplace_back();
    entry.partition_index = partition.partition.value;
    entry.committed_offset = position.offset.value;
    entry.committed_leader_epoch = position.leader_epoch;
    entry.committed_metadata = "";
  }
  for (int attempt = 0;; ++attempt) {
    Link* coordinator = TRY(link(deadline));
    const auto response = coordinator->ask<protocol::OffsetCommitResponse>(request, kMaxOffsetRequestVersion);
    const ErrorCode code = response ? offset_commit_error(response->message) : response.error().code;
    if (code == ErrorCode::NONE) return Nothing{};
    TRY(prepare_retry(code, attempt, "offsetCommit", deadline));
  }
}

}  // namespace cordwood::client
