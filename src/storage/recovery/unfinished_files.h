// storage/recovery/unfinished_files.h — what a stopped deletion, cleaning or swap left in a partition directory, and what the next load makes
// of it: the rule behind clean_up_unfinished() (storage/recovery/log_loader.h) and behind those who only look.
//
// Threads: any. Format: docs/contributing/formats/partition_log.md, "Loading".
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::storage {

struct UnfinishedFiles {
  std::vector<std::string> removed;     // of no use, or replaced by what is swapped in; in the order in which they go
  std::vector<std::string> swapped_in;  // lose their ".swap" then: the cleaning had got far enough
};
// `entries` are those of `directory`. Errors: io.
Result<UnfinishedFiles> judge_unfinished(io::FileSystem& fs, const io::Path& directory, const std::vector<io::DirectoryEntry>& entries);

}  // namespace cordwood::storage
