// The step of a load that finds the start of a tiered log, which may lie before its first segment.
//
// The start is the checkpoint's, or that of the first leader epoch if that is later: a crash can leave the checkpoint
// behind, and the offsets in between could not be read. Epochs that were rebuilt from the local batches never raise it.
#pragma once

#include <span>

#include "base/result.h"
#include "storage/recovery/log_loader.h"

namespace cordwood::storage {

// An empty file in a partition's directory (storage/log/tiering/remote_producers.h). Apache Kafka ignores it.
inline constexpr const char* kRemoteProducersLost = "remote-producers-lost";

enum class EpochSource { file, batches };

// Sets the log start and the tiering fields of `log`, whose segments and epochs are loaded. Brings lost epochs back
// from remote-epoch-checkpoint, and updates that file. Errors: io.
Result<void> find_tiered_start(const LogEnvironment& environment, const io::Path& directory, const OpenOptions& options,
                               EpochSource source, LoadedLog& log);

// If the producer snapshot at the first segment is lost, creates kRemoteProducersLost, and writes one with the
// transactions that began in remote storage and that a local .txnindex lists as aborted. A recovery would otherwise
// rebuild the indexes without them. Call it before any segment is recovered. `bases` are the base offsets of all
// segments, ascending. Errors: io.
Result<void> rescue_remote_aborts(const LogEnvironment& environment, const io::Path& directory,
                                  const OpenOptions& options, std::span<const Offset> bases,
                                  ProducerSnapshots& snapshots);

}  // namespace cordwood::storage
