// The algorithms behind assign(). Each takes a group with at least one member and an Ownership without owners, and
// gives every subscribed partition an owner.
#pragma once

#include <span>

#include "broker/groups/assignors/assignor.h"
#include "broker/groups/assignors/ownership.h"

namespace cordwood::broker::groups::assignors {

void assign_ranges(const GroupSpec& group, Ownership& ownership);

// `member_order` lists all members in the order in which Kafka visits them. It decides between equally good results.
void assign_uniform_homogeneous(const GroupSpec& group, std::span<const MemberIndex> member_order,
                                Ownership& ownership);
void assign_uniform_heterogeneous(const GroupSpec& group, std::span<const MemberIndex> member_order,
                                  Ownership& ownership);

}  // namespace cordwood::broker::groups::assignors
