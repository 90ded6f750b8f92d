// The durable state of one consumer group (KIP-848). Only apply() changes it.
//
// common/detail/group_core.h explains its epochs. Thread safety: none; the shard's lock guards it.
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
#include "broker/groups/common/detail/group_core.h"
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
  bool has_records() const { return core_.has_records() || has_legacy_topics_record_ || !resolutions_.empty(); }

  std::int32_t epoch() const { return core_.epoch(); }
  std::int64_t metadata_hash() const { return core_.metadata_hash(); }
  std::int32_t assignment_epoch() const { return core_.assignment_epoch(); }
  // When the targets were last computed. Absent for a group that is new, was empty or was converted since then.
  std::optional<TimestampMs> assigned_at() const { return core_.assigned_at(); }
  bool has_legacy_topics_record() const { return has_legacy_topics_record_; }

  State state() const;  // visits every member
  const char* state_name() const { return to_string(state()); }
  bool is_empty() const { return members().empty(); }

  const ByName<Member>& members() const { return core_.members(); }
  const Member* find_member(std::string_view member_id) const { return core_.find_member(member_id); }  // or null
  // Returns the id of the member that owns the instance id, or null if there is none or `instance_id` is absent.
  const std::string* static_member_id(const std::optional<std::string>& instance_id) const {
    return core_.static_member_id(instance_id);
  }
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
  void add_to_indexes(const Subscription& subscription);
  void remove_from_indexes(const Subscription& subscription);
  RegexChange set_resolution(const RegexChange& change);
  void uncount_topic(const std::string& topic, std::size_t TopicSubscribers::* count);
  void hold(const CurrentAssignment& current);
  void release(const CurrentAssignment& current);

  common::GroupCore<GroupEpoch, AssignmentEpoch, Member> core_;
  bool has_legacy_topics_record_ = false;
  ByName<RegexResolution> resolutions_;

  // Indexes of the fields above.
  ByName<TopicSubscribers> topics_;
  ByName<std::size_t> regex_subscribers_;
  ByName<std::size_t> assignor_votes_;
  std::size_t classic_member_count_ = 0;
  // Sorted, with one entry per holder. A partition has two holders only in the middle of replaying a compacted log.
  std::map<Uuid, std::vector<std::int32_t>> held_;

  std::optional<Offset> hash_checked_at_;
};

}  // namespace cordwood::broker::groups::consumer
