// Copies consecutive batches from one peer into the change that a held log has begun. It runs on the repair loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "broker/replication/repair/peer_client.h"
#include "storage/repair/held_log.h"

namespace cordwood::broker {

struct CopyRange {
  Offset from;
  Offset to;
  Offset min_base;  // at most `from`; the first batch may begin anywhere between the two
  bool allows_gaps = false;
  std::int32_t min_epoch = -1;
  std::int32_t max_epoch = INT32_MAX;
  // Whether a batch of the peer is known to belong in this log. All do if this is empty.
  std::function<bool(const storage::BatchInfo&)> belongs;
  bool allows_unordered_epochs = false;
};

struct CopiedRange {
  enum class End : std::uint8_t {
    complete,
    lacking,      // The peer has nothing usable at `reached`.
    diverged,     // The peer's next batch does not fit between the neighbours of the range.
    peer_failed,  // `problem` says how.
  };
  End end = End::complete;
  Offset reached;
  Offset next;  // if the peer is lacking, the next offset at which it may have a batch; the largest offset if none
  ByteCount bytes;
  std::int32_t last_epoch = -1;
  Offset last_gap_end{0};
  Offset unordered_end{0};       // of the last batch whose leader epoch is lower than that before it
  bool is_compacted = false;     // records are missing between the batches or inside one
  bool has_other_batch = false;  // it is lacking because its batch at `reached` does not belong
  std::string problem;
};

// `done` gets an error if the log cannot be written. It may run before this function returns.
void copy_range(PeerClient& client, const PeerReplica& peer, std::shared_ptr<storage::HeldLog> log, CopyRange range,
                std::function<void(Result<CopiedRange>)> done);

}  // namespace cordwood::broker
