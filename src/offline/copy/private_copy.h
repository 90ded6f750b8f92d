// A disposable copy of a stopped broker, of a stopped local cluster, or of a backup of either.
//
// The source is only read, so it may be read-only, and many copies of it can be made at once. The copy shares what it
// can with the source (io/sharing/file_sharing.h). It is not durable. Thread safety: these are plain functions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::offline {

struct CopyEnvironment {
  io::FileSystem& files;  // the real file system, or a wrapper of it
  Clock& clock;
  Random& random;
  Logger& logger;
  std::function<bool()> stop_requested;  // called on several threads
};

struct PrivateCopy {
  // The values for log.dirs and metadata.log.dir. The second is empty if the first of `log_dirs` has the metadata.
  std::vector<io::Path> log_dirs;
  io::Path metadata_log_dir;
  std::optional<NodeId> node_id;                   // absent for a cluster
  std::optional<std::int32_t> catalog_partitions;  // of __remote_log_metadata, if it exists
  bool uses_remote_storage = false;
};

// `source` is a path, or the directories of one broker or cluster with commas between them. `brokers` is the size of
// the cluster that the caller will start, and is absent for a single node. `target` is an empty directory, which the
// caller removes after a failure.
//
// Errors: not_found or invalid if the source is not what the caller can start; locked if a broker uses it or has
// changed it meanwhile; corrupt for a backup that fails its check; closed after a stop request; io, no_space.
Result<PrivateCopy> make_private_copy(std::string_view source, std::optional<std::int32_t> brokers,
                                      const io::Path& target, const CopyEnvironment& environment);

}  // namespace cordwood::offline
