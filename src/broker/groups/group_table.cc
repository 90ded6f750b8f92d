#include "broker/groups/group_table.h"

#include <optional>
#include <variant>

namespace cordwood::broker::groups {
namespace {

// The tombstones with which the deletion of a group of any type starts.
template <class Record, class Current, class Target, class AssignmentEpoch, class Subscription>
std::vector<Record> tombstones_of_members(const std::string& group_id, const auto& group) {
  std::vector<Record> records;
  for (const auto& [id, member] : group.members()) records.push_back({group_id, Current{id, std::nullopt}});
  for (const auto& [id, member] : group.members()) records.push_back({group_id, Target{id, std::nullopt}});
  records.push_back({group_id, AssignmentEpoch{}});
  for (const auto& [id, member] : group.members()) records.push_back({group_id, Subscription{id, std::nullopt}});
  return records;
}

// Empty unless the change sets the state partitions.
std::vector<Uuid> topics_with_share_state(const share::Change& change) {
  std::vector<Uuid> ids;
  const auto* state = std::get_if<share::StatePartitionsChange>(&change);
  if (state == nullptr || !state->value) return ids;
  for (const auto& entry : state->value->initializing) ids.push_back(entry.first);
  for (const auto& entry : state->value->initialized) ids.push_back(entry.first);
  for (const auto& entry : state->value->deleting) ids.push_back(entry.first);
  return ids;
}

}  // namespace

share::Record share::GroupTable::apply(const Record& record) {
  Record inverse = map_.apply(record);
  for (const Uuid topic_id : topics_with_share_state(inverse.change)) by_topic_.remove(topic_id, record.group);
  for (const Uuid topic_id : topics_with_share_state(record.change)) by_topic_.add(topic_id, record.group);
  return inverse;
}

std::vector<consumer::Record> consumer::tombstones(const std::string& group_id, const Group& group) {
  auto records = tombstones_of_members<Record, CurrentChange, TargetChange, AssignmentEpochChange, SubscriptionChange>(
      group_id, group);
  for (const auto& entry : group.resolutions()) records.push_back({group_id, RegexChange{entry.first, std::nullopt}});
  records.insert(records.end(), {{group_id, LegacyTopicsChange{}}, {group_id, GroupEpochChange{}}});
  return records;
}

std::vector<share::Record> share::tombstones(const std::string& group_id, const Group& group) {
  auto records = tombstones_of_members<Record, CurrentChange, TargetChange, AssignmentEpochChange, SubscriptionChange>(
      group_id, group);
  records.insert(records.end(), {{group_id, StatePartitionsChange{}}, {group_id, GroupEpochChange{}}});
  return records;
}

std::vector<streams::Record> streams::tombstones(const std::string& group_id, const Group& group) {
  auto records = tombstones_of_members<Record, CurrentChange, TargetChange, AssignmentEpochChange, MetadataChange>(
      group_id, group);
  records.insert(records.end(), {{group_id, GroupEpochChange{}}, {group_id, TopologyChange{}}});
  return records;
}

}  // namespace cordwood::broker::groups
