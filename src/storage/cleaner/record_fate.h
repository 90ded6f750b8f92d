// The rule by which compaction keeps or removes one data record (docs/contributing/formats/cleaner.md, "what
// survives").
//
// The cleaner applies it in BatchFilter, and the inspector uses it to preview a compaction. Each gathers the facts in
// its own way. The batches of aborted transactions are removed whole, before this rule is applied.
#pragma once

#include <optional>

#include "base/types.h"
#include "record/batch.h"

namespace cordwood::storage {

enum class RecordFate { kept, removed_without_key, superseded, expired_tombstone };

struct RecordFacts {
  bool has_key = true;
  bool is_superseded = false;       // a later record has the same key
  bool is_tombstone = false;        // the value is null
  bool tombstones_expired = false;  // the time for the tombstones of its batch has run out
};

constexpr RecordFate fate_of(const RecordFacts& record) {
  if (!record.has_key) return RecordFate::removed_without_key;
  if (record.is_superseded) return RecordFate::superseded;
  if (record.is_tombstone && record.tombstones_expired) return RecordFate::expired_tombstone;
  return RecordFate::kept;
}

// The time from which the tombstones or the marker in this batch may be removed (KIP-534). A batch has none until the
// cleaner has seen them once.
inline std::optional<TimestampMs> delete_horizon_of(const record::BatchHeader& header) {
  return header.has_delete_horizon() ? std::optional(header.base_timestamp) : std::nullopt;
}

constexpr bool horizon_has_passed(std::optional<TimestampMs> delete_horizon, TimestampMs now) {
  return delete_horizon && *delete_horizon <= now;
}

}  // namespace cordwood::storage
