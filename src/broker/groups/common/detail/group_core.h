// The durable state that consumer, share and streams groups have in common: two epochs and the members.
//
// Three epochs drive a rebalance:
//  1. The group epoch rises when the members or their topics change.
//  2. The assignment epoch is the group epoch for which the members' targets were computed.
//  3. A member's epoch reaches the assignment epoch once the member has given up everything outside its target.
// The state depends only on the last record of each key, not on their order, so a compacted log replays to the same.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/types.h"

namespace cordwood::broker::groups::common {

// A visitor with one lambda for each kind of change.
template <class... Lambdas>
struct Overloaded : Lambdas... {
  using Lambdas::operator()...;
};

template <class GroupEpoch, class AssignmentEpoch, class Member>
class GroupCore {
 public:
  // As in Kafka, so that the first member of a new group gets epoch 2.
  static constexpr std::int32_t kInitialEpoch = 1;

  bool has_records() const { return epoch_ || assignment_ || !members_.empty(); }
  const std::optional<GroupEpoch>& epoch_record() const { return epoch_; }
  std::int32_t epoch() const { return epoch_ ? epoch_->epoch : kInitialEpoch; }
  std::int64_t metadata_hash() const { return epoch_ ? epoch_->metadata_hash : 0; }
  std::int32_t assignment_epoch() const { return assignment_ ? assignment_->assignment_epoch : kInitialEpoch; }
  std::optional<TimestampMs> assigned_at() const {
    if (!assignment_ || assignment_->assignment_timestamp == 0) return std::nullopt;
    return TimestampMs{assignment_->assignment_timestamp};
  }

  const std::map<std::string, Member, std::less<>>& members() const { return members_; }
  const Member* find_member(std::string_view id) const {
    const auto found = members_.find(id);
    return found == members_.end() ? nullptr : &found->second;
  }
  const std::string* static_member_id(const std::optional<std::string>& instance_id) const {
    const auto found = instance_id ? static_member_ids_.find(*instance_id) : static_member_ids_.end();
    return found == static_member_ids_.end() ? nullptr : &found->second;
  }
  bool are_all_reconciled() const {
    return std::ranges::all_of(members_,
                               [&](const auto& entry) { return entry.second.is_reconciled_to(assignment_epoch()); });
  }

  // Each of these applies a change, and returns the change that undoes it.
  template <class Change>
  Change set_epoch(const Change& change) {
    return {std::exchange(epoch_, change.value)};
  }
  template <class Change>
  Change set_assignment_epoch(const Change& change) {
    return {std::exchange(assignment_, change.value)};
  }
  // Sets the part of a member that one record stores. A member exists as long as one of its parts has a record.
  template <class Change, class Part>
  Change set_part(const Change& change, Part Member::* part, bool Member::* has_record) {
    const auto entry = members_.try_emplace(change.member_id).first;
    Member& member = entry->second;
    Change inverse{change.member_id, std::nullopt};
    if (std::exchange(member.*has_record, change.value.has_value())) inverse.value = std::move(member.*part);
    member.*part = change.value ? *change.value : Member().*part;
    if (!change.value && member == Member()) members_.erase(entry);
    return inverse;
  }

  // Call it after set_part() for the part that has the member's instance id.
  template <class Change>
  void index_instance_id(const Change& inverse, const Change& change) {
    const std::string* owner = inverse.value ? static_member_id(inverse.value->instance_id) : nullptr;
    if (owner != nullptr && *owner == change.member_id) static_member_ids_.erase(*inverse.value->instance_id);
    if (change.value && change.value->instance_id) static_member_ids_[*change.value->instance_id] = change.member_id;
  }

  bool operator==(const GroupCore&) const = default;

 private:
  std::optional<GroupEpoch> epoch_;
  std::optional<AssignmentEpoch> assignment_;
  std::map<std::string, Member, std::less<>> members_;
  std::map<std::string, std::string> static_member_ids_;  // by instance id
};

}  // namespace cordwood::broker::groups::common
