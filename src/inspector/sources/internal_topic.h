// Replays __consumer_offsets or __transaction_state from the files of a data directory.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "broker/coordinator/state_machine.h"
#include "datadir/data_directory.h"
#include "io/file_system.h"

namespace cordwood::inspector {

inline constexpr ByteCount kMaxReplayedBytes{256 * MiB};

// Returns whether both are the same directory, with segments of the same names and sizes.
bool same_files(const offline::PartitionOnDisk& a, const offline::PartitionOnDisk& b);

// Returns the current directories of a topic. The pointers point into `data`.
std::vector<const offline::PartitionOnDisk*> partitions_of_topic(const offline::DataDirectory& data,
                                                                 std::string_view topic);

// Replays each partition of `topic` into `store_for(partition)`, and returns one warning for everything it left out:
// corrupt ranges, records that cannot be decoded, and the partitions that do not fit into kMaxReplayedBytes.
std::vector<std::string> replay_internal_topic(
    io::FileSystem& fs, const offline::DataDirectory& data, std::string_view topic,
    const std::function<broker::coordinator::Replayable&(const offline::PartitionOnDisk&)>& store_for);

}  // namespace cordwood::inspector
