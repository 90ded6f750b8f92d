// The records of share groups in __consumer_offsets, and their encoding. Format:
// docs/contributing/formats/consumer_offsets.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/groups/assignors/assignment.h"
#include "broker/groups/share/state_partitions.h"
#include "broker/groups/share_group_records.h"

namespace cordwood::broker::groups::share {

// As in Kafka, and unlike in a consumer group, a topic may have no partitions.
using assignors::Assignment;
using GroupEpoch = ShareGroupMetadataValue;
using AssignmentEpoch = ShareGroupTargetAssignmentMetadataValue;
// Everything that a member has told the coordinator about itself. The topic names are sorted and unique.
using Subscription = ShareGroupMemberMetadataValue;

// What a member has been told to fetch from.
struct CurrentAssignment {
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = -1;  // still accepted from a member that missed a response
  Assignment assigned;
  bool operator==(const CurrentAssignment&) const = default;
};

// Each change sets one key of a group. An absent value is a tombstone.
struct GroupEpochChange {
  std::optional<GroupEpoch> value;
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
struct StatePartitionsChange {
  std::optional<StatePartitions> value;
};
using Change = std::variant<GroupEpochChange, AssignmentEpochChange, SubscriptionChange, TargetChange, CurrentChange,
                            StatePartitionsChange>;
using Changes = std::vector<Change>;

struct Record {
  std::string group;
  Change change;

  bool is_tombstone() const;
};

// Whether a key that starts with `type` belongs to a share group.
bool is_share_key_type(std::int16_t type);

ByteVector encode_key(const Record& record);
std::optional<ByteVector> encode_value(const Record& record);  // absent for a tombstone

// Fails with Errc::corrupt if the key or the value is malformed, and with Errc::unsupported for an unknown key type or
// value version.
Result<Record> decode_record(BytesView key, std::optional<BytesView> value);

}  // namespace cordwood::broker::groups::share
