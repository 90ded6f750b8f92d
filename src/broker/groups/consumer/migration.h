// Converts a group with members between the classic and the consumer protocol, without taking partitions from anybody.
//
// The first member that uses the consumer protocol upgrades a classic group. When the last such member has gone, the
// group is downgraded. group.consumer.migration.policy may forbid either. Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/types.h"
#include "broker/config.h"
#include "broker/groups/classic/group.h"
#include "broker/groups/consumer/admission.h"
#include "broker/groups/consumer/group.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::consumer {

using ClassicGroup = groups::Group;

// The protocol type of classic members that can share a group with consumer protocol members.
inline constexpr const char* kConsumerProtocolType = "consumer";

struct Upgrade {
  Changes changes;  // they must follow the tombstone of the classic group
  Group group;      // their result
};

// The generation becomes every epoch. Fails with GROUP_ID_NOT_FOUND if the group cannot be upgraded, and with
// UNKNOWN_SERVER_ERROR if its leader has assigned a partition to two members.
OrRejection<Upgrade> decide_upgrade(const ClassicGroup& classic, const metadata::Image& image, const Config& config);

// Whether the group becomes a classic group once the members in `leaving` have gone.
bool should_downgrade(const Group& group, const std::set<std::string>& leaving, const Config& config);

// Returns a Stable classic group in which each member has its target. All members that stay must be classic members.
ClassicGroup to_classic_group(const std::string& group_id, const Group& group, const std::set<std::string>& leaving,
                              std::int32_t generation, const metadata::Image& image, TimestampMs now);

// Encodes an assignment for SyncGroup, in the version of the member's `subscription`. Deleted topics are left out.
ByteVector write_classic_assignment(const Assignment& assignment, BytesView subscription, const metadata::Image& image);

}  // namespace cordwood::broker::groups::consumer
