// Verifies consecutive batches of a segment: their checksums, and the offsets and leader epochs that no checksum
// covers.
//
// Reads and the scrubber use it to notice a fault. segment_survey.h then finds its extent, and rejects whatever this
// class rejects. Thread safety: one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/file_range.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/health/replica_health.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/segment.h"

namespace cordwood::storage {

// What the offsets and epochs of a log must satisfy.
struct SequenceRules {
  Offset sparse_below{0};  // a gap is a fault if it ends above this offset
  std::int32_t max_epoch = INT32_MAX;
  Offset unordered_below{0};  // any leader epoch is possible below this offset

  // Only requires that the offsets ascend.
  static SequenceRules lenient() { return {.sparse_below = Offset{INT64_MAX}, .unordered_below = Offset{INT64_MAX}}; }
  static SequenceRules of(const ReplicaHealth& health, std::int32_t max_epoch) {
    return {std::max(health.sparse_below, health.compacted_below), max_epoch, health.unordered_below};
  }
  // The header of a legacy batch has no epoch.
  bool allows_epoch(const BatchInfo& batch, std::int32_t previous) const {
    return batch.magic < 2 || batch.base_offset < unordered_below ||
           (batch.leader_epoch >= previous && batch.leader_epoch <= max_epoch);
  }
};

struct BatchFault {
  Offset suspect;  // an offset of the segment that needs a survey
  std::string cause;
  std::optional<Offset> gap_end = {};  // exclusive; set if the fault is only that offsets are missing
};

class BatchVerifier {
 public:
  // The first batch must hold `from`, or follow it after an allowed gap. No batch may reach `end_offset`.
  BatchVerifier(SequenceRules rules, Offset from, Offset end_offset)
      : rules_(rules), next_offset_(from), suspect_(from), end_offset_(end_offset) {}

  using Visitor = std::function<void(const BatchInfo&, BytesView)>;
  // Verifies the batches from `position` on, until one ends at or after `stop`. None may reach beyond `end`. Advances
  // `position`, and passes each sound batch to `visit`, which may be empty. Errors: io.
  Result<std::optional<BatchFault>> verify(const ByteSource& file, FilePosition& position, FilePosition stop,
                                           FilePosition end, const Visitor& visit = {});
  // Checks the header of the next batch, whose checksum is verified elsewhere.
  std::optional<BatchFault> check_header(const BatchInfo& batch);
  // Checks that nothing is missing before `end_offset`. Call it after the last batch of a segment.
  std::optional<BatchFault> finish() const;
  // After this call, verify() can continue at a gap that it has reported.
  void allow_gaps_below(Offset end) { rules_.sparse_below = std::max(rules_.sparse_below, end); }

 private:
  std::optional<BatchFault> check_gap(Offset gap_end) const;

  SequenceRules rules_;
  Offset next_offset_;
  Offset suspect_;  // in the last sound batch, because a gap after it may be allowed
  const Offset end_offset_;
  std::int32_t epoch_ = -1;
  bool is_first_ = true;
};

// Verifies a whole segment that should end at `end_offset`. A block that cannot be read is a fault.
// Errors: not_found; io if the process is out of descriptors or memory.
Result<std::optional<BatchFault>> verify_segment(const Segment& segment, Offset end_offset, SequenceRules rules);

}  // namespace cordwood::storage
