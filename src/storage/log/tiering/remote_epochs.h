// The remote epochs of an open log. storage/recovery/remote_epoch_file.h describes their file.
#pragma once

#include "base/result.h"
#include "storage/log/state/log_epochs.h"
#include "storage/log/state/log_segments.h"
#include "storage/recovery/remote_epoch_file.h"

namespace cordwood::storage {

// Makes the file right for an open log whose first segment is, or is about to be, at `first_base`.
// Errors: io, no_space.
Result<void> update_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory,
                                      const LogSegments& segments, const LogEpochs& epochs, Offset first_base);

// See LogTiering::lacks_remote_epochs().
bool are_remote_epochs_lost(const LogSegments& segments, const LogEpochs& epochs);

}  // namespace cordwood::storage
