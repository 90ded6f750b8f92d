#include "broker/groups/classic/responses.h"

#include <utility>

namespace cordwood::broker::groups {

using protocol::ErrorCode;
using protocol::JoinGroupResponse;
using protocol::SyncGroupResponse;

JoinGroupResponse join_error(ErrorCode error, std::string member_id) {
  JoinGroupResponse response;
  response.error_code = error;
  response.generation_id = -1;
  response.member_id = std::move(member_id);
  response.protocol_name = "";
  return response;
}

JoinGroupResponse current_generation(const Group& group, const std::string& member_id) {
  JoinGroupResponse response;
  response.generation_id = group.generation();
  response.protocol_type = group.protocol_type();
  response.protocol_name = group.protocol();
  response.leader = group.leader().value_or("");
  response.member_id = member_id;
  return response;
}

SyncGroupResponse sync_error(ErrorCode error) {
  SyncGroupResponse response;
  response.error_code = error;
  return response;
}

SyncGroupResponse current_assignment(const Group& group, const Member& member) {
  SyncGroupResponse response;
  response.protocol_type = group.protocol_type();
  response.protocol_name = group.protocol();
  response.assignment = member.assignment;
  return response;
}

void respond_to_join(JoinDone done, JoinGroupResponse response, coordinator::Operation& operation) {
  if (!done) return;
  operation.respond([done = std::move(done), response = std::move(response)](ErrorCode write_error) mutable {
    const bool admits = response.error_code == ErrorCode::NONE || response.error_code == ErrorCode::MEMBER_ID_REQUIRED;
    done(admits && write_error != ErrorCode::NONE ? join_error(write_error) : std::move(response));
  });
}

void respond_to_sync(SyncDone done, SyncGroupResponse response, coordinator::Operation& operation) {
  if (!done) return;
  operation.respond([done = std::move(done), response = std::move(response)](ErrorCode write_error) mutable {
    const bool assigns = response.error_code == ErrorCode::NONE;
    done(assigns && write_error != ErrorCode::NONE ? sync_error(write_error) : std::move(response));
  });
}

void fail_waiting_member(Member& member, ErrorCode error, coordinator::Operation& operation) {
  respond_to_join(std::exchange(member.awaiting_join, nullptr), join_error(error), operation);
  respond_to_sync(std::exchange(member.awaiting_sync, nullptr), sync_error(error), operation);
}

void fail_waiting_members(Group& group, ErrorCode error, coordinator::Operation& operation) {
  for (auto& [id, member] : group.members()) {
    // The member still belongs to the group. Without its id it would rejoin as a new one.
    respond_to_join(std::exchange(member.awaiting_join, nullptr), join_error(error, id), operation);
    fail_waiting_member(member, error, operation);
  }
}

}  // namespace cordwood::broker::groups
