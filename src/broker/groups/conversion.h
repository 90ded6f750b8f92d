// Lets a group of another type take over the id and the offsets of a classic group without members.
//
// Thread safety: none; the shard's lock guards the store.
#pragma once

#include <string>

namespace cordwood::broker::coordinator {
class Operation;
}

namespace cordwood::broker::groups {

class GroupStore;

// If `id` names an empty classic group, writes its tombstone, cancels its timers and returns true.
bool replace_empty_classic_group(GroupStore& store, const std::string& id, coordinator::Operation& operation);

}  // namespace cordwood::broker::groups
