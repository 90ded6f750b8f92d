// Finds transaction indexes whose .log file is missing, but which still tell that earlier records were aborted.
//
// The ABORT marker was lost with the .log file, so such an index is the only evidence. Without it, the aborted records
// count as part of the producer's next transaction. `cordwood repair` writes the marker again from the index.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::storage {

// Returns the names of those .txnindex files in a partition directory. Leftovers of a crash during retention,
// truncation or compaction are not among them. Reads the batch headers of one segment for each candidate. Errors: io.
Result<std::vector<std::string>> find_orphaned_aborts(io::FileSystem& fs, const io::Path& directory);

}  // namespace cordwood::storage
