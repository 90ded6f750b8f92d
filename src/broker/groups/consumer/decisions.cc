#include "broker/groups/consumer/decisions.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/groups/common/targets.h"
#include "broker/groups/consumer/metadata_hash.h"

namespace cordwood::broker::groups::consumer {
namespace {

// Kafka's rule: all members name the same topics, or all have the same expression and name none.
assignors::SubscriptionType subscription_type_of(const Group& group) {
  using enum assignors::SubscriptionType;
  const std::size_t members = group.members().size();
  Group::TopicSubscribers expected{.by_name = members};
  if (!group.regex_subscribers().empty()) {
    if (group.regex_subscribers().begin()->second != members) return heterogeneous;
    expected = {.by_regex = 1};
  }
  for (const auto& [name, subscribers] : group.subscribed_topics()) {
    if (subscribers != expected) return heterogeneous;
  }
  return homogeneous;
}

using TopicIndexes = std::unordered_map<std::string_view, std::uint32_t>;

std::vector<std::uint32_t> topic_indexes_of(const Group& group, const Subscription& subscription,
                                            const TopicIndexes& existing) {
  std::vector<std::uint32_t> indexes;
  const auto add = [&](const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      if (const auto topic = existing.find(name); topic != existing.end()) indexes.push_back(topic->second);
    }
  };
  add(subscription.subscribed_topic_names);
  if (const RegexResolution* matches = group.find_resolution(regex_of(subscription))) {
    add(matches->topics);
    std::sort(indexes.begin(), indexes.end());
    indexes.erase(std::unique(indexes.begin(), indexes.end()), indexes.end());
  }
  return indexes;
}

// Returns the targets in the order of Group::members().
std::vector<Assignment> run_assignor(const Group& group, const metadata::Image& image, assignors::Assignor assignor) {
  assignors::GroupSpec spec;
  spec.subscription_type = subscription_type_of(group);
  TopicIndexes existing;
  for (const auto& [name, subscribers] : group.subscribed_topics()) {
    const auto topic = image.topics.find(name);
    if (topic == image.topics.end()) continue;
    existing.emplace(name, static_cast<std::uint32_t>(spec.topics.size()));
    spec.topics.push_back({topic->second->id, static_cast<std::int32_t>(topic->second->partitions.size())});
  }
  std::vector<std::vector<std::uint32_t>> member_topics(group.members().size());
  for (const auto& [id, member] : group.members()) {
    std::vector<std::uint32_t>& topics = member_topics[spec.members.size()];
    if (spec.subscription_type == assignors::SubscriptionType::heterogeneous) {
      topics = topic_indexes_of(group, member.subscription, existing);
    }
    spec.members.push_back({id, member.subscription.instance_id, topics, &member.target});
  }
  return assignors::assign(assignor, spec);
}

}  // namespace

Changes decide_member_removal(const std::string& member_id) {
  return {CurrentChange{member_id, std::nullopt}, TargetChange{member_id, std::nullopt},
          SubscriptionChange{member_id, std::nullopt}};
}

Changes decide_static_replacement(const Group& group, const std::string& old_id, const std::string& new_id) {
  const Member& member = *group.find_member(old_id);
  CurrentAssignment current = member.current;
  current.epoch = kJoinEpoch;
  current.previous_epoch = kJoinEpoch;
  Changes changes = decide_member_removal(old_id);
  changes.emplace_back(SubscriptionChange{new_id, member.subscription});
  changes.emplace_back(TargetChange{new_id, member.target});
  changes.emplace_back(CurrentChange{new_id, std::move(current)});
  return changes;
}

Changes decide_regex_cleanup(const Group& group) {
  Changes changes;
  for (const auto& [regex, resolution] : group.resolutions()) {
    if (!group.regex_subscribers().contains(regex)) changes.emplace_back(RegexChange{regex, std::nullopt});
  }
  return changes;
}

Changes decide_group_epoch(const Group& group, const metadata::Image& image, EpochBump bump) {
  Changes changes;
  const std::int64_t hash = compute_metadata_hash(group, image);
  if (bump == EpochBump::always || hash != group.metadata_hash()) {
    const std::int32_t epoch = group.epoch() + 1;
    changes.emplace_back(GroupEpochChange{GroupEpoch{epoch, hash}});
    // An empty group has nothing to assign, and its next member need not wait for the assignment interval.
    if (group.is_empty()) changes.emplace_back(AssignmentEpochChange{AssignmentEpoch{epoch, 0}});
  }
  if (group.has_legacy_topics_record()) changes.emplace_back(LegacyTopicsChange{});
  return changes;
}

assignors::Assignor choose_assignor(const Group& group, const Member* requester, std::string_view default_name) {
  std::string_view name = group.preferred_assignor().value_or(default_name);
  const bool leads_with_one_vote = !group.assignor_votes().empty() && group.assignor_votes().find(name)->second == 1;
  if (leads_with_one_vote && requester != nullptr && requester->subscription.server_assignor) {
    name = *requester->subscription.server_assignor;
  }
  // A directory from Kafka may hold votes for a custom assignor.
  if (const auto chosen = assignors::find_assignor(name)) return *chosen;
  return assignors::find_assignor(default_name).value_or(assignors::Assignor::uniform);
}

bool is_assignment_due(const Group& group, DurationMs assignment_interval, TimestampMs now) {
  return group.assignment_epoch() < group.epoch() &&
         common::has_interval_passed(group.assigned_at(), assignment_interval, now);
}

Changes decide_targets(const Group& group, const metadata::Image& image, assignors::Assignor assignor,
                       TimestampMs now) {
  return common::target_changes<Changes, TargetChange, AssignmentEpochChange>(
      group, run_assignor(group, image, assignor), now);
}

}  // namespace cordwood::broker::groups::consumer
