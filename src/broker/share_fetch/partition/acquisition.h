// Decides which records a member acquires from a read of the log. The functions are pure.
//
//   - In batch_optimized mode, a member gets whole batches, so it may get more than max_records.
//   - In record_limit mode, a member gets at most max_records. The rest of the last batch becomes available.
//   - Records that have used half of their delivery attempts, and at least two, get a response of their own. It holds
//     half of their batch, a quarter at the next attempt, and so on. If the limit is above two, a record travels alone
//     on its last attempt.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/share_fetch/partition/window_state.h"

namespace cordwood::broker::share_fetch {

struct Grant {
  AcquiredRange range;
  // Set for offsets that are not in the window yet. They start a batch that ends here; the rest of it becomes
  // available.
  std::optional<Offset> new_batch_last = std::nullopt;
  // Set if the existing batch that starts here counts as split from now on.
  std::optional<Offset> split_batch = std::nullopt;
};

struct AcquisitionPlan {
  std::vector<Grant> grants;  // ascending
  // If this is set and `grants` is empty, no record up to this offset was skipped because of a limit.
  std::optional<Offset> examined_last;
};

// `request.batches` must not be empty. Aborted transactions are not considered.
AcquisitionPlan plan_acquisition(const WindowState& window, const AcquireRequest& request, const WindowLimits& limits);

// Returns the batches that hold data of aborted transactions. Their markers are not included.
std::vector<LogBatch> aborted_batches(std::span<const LogBatch> batches, std::span<const AbortedTransaction> aborted);

// Removes the offsets of `batches` from `ranges`. Both are ascending.
std::vector<AcquiredRange> without_batches(std::span<const AcquiredRange> ranges, std::span<const LogBatch> batches);

}  // namespace cordwood::broker::share_fetch
