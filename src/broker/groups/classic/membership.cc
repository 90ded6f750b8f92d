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
      rebalancer_(store, settings.group_initial_rebalance_delay_ms, clock, logger, settings.rebalances),
      max_size_(settings.group_max_size),
      clock_(clock),
      random_(random),
      logger_(logger) {}

void ClassicMembership::join(const JoinGroupRequest& request, const Caller& caller, JoinDone done,
                             Operation& operation) {
  const auto reject = [&](ErrorCode error, const std::string& member_id = {}) {
    respond_to_join(std::move(done), join_error(error, member_id), operation);
  };
  const std::string& id = request.group_id;
  if (store_.find(id) == nullptr) {
    if (store_.type_of(id) == GroupType::share || store_.has_members(id)) {
      return reject(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    }
    if (!request.member_id.empty()) return reject(ErrorCode::UNKNOWN_MEMBER_ID, request.member_id);
    create_group(id, operation);
  }
  Group& group = *store_.find(id);
  if (is_full(group, request.member_id)) {
    // Newer members have taken its place.
    Rebalancer::drop_member(group, request.member_id, operation);
    return reject(ErrorCode::GROUP_MAX_SIZE_REACHED);
  }
  if (!group.supports(request.protocol_type, offered_protocols(request))) {
    return reject(ErrorCode::INCONSISTENT_GROUP_PROTOCOL, request.member_id);
  }
  if (request.member_id.empty()) return join_new_member(group, request, caller, std::move(done), operation);
  join_known_member(group, request, caller, std::move(done), operation);
}

// A new group is written at once, as an empty one. It replaces an empty consumer or streams group and inherits its
// offsets.
void ClassicMembership::create_group(const std::string& id, Operation& operation) {
  if (store_.has_group(id)) {
    operation.write_all(store_, store_.tombstones_of(id));
    operation.cancel_timers(id);
  }
  Group empty(id);
  empty.set_state(GroupState::empty, clock_.now());
  operation.write(store_, GroupRecordOf{id, empty.to_record()});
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
                                        JoinDone done, Operation& operation) {
  if (request.group_instance_id && group.static_member(*request.group_instance_id) != nullptr) {
    return replace_static_member(group, request, caller, std::move(done), operation);
  }
  std::string member_id = new_member_id(request.group_instance_id.value_or(caller.client_id));
  if (request.group_instance_id || caller.version < 4) {
    return add_member(group, std::move(member_id), request, caller, std::move(done), operation);
  }
  // From version 4 on, a dynamic member first learns its id and then joins with it (KIP-394).
  rebalancer_.add_pending_member(group, member_id, {request.session_timeout_ms}, operation);
  respond_to_join(std::move(done), join_error(ErrorCode::MEMBER_ID_REQUIRED, std::move(member_id)), operation);
}

void ClassicMembership::join_known_member(Group& group, const JoinGroupRequest& request, const Caller& caller,
                                          JoinDone done, Operation& operation) {
  const std::string& member_id = request.member_id;
  if (group.pending_members().contains(member_id)) {
    // Only dynamic members are ever pending. Kafka has no better error for one that has gained an instance id.
    if (request.group_instance_id)
      return respond_to_join(std::move(done), join_error(ErrorCode::UNKNOWN_SERVER_ERROR), operation);
    return add_member(group, member_id, request, caller, std::move(done), operation);
  }
  const ErrorCode error = group.validate_member(member_id, request.group_instance_id);
  if (error != ErrorCode::NONE) return respond_to_join(std::move(done), join_error(error, member_id), operation);

  // An unchanged member has probably lost its response and gets it again. Only the leader of a stable group can ask
  // for a rebalance in this way.
  Member& member = *group.find(member_id);
  const bool is_leader = group.is_leader(member_id);
  const bool may_repeat =
      group.state() == GroupState::completing_rebalance || (group.state() == GroupState::stable && !is_leader);
  if (may_repeat && member.protocols == offered_protocols(request)) {
    JoinGroupResponse response = current_generation(group, member_id);
    if (is_leader) response.members = group.members_for_leader();
    return respond_to_join(std::move(done), std::move(response), operation);
  }
  update_from_join(member, request);
  // If the member is already waiting, only its latest request gets the generation.
  respond_to_join(std::exchange(member.awaiting_join, std::move(done)), join_error(ErrorCode::REBALANCE_IN_PROGRESS),
                  operation);
  rebalancer_.member_rejoined(group, operation);
}

void ClassicMembership::add_member(Group& group, std::string member_id, const JoinGroupRequest& request,
                                   const Caller& caller, JoinDone done, Operation& operation) {
  Member member;
  member.id = std::move(member_id);
  member.instance_id = request.group_instance_id;
  member.client_id = caller.client_id;
  member.client_host = "/" + caller.client_host;
  update_from_join(member, request);
  member.awaiting_join = std::move(done);
  rebalancer_.add_member(group, std::move(member), request.protocol_type, operation);
}

void ClassicMembership::replace_static_member(Group& group, const JoinGroupRequest& request, const Caller& caller,
                                              JoinDone done, Operation& operation) {
  const std::string& instance_id = *request.group_instance_id;
  const std::string old_id = *group.static_member(instance_id);
  const std::string new_id = new_member_id(instance_id);

  Member& replaced = *group.find(old_id);
  respond_to_join(std::exchange(replaced.awaiting_join, nullptr), join_error(ErrorCode::FENCED_INSTANCE_ID, old_id),
                  operation);
  respond_to_sync(std::exchange(replaced.awaiting_sync, nullptr), sync_error(ErrorCode::FENCED_INSTANCE_ID), operation);
  std::vector<MemberProtocol> old_protocols = replaced.protocols;
  update_from_join(replaced, request);
  Member& member = group.replace_static(instance_id, new_id);
  Rebalancer::end_session(group, old_id, operation);
  rebalancer_.restart_session(group, member, operation);

  // As in Kafka, a changed subscription alone causes no rebalance, and the member keeps its first client id and host.
  if (group.state() != GroupState::stable || group.select_protocol() != group.protocol()) {
    member.awaiting_join = std::move(done);
    return rebalancer_.member_rejoined(group, operation);
  }

  // No rebalance is needed; only the new id is written.
  operation.write(store_, GroupRecordOf{group.id(), group.to_record()});
  operation.on_undo(
      [this, group_id = group.id(), instance_id, old_id, new_id, old_protocols = std::move(old_protocols)] {
        Group* found = store_.find(group_id);
        if (found == nullptr || found->find(new_id) == nullptr) return;  // It was removed or replaced again meanwhile.
        found->replace_static(instance_id, old_id).protocols = old_protocols;
      });

  JoinGroupResponse response = current_generation(group, new_id);
  if (group.is_leader(new_id) && caller.version >= 9) {
    response.members = group.members_for_leader();
    response.skip_assignment = true;
  } else if (group.is_leader(new_id)) {
    // An older client must not run its assignor again, so its previous id is named as the leader.
    response.leader = old_id;
  }
  respond_to_join(std::move(done), std::move(response), operation);
}

void ClassicMembership::sync(const protocol::SyncGroupRequest& request, SyncDone done, Operation& operation) {
  Group* group = store_.find(request.group_id);
  if (const ErrorCode error = check_sync(group, request); error != ErrorCode::NONE) {
    return respond_to_sync(std::move(done), sync_error(error), operation);
  }
  Member& member = *group->find(request.member_id);
  member.pending_sync = false;
  if (group->state() == GroupState::stable) {
    rebalancer_.restart_session(*group, member, operation);
    return respond_to_sync(std::move(done), current_assignment(*group, member), operation);
  }
  // If the member is already waiting, only its latest request gets the assignment.
  respond_to_sync(std::exchange(member.awaiting_sync, std::move(done)), sync_error(ErrorCode::REBALANCE_IN_PROGRESS),
                  operation);
  if (!group->is_leader(request.member_id)) return;
  std::map<std::string, ByteVector> assignments;
  for (const auto& entry : request.assignments) {
    if (group->find(entry.member_id) != nullptr) assignments[entry.member_id] = entry.assignment;
  }
  rebalancer_.store_assignment(*group, assignments, operation);
}

ErrorCode ClassicMembership::heartbeat(const protocol::HeartbeatRequest& request, Operation& operation) {
  Group* group = store_.find(request.group_id);
  const ErrorCode error = check_generation(group, request.member_id, request.group_instance_id, request.generation_id);
  if (error != ErrorCode::NONE) return error;
  rebalancer_.restart_session(*group, *group->find(request.member_id), operation);
  return group->state() == GroupState::preparing_rebalance ? ErrorCode::REBALANCE_IN_PROGRESS : ErrorCode::NONE;
}

protocol::LeaveGroupResponse ClassicMembership::leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                                                      Operation& operation) {
  Group* group = store_.find(request.group_id);
  bool has_anybody_left = false;
  const auto remove = [&](const protocol::LeaveGroupRequest::Member& leaving) {
    const ErrorCode error = group == nullptr ? ErrorCode::UNKNOWN_MEMBER_ID : leave_member(*group, leaving, operation);
    has_anybody_left |= error == ErrorCode::NONE;
    return error;
  };
  protocol::LeaveGroupResponse response;
  if (caller.version < 3) {
    response.error_code = remove({.member_id = request.member_id});
  } else {
    for (const auto& leaving : request.members) {
      response.members.push_back({.member_id = leaving.member_id,
                                  .group_instance_id = leaving.group_instance_id,
                                  .error_code = remove(leaving)});
    }
  }
  // All members of the request leave in one generation. As in Kafka, a pending member causes a rebalance too.
  if (has_anybody_left) rebalancer_.members_left(*group, operation);
  return response;
}

ErrorCode ClassicMembership::leave_member(Group& group, const protocol::LeaveGroupRequest::Member& leaving,
                                          Operation& operation) {
  std::string id = leaving.member_id;
  if (id.empty() && leaving.group_instance_id) {
    // An administrator removes a static member by its instance id alone.
    const std::string* known = group.static_member(*leaving.group_instance_id);
    if (known == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
    id = *known;
  } else if (!group.pending_members().contains(id)) {
    if (const ErrorCode error = group.validate_member(id, leaving.group_instance_id); error != ErrorCode::NONE)
      return error;
  }
  logger_.info("group {}: member {} left the group{}", group.id(), id, leaving.reason ? ": " + *leaving.reason : "");
  Rebalancer::drop_member(group, id, operation);
  return ErrorCode::NONE;
}

void ClassicMembership::keep_alive(const std::string& group_id, const std::string& member_id, Operation& operation) {
  Group* group = store_.find(group_id);
  Member* member = group == nullptr ? nullptr : group->find(member_id);
  if (member != nullptr) rebalancer_.restart_session(*group, *member, operation);
}

void ClassicMembership::start_sessions(Operation& operation) {
  for (auto& [id, group] : store_.groups()) rebalancer_.start_missing_timers(group, operation);
}

void ClassicMembership::after_rollback(const std::string& group_id, Operation& operation) {
  if (Group* group = store_.find(group_id)) rebalancer_.start_missing_timers(*group, operation);
}

void ClassicMembership::remove_group(const std::string& group_id, Operation& operation) {
  Group* group = store_.find(group_id);
  if (group == nullptr) return;
  fail_waiting_members(*group, ErrorCode::REBALANCE_IN_PROGRESS, operation);
  operation.write_all(store_, store_.tombstones_of(group_id));
  operation.cancel_timers(group_id);
}

void ClassicMembership::install_group(Group group, Rebalance rebalance, Operation& operation) {
  operation.write(store_, GroupRecordOf{group.id(), group.to_record()});
  operation.cancel_timers(group.id());
  // The record holds only the chosen protocol of each member.
  Group& installed = *store_.find(group.id());
  installed = std::move(group);
  installed.has_record = true;
  installed.note_subscriptions();
  rebalancer_.start_missing_timers(installed, operation);
  if (rebalance == Rebalance::yes) rebalancer_.prepare_rebalance(installed, operation);
}

}  // namespace cordwood::broker::groups
