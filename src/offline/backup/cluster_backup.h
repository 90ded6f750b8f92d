// The backup of a whole `cordwood --brokers N` directory: an ordinary backup of each node, and a list of them.
//
//   BACKUP/broker-1, ...   the brokers, copied first
//   BACKUP/controller      copied last, so that it knows every epoch and producer id in the brokers' logs
//   BACKUP/cluster.jsonl   written last: without it there is no backup of the cluster
//
// Thread safety: these are plain functions.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::offline {

inline constexpr const char* kClusterManifest = "cluster.jsonl";
inline constexpr const char* kControllerNode = "controller";

struct ClusterNode {
  std::string name;                // "broker-1" or "controller"
  std::vector<std::size_t> roots;  // which of the cluster's directories have a folder of that name

  std::vector<io::Path> directories_in(std::span<const io::Path> cluster_directories) const;
  bool operator==(const ClusterNode&) const = default;
};

struct ClusterManifest {
  std::size_t roots = 1;           // the number of directories in the cluster's log.dirs and metadata.log.dir
  std::vector<ClusterNode> nodes;  // the controller is the last one
  bool operator==(const ClusterManifest&) const = default;
};

// Returns nothing unless `roots` hold a local cluster. Fails with Errc::not_found if it lacks its controller.
Result<std::optional<ClusterManifest>> find_local_cluster(io::FileSystem& fs, std::span<const io::Path> roots);

Result<void> write_cluster_manifest(io::FileSystem& fs, const io::Path& backup, const ClusterManifest& manifest);
// Returns nothing for the backup of one node. Errors: corrupt, also if the backup of a cluster was not finished;
// unsupported for a later version; io.
Result<std::optional<ClusterManifest>> read_cluster_manifest(io::FileSystem& fs, const io::Path& backup);

}  // namespace cordwood::offline
