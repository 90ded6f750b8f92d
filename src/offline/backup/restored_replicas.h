// The steps of a restore that keep a cluster from trusting the restored replicas.
//
// Thread safety: these are plain functions. The directories' broker must be stopped.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "offline/replica/membership.h"

namespace cordwood::offline {

struct ReplicaCopies {
  std::vector<TopicPartition> restored;
  std::vector<std::string> skipped;  // a sentence for each other partition
};

// Adds replicas from a backup to the log directories of a stopped member, and marks them as short.
//
// `sources` has each partition's directory in the backup. A partition is skipped if the member has it already, or is
// not a replica of that topic. `copy` copies its files into a directory that exists. The directories lose their
// clean-shutdown file, so the next start recovers the copies. Errors: locked; those of `copy`, whose directory is
// deleted again.
using CopyPartition = std::function<Result<void>(const TopicPartition& partition, const io::Path& to)>;
Result<ReplicaCopies> restore_into_member(io::FileSystem& fs, const Membership& member,
                                          std::span<const io::Path> log_dirs,
                                          const std::map<TopicPartition, io::Path>& sources, const CopyPartition& copy);

// Creates an empty directory for each replica that `controller` assigns to the broker and that `log_dirs` lack. If a
// partition is created while a running cluster is copied, only the controller's copy has it, and it would count as
// lost.
Result<std::vector<TopicPartition>> create_late_replicas(io::FileSystem& fs, const broker::metadata::Image& controller,
                                                         std::span<const io::Path> log_dirs);

}  // namespace cordwood::offline
