// The parts of one PartitionLog, wired together. This struct has no logic, and none of its members refers to it.
//
//   state/         owns the data of the log and its two locks (state/log_locks.h)
//   write/         appends, rolls, flushes, and the repairs that an append can need
//   read/          reads by offset and by timestamp
//   maintenance/   truncation, retention, index rebuilds, and the interfaces for the cleaner and the mover
//   tiering/       LogTiering, a second facade over these parts, and the steps that only a tiered log takes
//
// A part refers only to parts that are declared before it.
#pragma once

#include "storage/log/maintenance/cleaner_access.h"
#include "storage/log/maintenance/log_truncator.h"
#include "storage/log/maintenance/mover_access.h"
#include "storage/log/maintenance/retention_enforcer.h"
#include "storage/log/maintenance/segment_deleter.h"
#include "storage/log/read/repairing_reader.h"
#include "storage/log/state/log_context.h"
#include "storage/log/state/log_durability.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"
#include "storage/log/write/log_appender.h"
#include "storage/log/write/log_flusher.h"
#include "storage/log/write/missing_files.h"
#include "storage/log/write/segment_roller.h"
#include "storage/log/write/txn_index_verifier.h"

namespace cordwood::storage {

struct LoadedLog;

struct LogParts {
  // `loaded` is the result of load_log() for the same directory and options.
  LogParts(LogEnvironment environment, TopicPartition partition, io::Path directory, const OpenOptions& options,
           LoadedLog loaded);

  LogContext context;
  LogSegments segments;
  LogDurability durability;
  LogLedger ledger;

  SegmentRoller roller{context, segments, ledger, durability};
  MissingFiles missing_files{context, segments, ledger.epochs(), roller};
  TxnIndexVerifier verifier{context, segments, ledger};
  LogFlusher flusher{context, segments, ledger, durability, roller, missing_files};
  LogAppender appender{context, segments, ledger, durability, {roller, missing_files, verifier, flusher}};

  RepairingReader reader{context, segments, verifier, missing_files};

  SegmentDeleter deleter{context};
  LogTruncator truncator{context, segments, ledger, durability, deleter};
  RetentionEnforcer retention{context, segments, ledger, {roller, missing_files, truncator, deleter}};
  CleanerAccess cleaner{context, segments, ledger, deleter};
  MoverAccess mover{context, segments, ledger, durability};
};

}  // namespace cordwood::storage
