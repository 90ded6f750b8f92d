// The rules of OffsetCommit and TxnOffsetCommit. These functions change no state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/groups/caller.h"
#include "broker/groups/record_codec.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/txn_offset_commit.h"

namespace cordwood::broker::groups {

class GroupStore;

// The part of a request that the group has to accept.
struct OffsetCommit {
  std::string group_id;
  std::string member_id;
  std::optional<std::string> instance_id;
  std::int32_t generation = -1;  // or member epoch
  std::int16_t version = 0;      // of the request
  bool is_transactional = false;
  std::int16_t metadata_version = 0;
  std::vector<OffsetRecord> records;  // one for each partition that has no error in the response
};

template <class Response>
struct CommitDecision {
  Response response;
  // Absent if the request names no partition that exists and is authorized. The response is final then.
  std::optional<OffsetCommit> commit;
};

// Checks the partitions of a request. An invalid partition gets its own error and does not hold back the others.
// This does not look at the group, so it runs before the shard's lock is taken.
CommitDecision<protocol::OffsetCommitResponse> decide_committed_partitions(const protocol::OffsetCommitRequest& request,
                                                                           const Caller& caller,
                                                                           const metadata::Image& image,
                                                                           std::int32_t max_metadata_size,
                                                                           TimestampMs now);
CommitDecision<protocol::TxnOffsetCommitResponse> decide_committed_partitions(
    const protocol::TxnOffsetCommitRequest& request, const Caller& caller, const metadata::Image& image,
    std::int32_t max_metadata_size, TimestampMs now);

// Returns NONE if the sender may commit these offsets for the group.
protocol::ErrorCode check_committer(const GroupStore& store, const OffsetCommit& commit);

// Gives `error`, unless it is NONE, to the partitions that exist and are authorized.
template <class Response>
void fail_valid_partitions(Response& response, protocol::ErrorCode error) {
  using protocol::ErrorCode;
  if (error == ErrorCode::NONE) return;
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      ErrorCode& code = partition.error_code;
      if (code == ErrorCode::NONE || code == ErrorCode::OFFSET_METADATA_TOO_LARGE) code = error;
    }
  }
}

// Returns a response that has `error` for every partition of `request`.
template <class Response, class Request>
Response reject_commit(const Request& request, protocol::ErrorCode error) {
  Response response;
  for (const auto& topic : request.topics) {
    auto& result = response.topics.emplace_back();
    result.name = topic.name;
    result.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) result.partitions.push_back({partition.partition_index, error});
  }
  return response;
}

}  // namespace cordwood::broker::groups
