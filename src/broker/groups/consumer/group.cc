#include "broker/groups/consumer/group.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace cordwood::broker::groups::consumer {
namespace {

void uncount_name(Group::ByName<std::size_t>& counts, std::string_view name) {
  const auto counted = counts.find(name);
  if (--counted->second == 0) counts.erase(counted);
}

// Stores `value`, or `blank` for a tombstone, in one part of a member. Returns the value that its record had before.
template <class Part>
std::optional<Part> exchange_part(Part& part, bool& has_record, const std::optional<Part>& value, const Part& blank) {
  std::optional<Part> previous;
  if (has_record) previous = std::move(part);
  has_record = value.has_value();
  part = value ? *value : blank;
  return previous;
}

}  // namespace

const char* to_string(State state) {
  switch (state) {
    case State::empty:
      return "Empty";
    case State::assigning:
      return "Assigning";
    case State::reconciling:
      return "Reconciling";
    case State::stable:
      return "Stable";
  }
  return "Unknown";
}

Change Group::apply(const Change& change) {
  return std::visit([this](const auto& typed) { return apply_change(typed); }, change);
}

bool Group::has_records() const {
  return epoch_ || assignment_ || has_legacy_topics_record_ || !members_.empty() || !resolutions_.empty();
}

std::optional<TimestampMs> Group::assigned_at() const {
  if (!assignment_ || assignment_->assignment_timestamp == 0) return std::nullopt;
  return TimestampMs{assignment_->assignment_timestamp};
}

State Group::state() const {
  if (members_.empty()) return State::empty;
  if (epoch() > assignment_epoch()) return State::assigning;
  for (const auto& [id, member] : members_) {
    if (!member.is_reconciled_to(assignment_epoch())) return State::reconciling;
  }
  return State::stable;
}

const Member* Group::find_member(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

const std::string* Group::static_member_id(const std::optional<std::string>& instance_id) const {
  if (!instance_id) return nullptr;
  const auto found = static_member_ids_.find(*instance_id);
  return found == static_member_ids_.end() ? nullptr : &found->second;
}

std::optional<std::string_view> Group::preferred_assignor() const {
  std::optional<std::string_view> preferred;
  std::size_t most_votes = 0;
  for (const auto& [name, votes] : assignor_votes_) {
    if (votes < most_votes) continue;
    preferred = name;
    most_votes = votes;
  }
  return preferred;
}

const RegexResolution* Group::find_resolution(std::string_view regex) const {
  const auto found = resolutions_.find(regex);
  return found == resolutions_.end() ? nullptr : &found->second;
}

bool Group::is_held(Uuid topic_id, std::int32_t partition) const {
  const auto topic = held_.find(topic_id);
  return topic != held_.end() && std::binary_search(topic->second.begin(), topic->second.end(), partition);
}

bool Group::operator==(const Group& other) const {
  return epoch_ == other.epoch_ && assignment_ == other.assignment_ &&
         has_legacy_topics_record_ == other.has_legacy_topics_record_ && members_ == other.members_ &&
         resolutions_ == other.resolutions_ && static_member_ids_ == other.static_member_ids_ &&
         topics_ == other.topics_ && regex_subscribers_ == other.regex_subscribers_ &&
         assignor_votes_ == other.assignor_votes_ && classic_member_count_ == other.classic_member_count_ &&
         held_ == other.held_;
}

Change Group::apply_change(const GroupEpochChange& change) {
  hash_checked_at_.reset();
  return GroupEpochChange{std::exchange(epoch_, change.value)};
}

Change Group::apply_change(const LegacyTopicsChange& change) {
  return LegacyTopicsChange{std::exchange(has_legacy_topics_record_, change.has_value)};
}

Change Group::apply_change(const AssignmentEpochChange& change) {
  return AssignmentEpochChange{std::exchange(assignment_, change.value)};
}

Change Group::apply_change(const SubscriptionChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  Member& member = entry->second;
  remove_from_indexes(change.member_id, member.subscription);
  auto previous =
      exchange_part(member.subscription, member.has_subscription_record, change.value, blank_subscription());
  add_to_indexes(change.member_id, member.subscription);
  erase_if_without_records(entry);
  return SubscriptionChange{change.member_id, std::move(previous)};
}

Change Group::apply_change(const TargetChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  auto previous = exchange_part(entry->second.target, entry->second.has_target_record, change.value, Assignment());
  erase_if_without_records(entry);
  return TargetChange{change.member_id, std::move(previous)};
}

Change Group::apply_change(const CurrentChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  Member& member = entry->second;
  release(member.current);
  auto previous = exchange_part(member.current, member.has_current_record, change.value, CurrentAssignment());
  hold(member.current);
  erase_if_without_records(entry);
  return CurrentChange{change.member_id, std::move(previous)};
}

Change Group::apply_change(const RegexChange& change) {
  RegexChange inverse{change.regex, std::nullopt};
  if (auto previous = resolutions_.extract(change.regex)) {
    for (const std::string& topic : previous.mapped().topics) uncount_topic(topic, &TopicSubscribers::by_regex);
    inverse.value = std::move(previous.mapped());
  }
  if (change.value) {
    hash_checked_at_.reset();
    resolutions_.emplace(change.regex, *change.value);
    for (const std::string& topic : change.value->topics) ++topics_[topic].by_regex;
  }
  return inverse;
}

void Group::erase_if_without_records(ByName<Member>::iterator member) {
  const Member& parts = member->second;
  if (!parts.has_subscription_record && !parts.has_current_record && !parts.has_target_record) members_.erase(member);
}

void Group::add_to_indexes(const std::string& member_id, const Subscription& subscription) {
  if (subscription.instance_id) static_member_ids_[*subscription.instance_id] = member_id;
  for (const std::string& topic : subscription.subscribed_topic_names) ++topics_[topic].by_name;
  if (!regex_of(subscription).empty()) ++regex_subscribers_[*subscription.subscribed_topic_regex];
  if (subscription.server_assignor) ++assignor_votes_[*subscription.server_assignor];
  if (subscription.classic_member_metadata) ++classic_member_count_;
}

void Group::remove_from_indexes(const std::string& member_id, const Subscription& subscription) {
  if (const std::string* owner = static_member_id(subscription.instance_id); owner != nullptr && *owner == member_id) {
    static_member_ids_.erase(*subscription.instance_id);
  }
  for (const std::string& topic : subscription.subscribed_topic_names) uncount_topic(topic, &TopicSubscribers::by_name);
  if (!regex_of(subscription).empty()) uncount_name(regex_subscribers_, regex_of(subscription));
  if (subscription.server_assignor) uncount_name(assignor_votes_, *subscription.server_assignor);
  if (subscription.classic_member_metadata) --classic_member_count_;
}

void Group::uncount_topic(const std::string& topic, std::size_t TopicSubscribers::* count) {
  const auto counted = topics_.find(topic);
  --(counted->second.*count);
  if (counted->second == TopicSubscribers()) topics_.erase(counted);
}

void Group::hold(const CurrentAssignment& current) {
  for (const auto& [topic_id, added] : to_assignment(current.held())) {
    std::vector<std::int32_t>& held = held_[topic_id];
    const auto first_added = held.insert(held.end(), added.begin(), added.end());
    std::inplace_merge(held.begin(), first_added, held.end());
  }
}

void Group::release(const CurrentAssignment& current) {
  for (const auto& [topic_id, removed] : to_assignment(current.held())) {
    const auto topic = held_.find(topic_id);
    std::vector<std::int32_t> kept;
    kept.reserve(topic->second.size());
    std::set_difference(topic->second.begin(), topic->second.end(), removed.begin(), removed.end(),
                        std::back_inserter(kept));
    topic->second = std::move(kept);
    if (topic->second.empty()) held_.erase(topic);
  }
}

}  // namespace cordwood::broker::groups::consumer
