// Reads what is left of a corrupt offset checkpoint, for `repair`.
#pragma once

#include <string>

#include "base/result.h"
#include "io/file_system.h"
#include "storage/checkpoint_file.h"

namespace cordwood::offline {

struct CheckpointState {
  storage::OffsetsByPartition offsets;
  std::string mistake;  // why the file cannot be read; empty if it can
  bool is_changed = false;
};

// Of a corrupt file, `offsets` has the lines that make sense by themselves. Errors: io.
Result<CheckpointState> salvage_checkpoint(io::FileSystem& fs, const io::Path& path);

}  // namespace cordwood::offline
