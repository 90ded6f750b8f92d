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

GroupView view_consumer_group(const consumer::Group& group, WithMembers with_members) {
  GroupView view;
  view.state = group.state_name();
  view.protocol_type = "consumer";
  view.type = GroupType::consumer;
  if (const auto assignor = group.preferred_assignor()) view.protocol = *assignor;
  view.generation = group.epoch();
  view.member_count = group.members().size();
  if (with_members == WithMembers::no) return view;
  view.consumer_group = std::make_shared<const consumer::Group>(group);
  for (const auto& [id, member] : group.members()) {
    const consumer::Subscription& subscription = member.subscription;
    view.members.push_back({id, subscription.instance_id, subscription.client_id, subscription.client_host, {}});
  }
  return view;
}

}  // namespace

void list_groups(const GroupStore& store, const protocol::ListGroupsRequest& request,
                 protocol::ListGroupsResponse& response) {
  // Kafka trims the names of states, but not those of types.
  std::vector<std::string> states;
  states.reserve(request.states_filter.size());
  for (const std::string& state : request.states_filter) states.emplace_back(java_trimmed(state));
  const auto add = [&](const std::string& id, const std::string& protocol_type, const char* state, const char* type) {
    if (!matches_list_filter(request.types_filter, type) || !matches_list_filter(states, state)) return;
    response.groups.push_back(
        {.group_id = id, .protocol_type = protocol_type, .group_state = state, .group_type = type});
  };
  const auto add_classic = [&](const std::string& id, const Group& group) {
    add(id, group.protocol_type(), to_string(group.state()), "classic");
  };
  const auto add_consumer = [&](const std::string& id, const consumer::Group& group) {
    add(id, "consumer", group.state_name(), "consumer");
  };
  const auto& changing = store.hidden_changes().all();
  for (const auto& [id, group] : store.groups()) {
    if (!changing.contains(id)) add_classic(id, group);
  }
  for (const auto& [id, group] : store.consumer_groups().groups()) {
    if (!changing.contains(id)) add_consumer(id, group);
  }
  for (const auto& [id, inverses] : changing) {
    const CommittedGroup committed(store, id);
    if (committed.classic() != nullptr) add_classic(id, *committed.classic());
    if (committed.consumer() != nullptr) add_consumer(id, *committed.consumer());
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
      entry.error_message = committed.consumer() != nullptr || store.set_aside().contains(entry.group_id)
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
  if (!store.has_group(id)) return std::nullopt;
  const Group* classic = store.find(id);
  GroupView view = classic != nullptr ? view_classic_group(*classic, with_members)
                                      : view_consumer_group(*store.consumer_groups().find(id), with_members);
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
