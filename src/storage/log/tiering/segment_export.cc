#include "storage/log/tiering/segment_export.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/directory_files.h"
#include "storage/health/compaction_gaps.h"
#include "storage/health/log_integrity.h"
#include "storage/index/index_builder.h"
#include "storage/log/log_parts.h"
#include "storage/log/tiering/boundary_snapshot.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// One attempt. The segment is read without a lock, so the attempt ends by checking that the log still has it.
class SegmentExport {
 public:
  SegmentExport(LogParts& parts, const UploadCandidate& candidate)
      : parts_(parts),
        candidate_(candidate),
        truncations_(LogTiering(parts).truncations()),
        indexes_(candidate.base_offset, parts.context.config().index_interval_bytes, ByteCount{INT32_MAX}) {}

  Result<ClosedSegment> run(const std::stop_token& stop) {
    const std::shared_ptr<const SegmentList> list = parts_.segments.published();
    const std::shared_ptr<Segment> segment = (*list)[TRY(index_in(*list))];
    if (segment->is_missing()) return damaged("its file was removed");
    if (parts_.context.integrity().needs_repair()) return damaged("the log awaits a repair");

    ClosedSegment closed{.base_offset = candidate_.base_offset, .next_offset = candidate_.next_offset};
    closed.log.source = TRY(segment->file());
    closed.log.size = segment->valid_end() - FilePosition{0};
    if (const std::optional<BatchFault> fault = TRY(index_batches(closed.log, stop))) {
      TRY(check_not_truncated());
      parts_.context.integrity().report_corruption(fault->suspect, fault->cause);
      return damaged(fault->cause);
    }
    closed.companions.offset_index = indexes_.offset_index();
    closed.companions.time_index = indexes_.time_index(IndexBuilder::Closing::yes);
    closed.max_timestamp = indexes_.max_timestamp().timestamp;
    if (closed.max_timestamp < TimestampMs{0}) closed.max_timestamp = TRY(segment->file_time());

    TRY(parts_.verifier.verify(*segment));
    TRY(add_epochs(closed));
    TRY(add_transactions_and_producers(*segment, closed.companions));
    return closed;
  }

 private:
  std::string name() const {
    return fmt::format("{} of {}", segment_file_name(candidate_.base_offset, kLogSuffix),
                       parts_.context.partition().to_string());
  }
  Error damaged(const std::string& why) const {
    return {Errc::corrupt, fmt::format("{} is not uploaded: {}. Run `cordwood verify`", name(), why)};
  }
  Error gone() const { return {Errc::not_found, fmt::format("{} was deleted or truncated", name())}; }

  Result<std::size_t> index_in(const SegmentList& list) const {
    const std::size_t index = floor_segment(list, candidate_.base_offset);
    const bool is_same = index + 1 < list.size() && list[index]->base_offset() == candidate_.base_offset &&
                         list[index + 1]->base_offset() == candidate_.next_offset;
    if (!is_same) return gone();
    return index;
  }

  Result<void> check_not_truncated() const {
    return LogTiering(parts_).truncations() == truncations_ ? Result<void>() : gone();
  }

  SequenceRules sequence_rules() const {
    const LogIntegrity& integrity = parts_.context.integrity();
    // Only other replicas can tell a lost range from one that `repair` or an earlier compaction has left.
    if (!integrity.is_watched()) return SequenceRules::lenient();
    const std::optional<EpochEntry> latest = parts_.ledger.epochs().latest();
    return integrity.rules(latest ? std::optional(latest->epoch) : std::nullopt);
  }

  // Reads only the headers. The upload verifies the checksums, on the very bytes that it sends.
  Result<std::optional<BatchFault>> index_batches(const FileRange& log, const std::stop_token& stop) {
    const Offset base = candidate_.base_offset;
    const FilePosition end = log.position + log.size;
    // An index entry has 32 bits for an offset.
    const Offset max_end = base + std::min(candidate_.next_offset - base, OffsetDelta{std::int64_t{INT32_MAX} + 1});
    BatchVerifier verifier(sequence_rules(), base, max_end);
    BatchScan scan(*log.source, log.position, end);
    while (scan.position() < end) {
      if (stop.stop_requested()) return Error{Errc::closed, fmt::format("the upload of {} was stopped", name())};
      const Result<std::optional<BatchInfo>> scanned = scan.next();
      if (!scanned && scanned.error().code != Errc::corrupt) return scanned.error();
      const std::optional<BatchInfo> batch = scanned ? *scanned : std::nullopt;
      if (!batch) return std::optional(BatchFault{base, fmt::format("no batch starts at byte {}", scan.position())});
      std::optional<BatchFault> fault = verifier.check_header(*batch);
      if (TRY(allow_if_compacted(verifier, fault))) fault = verifier.check_header(*batch);
      if (fault) return fault;
      indexes_.add(*batch);
    }
    TRY(allow_if_compacted(verifier, verifier.finish()));
    return verifier.finish();
  }

  Result<bool> allow_if_compacted(BatchVerifier& verifier, const std::optional<BatchFault>& fault) const {
    if (!fault || !TRY(accept_compaction_gap(parts_.context.fs(), parts_.context.integrity(),
                                             *parts_.segments.published(), fault))) {
      return false;
    }
    verifier.allow_gaps_below(sequence_rules().sparse_below);
    return true;
  }

  Result<void> add_epochs(ClosedSegment& closed) const {
    const std::vector<EpochEntry> history = epochs_before(parts_.ledger.epochs().entries(), closed.next_offset);
    if (history.empty()) {
      TRY(check_not_truncated());
      return Error{Errc::unsupported, fmt::format("{} is not uploaded: its messages have no leader epoch", name())};
    }
    closed.companions.leader_epochs = to_vector(as_bytes(encode_epoch_checkpoint(history)));
    const auto later = std::ranges::upper_bound(history, closed.base_offset, {}, &EpochEntry::start_offset);
    closed.epochs.assign(later == history.begin() ? later : later - 1, history.end());
    closed.epochs.front().start_offset = closed.base_offset;
    return {};
  }

  // The files lock keeps both files in place. The verifier does not check a segment that has left the log.
  Result<void> add_transactions_and_producers(const Segment& segment, SegmentCompanions& companions) const {
    const FilesLock lock(parts_.segments.locks());
    TRY(parts_.context.lifecycle().check_open());
    TRY(check_not_truncated());
    const std::shared_ptr<const SegmentList> list = parts_.segments.published();
    const std::size_t index = TRY(index_in(*list));
    if ((*list)[index].get() != &segment || !segment.txn_index_is_trusted()) return gone();
    std::vector<AbortedEntry> aborted;
    const auto collect = [&](const AbortedEntry& entry) {
      aborted.push_back(entry);
      return true;
    };
    // Unlike aborted_entries(), this notices a file that another process has shortened since its verification.
    if (Result<void> read = segment.visit_aborted_from(Offset{0}, ReadMode::may_wait, collect); !read) {
      (*list)[index]->distrust_txn_index();
      return read;
    }
    if (!aborted.empty()) companions.txn_index = encode_txn_index(aborted);
    companions.producer_snapshot =
        TRY(secure_boundary_snapshot(parts_.context, parts_.segments, parts_.ledger, *list, index + 1));
    return {};
  }

  LogParts& parts_;
  const UploadCandidate candidate_;
  const std::uint64_t truncations_;
  IndexBuilder indexes_;
};

}  // namespace

Result<ClosedSegment> export_segment(LogParts& parts, const UploadCandidate& candidate, const std::stop_token& stop) {
  TRY(parts.context.lifecycle().check_open());
  // Otherwise a power cut could leave a log that ends before its remote segments.
  TRY(parts.flusher.flush_and_report(candidate.next_offset, FlushScope::records));
  return parts.missing_files.retry([&] { return SegmentExport(parts, candidate).run(stop); });
}

}  // namespace cordwood::storage
