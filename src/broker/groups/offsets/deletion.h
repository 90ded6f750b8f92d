// Decides which offsets and groups are deleted: by OffsetDelete, by DeleteGroups, with their topic, or by age.
// These functions return tombstones and change no state.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/groups/record_codec.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "protocol/messages/offset_delete.h"

namespace cordwood::broker::groups {

class GroupStore;

struct OffsetDeletion {
  protocol::OffsetDeleteResponse response;
  std::vector<GroupRecord> records;
};
OffsetDeletion decide_offset_deletion(const GroupStore& store, const protocol::OffsetDeleteRequest& request,
                                      const metadata::Image& image);

struct GroupDeletion {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::vector<GroupRecord> records;  // empty if there is an error
};
GroupDeletion decide_group_deletion(const GroupStore& store, const std::string& id);

// Returns the tombstones for all offsets in `topics`, including undecided ones.
std::vector<GroupRecord> decide_topic_deletion(const GroupStore& store, const std::set<std::string>& topics);

// Returns the tombstones for expired offsets, and for the groups that are left without members and offsets.
// An offset that was committed with a retention time expires then. For the others, `retention` counts:
//  - in a group that has lost all its members, from that moment or from the commit, whichever is later;
//  - in a group that never had members, from the commit;
//  - in a group with members, from the commit, but only for topics that no member subscribes to.
std::vector<GroupRecord> decide_expiry(const GroupStore& store, TimestampMs now, DurationMs retention);

}  // namespace cordwood::broker::groups
