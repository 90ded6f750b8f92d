// Turns the common reasons for a failed start into one sentence that ends with the remedy.
#pragma once

#include "base/result.h"
#include "broker/config.h"
#include "io/file_system.h"

namespace cordwood::server {

// For an error from binding the Kafka listeners.
Error explain_listener_error(const Error& error);

// For an error from binding the inspector's port.
Error explain_inspector_error(const Error& error);

// For a listener whose port the inspector has taken.
Error explain_port_conflict(const Error& error);

// Fails if a data directory is a backup from `cordwood backup` that no broker has formatted, or the copy that a killed
// `restore` or `repair --output` has left. It writes nothing.
Result<void> reject_backup_directories(io::FileSystem& files, const broker::Config& config);

// Fails if this user can write to none of the log directories, or not to the metadata directory. It writes nothing. A
// broker with at least one usable log directory starts, and reports the others as offline.
Result<void> check_data_directories(const broker::Config& config);

// For an error from opening the data directories. Other errors are returned unchanged.
Error explain_directory_error(const Error& error);

}  // namespace cordwood::server
