// The broker's preflight check (broker/preflight/preflight.h) for tools that write. Call these before the first change,
// and before taking a lock. They only read, and their errors name the cause and the way out.
//
// OpenedLogs::open() calls require_safe_change() itself.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "command/session.h"
#include "datadir/data_directory.h"

namespace cordwood::offline {

// For tools that change partition logs. Rejects tiered topics and metadata that Cordwood does not understand. It
// accepts the directories of a larger cluster and a corrupt metadata log, which these tools leave alone.
Result<void> require_safe_change(io::FileSystem& fs, const DataDirectory& data);

// The same for log directories of any number of brokers. `config_file` is a server.properties; it may name a separate
// metadata.log.dir.
Result<void> require_safe_change(cli::Session& session, std::string_view command, std::span<const io::Path> log_dirs,
                                 const std::optional<std::string>& config_file);

// For tools that also write to the metadata log. Rejects every directory that the broker rejects.
Result<void> require_safe_metadata_change(cli::Session& session, const DataDirectory& data);

// For tools that copy partitions into another cluster. Rejects partitions of tiered topics, because the copy would
// lack their remote records. The evidence comes from the log directory that holds each partition, and from
// `related_dirs`: other directories of the same broker, such as the one with the metadata log.
Result<void> require_complete_partitions(cli::Session& session, std::span<const io::Path> partition_dirs,
                                         std::span<const io::Path> related_dirs = {});

}  // namespace cordwood::offline
