// broker/handlers/scratch.h — what the Produce handler keeps from one request to the next: decoded messages and answers,
// for the capacity of their vectors.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "broker/handlers/produce_turn.h"
#include "protocol/messages/produce.h"
#include "record/validation.h"

namespace cordwood::broker {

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

struct HandlerScratch {
  explicit HandlerScratch(IoPool& io_pool);
  ~HandlerScratch();

  ProduceTurns produce_turns;
  std::unique_ptr<RejectedBatches> rejected_batches;
  ByteCount max_whole_batch;  // on an event loop; set at the start
};

}  // namespace cordwood::broker
