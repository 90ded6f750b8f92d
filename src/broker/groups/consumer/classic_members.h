// The rules for members that use the classic protocol inside a consumer group.
//
// The coordinator takes the place of the leader: it responds to JoinGroup at once with the member's epoch as its
// generation, and SyncGroup returns the member's current assignment. Each step of reconciliation takes one rejoin,
// which Heartbeat asks for with REBALANCE_IN_PROGRESS. Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/config.h"
#include "broker/groups/caller.h"
#include "broker/groups/consumer/admission.h"
#include "broker/groups/consumer/group.h"
#include "broker/groups/consumer/reconciliation.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/sync_group.h"

namespace cordwood::broker::groups::consumer {

struct ClassicJoin {
  Admission admission;
  Subscription subscription;
  OwnedPartitions owned;  // never absent
};

// `member_id` is that of the request, or a new one if that is empty. MEMBER_ID_REQUIRED asks the client to use it.
OrRejection<ClassicJoin> admit_classic_join(const Group& group, const protocol::JoinGroupRequest& request,
                                            const std::string& member_id, const Caller& caller,
                                            const metadata::Image& image, const Config& config);

// Fails with UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID or ILLEGAL_GENERATION. Never returns null.
OrRejection<const Member*> identify_classic_member(const Group& group, const MemberIds& ids, std::int32_t generation);

// Whether the member's Heartbeat gets REBALANCE_IN_PROGRESS.
bool must_rejoin(const Group& group, const Member& member);

// `member` must be a classic member. The error is NONE, INCONSISTENT_GROUP_PROTOCOL or REBALANCE_IN_PROGRESS.
protocol::SyncGroupResponse decide_classic_sync(const Group& group, const Member& member,
                                                const protocol::SyncGroupRequest& request,
                                                const metadata::Image& image);

}  // namespace cordwood::broker::groups::consumer
