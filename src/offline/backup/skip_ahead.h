// Raises the counters that clients remember in a restored metadata log: leader epochs and producer ids.
//
// The original broker went on after the backup. If the restored one used the same numbers again, a running consumer
// could not detect the truncation (KIP-320), and a new producer's batches would count as duplicates of a running one's.
// Thread safety: one thread for each directory.
#pragma once

#include "base/result.h"
#include "base/types.h"
#include "command/session.h"
#include "io/file_system.h"

namespace cordwood::offline {

// Appends to the metadata log in `metadata_dir`, whose node must be stopped and the only voter. No broker may have a
// newer copy of this log. The step grows with the age of the backup, so a second restore passes the first one too.
// Errors: those of reading and writing the metadata log.
Result<void> skip_counters_ahead(cli::Session& session, const io::Path& metadata_dir, NodeId node_id,
                                 TimestampMs backup_created);

}  // namespace cordwood::offline
