// Turns the outcome of an append into the result for its partition, and decides what the response must wait for.
#pragma once

#include <optional>

#include "base/types.h"
#include "broker/produce/produce_call.h"
#include "broker/produce/valid_batch.h"
#include "record/batch.h"

namespace cordwood::broker {

// What a partition's result waits for.
struct ProduceWait {
  const ProduceEntry* entry = nullptr;
  record::BatchHeader batch;  // a copy, because the request's frame is released during the wait
  LeaderEpoch appended_in;
  // flush.messages has made a flush due. This has no deadline, because in Kafka it is part of the append.
  bool needs_flush = false;
  // With acks=all, the high watermark has yet to reach this. The records stay in the log if it never does.
  std::optional<Offset> replicate_to = std::nullopt;
  // The batch was rejected, but may be the retry of a forgotten one (replication/leader/forgotten_batches.h).
  bool needs_search = false;
};

// Sets the result of the batch's entry from `batch.appended`. Returns nullopt if that result is final.
std::optional<ProduceWait> take_append_result(ProduceCall& call, const ValidBatch& batch);

}  // namespace cordwood::broker
