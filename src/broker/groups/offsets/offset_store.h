// The offsets of the groups in one __consumer_offsets partition, whatever the type of the group.
//
// The rules are those of Kafka's OffsetMetadataManager:
//  - An offset committed in a transaction is pending until its producer's marker.
//  - COMMIT applies it, unless a later record has set the same key. Compaction keeps the same record.
//  - ABORT drops it, and so does a tombstone for its key.
// Thread safety: none. The store must outlive the journals that it is given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/types.h"
#include "broker/coordinator/journal.h"
#include "broker/groups/common/detail/topic_index.h"
#include "broker/groups/offsets/committed_offset.h"
#include "broker/replication/marker_channel.h"

namespace cordwood::broker::groups {

struct StoredOffset : CommittedOffset {
  std::uint64_t sequence = 0;  // orders the records of this store as their log offsets do
};

class OffsetStore {
 public:
  using GroupOffsets = std::map<TopicPartition, StoredOffset>;
  struct PendingOffset {
    StoredOffset offset;
    std::int16_t producer_epoch = -1;
  };
  using PendingOffsets =
      std::map<std::pair<TopicPartition, std::int64_t>, PendingOffset>;  // the key has the producer id
  template <class Value>
  using ByGroup = std::map<std::string, Value, std::less<>>;  // holds no empty values

  // The offset is pending if the journal's batch is transactional.
  void put(const std::string& group, const TopicPartition& partition, CommittedOffset offset,
           coordinator::Journal& journal);
  // Deletes the committed offset and all pending ones.
  void erase(const std::string& group, const TopicPartition& partition, coordinator::Journal& journal);
  void end_transaction(std::int64_t producer_id, TxnResult result, coordinator::Journal& journal);
  // Gives the offsets that were stored without a topic id the id that `ids` has for their topic. Only memory changes.
  void assume_topic_ids(const std::map<std::string, Uuid>& ids);

  // These include the writes that the high watermark has not passed. The results are valid until the store changes.
  const ByGroup<GroupOffsets>& all() const { return by_group_; }
  const GroupOffsets& of_group(std::string_view group) const;
  const CommittedOffset* find(std::string_view group, const TopicPartition& partition) const;  // or null
  const ByGroup<PendingOffsets>& all_pending() const { return pending_; }
  const PendingOffsets& pending_of_group(std::string_view group) const;
  bool is_pending(std::string_view group, const TopicPartition& partition) const;
  // The groups that have a committed or a pending offset in each topic.
  const common::TopicIndex<std::string>& groups_by_topic() const { return by_topic_; }
  // Calls `visit(group, partition, offset)` for the committed and the pending offsets of one topic.
  using Visitor = std::function<void(const std::string& group, const TopicPartition&, const CommittedOffset&)>;
  void visit_topic(const std::string& topic, const Visitor& visit) const;

  // A group's offsets without the writes that the high watermark has not passed, which a failover could take back.
  // It is valid until the store changes.
  class DurableView {
   public:
    DurableView(const OffsetStore& store, std::string_view group);
    const GroupOffsets& offsets() const { return rewound_ ? *rewound_ : latest_; }
    // Whether a transaction that has no committed marker yet holds an offset for the partition.
    bool is_unstable(const TopicPartition& partition) const;

   private:
    const GroupOffsets& latest_;
    const PendingOffsets& pending_;
    std::optional<GroupOffsets> rewound_;
    std::set<TopicPartition> being_decided_;
  };

 private:
  // A change of a committed offset whose write has neither committed nor been undone.
  struct UncommittedChange {
    std::string group;
    TopicPartition partition;
    std::optional<StoredOffset> previous;
    bool was_pending = false;
  };
  using OffsetKey = std::pair<std::string, TopicPartition>;
  enum class WasPending { no, yes };

  void set_committed(const std::string& group, const TopicPartition& partition, std::optional<StoredOffset> offset,
                     WasPending was_pending, coordinator::Journal& journal);
  void set_pending(std::int64_t producer_id, const OffsetKey& key, std::optional<PendingOffset> offset,
                   coordinator::Journal& journal);
  const PendingOffset& pending_at(std::int64_t producer_id, const OffsetKey& key) const;
  // These set or delete one entry, and return the previous one.
  std::optional<StoredOffset> exchange_committed(const std::string& group, const TopicPartition& partition,
                                                 std::optional<StoredOffset> offset);
  std::optional<PendingOffset> exchange_pending(std::int64_t producer_id, const OffsetKey& key,
                                                std::optional<PendingOffset> offset);
  // Call it after an offset of the group in this topic was added or deleted.
  void update_index(const std::string& group, const std::string& topic);

  ByGroup<GroupOffsets> by_group_;
  ByGroup<PendingOffsets> pending_;
  common::TopicIndex<std::string> by_topic_;
  std::map<std::int64_t, std::set<OffsetKey>> pending_keys_;  // by producer id; holds no empty sets
  std::list<UncommittedChange> uncommitted_;                  // oldest first
  std::uint64_t last_sequence_ = 0;
  const GroupOffsets no_offsets_{};
  const PendingOffsets no_pending_offsets_{};
};

}  // namespace cordwood::broker::groups
