// The durable state of one __consumer_offsets partition: its groups of all four types, and their offsets.
//
// apply() is the only place where an offset or a consumer, share or streams group changes, or where a group is created
// or deleted, live and in a replay. The members of a classic group are soft state, as in Kafka: ClassicMembership
// changes them and then writes a snapshot, which only a replay reads. An id names at most one group.
// Thread safety: none; the shard's lock guards it. The store must outlive the journals that it is given.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/types.h"
#include "broker/coordinator/journal.h"
#include "broker/coordinator/state_machine.h"
#include "broker/coordinator/uncommitted_changes.h"
#include "broker/groups/classic/group.h"
#include "broker/groups/group_table.h"
#include "broker/groups/group_type.h"
#include "broker/groups/offsets/offset_store.h"
#include "broker/groups/preserved_groups.h"
#include "broker/groups/record_codec.h"

namespace cordwood::broker::groups {

// Any record that the group coordinator writes.
using StoreRecord = std::variant<OffsetRecord, GroupRecordOf, consumer::Record, share::Record, streams::Record>;

class GroupStore final : public coordinator::Replayable {
 public:
  GroupStore() = default;
  GroupStore(const GroupStore&) = delete;
  GroupStore& operator=(const GroupStore&) = delete;

  //  - An offset commit creates a classic group without a protocol type if no group has its id.
  //  - A record with a value replaces a group of another type. A replay meets this where compaction has removed the
  //    tombstones in between. A live operation writes the tombstones first.
  //  - The tombstone of a group that is being deleted must follow those of all its offsets.
  void apply(const OffsetRecord& record, coordinator::Journal& journal);
  void apply(const GroupRecordOf& record, coordinator::Journal& journal);
  void apply(const consumer::Record& record, coordinator::Journal& journal);
  void apply(const share::Record& record, coordinator::Journal& journal);
  void apply(const streams::Record& record, coordinator::Journal& journal);
  void apply(const StoreRecord& record, coordinator::Journal& journal);
  void end_transaction(std::int64_t producer_id, TxnResult result, coordinator::Journal& journal) override;

  // For coordinator::Operation::write().
  EncodedRecord encode(const OffsetRecord& record) const;
  EncodedRecord encode(const GroupRecordOf& record) const;
  EncodedRecord encode(const consumer::Record& record) const;
  EncodedRecord encode(const share::Record& record) const;
  EncodedRecord encode(const streams::Record& record) const;
  EncodedRecord encode(const StoreRecord& record) const;
  template <class Record>
  static std::string_view key_of(const Record& record) {
    return record.group;
  }
  static std::string_view key_of(const StoreRecord& record);
  // Offset commits are written in version 4. After this call with a level below 4.1-IV0 they are written in version 3,
  // as Kafka 4.0 writes them. The broker never calls it, because version 3 has no topic id.
  void set_metadata_version(std::int16_t metadata_version);
  // See OffsetStore::assume_topic_ids().
  void assume_topic_ids(const std::map<std::string, Uuid>& ids) { offsets_.assume_topic_ids(ids); }

  // Fails with Errc::corrupt or Errc::unsupported if the record cannot be decoded; the replay can continue.
  Result<void> replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) override;
  // Call this after the last record. Groups whose records have no time of their last change of state get `now`.
  void finish_replay(TimestampMs now);
  // For a cluster, where a Kafka broker may take over at any moment. Call it after finish_replay(). It forgets what was
  // replayed of the preserved() groups, except their offsets, so that no timer or request changes them.
  void set_aside_unserved_groups();
  const UnservedGroups& set_aside() const { return set_aside_; }

  // Classic groups. These return null for an unknown id.
  Group* find(const std::string& id);
  const Group* find(const std::string& id) const;
  std::map<std::string, Group>& groups() { return groups_; }
  const std::map<std::string, Group>& groups() const { return groups_; }
  // Returns the classic groups whose creation was undone, so that their waiting members can get a response.
  std::vector<Group> take_undone_groups() { return std::exchange(undone_groups_, {}); }

  consumer::GroupTable& consumer_groups() { return consumer_groups_; }
  const consumer::GroupTable& consumer_groups() const { return consumer_groups_; }
  share::GroupTable& share_groups() { return share_groups_; }
  const share::GroupTable& share_groups() const { return share_groups_; }
  streams::GroupTable& streams_groups() { return streams_groups_; }
  const streams::GroupTable& streams_groups() const { return streams_groups_; }
  // Calls `visit(GroupType, const auto& table)` for these three tables.
  template <class Visit>
  void for_each_table(Visit visit) const {
    visit(GroupType::consumer, consumer_groups_);
    visit(GroupType::share, share_groups_);
    visit(GroupType::streams, streams_groups_);
  }

  const OffsetStore& offsets() const { return offsets_; }
  const PreservedGroups& preserved() const { return preserved_; }

  // Takes back one change of a group: a classic group as it was before (null if there was none), or a record.
  using Inverse = std::variant<std::shared_ptr<Group>, consumer::Record, share::Record, streams::Record>;
  // The changes that CommittedGroup hides. All other methods include the writes that the high watermark has not passed.
  const coordinator::UncommittedChanges<Inverse>& hidden_changes() const;
  // For a cluster, where a failover can take such writes back. A single node shows them at once.
  void hide_uncommitted_changes() { hides_uncommitted_ = true; }

  // These five are for groups of any type.
  std::optional<GroupType> type_of(const std::string& id) const;
  bool has_group(const std::string& id) const { return type_of(id).has_value(); }
  bool has_members(const std::string& id) const;
  std::size_t group_count() const;
  // The records that delete a group but not its offsets, in an order that Kafka can replay. Empty for an unknown id.
  std::vector<StoreRecord> tombstones_of(const std::string& id) const;
  // The partitions for which the group has a committed or a pending offset.
  std::set<TopicPartition> partitions_with_offsets(const std::string& id) const;

 private:
  Result<void> decode_and_apply(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal);
  template <class Table, class Record>
  void apply_to_table(Table& table, const Record& record, coordinator::Journal& journal);
  void forget_superseded_records(const std::string& id, coordinator::Journal& journal);
  void add_classic_group(Group group, coordinator::Journal& journal);
  void remove_classic_group(const std::string& id, coordinator::Journal& journal);

  std::map<std::string, Group> groups_;
  consumer::GroupTable consumer_groups_;
  share::GroupTable share_groups_;
  streams::GroupTable streams_groups_;
  // By group id, the missing tombstones of a group that a classic one has replaced. Earlier releases of Cordwood wrote
  // none when they let a classic group take over a streams group. They follow the classic group's own tombstone, or
  // else compaction would bring the old group back. Kafka could not replay them any earlier.
  std::map<std::string, std::vector<StoreRecord>> superseded_;
  OffsetStore offsets_;
  PreservedGroups preserved_;
  UnservedGroups set_aside_;
  coordinator::UncommittedChanges<Inverse> uncommitted_;
  bool hides_uncommitted_ = false;
  std::vector<Group> undone_groups_;
  std::int16_t offset_value_version_ = 4;
};

}  // namespace cordwood::broker::groups
