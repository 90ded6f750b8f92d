// broker/groups/record_codec.h — the records of __consumer_offsets that the classic protocol writes and reads.
//
// Key: i16 type, then fields; value: i16 version, then fields; a null value deletes. All other types are a ForeignRecord
// here; consumer/records.h decodes those of consumer groups. Format: docs/contributing/formats/consumer_offsets.md
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "broker/groups/group_records.h"

namespace cordwood::broker::groups {

struct OffsetRecord {
  std::string group;
  TopicPartition partition;
  std::optional<OffsetCommitValue> value;  // absent: tombstone
  bool operator==(const OffsetRecord&) const = default;
};
struct GroupRecordOf {
  std::string group;
  std::optional<GroupMetadataValue> value;  // absent: tombstone
  bool operator==(const GroupRecordOf&) const = default;
};
struct ForeignRecord {
  std::int16_t type = 0;
  bool operator==(const ForeignRecord&) const = default;
};
using GroupRecord = std::variant<OffsetRecord, GroupRecordOf, ForeignRecord>;

// `offset_value_version` is 4, or 3 to leave out the topic id. A value with an expire timestamp gets version 1.
struct EncodedRecord {
  ByteVector key;
  std::optional<ByteVector> value;
};
EncodedRecord encode(const GroupRecord& record, std::int16_t offset_value_version);
EncodedRecord encode_offset(const OffsetRecord& record, std::int16_t offset_value_version);
EncodedRecord encode_group(const GroupRecordOf& record);

// Errors: corrupt (key or value too short), unsupported (value version).
Result<GroupRecord> decode(BytesView key, std::optional<BytesView> value);

}  // namespace cordwood::broker::groups
