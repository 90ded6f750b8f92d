// inspector/sources/directory_groups.h — the groups of a data directory, out of the records of its __consumer_offsets partitions.
#pragma once

#include <string>
#include <vector>

#include "inspector/sources/source.h"
#include "io/file_system.h"
#include "datadir/data_directory.h"

namespace cordwood::inspector {

struct DirectoryGroups {
  std::vector<GroupFacts> groups;  // by name, with their members
  std::vector<std::string> warnings;
};

// Replays __consumer_offsets and __share_group_state within the limits of replay_internal_topic().
DirectoryGroups read_groups(io::FileSystem& fs, const offline::DataDirectory& data);

}  // namespace cordwood::inspector
