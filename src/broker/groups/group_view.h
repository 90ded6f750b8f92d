// Copies of a group's state, for the inspector and the metrics.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "broker/groups/group_type.h"

namespace cordwood::broker {

namespace groups::consumer {
class Group;
}
namespace groups::share {
class Group;
}
namespace groups::streams {
class Group;
}

struct MemberView {
  std::string id;
  std::optional<std::string> instance_id;
  std::string client_id;
  std::string client_host;  // "/127.0.0.1"
  ByteVector assignment;    // in the form of its protocol
};

struct OffsetView {
  TopicPartition partition;
  Offset committed;
  std::string metadata;
  TimestampMs committed_at;
};

// An offset that a transaction has committed. It takes effect when the transaction commits.
struct PendingOffsetView {
  TopicPartition partition;
  Offset offset;
  ProducerId producer_id;
};

struct GroupView {
  std::string id;
  std::string state;  // "Stable"
  std::string protocol_type;
  std::optional<std::string> protocol;
  std::int32_t generation = 0;
  std::optional<std::string> leader;
  std::size_t member_count = 0;
  std::vector<MemberView> members;  // left out of a list of all
  std::vector<OffsetView> offsets;  // by topic and partition
  GroupType type = GroupType::classic;
  std::vector<PendingOffsetView> pending_offsets;  // by topic and partition
  // A copy of a group of type `consumer`, with its assignments. Null in a list of all groups.
  std::shared_ptr<const groups::consumer::Group> consumer_group;
  // The same for the types `share` and `streams`.
  std::shared_ptr<const groups::share::Group> share_group;
  std::shared_ptr<const groups::streams::Group> streams_group;
};

// Where a group stands in one partition.
struct CommittedView {
  std::string group;
  Offset committed;
  TimestampMs committed_at;
};

// Where a group stands in the partitions of one topic. It is valid only during the call that receives it.
struct GroupPositions {
  const std::string& group;
  const std::string& topic;
  bool has_members = false;
  std::span<const std::pair<PartitionId, Offset>> offsets;  // committed, and never negative
};

}  // namespace cordwood::broker
