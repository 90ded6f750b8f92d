#include "broker/groups/group_store.h"

#include <memory>

namespace cordwood::broker::groups {

using coordinator::Journal;

namespace {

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

}  // namespace

void GroupStore::apply(const OffsetRecord& record, Journal& journal) {
  if (!record.value) return offsets_.erase(record.group, record.partition, journal);
  if (!has_group(record.group)) {
    Group group(record.group);
    group.set_state(GroupState::empty, TimestampMs{record.value->commit_timestamp});
    add_classic_group(std::move(group), journal);
  }
  offsets_.put(record.group, record.partition, to_committed_offset(*record.value), journal);
}

void GroupStore::apply(const GroupRecordOf& record, Journal& journal) {
  if (!record.value) return remove_classic_group(record.group, journal);
  if (!groups_.contains(record.group) && has_group(record.group)) {
    std::vector<StoreRecord> tombstones = tombstones_of(record.group);
    for (const StoreRecord& tombstone : tombstones) apply(tombstone, journal);
    if (journal.is_replay()) superseded_[record.group] = std::move(tombstones);
  }
  if (journal.is_replay()) groups_.erase(record.group);
  if (!groups_.contains(record.group)) {
    add_classic_group(Group::from_record(record.group, *record.value, kNoTimestamp), journal);
  }
  groups_.at(record.group).has_record = true;
}

template <class Table, class Record>
void GroupStore::apply_to_table(Table& table, const Record& record, Journal& journal) {
  forget_superseded_records(record.group, journal);
  if (!record.is_tombstone() && table.find(record.group) == nullptr) {
    for (const StoreRecord& tombstone : tombstones_of(record.group)) apply(tombstone, journal);
  }
  uncommitted_.add(record.group, table.apply(record), journal,
                   [&table](const Inverse& inverse) { table.apply(std::get<Record>(inverse)); });
}

void GroupStore::forget_superseded_records(const std::string& id, Journal& journal) {
  auto node = superseded_.extract(id);
  if (node.empty()) return;
  journal.on_undo([this, id, tombstones = std::move(node.mapped())] { superseded_[id] = tombstones; });
}

void GroupStore::apply(const consumer::Record& record, Journal& journal) {
  apply_to_table(consumer_groups_, record, journal);
}

void GroupStore::apply(const share::Record& record, Journal& journal) {
  apply_to_table(share_groups_, record, journal);
}

void GroupStore::apply(const streams::Record& record, Journal& journal) {
  apply_to_table(streams_groups_, record, journal);
}

void GroupStore::apply(const StoreRecord& record, Journal& journal) {
  std::visit([&](const auto& alternative) { apply(alternative, journal); }, record);
}

void GroupStore::end_transaction(std::int64_t producer_id, TxnResult result, Journal& journal) {
  offsets_.end_transaction(producer_id, result, journal);
}

void GroupStore::add_classic_group(Group group, Journal& journal) {
  const std::string id = group.id();
  groups_.emplace(id, std::move(group));
  uncommitted_.add(id, std::shared_ptr<Group>(), journal, [this, id](const Inverse& /*inverse*/) {
    undone_groups_.push_back(std::move(groups_.extract(id).mapped()));
  });
}

void GroupStore::remove_classic_group(const std::string& id, Journal& journal) {
  auto node = groups_.extract(id);
  if (node.empty() || journal.is_replay()) return;
  const auto removed = std::make_shared<Group>(std::move(node.mapped()));
  uncommitted_.add(node.key(), removed, journal, [this, removed](const Inverse& /*inverse*/) {
    // The timers that forget these ids went with the group.
    removed->pending_members().clear();
    const std::string restored = removed->id();
    groups_.insert_or_assign(restored, std::move(*removed));
  });
}

EncodedRecord GroupStore::encode(const OffsetRecord& record) const {
  return encode_offset(record, offset_value_version_);
}

EncodedRecord GroupStore::encode(const GroupRecordOf& record) const {
  return encode_group(record);
}

EncodedRecord GroupStore::encode(const consumer::Record& record) const {
  return {consumer::encode_key(record), consumer::encode_value(record)};
}

EncodedRecord GroupStore::encode(const share::Record& record) const {
  return {share::encode_key(record), share::encode_value(record)};
}

EncodedRecord GroupStore::encode(const streams::Record& record) const {
  return {streams::encode_key(record), streams::encode_value(record)};
}

EncodedRecord GroupStore::encode(const StoreRecord& record) const {
  return std::visit([this](const auto& alternative) { return encode(alternative); }, record);
}

std::string_view GroupStore::key_of(const StoreRecord& record) {
  return std::visit([](const auto& alternative) { return std::string_view(alternative.group); }, record);
}

void GroupStore::set_metadata_version(std::int16_t metadata_version) {
  constexpr std::int16_t kMetadataVersionOfKafka41 = 26;
  offset_value_version_ = metadata_version >= kMetadataVersionOfKafka41 ? 4 : 3;
}

Result<void> GroupStore::replay(BytesView key, std::optional<BytesView> value, Journal& journal) {
  Result<void> applied = decode_and_apply(key, value, journal);
  if (!applied && applied.error().code == Errc::unsupported) preserved_.add_unreadable_record(key);
  return applied;
}

Result<void> GroupStore::decode_and_apply(BytesView key, std::optional<BytesView> value, Journal& journal) {
  const GroupRecord record = TRY(decode(key, value));
  if (const auto* offset = std::get_if<OffsetRecord>(&record)) {
    apply(*offset, journal);
  } else if (const auto* group = std::get_if<GroupRecordOf>(&record)) {
    apply(*group, journal);
  } else if (const std::int16_t type = std::get<ForeignRecord>(record).type; consumer::is_consumer_key_type(type)) {
    const consumer::Record change = TRY(consumer::decode_record(key, value));
    apply(change, journal);
  } else if (share::is_share_key_type(type)) {
    const share::Record change = TRY(share::decode_record(key, value));
    apply(change, journal);
  } else if (streams::is_streams_key_type(type)) {
    const streams::Record change = TRY(streams::decode_record(key, value));
    apply(change, journal);
  } else {
    preserved_.add_foreign_record(type, key, value);
    return {};
  }
  preserved_.add_served_record(key);
  return {};
}

void GroupStore::finish_replay(TimestampMs now) {
  // Compaction or corruption can leave offsets whose group has only a tombstone.
  const auto give_group = [this](const std::string& id) {
    if (!has_group(id)) groups_.try_emplace(id, id);
  };
  for (const auto& [id, offsets] : offsets_.all()) give_group(id);
  for (const auto& [id, offsets] : offsets_.all_pending()) give_group(id);
  for (auto& [id, group] : groups_) {
    if (group.state_since().value < 0) group.set_state(group.state(), now);
  }
}

const coordinator::UncommittedChanges<GroupStore::Inverse>& GroupStore::hidden_changes() const {
  static const coordinator::UncommittedChanges<Inverse> kNone{};
  return hides_uncommitted_ ? uncommitted_ : kNone;
}

void GroupStore::set_aside_unserved_groups() {
  set_aside_ = preserved_.all();
  Journal replay(Journal::Mode::replay);
  for (const auto& [id, type] : set_aside_) {
    for (const StoreRecord& tombstone : tombstones_of(id)) apply(tombstone, replay);
  }
}

std::optional<GroupType> GroupStore::type_of(const std::string& id) const {
  if (groups_.contains(id)) return GroupType::classic;
  std::optional<GroupType> found;
  for_each_table([&](GroupType type, const auto& table) {
    if (table.find(id) != nullptr) found = type;
  });
  return found;
}

bool GroupStore::has_members(const std::string& id) const {
  if (const Group* classic = find(id)) return classic->state() != GroupState::empty;
  bool found = false;
  for_each_table([&](GroupType, const auto& table) { found = found || !table.find_or_blank(id).is_empty(); });
  return found;
}

std::size_t GroupStore::group_count() const {
  std::size_t count = groups_.size();
  for_each_table([&](GroupType, const auto& table) { count += table.groups().size(); });
  return count;
}

std::vector<StoreRecord> GroupStore::tombstones_of(const std::string& id) const {
  std::vector<StoreRecord> records;
  if (groups_.contains(id)) {
    records.emplace_back(GroupRecordOf{id, std::nullopt});
    if (const auto old = superseded_.find(id); old != superseded_.end()) {
      records.insert(records.end(), old->second.begin(), old->second.end());
    }
  }
  for_each_table([&](GroupType, const auto& table) {
    const auto* group = table.find(id);
    if (group == nullptr) return;
    for (auto& tombstone : tombstones(id, *group)) records.emplace_back(std::move(tombstone));
  });
  return records;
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
  std::set<TopicPartition> partitions;
  for (const auto& [partition, offset] : offsets_.of_group(id)) partitions.insert(partition);
  for (const auto& [key, offset] : offsets_.pending_of_group(id)) partitions.insert(key.first);
  return partitions;
}

}  // namespace cordwood::broker::groups
