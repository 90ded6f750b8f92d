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
  if (const consumer::Group* replaced = consumer_groups_.find(record.group)) {
    for (const consumer::Record& tombstone : consumer::tombstones(record.group, *replaced)) apply(tombstone, journal);
  }
  if (journal.is_replay()) groups_.erase(record.group);
  if (!groups_.contains(record.group)) {
    add_classic_group(Group::from_record(record.group, *record.value, kNoTimestamp), journal);
  }
  groups_.at(record.group).has_record = true;
}

void GroupStore::apply(const consumer::Record& record, Journal& journal) {
  if (!record.is_tombstone()) remove_classic_group(record.group, journal);
  uncommitted_.add(record.group, consumer_groups_.apply(record), journal,
                   [this](const Inverse& inverse) { consumer_groups_.apply(std::get<consumer::Record>(inverse)); });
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
  for (const auto& [id, type] : preserved_.all()) {
    const Group* classic = find(id);
    const consumer::Group* consumer_group = consumer_groups_.find(id);
    // A single node lets a classic group take over a streams group, and Kafka's replay agrees with that.
    if (type == UnservedType::streams && classic != nullptr && classic->has_record) continue;
    groups_.erase(id);
    if (consumer_group != nullptr) {
      for (const consumer::Record& record : consumer::tombstones(id, *consumer_group)) consumer_groups_.apply(record);
    }
    set_aside_.emplace(id, type);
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
  std::set<TopicPartition> partitions;
  for (const auto& [partition, offset] : offsets_.of_group(id)) partitions.insert(partition);
  for (const auto& [key, offset] : offsets_.pending_of_group(id)) partitions.insert(key.first);
  return partitions;
}

}  // namespace cordwood::broker::groups
