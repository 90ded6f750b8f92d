// The step of a load that finds the start of a tiered log, which may lie before its first segment.
//
// The start is the checkpoint's, or that of the first leader epoch if that is later: a crash can leave the checkpoint
// behind, and the offsets in between could not be read. Epochs that were rebuilt from the local batches never raise it.
#pragma once

#include "base/result.h"
#include "storage/recovery/log_loader.h"

namespace cordwood::storage {

enum class EpochSource { file, batches };

// Sets the log start and the tiering fields of `log`, whose segments and epochs are loaded. Brings lost epochs back
// from remote-epoch-checkpoint, and updates that file. Errors: io.
Result<void> find_tiered_start(const LogEnvironment& environment, const io::Path& directory, const OpenOptions& options,
                               EpochSource source, LoadedLog& log);

}  // namespace cordwood::storage
