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
  const common::Overloaded cases{
      [this](const GroupEpochChange& epoch) {
        hash_checked_at_.reset();
        return core_.set_epoch(epoch);
      },
      [this](const LegacyTopicsChange& legacy) {
        return LegacyTopicsChange{std::exchange(has_legacy_topics_record_, legacy.has_value)};
      },
      [this](const AssignmentEpochChange& epoch) { return core_.set_assignment_epoch(epoch); },
      [this](const SubscriptionChange& subscription) {
        auto inverse = core_.set_part(subscription, &Member::subscription, &Member::has_subscription_record);
        core_.index_instance_id(inverse, subscription);
        if (inverse.value) remove_from_indexes(*inverse.value);
        if (subscription.value) add_to_indexes(*subscription.value);
        return inverse;
      },
      [this](const TargetChange& target) {
        return core_.set_part(target, &Member::target, &Member::has_target_record);
      },
      [this](const CurrentChange& current) {
        auto inverse = core_.set_part(current, &Member::current, &Member::has_current_record);
        if (inverse.value) release(*inverse.value);
        if (current.value) hold(*current.value);
        return inverse;
      },
      [this](const RegexChange& regex) { return set_resolution(regex); }};
  return std::visit<Change>(cases, change);
}

State Group::state() const {
  if (is_empty()) return State::empty;
  if (epoch() > assignment_epoch()) return State::assigning;
  return core_.are_all_reconciled() ? State::stable : State::reconciling;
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
  return core_ == other.core_ && has_legacy_topics_record_ == other.has_legacy_topics_record_ &&
         resolutions_ == other.resolutions_ && topics_ == other.topics_ &&
         regex_subscribers_ == other.regex_subscribers_ && assignor_votes_ == other.assignor_votes_ &&
         classic_member_count_ == other.classic_member_count_ && held_ == other.held_;
}

RegexChange Group::set_resolution(const RegexChange& change) {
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

void Group::add_to_indexes(const Subscription& subscription) {
  for (const std::string& topic : subscription.subscribed_topic_names) ++topics_[topic].by_name;
  if (!regex_of(subscription).empty()) ++regex_subscribers_[*subscription.subscribed_topic_regex];
  if (subscription.server_assignor) ++assignor_votes_[*subscription.server_assignor];
  if (subscription.classic_member_metadata) ++classic_member_count_;
}

void Group::remove_from_indexes(const Subscription& subscription) {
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
