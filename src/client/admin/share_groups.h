// Admin calls for share groups (KIP-932). Groups::list() and Groups::remove() work for every group type.
//
// Each call blocks, for at most the cluster's API timeout.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/admin/groups.h"
#include "client/cluster.h"

namespace cordwood::client {

struct SharePartitionOffset {
  std::optional<std::int64_t> start_offset;  // absent until the group has fetched from the partition
  std::optional<std::int32_t> leader_epoch;
  std::optional<std::int64_t> lag;
};

struct ShareGroupOffsets {
  std::map<GroupPartition, SharePartitionOffset> partitions;
  std::map<GroupPartition, Failure> failures;
};

// Fails with GROUP_ID_NOT_FOUND also for a group of another type.
Outcome<GroupDescription> describe_share_group(Groups& groups, const std::string& group);

Outcome<ShareGroupOffsets> list_share_group_offsets(Cluster& cluster, const std::string& group);

// Sets the start offsets of an empty group, and creates the group if necessary. Fails if any partition does.
Outcome<Nothing> alter_share_group_offsets(Cluster& cluster, const std::string& group,
                                           const std::map<GroupPartition, std::int64_t>& offsets);

// Returns the topics whose offsets could not be deleted.
Outcome<std::map<std::string, Failure>> delete_share_group_offsets(Cluster& cluster, const std::string& group,
                                                                   const std::set<std::string>& topics);

}  // namespace cordwood::client
