// The part of `verify` that compares tiered logs, their catalog and the store.
//
// An object is called missing or orphaned only if the part of the catalog that would list it has been read in full.
// Thread safety: one thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "command/session.h"
#include "offline/remote/cluster_tiers.h"
#include "offline/remote/segment_check.h"

namespace cordwood::offline {

struct RemoteCheckRequest {
  std::set<io::Path> partition_dirs;
  std::set<io::Path> whole_log_dirs;  // for these, the other topics in the catalog and the store are checked too
  RemoteDepth depth = RemoteDepth::batches;
  int threads = 1;
  bool is_json = false;
};

struct RemoteCheckTotals {
  std::int64_t segments = 0;  // whose objects were checked
  ByteCount size;             // of those
  std::int64_t unchecked_segments = 0;
  std::int64_t problems = 0;
  std::int64_t orphaned_objects = 0;
  bool has_failed = false;  // something could not be checked

  // A line of text, or nothing if no remote segment is known.
  std::string summary() const;
};

// Prints the findings as `verify` does, and adds to `totals`.
void verify_remote_tier(cli::Session& session, const ClusterTier& cluster, const RemoteCheckRequest& request,
                        RemoteCheckTotals& totals);

}  // namespace cordwood::offline
