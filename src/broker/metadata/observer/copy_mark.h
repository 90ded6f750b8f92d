// Tells a broker's copy of the metadata log from a controller's log. Thread safety: the function only reads.
#pragma once

#include <optional>

#include "broker/metadata/log/quorum_state.h"
#include "broker/metadata/observer/applied_position.h"

namespace cordwood::broker::metadata {

// quorum-state decides, because each broker and controller rewrites it. If it is lost or unreadable, the evidence is
// applied-position, which only a cluster member writes.
inline bool is_marked_as_copy(io::FileSystem& fs, const io::Path& log_directory) {
  const Result<std::optional<QuorumState>> state = read_quorum_state(fs, log_directory);
  if (state && *state) return (*state)->is_brokers_copy;
  const Result<bool> exists = fs.exists(io::join(log_directory, kAppliedPositionFile));
  return exists && *exists;
}

}  // namespace cordwood::broker::metadata
