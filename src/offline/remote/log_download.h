// Writes the records of a ListedLog as the .log files of an ordinary partition. Recovery builds the other files.
//
// Batches keep their bytes and offsets. A transaction whose marker is not in the store gets an ABORT marker: after the
// last record, or at the first offsets of a gap, where a later COMMIT of its producer cannot be mistaken for its own.
// Thread safety: one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "datadir/remote/read_only_store.h"
#include "io/file_system.h"
#include "offline/remote/listed_log.h"

namespace cordwood::offline {

enum class OnLoss : std::uint8_t { fail, accept };

struct AbortedByImport {
  std::int64_t producer_id = -1;
  Offset first_offset;
  Offset marker_offset;
};

struct DownloadedLog {
  Offset end;  // after the added markers
  ByteCount size;
  std::vector<AbortedByImport> aborted;
  std::vector<std::string> notes;  // about gaps, and copies that turned out to be corrupt
  bool has_gaps = false;
};

struct DownloadTarget {
  io::FileSystem& fs;
  std::optional<io::Path> directory;  // it must exist; if it is absent, the records are only read
  OnLoss on_loss = OnLoss::fail;
  std::function<void(ByteCount)> advance;
};

// If a copy is corrupt, another one with the same records is used. The files are durable, but their names are not.
// Errors: corrupt for a gap that is not accepted; those of the store and the file system.
Result<DownloadedLog> download_log(const ReadOnlyStore& store, const ListedLog& log, const DownloadTarget& target);

}  // namespace cordwood::offline
