// Decides whether a member's acknowledgements are valid, and what they change. The function is pure.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "broker/share_fetch/partition/window_state.h"

namespace cordwood::broker::share_fetch {

// Acknowledgements that would cut a window into more ranges fail with INVALID_REQUEST. It takes a batch of more offsets
// than this, with a different outcome for every other one. The share coordinator stores up to 50,000 ranges.
inline constexpr std::size_t kMaxWindowRanges = 40'000;

struct AcknowledgementPlan {
  struct Change {
    Offset first;
    Offset last;
    AcknowledgeType type = AcknowledgeType::accept;
  };
  Status status;
  std::vector<Change> changes;        // ascending, each within one range; empty after an error
  std::vector<Offset> split_batches;  // the first offsets of batches that count as split, also after an error
};

// Offsets below the start offset are ignored.
AcknowledgementPlan plan_acknowledgement(const WindowState& window, std::string_view member_id,
                                         std::span<const Acknowledgement> batches, const WindowLimits& limits);

// The error for offsets that precede everything in flight.
Status offsets_not_in_flight();

}  // namespace cordwood::broker::share_fetch
