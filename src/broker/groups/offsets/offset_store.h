// The committed offsets of the groups in one __consumer_offsets partition, whatever the type of the group.
//
// Thread safety: none.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/types.h"
#include "broker/groups/offsets/committed_offset.h"

namespace cordwood::broker::groups {

class OffsetStore {
 public:
  using GroupOffsets = std::map<TopicPartition, CommittedOffset>;

  // The result is empty for an unknown group. It is valid until the store changes.
  const GroupOffsets& of_group(const std::string& group) const;
  // Returns null if nothing is committed.
  const CommittedOffset* find(const std::string& group, const TopicPartition& partition) const;

  // Sets an offset, or deletes it if `offset` is absent. Returns the previous one.
  std::optional<CommittedOffset> exchange(const std::string& group, const TopicPartition& partition,
                                          std::optional<CommittedOffset> offset);
  // Replaces all offsets of a group.
  void assign(const std::string& group, GroupOffsets offsets);

 private:
  std::map<std::string, GroupOffsets> by_group_;  // holds no empty entries
  const GroupOffsets none_{};
};

}  // namespace cordwood::broker::groups
