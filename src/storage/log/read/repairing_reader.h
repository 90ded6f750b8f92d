// Runs reads and lookups together with the repairs that they need.
//
// LogReader and TimeLookup only report problems. This class acts on them in steps of their own: it has transaction
// indexes verified, continues without missing files, requests index rebuilds and logs corruption.
// The methods implement those of PartitionLog with the same names. Thread safety: any thread.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string_view>

#include "storage/log/read/log_reader.h"
#include "storage/log/state/log_context.h"
#include "storage/log/write/missing_files.h"
#include "storage/log/write/txn_index_verifier.h"

namespace cordwood::storage {

struct LocalAborts;
struct SequenceRules;

class RepairingReader {
 public:
  RepairingReader(LogContext& context, const LogSegments& segments, TxnIndexVerifier& verifier,
                  MissingFiles& missing_files)
      : context_(context), segments_(segments), verifier_(verifier), missing_files_(missing_files) {}

  Result<ReadResult> read(const ReadOptions& options, LookupTrace* trace) EXCLUDES(kFilesLock, kAppendLock);
  // Repairs nothing. It returns false if there is something to repair or to report.
  Result<bool> read_if_cached(const ReadOptions& options, LookupTrace* trace, ReadResult& into) const;
  // See TimeLookup for `max_batch_bytes`.
  Result<std::optional<FoundRecord>> find_by_timestamp(TimestampMs target, LookupTrace* trace,
                                                       std::optional<ByteCount> max_batch_bytes = {})
      EXCLUDES(kAppendLock);
  Result<std::optional<FoundRecord>> find_max_timestamp(std::optional<ByteCount> max_batch_bytes = {})
      EXCLUDES(kAppendLock);
  // Implements LogTiering::aborted_transactions().
  Result<LocalAborts> aborted_transactions(Offset from, Offset end) EXCLUDES(kFilesLock, kAppendLock);

 private:
  // Continues a search for aborted transactions until it needs no more verifications.
  Result<void> finish_aborted_search(const LogReader& reader, LogRead& read);
  Result<ReadResult> read_and_verify(const ReadOptions& options, LookupTrace* trace, LogRead& read);
  // Reads a watched log. Whatever is wrong with its records is reported, and the read fails with Errc::closed.
  Result<ReadResult> read_replica(const ReadOptions& options, LookupTrace* trace);
  // Runs a lookup for `target`, or for the largest timestamp, and verifies the batches on which it has relied.
  Result<std::optional<FoundRecord>> find_and_verify(std::optional<TimestampMs> target,
                                                     const std::function<Result<std::optional<FoundRecord>>()>& find);
  SequenceRules replica_rules() const;
  // The offset from which the result of this read needs no verification.
  Offset trusted_from(const ReadOptions& options, const LogRead& read) const;
  void report_corruption(Offset from, std::string_view what);

  LogContext& context_;
  const LogSegments& segments_;
  TxnIndexVerifier& verifier_;
  MissingFiles& missing_files_;
  std::atomic<bool> reported_corruption_{false};  // It is logged once, because clients keep retrying.
};

}  // namespace cordwood::storage
