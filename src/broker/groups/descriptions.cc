#include "broker/groups/descriptions.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "base/text/strings.h"
#include "broker/groups/committed_group.h"

namespace cordwood::broker::groups {
namespace {

// An empty filter matches everything, and case is ignored.
bool matches_list_filter(const std::vector<std::string>& filter, std::string_view value) {
  const auto matches = [&](const std::string& wanted) { return equals_ignoring_case(wanted, value); };
  return filter.empty() || std::ranges::any_of(filter, matches);
}

// Kafka's filter knows a streams group's NotReady only by the name of its constant.
std::string_view state_name_in_filter(std::string_view state) {
  return state == "NotReady" ? "not_ready" : state;
}

GroupView view_classic_group(const Group& group, WithMembers with_members) {
  GroupView view;
  view.state = to_string(group.state());
  view.protocol_type = group.protocol_type();
  view.protocol = group.protocol();
  view.generation = group.generation();
  view.leader = group.leader();
  view.member_count = group.members().size();
  if (with_members == WithMembers::no) return view;
  for (const auto& [id, member] : group.members()) {
    view.members.push_back({id, member.instance_id, member.client_id, member.client_host, member.assignment});
  }
  return view;
}

// `copy` is the field for a group of this type. `client` is the part of a member that has its client id.
template <class TypedGroup>
GroupView view_typed_group(const TypedGroup& group, GroupType type, std::optional<std::string_view> assignor,
                           WithMembers with_members, std::shared_ptr<const TypedGroup> GroupView::* copy, auto client) {
  GroupView view;
  view.state = group.state_name();
  view.protocol_type = group_type_name(type);
  view.type = type;
  if (assignor) view.protocol = *assignor;
  view.generation = group.epoch();
  view.member_count = group.members().size();
  if (with_members == WithMembers::no) return view;
  view.*copy = std::make_shared<const TypedGroup>(group);
  for (const auto& [id, member] : group.members()) {
    const auto& sent = member.*client;
    view.members.push_back({id, std::nullopt, sent.client_id, sent.client_host, {}});
    if constexpr (requires { sent.instance_id; }) view.members.back().instance_id = sent.instance_id;
  }
  return view;
}

std::optional<GroupView> view_group_of_any_type(const GroupStore& store, const std::string& id,
                                                WithMembers with_members) {
  if (const auto* group = store.find(id)) return view_classic_group(*group, with_members);
  if (const auto* group = store.consumer_groups().find(id)) {
    return view_typed_group(*group, GroupType::consumer, group->preferred_assignor(), with_members,
                            &GroupView::consumer_group, &consumer::Member::subscription);
  }
  if (const auto* group = store.share_groups().find(id)) {
    return view_typed_group(*group, GroupType::share, "simple", with_members, &GroupView::share_group,
                            &share::Member::subscription);
  }
  if (const auto* group = store.streams_groups().find(id)) {
    return view_typed_group(*group, GroupType::streams, "sticky", with_members, &GroupView::streams_group,
                            &streams::Member::metadata);
  }
  return std::nullopt;
}

}  // namespace

void list_groups(const GroupStore& store, const protocol::ListGroupsRequest& request,
                 protocol::ListGroupsResponse& response) {
  // Kafka trims the names of states, but not those of types.
  std::vector<std::string> states;
  states.reserve(request.states_filter.size());
  for (const std::string& state : request.states_filter) states.emplace_back(java_trimmed(state));
  const auto add = [&](const std::string& id, const std::string& protocol_type, const char* state, const char* type) {
    if (!matches_list_filter(request.types_filter, type)) return;
    if (!matches_list_filter(states, state_name_in_filter(state))) return;
    response.groups.push_back(
        {.group_id = id, .protocol_type = protocol_type, .group_state = state, .group_type = type});
  };
  const auto add_classic = [&](const std::string& id, const Group& group) {
    add(id, group.protocol_type(), to_string(group.state()), "classic");
  };
  const auto add_typed = [&](const std::string& id, GroupType type, const auto* group) {
    if (group != nullptr) add(id, group_type_name(type), group->state_name(), group_type_name(type));
  };
  const auto& changing = store.hidden_changes().all();
  for (const auto& [id, group] : store.groups()) {
    if (!changing.contains(id)) add_classic(id, group);
  }
  store.for_each_table([&](GroupType type, const auto& table) {
    for (const auto& [id, group] : table.groups()) {
      if (!changing.contains(id)) add_typed(id, type, &group);
    }
  });
  for (const auto& [id, inverses] : changing) {
    const CommittedGroup committed(store, id);
    if (committed.classic() != nullptr) add_classic(id, *committed.classic());
    add_typed(id, GroupType::consumer, committed.consumer());
    add_typed(id, GroupType::share, committed.share());
    add_typed(id, GroupType::streams, committed.streams());
  }
  for (const auto& [id, type] : store.set_aside()) add(id, to_string(type), "Unknown", to_string(type));
}

void describe_group(const GroupStore& store, std::int16_t version, protocol::DescribeGroupsResponse::Group& entry) {
  const CommittedGroup committed(store, entry.group_id);
  const Group* group = committed.classic();
  if (group == nullptr) {
    entry.group_state = to_string(GroupState::dead);
    if (version >= 6) {
      entry.error_code = protocol::ErrorCode::GROUP_ID_NOT_FOUND;
      entry.error_message = committed.exists() || store.set_aside().contains(entry.group_id)
                                ? fmt::format("Group {} is not a classic group.", entry.group_id)
                                : fmt::format("Group {} not found.", entry.group_id);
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
    described.member_assignment = member.assignment;
    if (!is_stable) continue;
    if (const ByteVector* metadata = member.metadata_of(entry.protocol_data)) described.member_metadata = *metadata;
  }
}

std::optional<GroupView> view_group(const GroupStore& store, const std::string& id, WithMembers with_members) {
  std::optional<GroupView> found = view_group_of_any_type(store, id, with_members);
  if (!found) return std::nullopt;
  GroupView view = std::move(*found);
  view.id = id;
  const OffsetStore::GroupOffsets& offsets = store.offsets().of_group(id);
  view.offsets.reserve(offsets.size());
  for (const auto& [partition, offset] : offsets) {
    view.offsets.push_back({partition, offset.offset, offset.metadata, offset.committed_at});
  }
  for (const auto& [key, pending] : store.offsets().pending_of_group(id)) {
    view.pending_offsets.push_back({key.first, pending.offset.offset, ProducerId{key.second}});
  }
  return view;
}

}  // namespace cordwood::broker::groups
