// Who may commit and fetch the offsets of a consumer or streams group. Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/uuid.h"
#include "broker/groups/consumer/group.h"
#include "broker/groups/streams/group.h"
#include "protocol/error_code.h"

namespace cordwood::broker::groups::consumer {

// The sender of an OffsetCommit or TxnOffsetCommit request.
struct Committer {
  std::string_view member_id;
  std::int32_t member_epoch = -1;
  bool has_instance_id = false;
  bool is_transactional = false;
  std::int16_t version = 0;  // of the request
};

// Returns NONE, UNKNOWN_MEMBER_ID, UNSUPPORTED_VERSION, STALE_MEMBER_EPOCH or ILLEGAL_GENERATION.
protocol::ErrorCode check_offset_commit(const Group& group, const Committer& committer);

// A member with an older epoch may commit the partitions that it has held since that epoch (KIP-1251). Call this after
// check_offset_commit() for each partition that would be written. As in Kafka, one error rejects all of them.
protocol::ErrorCode check_committed_partition(const Group& group, const Committer& committer, Uuid topic_id,
                                              std::int32_t partition);

// An OffsetFetch without a member id and epoch comes from an administrator, and is always allowed.
protocol::ErrorCode check_offset_fetch(const Group& group, const std::optional<std::string>& member_id,
                                       std::int32_t member_epoch);

}  // namespace cordwood::broker::groups::consumer

// The same rules for a streams group. It has no classic members, and a member holds the partitions of its active tasks.
namespace cordwood::broker::groups::streams {

using consumer::Committer;

protocol::ErrorCode check_offset_commit(const Group& group, const Committer& committer);
protocol::ErrorCode check_committed_partition(const Group& group, const Committer& committer, std::string_view topic,
                                              std::int32_t partition);
protocol::ErrorCode check_offset_fetch(const Group& group, const std::optional<std::string>& member_id,
                                       std::int32_t member_epoch);

}  // namespace cordwood::broker::groups::streams
