#include "client/admin/share_groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/admin/group_call.h"
#include "protocol/messages/alter_share_group_offsets.h"
#include "protocol/messages/delete_share_group_offsets.h"
#include "protocol/messages/describe_share_group_offsets.h"
#include "protocol/messages/share_group_describe.h"

namespace cordwood::client {
namespace {

using protocol::ErrorCode;
using PartitionErrors = std::vector<std::pair<GroupPartition, Failure>>;

GroupDescription share_group_description(const protocol::ShareGroupDescribeResponse::DescribedGroup& group,
                                         const Node& coordinator) {
  GroupDescription description{.group_id = group.group_id,
                               .state = group.group_state,
                               .assignor = group.assignor_name,
                               .classic = false,
                               .coordinator = coordinator,
                               .group_epoch = group.group_epoch,
                               .target_assignment_epoch = group.assignment_epoch};
  for (const auto& member : group.members) {
    DescribedMember described{.member_id = member.member_id,
                              .client_id = member.client_id,
                              .host = member.client_host,
                              .epoch = member.member_epoch};
    for (const auto& topic : member.assignment.topic_partitions) {
      for (const std::int32_t partition : topic.partitions)
        described.assignment.push_back({topic.topic_name, partition});
    }
    std::ranges::sort(described.assignment);
    description.members.push_back(std::move(described));
  }
  return description;
}

}  // namespace

Outcome<GroupDescription> describe_share_group(Groups& groups, const std::string& group) {
  protocol::ShareGroupDescribeRequest request;
  request.group_ids = {group};
  const auto ask = [&](Link& link) -> Outcome<GroupDescription> {
    const auto response = TRY(link.ask<protocol::ShareGroupDescribeResponse>(request));
    if (response->groups.size() != 1) return failure_of(ErrorCode::UNKNOWN_SERVER_ERROR);
    const auto& found = response->groups.front();
    groups.log_describe_error("DescribeShareGroups", group, found.error_code);
    if (found.error_code != ErrorCode::NONE) return failure_of(found.error_code, found.error_message);
    return share_group_description(found, link.node());
  };
  return ask_coordinator<GroupDescription>(groups.cluster(), group, "describeShareGroups", groups.cluster().deadline(),
                                           ask);
}

Outcome<ShareGroupOffsets> list_share_group_offsets(Cluster& cluster, const std::string& group) {
  protocol::DescribeShareGroupOffsetsRequest request;
  request.groups.push_back({.group_id = group, .topics = std::nullopt});
  const auto ask = [&](Link& link) -> Outcome<ShareGroupOffsets> {
    const auto response = TRY(link.ask<protocol::DescribeShareGroupOffsetsResponse>(request));
    if (response->groups.size() != 1) return failure_of(ErrorCode::UNKNOWN_SERVER_ERROR);
    const auto& found = response->groups.front();
    if (found.error_code != ErrorCode::NONE) return failure_of(found.error_code, found.error_message);
    ShareGroupOffsets offsets;
    for (const auto& topic : found.topics) {
      for (const auto& partition : topic.partitions) {
        const GroupPartition key{topic.topic_name, partition.partition_index};
        if (partition.error_code != ErrorCode::NONE) {
          offsets.failures[key] = failure_of(partition.error_code, partition.error_message);
          continue;
        }
        SharePartitionOffset& offset = offsets.partitions[key];
        if (partition.start_offset < 0) continue;
        offset.start_offset = partition.start_offset;
        if (partition.leader_epoch >= 0) offset.leader_epoch = partition.leader_epoch;
        if (partition.lag >= 0) offset.lag = partition.lag;
      }
    }
    return offsets;
  };
  return ask_coordinator<ShareGroupOffsets>(cluster, group, "describeShareGroupOffsets", cluster.deadline(), ask);
}

Outcome<Nothing> alter_share_group_offsets(Cluster& cluster, const std::string& group,
                                           const std::map<GroupPartition, std::int64_t>& offsets) {
  protocol::AlterShareGroupOffsetsRequest request;
  request.group_id = group;
  for (const auto& [key, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().topic_name != key.topic) {
      request.topics.emplace_back().topic_name = key.topic;
    }
    request.topics.back().partitions.push_back({.partition_index = key.partition, .start_offset = offset});
  }
  const auto ask = [&](Link& link) -> Outcome<PartitionErrors> {
    const auto response = TRY(link.ask<protocol::AlterShareGroupOffsetsResponse>(request));
    if (is_transient_group_error(response->error_code)) return failure_of(response->error_code);
    PartitionErrors errors;
    if (response->error_code != ErrorCode::NONE) {
      for (const auto& [key, offset] : offsets)
        errors.emplace_back(key, failure_of(response->error_code, response->error_message));
      return errors;
    }
    for (const auto& topic : response->responses) {
      for (const auto& partition : topic.partitions) {
        if (partition.error_code == ErrorCode::NONE) continue;
        errors.emplace_back(GroupPartition{topic.topic_name, partition.partition_index},
                            failure_of(partition.error_code, partition.error_message));
      }
    }
    return errors;
  };
  PartitionErrors errors =
      TRY(ask_coordinator<PartitionErrors>(cluster, group, "alterShareGroupOffsets", cluster.deadline(), ask));
  if (!errors.empty()) return alter_offsets_failure(std::move(errors), BrokerMessage::include);
  return Nothing{};
}

Outcome<std::map<std::string, Failure>> delete_share_group_offsets(Cluster& cluster, const std::string& group,
                                                                   const std::set<std::string>& topics) {
  using Failures = std::map<std::string, Failure>;
  protocol::DeleteShareGroupOffsetsRequest request;
  request.group_id = group;
  for (const std::string& topic : topics) request.topics.push_back({.topic_name = topic});
  const auto ask = [&](Link& link) -> Outcome<Failures> {
    const auto response = TRY(link.ask<protocol::DeleteShareGroupOffsetsResponse>(request));
    if (response->error_code != ErrorCode::NONE) return failure_of(response->error_code, response->error_message);
    Failures failures;
    for (const std::string& topic : topics) {
      failures[topic].message =
          fmt::format("Offset deletion result for topic \"{}\" was not included in the response", topic);
    }
    for (const auto& topic : response->responses) {
      if (topic.error_code == ErrorCode::NONE) {
        failures.erase(topic.topic_name);
      } else {
        failures[topic.topic_name] = failure_of(topic.error_code, topic.error_message);
      }
    }
    return failures;
  };
  return ask_coordinator<Failures>(cluster, group, "deleteShareGroupOffsets", cluster.deadline(), ask);
}

}  // namespace cordwood::client
