#include "broker/groups/share/group.h"

#include <utility>
#include <variant>

namespace cordwood::broker::groups::share {
namespace {

// Sets a part that has a record of its own, and returns the value of its previous record.
template <class Part>
std::optional<Part> replace_part(Part& part, bool& has_record, const std::optional<Part>& value) {
  Part previous = std::exchange(part, value.value_or(Part{}));
  if (!std::exchange(has_record, value.has_value())) return std::nullopt;
  return previous;
}

}  // namespace

Change Group::apply(const Change& change) {
  if (!std::holds_alternative<CurrentChange>(change)) settled_at_.reset();
  return std::visit([this](const auto& key_change) { return apply_change(key_change); }, change);
}

bool Group::has_records() const {
  return epoch_ || assignment_ || has_state_partitions_record_ || !members_.empty();
}

std::optional<TimestampMs> Group::assigned_at() const {
  if (!assignment_ || assignment_->assignment_timestamp == 0) return std::nullopt;
  return TimestampMs{assignment_->assignment_timestamp};
}

const Member* Group::find_member(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

bool Group::operator==(const Group& other) const {
  return epoch_ == other.epoch_ && assignment_ == other.assignment_ && members_ == other.members_ &&
         state_partitions_ == other.state_partitions_ &&
         has_state_partitions_record_ == other.has_state_partitions_record_ && topics_ == other.topics_;
}

Change Group::apply_change(const GroupEpochChange& change) {
  return GroupEpochChange{std::exchange(epoch_, change.value)};
}

Change Group::apply_change(const AssignmentEpochChange& change) {
  return AssignmentEpochChange{std::exchange(assignment_, change.value)};
}

Change Group::apply_change(const SubscriptionChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  Member& member = entry->second;
  for (const std::string& topic : member.subscription.subscribed_topic_names) {
    if (--topics_[topic] == 0) topics_.erase(topic);
  }
  SubscriptionChange inverse{change.member_id,
                             replace_part(member.subscription, member.has_subscription_record, change.value)};
  for (const std::string& topic : member.subscription.subscribed_topic_names) ++topics_[topic];
  erase_if_without_records(entry);
  return inverse;
}

Change Group::apply_change(const TargetChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  Member& member = entry->second;
  TargetChange inverse{change.member_id, replace_part(member.target, member.has_target_record, change.value)};
  erase_if_without_records(entry);
  return inverse;
}

Change Group::apply_change(const CurrentChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  Member& member = entry->second;
  CurrentChange inverse{change.member_id, replace_part(member.current, member.has_current_record, change.value)};
  erase_if_without_records(entry);
  return inverse;
}

Change Group::apply_change(const StatePartitionsChange& change) {
  return StatePartitionsChange{replace_part(state_partitions_, has_state_partitions_record_, change.value)};
}

void Group::erase_if_without_records(ByName<Member>::iterator member) {
  const Member& parts = member->second;
  if (!parts.has_subscription_record && !parts.has_target_record && !parts.has_current_record) members_.erase(member);
}

}  // namespace cordwood::broker::groups::share
