// Finds out what the source of a private copy is, and whether it can be started. It only reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "datadir/data_directory.h"
#include "io/file_system.h"

namespace cordwood::offline {

struct CopySource {
  struct Node {
    DataDirectory data;
    std::vector<io::Path> targets;  // one for each of data.log_dirs
  };

  std::optional<io::Path> backup;  // absent for data directories
  // The directories of the copy: the target itself if the source has one, and otherwise its folders 0, 1 and so on.
  // Those of a cluster hold a folder for each node.
  std::vector<io::Path> target_roots;
  std::vector<Node> nodes;  // a single node, or the brokers of a cluster and then its controller
};

// The arguments and the errors are those of make_private_copy().
Result<CopySource> open_copy_source(io::FileSystem& fs, std::string_view source, std::optional<std::int32_t> brokers,
                                    const io::Path& target);

}  // namespace cordwood::offline
