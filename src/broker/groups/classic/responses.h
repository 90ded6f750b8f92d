// The responses to JoinGroup and SyncGroup, which a member may have to wait for.
#pragma once

#include <string>

#include "broker/coordinator/operation.h"
#include "broker/groups/classic/group.h"
#include "protocol/error_code.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/sync_group.h"

namespace cordwood::broker::groups {

protocol::JoinGroupResponse join_error(protocol::ErrorCode error, std::string member_id = {});
// Describes the current generation to a member. The caller adds the member list if the member has to assign.
protocol::JoinGroupResponse current_generation(const Group& group, const std::string& member_id);

protocol::SyncGroupResponse sync_error(protocol::ErrorCode error);
protocol::SyncGroupResponse current_assignment(const Group& group, const Member& member);

// These add a response to `operation`, unless `done` is empty. If the response has to wait for a write and that write
// fails, the member gets the write's error instead of a success or a new member id.
void respond_to_join(JoinDone done, protocol::JoinGroupResponse response, coordinator::Operation& operation);
void respond_to_sync(SyncDone done, protocol::SyncGroupResponse response, coordinator::Operation& operation);

// These return `error` to the JoinGroup and SyncGroup requests that are waiting.
void fail_waiting_member(Member& member, protocol::ErrorCode error, coordinator::Operation& operation);
void fail_waiting_members(Group& group, protocol::ErrorCode error, coordinator::Operation& operation);

}  // namespace cordwood::broker::groups
