#include "inspector/actions/action_context.h"

#include <fmt/format.h>

namespace cordwood::inspector {

Error error_of(const client::Failure& failure) {
  using protocol::ErrorCode;
  switch (failure.code) {
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode::UNKNOWN_TOPIC_ID:
    case ErrorCode::GROUP_ID_NOT_FOUND:
      return {Errc::not_found, failure.message};
    case ErrorCode::TOPIC_ALREADY_EXISTS:
      return {Errc::exists, failure.message};
    case ErrorCode::REQUEST_TIMED_OUT:
    case ErrorCode::NETWORK_EXCEPTION:
      return {Errc::closed, failure.message};
    case ErrorCode::UNKNOWN_MEMBER_ID:
    case ErrorCode::REBALANCE_IN_PROGRESS:
    case ErrorCode::NON_EMPTY_GROUP:
      return {Errc::locked, failure.message};
    case ErrorCode::TOPIC_AUTHORIZATION_FAILED:
    case ErrorCode::GROUP_AUTHORIZATION_FAILED:
    case ErrorCode::CLUSTER_AUTHORIZATION_FAILED:
      return {Errc::invalid,
              fmt::format(
                  "the cluster's ACLs do not allow this for the broker's own principal, which the inspector uses: {}",
                  failure.message)};
    default:
      return {Errc::invalid, failure.message};
  }
}

Result<void> check_not_internal(const std::string& topic) {
  if (!has_internal_name(topic)) return {};
  return Error{
      Errc::unsupported,
      fmt::format("the inspector cannot change '{}': names that start with __ are reserved for internal topics",
                  topic)};
}

Result<std::vector<PartitionId>> chosen_partitions(const Placement& placement, const std::string& topic,
                                                   std::optional<std::int64_t> partition) {
  const auto state = placement.image->topic(topic);
  if (!state) return Error{Errc::not_found, fmt::format("there is no topic '{}'", topic)};
  std::vector<PartitionId> chosen;
  for (const auto& [id, replicas] : state->partitions) {
    if (!partition || *partition == id.value) chosen.push_back(id);
  }
  if (chosen.empty()) return Error{Errc::invalid, fmt::format("partition: {} has no such partition", topic)};
  return chosen;
}

std::optional<std::string> why_unavailable(Source& source, const TopicPartition& partition) {
  const Placement placement = source.placement();
  if (!placement.leader_of(partition)) return "has no leader";
  if (!placement.in_cluster && source.log(partition) == nullptr) return "is not online";
  return std::nullopt;
}

}  // namespace cordwood::inspector
