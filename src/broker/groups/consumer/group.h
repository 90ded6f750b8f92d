// The durable state of one consumer group (KIP-848). Only apply() changes it.
//
// Three epochs drive a rebalance:
//  1. The group epoch rises when members, subscriptions or the subscribed topics change.
//  2. The assignment epoch is the group epoch for which the members' targets were computed.
//  3. A member's epoch reaches the assignment epoch once the member has revoked the partitions outside its target.
// The state depends only on the last record of each key, not on their order, so a compacted log replays to the same.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "base/uuid.h"
#include "broker/groups/consumer/member.h"
#include "broker/groups/consumer/records.h"

namespace cordwood::broker::groups::consumer {

enum class State : std::uint8_t {
  empty,
  assigning,    // the targets are older than the group epoch
  reconciling,  // some member has not reached its target
  stable,
};
const char* to_string(State state);  // "Reconciling", as ListGroups and ConsumerGroupDescribe spell it

class Group {
 public:
  template <class Value>
  using ByName = std::map<std::string, Value, std::less<>>;

  struct TopicSubscribers {
    std::size_t by_name = 0;   // members that name the topic
    std::size_t by_regex = 0;  // resolved expressions that match it
    bool operator==(const TopicSubscribers&) const = default;
  };

  // Returns the change that undoes `change`. It never visits the other members.
  Change apply(const Change& change);
  // A group exists as long as one of its keys has a value.
  bool has_records() const;

  std::int32_t epoch() const { return epoch_ ? epoch_->epoch : kInitialEpoch; }
  std::int64_t metadata_hash() const { return epoch_ ? epoch_->metadata_hash : 0; }
  std::int32_t assignment_epoch() const { return assignment_ ? assignment_->assignment_epoch : kInitialEpoch; }
  // When the targets were last computed. Absent for a group that is new, was empty or was converted since then.
  std::optional<TimestampMs> assigned_at() const;
  bool has_legacy_topics_record() const { return has_legacy_topics_record_; }

  State state() const;  // visits every member
  const char* state_name() const { return to_string(state()); }
  bool is_empty() const { return members_.empty(); }

  const ByName<Member>& members() const { return members_; }
  const Member* find_member(std::string_view member_id) const;  // or null
  // Returns the id of the member that owns the instance id, or null if there is none or `instance_id` is absent.
  const std::string* static_member_id(const std::optional<std::string>& instance_id) const;
  std::size_t classic_member_count() const { return classic_member_count_; }

  // The topics that members name or that their expressions match. They need not exist.
  const ByName<TopicSubscribers>& subscribed_topics() const { return topics_; }
  bool is_subscribed_to(std::string_view topic) const { return topics_.contains(topic); }
  // The number of members per regular expression, and per assignor that they ask for.
  const ByName<std::size_t>& regex_subscribers() const { return regex_subscribers_; }
  const ByName<std::size_t>& assignor_votes() const { return assignor_votes_; }
  // The assignor with the most votes. As in Kafka, "uniform" wins a tie. The view is valid until the next change.
  std::optional<std::string_view> preferred_assignor() const;
  const ByName<RegexResolution>& resolutions() const { return resolutions_; }
  const RegexResolution* find_resolution(std::string_view regex) const;  // null until it is resolved

  // Whether the partition is assigned to some member, or some member is still revoking it.
  bool is_held(Uuid topic_id, std::int32_t partition) const;

  // A cache that spares heartbeats from hashing the topics. `image_offset` is Image::next_offset. It is not durable,
  // and a new group epoch or resolution clears it.
  bool is_hash_current(Offset image_offset) const { return hash_checked_at_ == image_offset; }
  void set_hash_current(Offset image_offset) { hash_checked_at_ = image_offset; }

  // Compares everything except that cache.
  bool operator==(const Group& other) const;

 private:
  // As in Kafka, so that the first member of a new group gets epoch 2.
  static constexpr std::int32_t kInitialEpoch = 1;

  Change apply_change(const GroupEpochChange& change);
  Change apply_change(const LegacyTopicsChange& change);
  Change apply_change(const AssignmentEpochChange& change);
  Change apply_change(const SubscriptionChange& change);
  Change apply_change(const TargetChange& change);
  Change apply_change(const CurrentChange& change);
  Change apply_change(const RegexChange& change);

  void erase_if_without_records(ByName<Member>::iterator member);
  void add_to_indexes(const std::string& member_id, const Subscription& subscription);
  void remove_from_indexes(const std::string& member_id, const Subscription& subscription);
  void uncount_topic(const std::string& topic, std::size_t TopicSubscribers::* count);
  void hold(const CurrentAssignment& current);
  void release(const CurrentAssignment& current);

  std::optional<GroupEpoch> epoch_;
  std::optional<AssignmentEpoch> assignment_;
  bool has_legacy_topics_record_ = false;
  ByName<Member> members_;
  ByName<RegexResolution> resolutions_;

  // Indexes of the fields above.
  ByName<std::string> static_member_ids_;
  ByName<TopicSubscribers> topics_;
  ByName<std::size_t> regex_subscribers_;
  ByName<std::size_t> assignor_votes_;
  std::size_t classic_member_count_ = 0;
  // Sorted, with one entry per holder. A partition has two holders only in the middle of replaying a compacted log.
  std::map<Uuid, std::vector<std::int32_t>> held_;

  std::optional<Offset> hash_checked_at_;
};

}  // namespace cordwood::broker::groups::consumer
