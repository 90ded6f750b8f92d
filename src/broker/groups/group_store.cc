#include "broker/groups/group_store.h"

#include <utility>
#include <variant>

#include "base/check.h"
#include "broker/groups/classic/responses.h"

namespace cordwood::broker::groups {

void GroupStore::load(ReplayedGroups replayed, TimestampMs now) {
  preserved_.add(replayed);
  for (auto& [id, stored] : replayed.groups) {
    Group group = stored.metadata ? Group::from_record(id, *stored.metadata, now) : Group(id);
    if (!stored.metadata) group.set_state(GroupState::empty, now);
    groups_.insert_or_assign(id, std::move(group));
    offsets_.assign(id, std::move(stored.offsets));
  }
}

Write GroupStore::apply(std::vector<GroupRecord> records, TimestampMs now) {
  CHECK(!records.empty(), "a write needs at least one record");
  std::vector<Replaced> replaced;
  replaced.reserve(records.size());
  for (const GroupRecord& record : records) {
    const auto* offset = std::get_if<OffsetRecord>(&record);
    replaced.push_back(offset != nullptr ? apply_offset(*offset, now)
                                         : apply_metadata(std::get<GroupRecordOf>(record), now));
  }
  Write write;
  write.records = std::move(records);
  write.undo = [this, replaced = std::move(replaced)](const std::vector<GroupRecord>& applied,
                                                      protocol::ErrorCode error, Effects& effects) mutable {
    for (std::size_t i = applied.size(); i-- > 0;) undo(applied[i], std::move(replaced[i]), error, effects);
  };
  return write;
}

GroupStore::Replaced GroupStore::apply_offset(const OffsetRecord& record, TimestampMs now) {
  Replaced replaced;
  if (!record.value) {
    replaced.was_undecided = preserved_.is_undecided(record.group, record.partition);
    preserved_.forget_undecided(record.group, record.partition);
    replaced.offset = offsets_.exchange(record.group, record.partition, std::nullopt);
    return replaced;
  }
  const auto [group, is_new] = groups_.try_emplace(record.group, record.group);
  if (is_new) group->second.set_state(GroupState::empty, now);
  replaced.created_group = is_new;
  replaced.offset = offsets_.exchange(record.group, record.partition, to_committed_offset(*record.value));
  return replaced;
}

GroupStore::Replaced GroupStore::apply_metadata(const GroupRecordOf& record, TimestampMs now) {
  Replaced replaced;
  if (record.value) {
    replaced.created_group =
        groups_.try_emplace(record.group, Group::from_record(record.group, *record.value, now)).second;
  } else if (auto node = groups_.extract(record.group); !node.empty()) {
    replaced.deleted_group = std::make_shared<Group>(std::move(node.mapped()));
  }
  return replaced;
}

void GroupStore::undo(const GroupRecord& record, Replaced replaced, protocol::ErrorCode error, Effects& effects) {
  const std::string& id = group_of(record);
  if (const auto* offset = std::get_if<OffsetRecord>(&record)) {
    offsets_.exchange(id, offset->partition, std::move(replaced.offset));
    if (replaced.was_undecided) preserved_.restore_undecided(id, offset->partition);
  }
  if (replaced.created_group) {
    // Members may have joined while the write was waiting.
    if (Group* group = find(id)) fail_waiting_members(*group, error, effects);
    groups_.erase(id);
  }
  if (replaced.deleted_group) {
    // The timers that forget these ids may have run while the group was missing.
    replaced.deleted_group->pending_members().clear();
    groups_.insert_or_assign(id, std::move(*replaced.deleted_group));
  }
}

Group* GroupStore::find(const std::string& id) {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

const Group* GroupStore::find(const std::string& id) const {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

std::set<TopicPartition> GroupStore::partitions_with_offsets(const std::string& id) const {
  std::set<TopicPartition> partitions = preserved_.undecided_partitions(id);
  for (const auto& entry : offsets_.of_group(id)) partitions.insert(entry.first);
  return partitions;
}

}  // namespace cordwood::broker::groups
