// The leader epochs and the log end of one replica. They decide which remote segments hold that replica's records.
//
// After an unclean election, a segment can belong to an abandoned history, wholly or from some offset on.
// Thread safety: immutable.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/types.h"
#include "remote_log/remote_segment.h"
#include "storage/checkpoint_file.h"

namespace cordwood::remote_log {

class LogHistory {
 public:
  // `epochs` is ascending, as in leader-epoch-checkpoint.
  LogHistory(std::vector<storage::EpochEntry> epochs, Offset log_end);

  // Without the epochs that a later one follows at the same offset, which have no records.
  const std::vector<storage::EpochEntry>& epochs() const { return epochs_; }
  Offset log_end() const { return log_end_; }
  // Absent before the first entry.
  std::optional<LeaderEpoch> epoch_of(Offset offset) const;
  // Where the next epoch starts, or the log end. Absent if the history lacks the epoch.
  std::optional<Offset> end_of(LeaderEpoch epoch) const;

  // The offset before which a segment with these epochs holds records of this history. It is at most the log end, and
  // is `base_offset` if the two share nothing.
  Offset shared_end(std::span<const storage::EpochEntry> epochs, Offset base_offset, Offset last_offset) const;
  // Whether all of the segment belongs to this history. Kafka calls such a segment valid.
  bool is_valid(const RemoteSegment& segment) const;

 private:
  std::vector<storage::EpochEntry> epochs_;
  Offset log_end_;
};

}  // namespace cordwood::remote_log
