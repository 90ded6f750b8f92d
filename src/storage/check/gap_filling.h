// Adds the batches that a log needs at lost offsets. This is the third step of salvage.h.
//
// Transaction markers. Both brokers rebuild a .txnindex from the markers, so an entry without its marker does not last,
// and a transaction without its marker shares the outcome of the producer's next one. Therefore a lost marker is
// written again wherever TxnIndexAudit can prove that the transaction ended:
//   - ABORT at its old offset, if a .txnindex has the entry;
//   - COMMIT, if there is no entry and the .txnindex is sound;
//   - ABORT, if the .txnindex is corrupt or may have been deleted, alone or with its segment. Records that may have
//     been aborted must stay hidden.
//
// Empty batches. A consumer advances only to the end of the batches that it receives. If the offset before the log end
// or before an open transaction has no batch, the consumer would wait there, so that offset gets an empty batch. The
// cleaner keeps one for the same reason. A lost offset before a segment gets an empty batch too, so that a later check
// does not take the gap for a deleted segment.
//
// A transaction is known to have ended if a later producer snapshot, a higher producer epoch or the index entry of the
// producer's next transaction shows it. One that merely may have ended gets an ABORT too, if the .txnindex is in doubt.
// After a crash, that includes the entries that had not been flushed.
//
// Limit: if a marker is lost and its index entry is gone without a trace, the transaction counts as committed. That
// takes two faults: the marker's .log is corrupt or missing and only its .txnindex was deleted, or a deleted segment
// directly follows a corrupt or incomplete one.
#pragma once

#include <vector>

#include "base/result.h"
#include "io/file_system.h"
#include "storage/check/lost_offsets.h"
#include "storage/check/partition_check.h"
#include "storage/check/salvage.h"
#include "storage/index/txn_index.h"

namespace cordwood::storage {

struct FilledLog {
  std::vector<SalvagedRun> runs;      // by offset, with the added batches
  std::vector<AbortedEntry> aborted;  // the entries of all transaction indexes, by marker
  Losses losses;                      // extended if an index entry shows that the log reached further
};

// `kept` ascends by offset. Reads all batch headers, transaction indexes and producer snapshots. Errors: io.
Result<FilledLog> fill_gaps(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check,
                            std::vector<SalvagedRun> kept, Losses losses);

}  // namespace cordwood::storage
