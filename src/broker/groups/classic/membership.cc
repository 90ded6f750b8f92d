#include "broker/groups/classic/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/uuid.h"
#include "broker/groups/classic/responses.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;
using protocol::JoinGroupRequest;
using protocol::JoinGroupResponse;

namespace {

std::vector<MemberProtocol> offered_protocols(const JoinGroupRequest& request) {
  std::vector<MemberProtocol> protocols;
  for (const auto& offered : request.protocols) protocols.push_back({offered.name, offered.metadata});
  return protocols;
}

void update_from_join(Member& member, const JoinGroupRequest& request) {
  member.protocols = offered_protocols(request);
  member.session_timeout = {request.session_timeout_ms};
  // Version 0 has no rebalance timeout; the session timeout stands for both.
  member.rebalance_timeout = {request.rebalance_timeout_ms < 0 ? request.session_timeout_ms
                                                               : request.rebalance_timeout_ms};
}

void update_client(Member& member, const Caller& caller) {
  member.client_id = caller.client_id;
  member.client_host = "/" + caller.client_host;
}

// Returns whether the group's assignment still holds for a static member that offered `before` and has come back.
bool keeps_assignment(const Group& group, const Member& member, const std::vector<MemberProtocol>& before) {
  const std::string chosen = group.protocol().value_or("");
  const auto old = std::ranges::find(before.rbegin(), before.rend(), chosen, &MemberProtocol::name);
  const ByteVector* metadata = member.metadata_of(chosen);
  return group.select_protocol() == chosen && old != before.rend() && metadata != nullptr && old->metadata == *metadata;
}

ErrorCode check_generation(const Group* group, const std::string& member_id,
                           const std::optional<std::string>& instance_id, std::int32_t generation) {
  if (group == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  if (const ErrorCode error = group->validate_member(member_id, instance_id); error != ErrorCode::NONE) return error;
  return generation == group->generation() ? ErrorCode::NONE : ErrorCode::ILLEGAL_GENERATION;
}

ErrorCode check_sync(const Group* group, const protocol::SyncGroupRequest& request) {
  const ErrorCode error = check_generation(group, request.member_id, request.group_instance_id, request.generation_id);
  if (error != ErrorCode::NONE) return error;
  if ((request.protocol_type && *request.protocol_type != group->protocol_type()) ||
      (request.protocol_name && group->protocol() && *request.protocol_name != *group->protocol())) {
    return ErrorCode::INCONSISTENT_GROUP_PROTOCOL;
  }
  return group->state() == GroupState::preparing_rebalance ? ErrorCode::REBALANCE_IN_PROGRESS : ErrorCode::NONE;
}

}  // namespace

ClassicMembership::ClassicMembership(GroupStore& store, ClassicSettings settings, const Clock& clock, Random& random,
                                     Logger& logger)
    : store_(store),
      rebalancer_(store, settings.group_initial_rebalance_delay_ms, clock, logger),
      max_size_(settings.group_max_size),
      clock_(clock),
      random_(random),
      logger_(logger) {}

void ClassicMembership::join(const JoinGroupRequest& request, const Caller& caller, JoinDone done, Effects& effects) {
  const auto reject = [&](ErrorCode error, const std::string& member_id = {}) {
    respond_to_join(std::move(done), join_error(error, member_id), effects);
  };
  const std::string& id = request.group_id;
  if (store_.preserved().unserved_type(id) == UnservedType::share) {
    // Kafka responds the same way. It would replace the share group if it replayed a classic group of this id.
    return reject(ErrorCode::INCONSISTENT_GROUP_PROTOCOL, request.member_id);
  }
  if (store_.find(id) == nullptr) {
    if (!request.member_id.empty()) return reject(ErrorCode::UNKNOWN_MEMBER_ID, request.member_id);
    if (request.protocol_type.empty() || request.protocols.empty()) {
      return reject(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    }
    // A new group is written at once, as an empty one.
    Group empty(id);
    empty.set_state(GroupState::empty, clock_.now());
    effects.writes.push_back(store_.apply({GroupRecordOf{id, empty.to_record({})}}, clock_.now()));
  }
  Group& group = *store_.find(id);
  if (!group.supports(request.protocol_type, offered_protocols(request))) {
    return reject(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
  }
  if (is_full(group, request.member_id)) return reject(ErrorCode::GROUP_MAX_SIZE_REACHED);
  if (request.member_id.empty()) return join_new_member(group, request, caller, std::move(done), effects);
  join_known_member(group, request, caller, std::move(done), effects);
}

bool ClassicMembership::is_full(Group& group, const std::string& member_id) const {
  if (group.state() == GroupState::empty) return false;
  const Member* known = group.find(member_id);
  if (group.state() == GroupState::preparing_rebalance) {
    return !(known != nullptr && known->awaiting_join) && group.awaiting_join_count() >= max_size_;
  }
  return known == nullptr && group.members().size() >= max_size_;
}

// The suffix is a random UUID, as Java prints it.
std::string ClassicMembership::new_member_id(const std::string& prefix) {
  const std::string hex = Uuid::random(random_).to_hex();
  return fmt::format("{}-{}-{}-{}-{}-{}", prefix, hex.substr(0, 8), hex.substr(8, 4), hex.substr(12, 4),
                     hex.substr(16, 4), hex.substr(20));
}

void ClassicMembership::join_new_member(Group& group, const JoinGroupRequest& request, const Caller& caller,
                                        JoinDone done, Effects& effects) {
  if (request.group_instance_id && group.static_member(*request.group_instance_id) != nullptr) {
    return replace_static_member(group, request, caller, std::move(done), effects);
  }
  std::string member_id = new_member_id(request.group_instance_id.value_or(caller.client_id));
  if (request.group_instance_id || caller.version < 4) {
    return add_member(group, std::move(member_id), request, caller, std::move(done), effects);
  }
  // From version 4 on, a dynamic member first learns its id and then joins with it (KIP-394).
  rebalancer_.add_pending_member(group, member_id, {request.session_timeout_ms}, effects);
  respond_to_join(std::move(done), join_error(ErrorCode::MEMBER_ID_REQUIRED, std::move(member_id)), effects);
}

void ClassicMembership::join_known_member(Group& group, const JoinGroupRequest& request, const Caller& caller,
                                          JoinDone done, Effects& effects) {
  const std::string& member_id = request.member_id;
  const bool is_pending = group.pending_members().contains(member_id);
  if (is_pending && !request.group_instance_id) {
    return add_member(group, member_id, request, caller, std::move(done), effects);
  }
  const ErrorCode error =
      is_pending ? ErrorCode::UNKNOWN_MEMBER_ID : group.validate_member(member_id, request.group_instance_id);
  if (error != ErrorCode::NONE) return respond_to_join(std::move(done), join_error(error, member_id), effects);

  // An unchanged member has probably lost its response and gets it again. Only the leader of a stable group can ask
  // for a rebalance in this way.
  Member& member = *group.find(member_id);
  const bool is_leader = group.is_leader(member_id);
  const bool may_repeat =
      group.state() == GroupState::completing_rebalance || (group.state() == GroupState::stable && !is_leader);
  if (may_repeat && member.protocols == offered_protocols(request)) {
    JoinGroupResponse response = current_generation(group, member_id);
    if (is_leader) response.members = group.members_for_leader();
    return respond_to_join(std::move(done), std::move(response), effects);
  }
  update_from_join(member, request);
  // If the member is already waiting, only its latest request gets the generation.
  respond_to_join(std::exchange(member.awaiting_join, std::move(done)), join_error(ErrorCode::REBALANCE_IN_PROGRESS),
                  effects);
  rebalancer_.member_rejoined(group, effects);
}

void ClassicMembership::add_member(Group& group, std::string member_id, const JoinGroupRequest& request,
                                   const Caller& caller, JoinDone done, Effects& effects) {
  Member member;
  member.id = std::move(member_id);
  member.instance_id = request.group_instance_id;
  update_client(member, caller);
  update_from_join(member, request);
  member.awaiting_join = std::move(done);
  rebalancer_.add_member(group, std::move(member), request.protocol_type, effects);
}

void ClassicMembership::replace_static_member(Group& group, const JoinGroupRequest& request, const Caller& caller,
                                              JoinDone done, Effects& effects) {
  const std::string& instance_id = *request.group_instance_id;
  const std::string old_id = *group.static_member(instance_id);
  const std::string new_id = new_member_id(instance_id);

  Member& replaced = *group.find(old_id);
  respond_to_join(std::exchange(replaced.awaiting_join, nullptr), join_error(ErrorCode::FENCED_INSTANCE_ID, old_id),
                  effects);
  respond_to_sync(std::exchange(replaced.awaiting_sync, nullptr), sync_error(ErrorCode::FENCED_INSTANCE_ID), effects);
  std::vector<MemberProtocol> old_protocols = replaced.protocols;
  update_client(replaced, caller);
  update_from_join(replaced, request);
  Member& member = rename_static_member(group, instance_id, new_id, effects);

  if (group.state() != GroupState::stable || !keeps_assignment(group, member, old_protocols)) {
    member.awaiting_join = std::move(done);
    return rebalancer_.member_rejoined(group, effects);
  }

  // No rebalance is needed; only the new id is written.
  std::map<std::string, ByteVector> assignments;
  for (const auto& [id, other] : group.members()) assignments[id] = other.assignment;
  Write& write = effects.writes.emplace_back();
  write.records.emplace_back(GroupRecordOf{group.id(), group.to_record(assignments)});
  write.undo = [this, instance_id, old_id, new_id, old_protocols = std::move(old_protocols)](
                   const std::vector<GroupRecord>& records, ErrorCode, Effects& later) {
    Group* found = store_.find(group_of(records.front()));
    if (found == nullptr || found->find(new_id) == nullptr) return;  // It was removed or replaced again meanwhile.
    rename_static_member(*found, instance_id, old_id, later).protocols = old_protocols;
  };

  JoinGroupResponse response = current_generation(group, new_id);
  if (group.is_leader(new_id) && caller.version >= 9) {
    response.members = group.members_for_leader();
    response.skip_assignment = true;
  } else if (group.is_leader(new_id)) {
    // An older client must not run its assignor again, so its previous id is named as the leader.
    response.leader = old_id;
  }
  respond_to_join(std::move(done), std::move(response), effects);
}

Member& ClassicMembership::rename_static_member(Group& group, const std::string& instance_id,
                                                const std::string& member_id, Effects& effects) {
  Member& member = group.replace_static(instance_id, member_id);
  member.session_timer_runs = false;  // The running timer looks for the previous id.
  rebalancer_.restart_session(group, member, effects);
  return member;
}

void ClassicMembership::sync(const protocol::SyncGroupRequest& request, SyncDone done, Effects& effects) {
  Group* group = store_.find(request.group_id);
  if (const ErrorCode error = check_sync(group, request); error != ErrorCode::NONE) {
    return respond_to_sync(std::move(done), sync_error(error), effects);
  }
  Member& member = *group->find(request.member_id);
  member.pending_sync = false;
  if (group->state() == GroupState::stable) {
    rebalancer_.restart_session(*group, member, effects);
    return respond_to_sync(std::move(done), current_assignment(*group, member), effects);
  }
  // If the member is already waiting, only its latest request gets the assignment.
  respond_to_sync(std::exchange(member.awaiting_sync, std::move(done)), sync_error(ErrorCode::REBALANCE_IN_PROGRESS),
                  effects);
  if (!group->is_leader(request.member_id)) return;
  std::map<std::string, ByteVector> assignments;
  for (const auto& entry : request.assignments) {
    if (group->find(entry.member_id) != nullptr) assignments[entry.member_id] = entry.assignment;
  }
  rebalancer_.store_assignment(*group, assignments, effects);
}

ErrorCode ClassicMembership::heartbeat(const protocol::HeartbeatRequest& request, Effects& effects) {
  Group* group = store_.find(request.group_id);
  const ErrorCode error = check_generation(group, request.member_id, request.group_instance_id, request.generation_id);
  if (error != ErrorCode::NONE) return error;
  rebalancer_.restart_session(*group, *group->find(request.member_id), effects);
  return group->state() == GroupState::preparing_rebalance ? ErrorCode::REBALANCE_IN_PROGRESS : ErrorCode::NONE;
}

protocol::LeaveGroupResponse ClassicMembership::leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                                                      Effects& effects) {
  Group* group = store_.find(request.group_id);
  const auto remove = [&](const protocol::LeaveGroupRequest::Member& leaving) {
    return group == nullptr ? ErrorCode::UNKNOWN_MEMBER_ID : leave_member(*group, leaving, effects);
  };
  protocol::LeaveGroupResponse response;
  if (caller.version < 3) {
    response.error_code = remove({.member_id = request.member_id});
    return response;
  }
  for (const auto& leaving : request.members) {
    auto& result = response.members.emplace_back();
    result.member_id = leaving.member_id;
    result.group_instance_id = leaving.group_instance_id;
    result.error_code = remove(leaving);
  }
  return response;
}

ErrorCode ClassicMembership::leave_member(Group& group, const protocol::LeaveGroupRequest::Member& leaving,
                                          Effects& effects) {
  std::string id = leaving.member_id;
  if (id.empty() && leaving.group_instance_id) {
    // An administrator removes a static member by its instance id alone.
    const std::string* known = group.static_member(*leaving.group_instance_id);
    if (known == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
    id = *known;
  } else if (rebalancer_.remove_pending_member(group, id, effects)) {
    return ErrorCode::NONE;
  } else if (const ErrorCode error = group.validate_member(id, leaving.group_instance_id); error != ErrorCode::NONE) {
    return error;
  }
  logger_.info("group {}: member {} leaves{}", group.id(), id, leaving.reason ? ": " + *leaving.reason : "");
  rebalancer_.remove_member(group, id, effects);
  return ErrorCode::NONE;
}

void ClassicMembership::keep_alive(const std::string& group_id, const std::string& member_id, Effects& effects) {
  Group* group = store_.find(group_id);
  Member* member = group == nullptr ? nullptr : group->find(member_id);
  if (member != nullptr) rebalancer_.restart_session(*group, *member, effects);
}

void ClassicMembership::start_sessions(Effects& effects) {
  for (auto& [id, group] : store_.groups()) {
    for (auto& [member_id, member] : group.members()) rebalancer_.restart_session(group, member, effects);
  }
}

}  // namespace cordwood::broker::groups
