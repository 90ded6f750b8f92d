#include "broker/groups/share/decisions.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/groups/common/targets.h"
#include "broker/groups/consumer/metadata_hash.h"
#include "broker/groups/share/simple_assignor.h"
#include "broker/share_state/partition_state.h"

namespace cordwood::broker::groups::share {
namespace {

// The initialized partitions of a topic that the image has too.
std::vector<std::int32_t> assignable_partitions(const Group& group, const metadata::TopicState& topic) {
  std::vector<std::int32_t> indexes;
  const auto initialized = group.state_partitions().initialized.find(topic.id);
  if (initialized == group.state_partitions().initialized.end()) return indexes;
  for (const std::int32_t index : initialized->second.partitions) {
    if (topic.partitions.contains(PartitionId{index})) indexes.push_back(index);
  }
  return indexes;
}

// Returns the targets in the order of Group::members().
std::vector<Assignment> run_simple_assignor(const Group& group, const metadata::Image& image) {
  auto type = assignors::SubscriptionType::homogeneous;
  std::vector<assignors::TopicPartitions> topics;
  std::map<std::string_view, std::uint32_t> topic_indexes;
  for (const auto& [name, subscribers] : group.subscribed_topics()) {
    if (subscribers != group.members().size()) type = assignors::SubscriptionType::heterogeneous;
    const auto topic = image.topic(name);
    if (!topic) continue;
    topic_indexes.emplace(name, static_cast<std::uint32_t>(topics.size()));
    topics.push_back({topic->id, assignable_partitions(group, *topic)});
  }
  std::vector<std::vector<std::uint32_t>> subscriptions(group.members().size());
  std::vector<assignors::MemberSpec> members;
  for (const auto& [id, member] : group.members()) {
    std::vector<std::uint32_t>& subscription = subscriptions[members.size()];
    for (const std::string& name : member.subscription.subscribed_topic_names) {
      if (const auto topic = topic_indexes.find(name); topic != topic_indexes.end()) {
        subscription.push_back(topic->second);
      }
    }
    members.push_back({id, std::nullopt, subscription, &member.target});
  }
  return assign_simple(type, topics, members);
}

}  // namespace

std::int64_t hash_subscribed_topics(const Group& group, const metadata::Image& image) {
  std::vector<std::string_view> names;
  names.reserve(group.subscribed_topics().size());
  for (const auto& [name, subscribers] : group.subscribed_topics()) names.emplace_back(name);
  return consumer::compute_metadata_hash(names, image);
}

bool has_unassigned_partitions(const Group& group, const metadata::Image& image) {
  std::map<Uuid, std::set<std::int32_t>> targeted;
  for (const auto& [id, member] : group.members()) {
    for (const auto& [topic_id, indexes] : member.target) targeted[topic_id].insert(indexes.begin(), indexes.end());
  }
  return std::ranges::any_of(group.subscribed_topics(), [&](const auto& subscribed) {
    const auto topic = image.topic(subscribed.first);
    return topic && !std::ranges::equal(assignable_partitions(group, *topic), targeted[topic->id]);
  });
}

Changes decide_next_epoch(const Group& group, std::int64_t metadata_hash) {
  const std::int32_t epoch = group.epoch() + 1;
  Changes changes{GroupEpochChange{GroupEpoch{epoch, metadata_hash}}};
  if (group.is_empty()) changes.emplace_back(AssignmentEpochChange{AssignmentEpoch{epoch, 0}});
  return changes;
}

bool is_assignment_due(const Group& group, DurationMs assignment_interval, TimestampMs now) {
  return group.assignment_epoch() < group.epoch() &&
         common::has_interval_passed(group.assigned_at(), assignment_interval, now);
}

Changes decide_targets(const Group& group, const metadata::Image& image, TimestampMs now) {
  return common::target_changes<Changes, TargetChange, AssignmentEpochChange>(group, run_simple_assignor(group, image),
                                                                              now);
}

CurrentAssignment reconcile(const Group& group, const Member& member, const metadata::Image& image) {
  CurrentAssignment next{member.current.epoch, member.current.previous_epoch, member.target};
  if (next.epoch != group.assignment_epoch()) next.previous_epoch = std::exchange(next.epoch, group.assignment_epoch());
  std::erase_if(next.assigned, [&](const assignors::TopicPartitions& assigned) {
    const auto topic = image.topic(assigned.topic_id);
    return !topic || !std::ranges::binary_search(member.subscription.subscribed_topic_names, topic->name);
  });
  return next;
}

Changes decide_member_removal(const std::string& member_id) {
  return {CurrentChange{member_id, std::nullopt}, TargetChange{member_id, std::nullopt},
          SubscriptionChange{member_id, std::nullopt}};
}

PartitionsByTopic find_uninitialized(const Group& group, const metadata::Image& image, Initializing initializing) {
  const StatePartitions& state = group.state_partitions();
  PartitionsByTopic missing;
  for (const auto& [name, subscribers] : group.subscribed_topics()) {
    const auto topic = image.topic(name);
    if (!topic) continue;
    NamedPartitions entry{name, {}};
    for (const auto& [index, partition] : topic->partitions) {
      if (contains_partition(state.initialized, topic->id, index.value)) continue;
      if (initializing == Initializing::wait && contains_partition(state.initializing, topic->id, index.value))
        continue;
      entry.partitions.insert(index.value);
    }
    if (!entry.partitions.empty()) missing.emplace(topic->id, std::move(entry));
  }
  return missing;
}

Offset initial_start_offset(const StatePartitions& state, Uuid topic_id) {
  const bool is_known = state.initialized.contains(topic_id) || state.initializing.contains(topic_id);
  return is_known ? Offset{0} : share_state::kUninitializedOffset;
}

NamedPartitions all_partitions_of(const metadata::TopicState& topic) {
  NamedPartitions all{topic.name, {}};
  for (const auto& [index, partition] : topic.partitions) all.partitions.insert(index.value);
  return all;
}

PartitionsByTopic find_partitions_with_state(const StatePartitions& state, const metadata::Image& image) {
  PartitionsByTopic topics = state.initialized;
  merge_partitions(topics, state.initializing);
  for (const auto& [topic_id, name] : state.deleting) {
    if (const auto topic = image.topic(topic_id)) topics[topic_id] = all_partitions_of(*topic);
  }
  return topics;
}

}  // namespace cordwood::broker::groups::share
