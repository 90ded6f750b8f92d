// The records of streams groups in __consumer_offsets, and their encoding. Format:
// docs/contributing/formats/consumer_offsets.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/groups/streams/member.h"
#include "broker/groups/streams/topology/topology.h"
#include "broker/groups/streams_group_records.h"

namespace cordwood::broker::groups::streams {

// The group epoch, and the inputs of the assignment as of that epoch.
using GroupEpoch = StreamsGroupMetadataValue;
using AssignmentEpoch = StreamsGroupTargetAssignmentMetadataValue;

// Each change sets one key of a group. An absent value is a tombstone.
struct GroupEpochChange {
  std::optional<GroupEpoch> value;
};
struct TopologyChange {
  std::optional<Topology> value;
};
struct AssignmentEpochChange {
  std::optional<AssignmentEpoch> value;
};
struct MetadataChange {
  std::string member_id;
  std::optional<MemberMetadata> value;
};
struct TargetChange {
  std::string member_id;
  std::optional<Tasks> value;
};
struct CurrentChange {
  std::string member_id;
  std::optional<CurrentAssignment> value;
};
using Change =
    std::variant<GroupEpochChange, TopologyChange, AssignmentEpochChange, MetadataChange, TargetChange, CurrentChange>;
using Changes = std::vector<Change>;

struct Record {
  std::string group;
  Change change;

  bool is_tombstone() const;
};

// Whether a key that starts with `type` belongs to a streams group.
bool is_streams_key_type(std::int16_t type);

ByteVector encode_key(const Record& record);
std::optional<ByteVector> encode_value(const Record& record);  // absent for a tombstone

// Fails with Errc::corrupt if the key or the value is malformed, and with Errc::unsupported for an unknown key type or
// value version.
Result<Record> decode_record(BytesView key, std::optional<BytesView> value);

}  // namespace cordwood::broker::groups::streams
