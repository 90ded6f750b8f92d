// Recovers a log that has no other replica, while it is being loaded. This is the plan's case without peers: the log
// gets the repair that `cordwood repair` would make, unless that would have to guess the outcome of a transaction.
#pragma once

#include "storage/recovery/log_loader.h"

namespace cordwood::storage {

// For OpenOptions::recover_alone. It reads the whole log. Errors: io, no_space; locked, with nothing changed, if the
// log must wait for the operator.
Result<void> recover_alone(const LogEnvironment& environment, const io::Path& directory, const OpenOptions& options,
                           LoadSuspicion& suspicion, RecoveryReport& report);

}  // namespace cordwood::storage
