#include "broker/groups/descriptions.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/strings.h"

namespace cordwood::broker::groups {

bool matches_list_filter(const std::vector<std::string>& filter, std::string_view value) {
  const auto matches = [&](const std::string& wanted) { return equals_ignoring_case(wanted, value); };
  return filter.empty() || std::ranges::any_of(filter, matches);
}

void list_groups(const GroupStore& store, const std::vector<std::string>& states_filter,
                 protocol::ListGroupsResponse& response) {
  for (const auto& [id, group] : store.groups()) {
    if (!matches_list_filter(states_filter, to_string(group.state()))) continue;
    auto& entry = response.groups.emplace_back();
    entry.group_id = id;
    entry.protocol_type = group.protocol_type();
    entry.group_state = to_string(group.state());
    entry.group_type = "classic";
  }
}

void describe_group(const GroupStore& store, std::int16_t version, protocol::DescribeGroupsResponse::Group& entry) {
  const Group* group = store.find(entry.group_id);
  if (group == nullptr) {
    entry.group_state = to_string(GroupState::dead);
    if (version >= 6) {
      entry.error_code = protocol::ErrorCode::GROUP_ID_NOT_FOUND;
      entry.error_message = fmt::format("Group {} not found.", entry.group_id);
    }
    return;
  }
  const bool is_stable = group->state() == GroupState::stable;
  entry.group_state = to_string(group->state());
  entry.protocol_type = group->protocol_type();
  if (is_stable) entry.protocol_data = group->protocol().value_or("");
  for (const auto& [id, member] : group->members()) {
    auto& described = entry.members.emplace_back();
    described.member_id = id;
    described.group_instance_id = member.instance_id;
    described.client_id = member.client_id;
    described.client_host = member.client_host;
    if (!is_stable) continue;
    if (const ByteVector* metadata = member.metadata_of(entry.protocol_data)) described.member_metadata = *metadata;
    described.member_assignment = member.assignment;
  }
}

GroupView view_group(const GroupStore& store, const Group& group, WithMembers with_members) {
  GroupView view;
  view.id = group.id();
  view.state = to_string(group.state());
  view.protocol_type = group.protocol_type();
  view.protocol = group.protocol();
  view.generation = group.generation();
  view.leader = group.leader();
  view.member_count = group.members().size();
  if (with_members == WithMembers::yes) {
    for (const auto& [id, member] : group.members()) {
      view.members.push_back({id, member.instance_id, member.client_id, member.client_host, member.assignment});
    }
  }
  const OffsetStore::GroupOffsets& offsets = store.offsets().of_group(group.id());
  view.offsets.reserve(offsets.size());
  for (const auto& [partition, offset] : offsets) {
    view.offsets.push_back({partition, offset.offset, offset.metadata, offset.committed_at});
  }
  return view;
}

}  // namespace cordwood::broker::groups
