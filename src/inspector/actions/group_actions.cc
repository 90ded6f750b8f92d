#include "inspector/actions/group_actions.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/text/strings.h"
#include "broker/metadata/topic_name.h"
#include "client/admin/group_call.h"
#include "client/admin/groups.h"
#include "inspector/actions/reset_target.h"
#include "protocol/messages/list_groups.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMaxOffsetsInSummary = 10;

// A client for one action on a group.
struct GroupAdmin {
  GroupAdmin(client::ClusterOptions options, const Clock& clock) : cluster(std::move(options), clock, listener) {}

  QuietListener listener;
  client::Cluster cluster;
  client::Groups groups{cluster, [](const std::string& /*text*/) {}};
};

struct GroupStatus {
  bool is_share_group = false;
  bool has_members = false;
};

Error unknown_group_error(const std::string& group) {
  return {Errc::not_found, fmt::format("there is no group '{}'", group)};
}

Error active_group_error(std::string_view action) {
  return {Errc::locked, fmt::format("the group has active members; stop them before you {}", action)};
}

// ListGroups is the only request that covers every type of group.
Result<GroupStatus> group_status_at_coordinator(const ActionContext& context, const std::string& group) {
  GroupAdmin admin(TRY(context.cluster_options()), context.clock);
  const auto list = [&](client::Link& link) -> client::Outcome<GroupStatus> {
    const auto response = TRY(link.ask<protocol::ListGroupsResponse>(protocol::ListGroupsRequest{}));
    if (response->error_code != protocol::ErrorCode::NONE) return client::failure_of(response->error_code);
    for (const auto& listed : response->groups) {
      if (listed.group_id != group) continue;
      return GroupStatus{.is_share_group = equals_ignoring_case(listed.group_type, "share"),
                         .has_members = listed.group_state != "Empty"};
    }
    return client::Failure{protocol::ErrorCode::GROUP_ID_NOT_FOUND, unknown_group_error(group).message()};
  };
  const auto status =
      client::ask_coordinator<GroupStatus>(admin.cluster, group, "listGroups", admin.cluster.deadline(), list);
  if (!status) return error_of(status.error());
  return *status;
}

Result<GroupStatus> find_group_status(const ActionContext& context, const std::string& group) {
  const Result<GroupFacts> local = context.source.group(group);
  if (local) {
    return GroupStatus{.is_share_group = local->type == api::GroupType::share, .has_members = local->member_count > 0};
  }
  // If no coordinator exists yet, FindCoordinator would create __consumer_offsets.
  const Placement placement = context.source.placement();
  const std::optional<NodeId> coordinator = placement.coordinator_of(broker::metadata::kConsumerOffsets, group);
  if (!coordinator || *coordinator == placement.self) return local.error();
  return group_status_at_coordinator(context, group);
}

// A reset that has passed every check.
struct CheckedReset {
  ResetTarget target;
  std::vector<client::GroupPartition> partitions;
};

Result<CheckedReset> check_reset(const ActionContext& context, const std::string& group,
                                 const api::OffsetReset& reset) {
  const GroupStatus status = TRY(find_group_status(context, group));
  if (status.is_share_group) {
    return Error{Errc::invalid, "a share group has no committed offsets; use kafka-share-groups --reset-offsets"};
  }
  if (status.has_members) return active_group_error("reset its offsets");
  const auto partitions = TRY(chosen_partitions(context.source.placement(), reset.topic, reset.partition));
  const ResetTarget target = TRY(parse_reset_target(reset.to));
  CheckedReset checked{target, {}};
  for (const PartitionId id : partitions) {
    if (const auto why = why_unavailable(context.source, {reset.topic, id})) {
      return Error{Errc::closed, fmt::format("{}-{} {}", reset.topic, id, *why)};
    }
    checked.partitions.push_back({reset.topic, id.value});
  }
  return checked;
}

using FoundOffsets = std::map<client::GroupPartition, client::FoundOffset>;

// Leaves `old_offset` empty.
Result<std::vector<api::OffsetChange>> plan_reset(GroupAdmin& admin, const CheckedReset& reset) {
  const MonotonicNs deadline = admin.cluster.deadline();
  const auto list_offsets = [&](std::int64_t timestamp) -> Result<FoundOffsets> {
    std::map<client::GroupPartition, std::int64_t> wanted;
    for (const client::GroupPartition& partition : reset.partitions) wanted[partition] = timestamp;
    auto found = admin.groups.offsets_at(wanted, deadline);
    if (!found) return error_of(found.error());
    return *std::move(found);
  };
  FoundOffsets starts = TRY(list_offsets(client::kEarliestTimestamp));
  // The end is read before the time, so that a record that arrives in between is not skipped.
  FoundOffsets ends = TRY(list_offsets(client::kLatestTimestamp));
  FoundOffsets at_time;
  if (const auto* time = std::get_if<TimestampMs>(&reset.target)) at_time = TRY(list_offsets(time->value));

  std::vector<api::OffsetChange> changes;
  for (const client::GroupPartition& partition : reset.partitions) {
    const client::FoundOffset start = starts[partition];
    const client::FoundOffset end = ends[partition];
    if (!start || !end) {
      return Error{Errc::closed, fmt::format("the leader of {} returned no offset", partition.to_string())};
    }
    LeaderOffsets offsets{Offset{*start}, Offset{*end}, std::nullopt};
    if (const client::FoundOffset found = at_time[partition]) offsets.at_time = Offset{*found};
    changes.push_back({.partition = partition.partition,
                       .new_offset = choose_reset_offset(reset.target, offsets).value,
                       .log_start = *start,
                       .log_end = *end});
  }
  return changes;
}

api::Done summarize_reset(const std::string& group, const std::string& topic,
                          const std::vector<api::OffsetChange>& changes) {
  const std::size_t listed = std::min(changes.size(), kMaxOffsetsInSummary);
  std::string list;
  for (std::size_t i = 0; i < listed; ++i) {
    list += fmt::format("{}{}-{} to {}", i == 0 ? "" : ", ", topic, changes[i].partition, changes[i].new_offset);
  }
  if (listed < changes.size()) list += fmt::format(" and {} more", changes.size() - listed);
  api::Done done{.says = fmt::format("Reset the offsets of {}: {}.", group, list)};
  if (changes.size() == 1) {
    done.partition = changes.front().partition;
    done.offset = changes.front().new_offset;
  }
  return done;
}

}  // namespace

Result<api::ResetPreview> preview_offset_reset(const ActionContext& context, const std::string& group,
                                               const api::OffsetReset& reset) {
  const CheckedReset checked = TRY(check_reset(context, group, reset));
  GroupAdmin admin(TRY(context.cluster_options()), context.clock);
  std::vector<api::OffsetChange> changes = TRY(plan_reset(admin, checked));
  const auto committed = admin.groups.committed(group, admin.cluster.deadline());
  if (!committed) return error_of(committed.error());
  for (api::OffsetChange& change : changes) {
    const auto old = committed->find({reset.topic, static_cast<std::int32_t>(change.partition)});
    if (old != committed->end()) change.old_offset = old->second.offset;
  }
  return api::ResetPreview{std::move(changes)};
}

Result<api::Done> reset_group_offsets(const ActionContext& context, const std::string& group,
                                      const api::OffsetReset& reset) {
  const CheckedReset checked = TRY(check_reset(context, group, reset));
  GroupAdmin admin(TRY(context.cluster_options()), context.clock);
  const std::vector<api::OffsetChange> changes = TRY(plan_reset(admin, checked));
  std::map<client::GroupPartition, std::int64_t> offsets;
  for (const api::OffsetChange& change : changes) {
    offsets[{reset.topic, static_cast<std::int32_t>(change.partition)}] = change.new_offset;
  }
  const auto committed = admin.groups.commit(group, offsets, admin.cluster.deadline());
  if (!committed) return error_of(committed.error());
  return summarize_reset(group, reset.topic, changes);
}

Result<api::Done> delete_idle_group(const ActionContext& context, const std::string& group,
                                    const api::GroupDeletion& deletion) {
  if (deletion.confirm != group) return Error{Errc::invalid, "confirm: must repeat the name of the group"};
  TRY(find_group_status(context, group));
  GroupAdmin admin(TRY(context.cluster_options()), context.clock);
  const auto deleted = admin.groups.remove(group, admin.cluster.deadline());
  if (deleted) return api::Done{.says = fmt::format("Deleted the group '{}'.", group)};
  if (deleted.error().code == protocol::ErrorCode::NON_EMPTY_GROUP) return active_group_error("delete it");
  return error_of(deleted.error());
}

}  // namespace cordwood::inspector
