// Decides which offsets and groups are deleted: by OffsetDelete, by DeleteGroups, with their topic, or by age.
//
// These functions return tombstones and change no state. Deleting a pending offset takes a tombstone even if none is
// committed, or else the COMMIT marker would bring it back.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/groups/caller.h"
#include "broker/groups/group_store.h"
#include "broker/groups/offsets/deleted_topics.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "protocol/messages/offset_delete.h"

namespace cordwood::broker::groups {

struct OffsetDeletion {
  protocol::OffsetDeleteResponse response;
  std::vector<StoreRecord> records;
};
OffsetDeletion decide_offset_deletion(const GroupStore& store, const protocol::OffsetDeleteRequest& request,
                                      const TopicFilter& may_use_topic, const metadata::Image& image);

struct GroupDeletion {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::vector<StoreRecord> records;  // empty if there is an error
};
// For a share group, call share::delete_persisted_state() first.
GroupDeletion decide_group_deletion(const GroupStore& store, const std::string& id);

// Whether `offset` was committed for another topic than `current`, which is the topic of its name or null. Such an
// offset is never shown, although its tombstone may not be written yet. An offset without a topic id is not outdated.
bool is_outdated(const CommittedOffset& offset, const metadata::TopicState* current);

// Returns the tombstones for the offsets of the deleted `topics`. If `image` has a new topic of the same name, the
// offsets that were committed for that one stay.
std::vector<StoreRecord> decide_topic_deletion(const GroupStore& store, const std::set<std::string>& topics,
                                               const metadata::Image& image);

// Returns the tombstones for the offsets of topics that were deleted without them, because the coordinator changed or
// could not write. An offset without a topic id stays if a topic of its name exists.
std::vector<StoreRecord> decide_missed_topic_deletions(const GroupStore& store, const DeletedTopics& deleted,
                                                       const metadata::Image& image);

// Returns the tombstones for expired offsets, and for the groups that are left without members and offsets.
// The offsets of subscribed topics never expire. Nor do those of a classic group that is rebalancing, or whose members
// are not consumers. An offset that was committed with a retention time expires then. For the others, `retention`
// counts:
//  - in a classic group that has lost all its members, from that moment or from the commit, whichever is later;
//  - in all other groups, from the commit.
// An offset stays while a transaction holds one for the same partition, and so does its group. Share groups never
// expire.
std::vector<StoreRecord> decide_expiry(const GroupStore& store, TimestampMs now, DurationMs retention);

}  // namespace cordwood::broker::groups
