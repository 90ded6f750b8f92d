// Decides for each entry of a Produce request whether its batch may be appended, within the request's limits on
// decompression (docs/reference/limits.md). It appends nothing, and leaves the choice of a thread to its caller.
//
// Thread safety: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/api/request_limits.h"
#include "broker/produce/produce_call.h"
#include "broker/produce/valid_batch.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class BatchValidator {
 public:
  enum class Next : std::uint8_t {
    append,        // Append the valid batches. Unless is_done(), call validate() again afterwards.
    go_to_worker,  // The next batch costs too much for an event loop. Call validate() again on the request worker.
  };

  // `call` must outlive the validator.
  explicit BatchValidator(ProduceCall& call) : call_(call) {}

  // Continues with the entries that have not failed. It rejects each or adds it to `valid`, and stops early once those
  // hold much memory of their own.
  Next validate(std::vector<ValidBatch>& valid);
  bool is_done() const { return next_entry_ == call_.entries().size(); }

 private:
  // Returns nullopt, and changes no result, if the entry needs the request worker.
  std::optional<protocol::ErrorCode> validate_entry(const ProduceEntry& entry, std::vector<ValidBatch>& valid);
  // The checks that need no more than the entry's partition.
  protocol::ErrorCode check_partition(const ProduceEntry& entry) const;
  const record::ValidationRules& rules_for(const Partition& partition, const storage::LogConfig& config);
  void describe_fault(const ProduceEntry& entry, record::ValidatedBatch& validated);

  ProduceCall& call_;
  std::size_t next_entry_ = 0;
  std::int64_t decompressed_bytes_ = 0;
  std::int64_t codec_bytes_ = 0;  // decompressed, or possibly recompressed
  std::size_t record_errors_left_ = kMaxRecordErrors;
};

}  // namespace cordwood::broker
