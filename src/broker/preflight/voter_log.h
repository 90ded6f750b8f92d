// Keeps a cluster member from using a voter's metadata log as its copy.
//
// The quorum relies on that log and on the vote beside it. A broker would overwrite the vote, and would drop the log if
// it were corrupt. A log is a voter's if its latest readable list of voters has this node, unless it is marked
// as a broker's copy. Thread safety: the function only reads.
#pragma once

#include "broker/preflight/finding.h"
#include "io/file_system.h"
#include "storage/directory_files.h"

namespace cordwood::broker::preflight {

// Adds a finding if `metadata_dir`, which `meta` identifies, holds a voter's log.
void reject_voters_log(io::FileSystem& fs, const io::Path& metadata_dir, const storage::MetaProperties& meta,
                       Findings& findings);

}  // namespace cordwood::broker::preflight
