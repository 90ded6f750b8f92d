// The records of consumer groups in __consumer_offsets, and their encoding. Format:
// docs/contributing/formats/consumer_offsets.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/groups/consumer/member.h"
#include "broker/groups/consumer_group_records.h"

namespace cordwood::broker::groups::consumer {

using GroupEpoch = ConsumerGroupMetadataValue;
using AssignmentEpoch = ConsumerGroupTargetAssignmentMetadataValue;
// The topics that a regular expression matched, sorted and unique. `version` is the last offset of the metadata log
// that was taken into account.
using RegexResolution = ConsumerGroupRegularExpressionValue;

// Each change sets one key of a group. An absent value is a tombstone.
struct GroupEpochChange {
  std::optional<GroupEpoch> value;
};
// Kafka 4.0 stored the subscribed topics instead of their hash. The record is only ever deleted, so its value is
// unused.
struct LegacyTopicsChange {
  bool has_value = false;
};
struct AssignmentEpochChange {
  std::optional<AssignmentEpoch> value;
};
struct SubscriptionChange {
  std::string member_id;
  std::optional<Subscription> value;
};
struct TargetChange {
  std::string member_id;
  std::optional<Assignment> value;
};
struct CurrentChange {
  std::string member_id;
  std::optional<CurrentAssignment> value;
};
struct RegexChange {
  std::string regex;
  std::optional<RegexResolution> value;
};
using Change = std::variant<GroupEpochChange, LegacyTopicsChange, AssignmentEpochChange, SubscriptionChange,
                            TargetChange, CurrentChange, RegexChange>;
using Changes = std::vector<Change>;

struct Record {
  std::string group;
  Change change;

  bool is_tombstone() const;
};

// Whether a key that starts with `type` belongs to a consumer group.
bool is_consumer_key_type(std::int16_t type);

ByteVector encode_key(const Record& record);
std::optional<ByteVector> encode_value(const Record& record);  // absent for a tombstone

// Fails with Errc::corrupt if the key or the value is malformed, and with Errc::unsupported for an unknown key type or
// value version.
Result<Record> decode_record(BytesView key, std::optional<BytesView> value);

// Sorts the names and removes duplicates.
void normalize(std::vector<std::string>& names);

}  // namespace cordwood::broker::groups::consumer
