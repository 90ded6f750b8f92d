// The state of the share partitions in one partition of __share_group_state.
//
// It needs no broker: a tool may pass the store and each record of a log to coordinator::replay_record().
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/coordinator/state_machine.h"
#include "broker/share_state/records.h"

namespace cordwood::broker::share_state {

struct StoredPartition {
  Key key;
  Snapshot current;  // the last snapshot, with the later updates applied
  // Requests with a lower leader epoch are fenced. Unlike the epoch in `current`, it outlives a new initialization.
  std::int32_t max_leader_epoch = -1;
  std::int32_t update_count = 0;  // decides when the next snapshot is due
  bool operator==(const StoredPartition&) const = default;
};

// Returns `state` with an update applied. The batches of both must be canonical (batches.h).
PartitionState updated_state(const PartitionState& state, const PartitionState& change);

class StateStore final : public coordinator::Replayable {
 public:
  using Partitions = std::map<std::string, StoredPartition, std::less<>>;  // by Key::to_string()

  // Only StoredPartition::update_count depends on `updates_per_snapshot`.
  explicit StateStore(std::int32_t updates_per_snapshot = 0) : updates_per_snapshot_(updates_per_snapshot) {}

  const StoredPartition* find(std::string_view name) const;  // null if the share partition is not initialized
  const Partitions& all() const { return partitions_; }

  static EncodedRecord encode(const Record& record) { return encode_record(record); }
  static std::string_view key_of(const Record& record) { return record.name; }
  void apply(const Record& record, coordinator::Journal& journal);
  Result<void> replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) override;

 private:
  std::optional<StoredPartition> changed(const StoredPartition* before, const Record& record) const;
  // Returns the previous value.
  std::optional<StoredPartition> replace(const std::string& name, std::optional<StoredPartition> value);

  const std::int32_t updates_per_snapshot_;
  Partitions partitions_;
};

}  // namespace cordwood::broker::share_state
