// The groups of one __consumer_offsets partition and their committed offsets.
//
// apply() is the only place where a running broker changes an offset or creates or deletes a group. Members are the
// exception, as in Kafka: ClassicMembership changes a group first and then writes a snapshot of it.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/groups/classic/group.h"
#include "broker/groups/effects.h"
#include "broker/groups/group_replay.h"
#include "broker/groups/offsets/offset_store.h"
#include "broker/groups/preserved_groups.h"

namespace cordwood::broker::groups {

class GroupStore {
 public:
  GroupStore() = default;
  GroupStore(const GroupStore&) = delete;
  GroupStore& operator=(const GroupStore&) = delete;

  // Fills an empty store with the result of a replay.
  void load(ReplayedGroups replayed, TimestampMs now);

  // Applies `records`, which must not be empty, and returns the write that makes them durable, with its undo step.
  //  - An offset commit creates its group if that is missing, and so does a group's metadata.
  //  - The tombstone of a group must follow those of all its offsets.
  // The store must outlive the write.
  [[nodiscard]] Write apply(std::vector<GroupRecord> records, TimestampMs now);

  // Return null for an unknown group. A group that only commits offsets is a classic group without a protocol type.
  Group* find(const std::string& id);
  const Group* find(const std::string& id) const;
  std::map<std::string, Group>& groups() { return groups_; }
  const std::map<std::string, Group>& groups() const { return groups_; }

  const OffsetStore& offsets() const { return offsets_; }
  const PreservedGroups& preserved() const { return preserved_; }
  // The partitions for which the group has a committed or an undecided offset.
  std::set<TopicPartition> partitions_with_offsets(const std::string& id) const;

 private:
  // The state that one record replaced.
  struct Replaced {
    std::optional<CommittedOffset> offset;
    bool was_undecided = false;
    bool created_group = false;
    std::shared_ptr<Group> deleted_group;
  };

  Replaced apply_offset(const OffsetRecord& record, TimestampMs now);
  Replaced apply_metadata(const GroupRecordOf& record, TimestampMs now);
  void undo(const GroupRecord& record, Replaced replaced, protocol::ErrorCode error, Effects& effects);

  std::map<std::string, Group> groups_;
  OffsetStore offsets_;
  PreservedGroups preserved_;
};

}  // namespace cordwood::broker::groups
