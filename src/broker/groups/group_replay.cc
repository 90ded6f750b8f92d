#include "broker/groups/group_replay.h"

#include <algorithm>

#include "base/bytes.h"
#include "broker/metadata/topic_name.h"
#include "broker/preflight/record_types.h"
#include "record/control_record.h"

namespace cordwood::broker::groups {
namespace {

UnservedType unserved_type_of(std::int16_t key_type) {
  for (const preflight::RecordType& type : preflight::record_types()) {
    if (type.id != key_type || type.topic != metadata::kConsumerOffsets) continue;
    if (type.name.starts_with("ConsumerGroup")) return UnservedType::consumer;
    if (type.name.starts_with("ShareGroup")) return UnservedType::share;
    if (type.name.starts_with("StreamsGroup")) return UnservedType::streams;
  }
  return UnservedType::unknown;
}

// A tombstone for ConsumerGroupMetadata, ShareGroupMetadata or StreamsGroupMetadata deletes the whole group.
bool is_group_metadata_key(std::int16_t key_type) {
  return key_type == 3 || key_type == 11 || key_type == 17;
}

// Every key in __consumer_offsets starts with its type and the group id.
std::optional<std::string> group_id_of_key(BytesView key) {
  ByteReader reader(key);
  reader.i16();
  const std::int16_t length = reader.i16();
  const BytesView id = reader.bytes(length);
  if (!reader.ok()) return std::nullopt;
  return std::string(as_text(id));
}

}  // namespace

const char* to_string(UnservedType type) {
  switch (type) {
    case UnservedType::consumer:
      return "consumer";
    case UnservedType::share:
      return "share";
    case UnservedType::streams:
      return "streams";
    case UnservedType::unknown:
      break;
  }
  return "unknown";
}

CommittedOffset to_committed_offset(const OffsetCommitValue& value) {
  CommittedOffset committed;
  committed.offset = Offset{value.offset};
  committed.leader_epoch = value.leader_epoch;
  committed.metadata = value.metadata;
  committed.committed_at = TimestampMs{value.commit_timestamp};
  if (value.expire_timestamp >= 0) committed.expires_at = TimestampMs{value.expire_timestamp};
  committed.topic_id = value.topic_id;
  return committed;
}

Result<void> GroupReplay::add(const record::BatchHeader* batch, const record::RecordView& record) {
  if (!record.key) return {};
  const BytesView key = *record.key;
  if (batch != nullptr && batch->is_control()) return add_marker(batch->producer_id, key);

  Result<GroupRecord> decoded = decode(key, record.value);
  if (!decoded) {
    // A newer Kafka wrote this value. Without it the group looks emptier than it is, so it must not expire.
    const std::optional<std::string> group = group_id_of_key(key);
    if (group && decoded.error().code == Errc::unsupported) {
      unserved_keys_[*group][std::string(as_text(key))] = UnservedType::unknown;
    }
    return decoded.error();
  }
  if (const auto* offset = std::get_if<OffsetRecord>(&*decoded)) {
    forget_unserved_key(offset->group, key);
    add_offset(batch, record.offset, *offset);
  } else if (auto* group = std::get_if<GroupRecordOf>(&*decoded)) {
    forget_unserved_key(group->group, key);
    add_metadata(std::move(*group));
  } else {
    add_foreign(std::get<ForeignRecord>(*decoded).type, record, key);
  }
  return {};
}

void GroupReplay::add_offset(const record::BatchHeader* batch, Offset record_offset, const OffsetRecord& offset) {
  if (!offset.value) {
    if (const auto group = groups_.find(offset.group); group != groups_.end()) {
      group->second.offsets.erase(offset.partition);
    }
    for (auto& [producer_id, transaction] : transactions_) transaction.offsets.erase({offset.group, offset.partition});
    return;
  }
  StoredGroup& group = groups_[offset.group];
  Commit commit{record_offset, to_committed_offset(*offset.value)};
  if (batch == nullptr || !batch->is_transactional()) {
    group.offsets.insert_or_assign(offset.partition, std::move(commit));
    return;
  }
  Transaction& transaction = transactions_[batch->producer_id];
  // A transaction has one epoch. If the epoch changes, the marker of the earlier transaction was lost to corruption.
  // That may have been an ABORT, so the next COMMIT must not apply its offsets.
  if (transaction.producer_epoch != batch->producer_epoch) transaction.offsets.clear();
  transaction.producer_epoch = batch->producer_epoch;
  transaction.offsets.insert_or_assign({offset.group, offset.partition}, std::move(commit));
}

void GroupReplay::add_metadata(GroupRecordOf group) {
  StoredGroup& stored = groups_[group.group];
  stored.metadata = std::move(group.value);
  if (!stored.metadata && stored.offsets.empty()) groups_.erase(group.group);
}

Result<void> GroupReplay::add_marker(std::int64_t producer_id, BytesView key) {
  const record::ControlKey control = TRY(record::parse_control_key(key));
  if (control.type != record::ControlType::commit && control.type != record::ControlType::abort) return {};
  auto ended = transactions_.extract(producer_id);
  if (ended.empty() || control.type == record::ControlType::abort) return {};
  for (auto& [name, commit] : ended.mapped().offsets) {
    // Compaction keeps the record with the higher offset, so the replay has to choose the same one.
    auto& offsets = groups_[name.first].offsets;
    const auto current = offsets.find(name.second);
    if (current == offsets.end() || current->second.record_offset < commit.record_offset) {
      offsets.insert_or_assign(name.second, std::move(commit));
    }
  }
  return {};
}

void GroupReplay::add_foreign(std::int16_t type, const record::RecordView& record, BytesView key) {
  const std::optional<std::string> group = group_id_of_key(key);
  if (!group) return;
  const UnservedType unserved = unserved_type_of(type);
  if (record.value) {
    unserved_keys_[*group][std::string(as_text(key))] = unserved;
    return;
  }
  if (const auto keys = unserved_keys_.find(*group); keys != unserved_keys_.end() && is_group_metadata_key(type)) {
    std::erase_if(keys->second, [&](const auto& entry) { return entry.second == unserved; });
  }
  forget_unserved_key(*group, key);
}

void GroupReplay::forget_unserved_key(const std::string& group, BytesView key) {
  const auto keys = unserved_keys_.find(group);
  if (keys == unserved_keys_.end()) return;
  keys->second.erase(std::string(as_text(key)));
  if (keys->second.empty()) unserved_keys_.erase(keys);
}

ReplayedGroups GroupReplay::finish() && {
  ReplayedGroups result;
  for (auto& [id, stored] : groups_) {
    ReplayedGroup& group = result.groups[id];
    group.metadata = std::move(stored.metadata);
    for (auto& [partition, commit] : stored.offsets) group.offsets.emplace(partition, std::move(commit.value));
  }
  for (const auto& [producer_id, transaction] : transactions_) {
    for (const auto& [name, commit] : transaction.offsets) {
      result.groups.try_emplace(name.first);
      result.undecided[name.first].insert(name.second);
    }
  }
  for (const auto& [id, keys] : unserved_keys_) {
    // `unknown` sorts last, so a group is named by its known type if it has one.
    const auto first = std::ranges::min_element(keys, {}, [](const auto& entry) { return entry.second; });
    result.unserved.emplace(id, first->second);
  }
  return result;
}

}  // namespace cordwood::broker::groups
