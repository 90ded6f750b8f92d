// The records of __share_group_state. File format: docs/contributing/formats/share_group_state.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/result.h"
#include "broker/share_state/partition_state.h"

namespace cordwood::broker::share_state {

// Replaces the state of a share partition. Its batches are canonical (batches.h).
struct Snapshot {
  std::int32_t snapshot_epoch = 0;
  PartitionState state;
  TimestampMs created_at{0};
  TimestampMs written_at{0};  // differs from `created_at` in a copy that was written only to let the log be pruned
  bool operator==(const Snapshot&) const = default;
};

// Changes the state of a share partition. Its batches are canonical. The state epoch is not stored, and decodes as 0.
struct Update {
  std::int32_t snapshot_epoch = 0;
  PartitionState change;
  bool operator==(const Update&) const = default;
};

struct Tombstone {
  bool operator==(const Tombstone&) const = default;
};

using Change = std::variant<Snapshot, Update, Tombstone>;

struct Record {
  std::string name;  // key.to_string()
  Key key;
  Change change;
  bool operator==(const Record&) const = default;
};

struct EncodedRecord {
  ByteVector key;
  std::optional<ByteVector> value;
};

EncodedRecord encode_record(const Record& record);
// Fails with Errc::unsupported for an unknown type or version, and with Errc::corrupt for truncated bytes.
Result<Record> decode_record(BytesView key, std::optional<BytesView> value);

}  // namespace cordwood::broker::share_state
