// Rebuilds the state of groups from the records of one __consumer_offsets partition.
//
// The coordinator replays a partition when it loads it, and the inspector does so for a data directory. The rules are
// those of Kafka's OffsetMetadataManager:
//  - The last record of a key counts, and a null value deletes the key.
//  - An offset committed in a transaction is held back until its producer's marker. COMMIT applies it, unless a record
//    at a higher log offset has set the same key. ABORT drops it, and so does a tombstone for its key.
//
// Thread safety: none. Record formats: docs/formats/consumer_offsets.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/types.h"
#include "broker/groups/offsets/committed_offset.h"
#include "broker/groups/record_codec.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::groups {

// The kinds of group whose records Cordwood preserves but does not act on. `unknown` stands for a record type or a
// value version that Kafka 4.4.0 does not have.
enum class UnservedType : std::uint8_t { consumer, share, streams, unknown };
const char* to_string(UnservedType type);  // "consumer", "share", "streams" or "unknown"

struct ReplayedGroup {
  std::optional<GroupMetadataValue> metadata;  // absent if the group only commits offsets
  std::map<TopicPartition, CommittedOffset> offsets;
};

// The result of a replay. All maps are keyed by group id.
struct ReplayedGroups {
  // Includes groups whose offsets were all deleted or aborted. Kafka lists those until its next expiry check.
  std::map<std::string, ReplayedGroup> groups;
  // The partitions for which a transaction without a marker holds an offset.
  std::map<std::string, std::set<TopicPartition>> undecided;
  // Groups with records that Cordwood does not serve. They also appear in `groups` if they have committed offsets.
  std::map<std::string, UnservedType> unserved;
};

CommittedOffset to_committed_offset(const OffsetCommitValue& value);

class GroupReplay {
 public:
  // Call this for every record in log order, including control records. `batch` is null for message formats 0 and 1.
  // Fails with Errc::corrupt or Errc::unsupported if the record cannot be decoded; the replay can continue.
  Result<void> add(const record::BatchHeader* batch, const record::RecordView& record);

  ReplayedGroups finish() &&;

 private:
  struct Commit {
    Offset record_offset;  // in __consumer_offsets
    CommittedOffset value;
  };
  struct StoredGroup {
    std::optional<GroupMetadataValue> metadata;
    std::map<TopicPartition, Commit> offsets;
  };
  struct Transaction {
    std::int16_t producer_epoch = -1;
    std::map<std::pair<std::string, TopicPartition>, Commit> offsets;
  };

  void add_offset(const record::BatchHeader* batch, Offset record_offset, const OffsetRecord& offset);
  void add_metadata(GroupRecordOf group);
  Result<void> add_marker(std::int64_t producer_id, BytesView key);
  void add_foreign(std::int16_t type, const record::RecordView& record, BytesView key);
  void forget_unserved_key(const std::string& group, BytesView key);

  std::map<std::string, StoredGroup> groups_;
  std::map<std::int64_t, Transaction> transactions_;  // by producer id
  // By group id, then by record key: the unserved records that no tombstone has deleted.
  std::map<std::string, std::map<std::string, UnservedType>> unserved_keys_;
};

}  // namespace cordwood::broker::groups
