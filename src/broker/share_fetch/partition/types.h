// The values that go into and come out of a share partition (KIP-932).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "broker/share_state/partition_state.h"
#include "broker/share_state/persister.h"

namespace cordwood::broker::share_fetch {

using share_state::DeliveryState;
using share_state::Status;

// The part of a record batch's header that acquisition depends on.
struct LogBatch {
  Offset base_offset;
  Offset last_offset;
  std::int64_t producer_id = -1;
  bool is_transactional = false;
  bool is_control = false;
};

struct AbortedTransaction {
  std::int64_t producer_id = -1;
  Offset first_offset;
};

struct FetchPosition {
  Offset offset;              // where to read
  Offset window_end;          // exclusive; no later record has been delivered
  std::int64_t capacity = 0;  // how many more offsets the window may take
};

// The numbers are those of ShareFetch (KIP-1206).
enum class AcquireMode : std::int8_t { batch_optimized = 0, record_limit = 1 };

struct AcquireRequest {
  std::string_view member_id;
  AcquireMode mode = AcquireMode::batch_optimized;
  std::int32_t batch_size = 500;
  std::int32_t max_records = 500;  // batch_optimized exceeds it to finish a batch
  // The offset that was read. It comes from next_fetch_offset() of the same share partition, and may be out of date.
  Offset fetch_offset;
  // Consecutive batches of the log, from the first one that ends at or after fetch_offset.
  std::span<const LogBatch> batches;
  // For read_committed only. Ascending by first offset.
  std::span<const AbortedTransaction> aborted;
  bool follows_write = false;  // the same ShareFetch has stored acknowledgements for this share partition
};

struct AcquiredRange {
  Offset first_offset;
  Offset last_offset;
  std::int16_t delivery_count = 1;
  bool operator==(const AcquiredRange&) const = default;
};

struct Acquired {
  std::vector<AcquiredRange> ranges;  // ascending
  std::int64_t count = 0;             // of the offsets in `ranges`
};

// The numbers are those of ShareAcknowledge.
enum class AcknowledgeType : std::int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

struct Acknowledgement {
  Offset first_offset;
  Offset last_offset;
  std::span<const std::int8_t> types;  // one for all offsets, or one for each
};

// The settings that the window's rules depend on.
struct WindowLimits {
  DurationMs record_lock_duration_ms{30'000};
  std::int32_t delivery_count_limit = 5;
  std::int32_t max_record_locks = 2'000;
  bool can_renew = true;
  bool has_dead_letter_topic = false;
};

enum class DeadLetterCause : std::uint8_t { rejected, delivery_limit };

// Records in the state `archiving`, which have to be reported to the group's dead-letter topic (KIP-1191).
struct DeadLetters {
  Offset first_offset;
  Offset last_offset;
  std::int16_t delivery_count = 0;
  DeadLetterCause cause = DeadLetterCause::rejected;
  bool operator==(const DeadLetters&) const = default;
};

struct WindowSnapshot {
  struct Range {
    Offset first_offset;
    Offset last_offset;
    DeliveryState state = DeliveryState::available;
    std::int16_t delivery_count = 0;
    std::string owner;                         // the member ID, while the range is acquired
    std::optional<MonotonicNs> lock_deadline;  // likewise
    bool is_being_written = false;             // the share coordinator has not confirmed `state` yet
  };
  Offset start_offset;
  Offset end_offset;  // exclusive; no later record has been delivered
  std::int64_t delivery_complete_count = 0;
  // Ascending, from start_offset on. Offsets between two ranges were compacted away, or have not been read since the
  // share partition was loaded.
  std::vector<Range> ranges;
};

}  // namespace cordwood::broker::share_fetch
