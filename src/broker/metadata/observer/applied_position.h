// The file in which a member remembers how far it has applied the metadata log.
//
// The local copy of that log may end with uncommitted records, so it proves nothing about the controller. This file
// names a batch that was committed. Format: docs/contributing/formats/metadata_log.md.
// Thread safety: one thread for each directory.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "broker/metadata/observer/fetched_metadata.h"
#include "io/file_system.h"

namespace cordwood::broker::metadata {

// In __cluster_metadata-0. Apache Kafka ignores it.
inline constexpr const char* kAppliedPositionFile = "applied-position";

struct AppliedPosition {
  BatchIdentity batch;                // the last one that was applied
  std::int64_t next_producer_id = 0;  // after that batch
  bool operator==(const AppliedPosition&) const = default;
};

// Returns nothing if the file is missing or corrupt. Errors: io.
Result<std::optional<AppliedPosition>> read_applied_position(io::FileSystem& fs, const io::Path& log_directory);

// Overwrites the file in place. Without fsync, a power cut may leave an earlier position. Errors: io, no_space.
Result<void> write_applied_position(io::FileSystem& fs, const io::Path& log_directory, const AppliedPosition& position,
                                    io::Fsync fsync);

}  // namespace cordwood::broker::metadata
