// Handles a run of pipelined Produce requests for one partition as one request with several batches.
//
// Such requests differ only in their correlation ids and their batches. Merged, they share the decoding, the lookups
// and the objects of one request, which cost more than appending a small batch does. Each batch is still validated and
// answered on its own. Why, and which requests qualify: docs/decisions/0011-gathered-appends.md
#pragma once

#include <memory>

#include "broker/exchange.h"
#include "broker/handlers/scratch.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

// Call this after lay_out_produce(), before the handler first returns. For each request that can be merged into this
// one, it adds an entry, a partition of the request and of the response, and a correlation id to `scratch`.
// Returns the frame that holds their batches, or null if nothing was merged.
std::unique_ptr<protocol::Frame> merge_following_produces(Exchange& exchange, ProduceScratch& scratch);

// Sends one response for each partition of `scratch.response`, which is unspecified afterwards.
void respond_to_merged_produces(Exchange& exchange, ProduceScratch& scratch);

}  // namespace cordwood::broker
