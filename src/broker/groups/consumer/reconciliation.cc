#include "broker/groups/consumer/reconciliation.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace cordwood::broker::groups::consumer {
namespace {

// The topics to which one member subscribes, by name or by regular expression.
class MemberTopics {
 public:
  MemberTopics(const Group& group, const Member& member, const metadata::Image& image)
      : names_(member.subscription.subscribed_topic_names),
        matches_(group.find_resolution(regex_of(member.subscription))),
        image_(image) {}

  bool empty() const { return names_.empty() && (matches_ == nullptr || matches_->topics.empty()); }

  // False for a topic that has been deleted.
  bool contains(Uuid topic_id) const {
    const auto topic = image_.topic(topic_id);
    return topic && (std::ranges::binary_search(names_, topic->name) ||
                     (matches_ != nullptr && std::ranges::binary_search(matches_->topics, topic->name)));
  }

 private:
  const std::vector<std::string>& names_;
  const RegexResolution* matches_;
  const metadata::Image& image_;
};

bool still_owns_any(const OwnedPartitions& owned, const HeldPartitions& partitions) {
  if (!owned) return true;
  for (const auto& [topic_id, indexes] : *owned) {
    for (const std::int32_t index : indexes) {
      if (find_partition(partitions, topic_id, index) != nullptr) return true;
    }
  }
  return false;
}

CurrentAssignment drop_unsubscribed_topics(const CurrentAssignment& current, const MemberTopics& topics,
                                           const OwnedPartitions& owned) {
  CurrentAssignment next{current.epoch, current.epoch, current.state, {}, current.revoking};
  HeldPartitions revoking = current.revoking;
  for (const HeldPartition& held : current.assigned) {
    (topics.contains(held.topic_id) ? next.assigned : revoking).push_back(held);
  }
  // Like Kafka, this gives up the previous epoch of a member without topics even if nothing is dropped.
  if (next.assigned.size() == current.assigned.size() && !(topics.empty() && revoking.empty())) return current;
  normalize(revoking);
  if (!revoking.empty() && still_owns_any(owned, revoking)) {
    next.state = MemberState::unrevoked_partitions;
    next.revoking = std::move(revoking);
  }
  return next;
}

CurrentAssignment step_towards_target(const Group& group, const Member& member, const MemberTopics& topics,
                                      const OwnedPartitions& owned) {
  const CurrentAssignment& current = member.current;
  Assignment subscribed_target = member.target;
  std::erase_if(subscribed_target, [&](const auto& topic) { return !topics.contains(topic.topic_id); });
  const HeldPartitions target = to_held_partitions(subscribed_target, group.assignment_epoch());

  CurrentAssignment next{current.epoch, current.epoch, MemberState::unrevoked_partitions, {}, {}};
  for (const HeldPartition& held : current.assigned) {
    const bool stays = find_partition(target, held.topic_id, held.partition) != nullptr;
    (stays ? next.assigned : next.revoking).push_back(held);
  }
  if (!next.revoking.empty() && still_owns_any(owned, next.revoking)) return next;

  next.epoch = group.assignment_epoch();
  next.state = MemberState::stable;
  next.revoking.clear();
  for (const HeldPartition& wanted : target) {
    if (find_partition(current.assigned, wanted.topic_id, wanted.partition) != nullptr) continue;
    // A partition that this member has just revoked can come straight back to it.
    const bool was_revoking = find_partition(current.revoking, wanted.topic_id, wanted.partition) != nullptr;
    if (!was_revoking && group.is_held(wanted.topic_id, wanted.partition)) {
      next.state = MemberState::unreleased_partitions;
    } else {
      next.assigned.push_back(wanted);
    }
  }
  normalize(next.assigned);
  return next;
}

}  // namespace

std::optional<CurrentAssignment> reconcile(const Group& group, const Member& member, const MemberReport& report,
                                           const metadata::Image& image) {
  const CurrentAssignment& current = member.current;
  const bool is_still_revoking =
      current.state == MemberState::unrevoked_partitions && still_owns_any(report.owned, current.revoking);
  const bool stays_in_epoch = is_still_revoking || member.is_reconciled_to(group.assignment_epoch());
  if (stays_in_epoch && !report.changed_topics) return std::nullopt;

  const MemberTopics topics(group, member, image);
  CurrentAssignment next = stays_in_epoch ? drop_unsubscribed_topics(current, topics, report.owned)
                                          : step_towards_target(group, member, topics, report.owned);
  if (next == current) return std::nullopt;
  return next;
}

bool waits_for_unreleased_partition(const Group& group, const Member& member) {
  if (member.current.state != MemberState::unreleased_partitions) return false;
  for (const auto& [topic_id, partitions] : member.target) {
    for (const std::int32_t partition : partitions) {
      const bool is_missing = find_partition(member.current.assigned, topic_id, partition) == nullptr;
      if (is_missing && group.is_held(topic_id, partition)) return true;
    }
  }
  return false;
}

CurrentAssignment after_static_leave(CurrentAssignment current) {
  current.epoch = kStaticLeaveEpoch;
  current.revoking.clear();
  // The successor starts again at epoch 0.
  for (HeldPartition& held : current.assigned) held.assignment_epoch = 0;
  return current;
}

}  // namespace cordwood::broker::groups::consumer
