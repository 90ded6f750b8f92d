// The groups of one __consumer_offsets partition that hold state which only Kafka can finish or delete.
//
// There are two kinds: groups of a type that Cordwood does not serve, and groups with offsets in a transaction that has
// no marker. Neither expires, so Kafka finds them intact when it takes the directory back.
// Thread safety: none; the coordinator guards it with the lock of its shard.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/groups/group_replay.h"

namespace cordwood::broker::groups {

class PreservedGroups {
 public:
  // Adds the unserved groups and the undecided offsets of `replayed`.
  void add(const ReplayedGroups& replayed);

  bool may_expire(const std::string& group) const { return !unserved_.contains(group) && !undecided_.contains(group); }
  std::optional<UnservedType> unserved_type(const std::string& group) const;

  // The partitions for which an open transaction holds an offset of `group`. Deleting such an offset takes a
  // tombstone even if none is committed, or else a later COMMIT marker would bring it back.
  std::set<TopicPartition> undecided_partitions(const std::string& group) const;
  bool is_undecided(const std::string& group, const TopicPartition& partition) const;
  // Call these when a tombstone for the offset is applied, and when that is undone.
  void forget_undecided(const std::string& group, const TopicPartition& partition);
  void restore_undecided(const std::string& group, const TopicPartition& partition);

  // At most one warning for each of the two kinds. Each names the first few groups and says what to do.
  std::vector<std::string> warnings() const;

 private:
  std::map<std::string, UnservedType> unserved_;
  std::map<std::string, std::set<TopicPartition>> undecided_;
};

}  // namespace cordwood::broker::groups
