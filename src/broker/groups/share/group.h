// The durable state of one share group (KIP-932) in the group coordinator. Only apply() changes it.
//
// The epochs are those of a consumer group (consumer/group.h). Several members may fetch from one partition, so a
// member takes its whole target with its next heartbeat. The group has no committed offsets: the share coordinator
// stores its progress. It never expires. The state depends only on the last record of each key, not on their order, so
// a compacted log replays to the same. Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "broker/groups/share/records.h"

namespace cordwood::broker::groups::share {

// The protocol type and the group type in ListGroups.
inline constexpr std::string_view kProtocolType = "share";

// Each part has a record of its own. A part without a record keeps its default value.
struct Member {
  Subscription subscription;
  CurrentAssignment current;
  Assignment target;
  bool has_subscription_record = false;
  bool has_current_record = false;
  bool has_target_record = false;

  bool operator==(const Member&) const = default;
};

class Group {
 public:
  template <class Value>
  using ByName = std::map<std::string, Value, std::less<>>;

  // Returns the change that undoes `change`. It never visits the other members.
  Change apply(const Change& change);
  // A group exists as long as one of its keys has a value.
  bool has_records() const;

  std::int32_t epoch() const { return epoch_ ? epoch_->epoch : kInitialEpoch; }
  std::int64_t metadata_hash() const { return epoch_ ? epoch_->metadata_hash : 0; }
  std::int32_t assignment_epoch() const { return assignment_ ? assignment_->assignment_epoch : kInitialEpoch; }
  // When the targets were last computed. Absent for a group that is new or has been empty since then.
  std::optional<TimestampMs> assigned_at() const;

  const char* state_name() const { return is_empty() ? "Empty" : "Stable"; }
  bool is_empty() const { return members_.empty(); }

  const ByName<Member>& members() const { return members_; }
  const Member* find_member(std::string_view member_id) const;  // or null

  // The number of subscribers of each topic. The topics need not exist.
  const ByName<std::size_t>& subscribed_topics() const { return topics_; }
  bool is_subscribed_to(std::string_view topic) const { return topics_.contains(topic); }

  // Empty if the group has no such record.
  const StatePartitions& state_partitions() const { return state_partitions_; }
  bool has_state_partitions_record() const { return has_state_partitions_record_; }

  // A cache that spares heartbeats from visiting all topics and members. A settled group has every subscribed partition
  // of the image initialized and in a target. `image_offset` is Image::next_offset. The cache is not durable, and every
  // change except that of a current assignment clears it.
  bool is_settled(Offset image_offset) const { return settled_at_ == image_offset; }
  void set_settled(Offset image_offset) { settled_at_ = image_offset; }

  // Compares everything except that cache.
  bool operator==(const Group& other) const;

 private:
  // As in Kafka, so that the first member of a new group gets epoch 2.
  static constexpr std::int32_t kInitialEpoch = 1;

  Change apply_change(const GroupEpochChange& change);
  Change apply_change(const AssignmentEpochChange& change);
  Change apply_change(const SubscriptionChange& change);
  Change apply_change(const TargetChange& change);
  Change apply_change(const CurrentChange& change);
  Change apply_change(const StatePartitionsChange& change);

  void erase_if_without_records(ByName<Member>::iterator member);

  std::optional<GroupEpoch> epoch_;
  std::optional<AssignmentEpoch> assignment_;
  ByName<Member> members_;
  StatePartitions state_partitions_;
  bool has_state_partitions_record_ = false;

  ByName<std::size_t> topics_;  // an index of the subscriptions
  std::optional<Offset> settled_at_;
};

}  // namespace cordwood::broker::groups::share
