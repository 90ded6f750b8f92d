// The durable state of one share group (KIP-932) in the group coordinator. Only apply() changes it.
//
// common/detail/group_core.h explains its epochs. Several members may fetch from one partition, so a member takes its
// whole target with its next heartbeat. The group has no committed offsets: the share coordinator stores its progress.
// It never expires. Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "broker/groups/common/detail/group_core.h"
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
  bool has_records() const { return core_.has_records() || has_state_partitions_record_; }

  std::int32_t epoch() const { return core_.epoch(); }
  std::int64_t metadata_hash() const { return core_.metadata_hash(); }
  std::int32_t assignment_epoch() const { return core_.assignment_epoch(); }
  // When the targets were last computed. Absent for a group that is new or has been empty since then.
  std::optional<TimestampMs> assigned_at() const { return core_.assigned_at(); }

  const char* state_name() const { return is_empty() ? "Empty" : "Stable"; }
  bool is_empty() const { return members().empty(); }

  const ByName<Member>& members() const { return core_.members(); }
  const Member* find_member(std::string_view member_id) const { return core_.find_member(member_id); }  // or null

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
  common::GroupCore<GroupEpoch, AssignmentEpoch, Member> core_;
  StatePartitions state_partitions_;
  bool has_state_partitions_record_ = false;

  ByName<std::size_t> topics_;  // an index of the subscriptions
  std::optional<Offset> settled_at_;
};

}  // namespace cordwood::broker::groups::share
