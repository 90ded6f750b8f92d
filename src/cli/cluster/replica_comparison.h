// cli/cluster/replica_comparison.h — what kafka-replica-verification makes of the batches that the replicas of one partition gave: values in,
// a verdict out.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"

namespace cordwood::cli {

// What is compared of a batch.
struct BatchMark {
  std::int64_t last_offset = 0;
  std::uint32_t checksum = 0;
  bool operator==(const BatchMark&) const = default;
};

// Of the whole batches at the front of `records`, of any magic; an incomplete last one is left out. Nothing is checked.
std::vector<BatchMark> batch_marks(BytesView records);

struct ReplicaAnswer {
  std::int32_t replica = 0;
  std::int64_t high_watermark = -1;  // -1: it gave no answer
  std::vector<BatchMark> batches;
};

// Two replicas whose batches at the same place are not the same.
struct ReplicaMismatch {
  std::int32_t first = 0;
  std::int32_t second = 0;
  BatchMark first_batch;
  BatchMark second_batch;
  bool by_offset() const { return first_batch.last_offset != second_batch.last_offset; }
};

struct ReplicaVerdict {
  std::optional<std::int64_t> next_offset;  // behind the last batch that all replicas have, whether alike or not; none: there was none
  std::int64_t high_watermark = -1;         // the highest
  std::vector<ReplicaMismatch> mismatches;  // ends with the first one by offset, as nothing behind it can be compared
};

// Goes on while all replicas have a next batch below their own high watermarks, as Kafka's tool does.
ReplicaVerdict compare_replicas(const std::vector<ReplicaAnswer>& answers);

}  // namespace cordwood::cli
