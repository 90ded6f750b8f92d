// The rules of OffsetCommit. These functions change no state.
#pragma once

#include <cstdint>
#include <vector>

#include "base/types.h"
#include "broker/groups/record_codec.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "protocol/messages/offset_commit.h"

namespace cordwood::broker::groups {

class GroupStore;

struct CommitDecision {
  protocol::OffsetCommitResponse response;
  std::vector<GroupRecord> records;  // one for each partition that has no error in the response
};

// Checks the partitions of a request. An invalid partition gets its own error and does not hold back the others.
// This does not look at the group, so it runs before the shard's lock is taken.
CommitDecision decide_committed_partitions(const protocol::OffsetCommitRequest& request, std::int16_t version,
                                           const metadata::Image& image, std::int32_t max_metadata_bytes,
                                           TimestampMs now);

// Returns NONE if the sender may commit for the group.
protocol::ErrorCode check_committer(const GroupStore& store, const protocol::OffsetCommitRequest& request,
                                    std::int16_t version);

void fail_all_partitions(protocol::OffsetCommitResponse& response, protocol::ErrorCode error);
// Sets `error` for the partitions that have none yet.
void fail_accepted_partitions(protocol::OffsetCommitResponse& response, protocol::ErrorCode error);

}  // namespace cordwood::broker::groups
