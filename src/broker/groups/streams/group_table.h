// The streams groups of one __consumer_offsets partition. Thread safety: none; the shard's lock guards it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/groups/streams/group.h"
#include "broker/groups/streams/records.h"

namespace cordwood::broker::groups::streams {

class GroupTable {
 public:
  // Returns the record that undoes `record`. The first value creates its group and the last tombstone deletes it, so a
  // pointer to a group does not survive a tombstone.
  Record apply(const Record& record);

  // Return null for an unknown group.
  Group* find(std::string_view id);
  const Group* find(std::string_view id) const;
  // Returns a group without records if the id is unknown. That is the state from which a new group starts.
  const Group& find_or_blank(std::string_view id) const;

  const Group::ByName<Group>& groups() const { return groups_; }

 private:
  Group::ByName<Group> groups_;
};

// The records that delete a group, in an order that Kafka can replay.
std::vector<Record> tombstones(const std::string& group_id, const Group& group);

}  // namespace cordwood::broker::groups::streams
