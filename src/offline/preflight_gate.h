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

// For tools that change partition logs. Rejects metadata that Cordwood does not understand. It
// accepts the directories of a larger cluster and a corrupt metadata log, which these tools leave alone.
Result<void> require_safe_change(io::FileSystem& fs, const DataDirectory& data);

// The same for log directories of any number of brokers. `config_file` is a server.properties; it may name a separate
// metadata.log.dir.
Result<void> require_safe_change(cli::Session& session, std::string_view command, std::span<const io::Path> log_dirs,
                                 const std::optional<std::string>& config_file);

// For tools that also write to the metadata log. Rejects every directory that the broker rejects.
Result<void> require_safe_metadata_change(cli::Session& session, const DataDirectory& data);

}  // namespace cordwood::offline
