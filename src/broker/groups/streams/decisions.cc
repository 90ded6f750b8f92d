#include "broker/groups/streams/decisions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "broker/groups/common/targets.h"
#include "broker/groups/streams/assignment/sticky_assignor.h"

namespace cordwood::broker::groups::streams {
namespace {

constexpr const char* kStandbyReplicasKey = "num.standby.replicas";
constexpr const char* kRackAwareTagsKey = "rack.aware.assignment.tags";

Changes member_tombstones(const std::string& member_id) {
  return {CurrentChange{member_id, std::nullopt}, TargetChange{member_id, std::nullopt},
          MetadataChange{member_id, std::nullopt}};
}

std::int32_t standby_replicas_of(const GroupEpoch& epoch) {
  std::int32_t replicas = 0;
  if (!epoch.last_assignment_configs) return replicas;
  for (const auto& [key, value] : *epoch.last_assignment_configs) {
    if (key == kStandbyReplicasKey) std::from_chars(value.data(), value.data() + value.size(), replicas);
  }
  return replicas;
}

std::vector<Tasks> compute_targets(const Group& group, const ConfiguredTopology& configured) {
  if (!configured.is_ready()) return std::vector<Tasks>(group.members().size());
  std::vector<AssignorMember> members;
  for (const auto& [id, member] : group.members()) {
    const auto reported = group.soft().task_offsets.find(id);
    members.push_back({id, member.metadata.process_id, &member.current.assigned,
                       reported != group.soft().task_offsets.end() ? &reported->second.offsets : nullptr});
  }
  std::vector<AssignorSubtopology> subtopologies;
  for (const auto& [id, subtopology] : configured.subtopologies) {
    subtopologies.push_back({id, subtopology.task_count, subtopology.is_stateful});
  }
  return assign_sticky(members, subtopologies, standby_replicas_of(group.epoch_record()));
}

}  // namespace

Changes decide_static_replacement(const Group& group, const std::string& old_id, const std::string& new_id) {
  const Member& member = *group.find_member(old_id);
  CurrentAssignment current = member.current;
  current.epoch = 0;
  current.previous_epoch = 0;
  Changes changes = member_tombstones(old_id);
  changes.emplace_back(MetadataChange{new_id, member.metadata});
  changes.emplace_back(TargetChange{new_id, member.target});
  changes.emplace_back(CurrentChange{new_id, std::move(current)});
  return changes;
}

Changes decide_member_removal(const Group& group, const std::string& member_id) {
  GroupEpoch next = group.epoch_record();
  ++next.epoch;
  Changes changes = member_tombstones(member_id);
  changes.emplace_back(GroupEpochChange{next});
  // The next member to join an empty group does not wait for the assignment interval.
  if (group.members().size() == 1) changes.emplace_back(AssignmentEpochChange{AssignmentEpoch{next.epoch, 0}});
  return changes;
}

bool affects_assignment(const MemberMetadata& before, const MemberMetadata& after, bool is_static) {
  if (!is_static) return before != after;
  return before.topology_epoch != after.topology_epoch || before.rack_id != after.rack_id ||
         before.client_tags != after.client_tags || before.process_id != after.process_id;
}

GroupEpoch next_group_epoch(const Group& group, const ConfiguredTopology& configured,
                            const configs::StreamsGroupSettings& settings) {
  GroupEpoch next = group.epoch_record();
  ++next.epoch;
  next.metadata_hash = configured.metadata_hash;
  next.validated_topology_epoch = configured.is_ready() ? group.topology()->epoch() : -1;
  std::vector<GroupEpoch::LastAssignmentConfig> stored{
      {kStandbyReplicasKey, std::to_string(settings.num_standby_replicas)}};
  if (!settings.rack_aware_assignment_tags.empty()) {
    stored.push_back({kRackAwareTagsKey, fmt::format("{}", fmt::join(settings.rack_aware_assignment_tags, ","))});
  }
  next.last_assignment_configs = std::move(stored);
  return next;
}

bool has_same_assignment_inputs(const GroupEpoch& first, const GroupEpoch& second) {
  return first.metadata_hash == second.metadata_hash &&
         first.validated_topology_epoch == second.validated_topology_epoch && first.last_assignment_configs &&
         second.last_assignment_configs &&
         std::ranges::is_permutation(*first.last_assignment_configs, *second.last_assignment_configs);
}

bool has_assignment_interval_passed(const Group& group, DurationMs interval, TimestampMs now) {
  return common::has_interval_passed(group.assigned_at(), interval, now);
}

Changes decide_targets(const Group& group, const ConfiguredTopology& configured, TimestampMs now) {
  return common::target_changes<Changes, TargetChange, AssignmentEpochChange>(group, compute_targets(group, configured),
                                                                              now);
}

}  // namespace cordwood::broker::groups::streams
