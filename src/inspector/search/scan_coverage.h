// Counts what a scan has to cover, and remembers the parts that it could not read, so that every later page names them.
// Thread safety: a plain value.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "inspector/api.h"

namespace cordwood::inspector {

class ScanCoverage {
 public:
  // `offsets` is negative if the scan has less to cover than was thought.
  void add_to_total(OffsetDelta offsets) { total_ += offsets; }
  // `offsets` are the part's share of the total, or 0 if its size is not known. A repeated report counts once.
  void add_unread(PartitionId partition, std::string reason, OffsetDelta offsets = {});

  // Sets the page's progress, `incomplete`, `unread`, `retrying` and warnings. `remaining` offsets are yet to be read.
  void describe(const std::string& topic, OffsetDelta remaining, std::vector<api::UnreadPart> retrying,
                api::MatchPage& page) const;

 private:
  OffsetDelta total_{0};
  OffsetDelta unread_offsets_{0};
  std::int64_t unread_parts_ = 0;
  std::vector<api::UnreadPart> listed_;  // the first of them
};

}  // namespace cordwood::inspector
