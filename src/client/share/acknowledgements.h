// The acknowledgements that a share consumer has yet to send for one partition (KIP-932).
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "base/types.h"
#include "base/uuid.h"

namespace cordwood::client {

// Share requests name topics by id.
struct SharePartition {
  Uuid topic_id;
  std::int32_t partition = 0;
  auto operator<=>(const SharePartition&) const = default;
};

enum class AcknowledgeType : std::int8_t {
  gap = 0,      // the offset has no record, or a control record
  accept = 1,   // the record was processed
  release = 2,  // the record may be delivered again
  reject = 3,   // the record cannot be processed and is not delivered again
};

class Acknowledgements {
 public:
  struct Range {
    Offset first;
    Offset last;
    AcknowledgeType type = AcknowledgeType::gap;
    bool operator==(const Range&) const = default;
  };

  // Ranges may be added in any order, but each offset only once.
  void add(Range range);
  // Returns the ranges in ascending order, as brokers require. Adjacent ranges of one type are merged.
  std::vector<Range> sorted() const;
  // The number of offsets, without gaps.
  std::int64_t record_count() const;

 private:
  std::vector<Range> ranges_;
};

}  // namespace cordwood::client
