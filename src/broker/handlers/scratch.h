// broker/handlers/scratch.h — what the busiest handlers keep from one request to the next: decoded messages and answers,
// for the capacity of their vectors.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "broker/groups/streams/topology/internal_topic_creator.h"
#include "broker/handlers/produce_turn.h"
#include "broker/handlers/request_worker.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/produce.h"
#include "record/validation.h"

namespace cordwood {
class MemoryBudget;
}

namespace cordwood::broker {

class FetchMemory;
class RejectedBatches;

struct ProduceScratch {
  struct Entry {
    std::uint32_t topic = 0;      // index into request.topic_data
    std::uint32_t partition = 0;  // index into its partition_data
    std::uint32_t response_topic = 0;      // index into response.responses
    std::uint32_t response_partition = 0;  // index into its partition_responses
  };
  // A request that was merged into this one (produce_merge.h).
  struct Merged {
    std::int32_t correlation_id = 0;
    std::uint32_t response_partition = 0;  // the entry of the response that has its result, except for the offset
    TimestampMs max_timestamp;
  };
  protocol::ProduceRequest request;
  protocol::ProduceResponse response;
  std::vector<Entry> entries;
  std::vector<Merged> merged;
  FollowingBatches merged_batches;  // in the same order
  record::ValidationRules rules;
};

// Returns a scratch to the spares of the thread that releases it.
struct KeepProduceScratch {
  void operator()(ProduceScratch* scratch) const;
};
using ProduceScratchLease = std::unique_ptr<ProduceScratch, KeepProduceScratch>;
// The scratch is as an earlier request of this thread left it, or new.
ProduceScratchLease take_produce_scratch();

// The same for a Fetch request.
struct KeepFetchRequest {
  void operator()(protocol::FetchRequest* request) const;
};
using FetchRequestLease = std::unique_ptr<protocol::FetchRequest, KeepFetchRequest>;
FetchRequestLease take_fetch_request();

struct HandlerScratch {
  HandlerScratch(IoPool& io_pool, const MemoryBudget& memory);
  ~HandlerScratch();

  ProduceTurns produce_turns;
  std::unique_ptr<RejectedBatches> rejected_batches;
  std::unique_ptr<FetchMemory> fetch_memory;
  // The limits on entries, text and responses are divided by this (request_limits.h).
  const std::int64_t limit_divisor;
  groups::streams::InternalTopicCreator streams_topic_creator;
  RequestWorker worker;
  ByteCount max_whole_batch;  // on an event loop; set at the start
  std::atomic<std::int64_t> next_rejection_warning_ns = INT64_MIN;  // on the monotonic clock
};

}  // namespace cordwood::broker
