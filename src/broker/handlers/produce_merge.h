// Handles a run of pipelined Produce requests for one partition as one request with several batches.
//
// Such requests differ only in their correlation ids and their batches. Merged, they share the decoding, the lookups
// and the objects of one request, which cost more than appending a small batch does. Each batch is still validated on
// its own, and each request gets its own response. A request with an invalid batch is not merged.
// The authorizer is asked only about the first request. Why: docs/contributing/decisions/0011-gathered-appends.md
//
// These requests are not merged:
//   - Requests for several or different partitions: a slow disk under one would delay the response for another.
//   - Idempotent and transactional batches, which are acknowledged one by one.
//   - Compressed batches: each request has its own limit on decompression.
//   - Invalid batches and batches that the topic recompresses, which need the full validation.
//   - acks=0: a failure must stop the requests after it.
//   - Any request while a quota exists: each is measured, and may pause the connection.
//   - Any request on a cluster member: each response leaves as soon as its own batch is replicated.
#pragma once

#include <memory>

#include "broker/exchange.h"
#include "broker/handlers/scratch.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

// Call this once the request's own batch has satisfied `scratch.rules`, before the handler first returns. It fills
// `scratch.merged` and `scratch.merged_batches`. Returns the frame that holds those batches, or null if there are none.
std::unique_ptr<protocol::Frame> merge_following_produces(Exchange& exchange, ProduceScratch& scratch);

// Whether the responses for two merged batches differ only in their offsets, and can be sent at the same time.
bool can_share_response(const Partition::Appended& earlier, const Partition::Appended& later);

// Sends the first partition of `scratch.response` to this request, and a response to each of `scratch.merged`.
// `scratch.response` is unspecified afterwards.
void respond_to_merged_produces(Exchange& exchange, ProduceScratch& scratch);

}  // namespace cordwood::broker
