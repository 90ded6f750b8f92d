#include "storage/log/write/txn_index_verifier.h"

#include <algorithm>
#include <vector>

#include "base/crc32c.h"
#include "storage/directory_files.h"
#include "storage/health/compaction_gaps.h"
#include "storage/health/log_integrity.h"
#include "storage/segment/ranges/read_ahead_source.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_audit.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// The two special values of Segment::first_open_at_end().
constexpr Offset kNothingOpen{INT64_MAX};
constexpr Offset kFirstOpenUnknown{INT64_MIN};

Offset first_open(const std::vector<ProducerEntry>& producers) {
  Offset first = kNothingOpen;
  for (const ProducerEntry& entry : producers) {
    if (entry.current_txn_first_offset) first = std::min(first, *entry.current_txn_first_offset);
  }
  return first;
}

bool has_used_transactions(const ProducerEntry& entry) {
  return entry.coordinator_epoch >= 0 || entry.current_txn_first_offset.has_value();
}

// Whether a producer that wrote into the segment may have expired by `moment`. The producer state of that moment would
// then not know its markers.
Result<bool> may_have_expired(const Segment& segment, TimestampMs moment, DurationMs expiration) {
  if (segment.empty()) return false;
  const TimestampMs last = std::max(TRY(segment.max_timestamp()).timestamp, moment);
  const Result<TimestampMs> first = segment.first_batch_timestamp();
  if (!first && first.error().code != Errc::corrupt) return first.error();
  // Clients choose the timestamps, so a signed difference could overflow.
  return !first || static_cast<std::uint64_t>(last.value) - static_cast<std::uint64_t>(first->value) >=
                       static_cast<std::uint64_t>(expiration.value);
}

Result<bool> has_control_batch(const Segment& segment) {
  const std::shared_ptr<io::File> log = TRY(segment.file());
  const FilePosition end = segment.valid_end();
  const ReadAheadSource source(*log, end);
  ResumingScan scan(source, FilePosition{0}, end, segment.base_offset());
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    if (batch->magic >= 2 && scan.header().is_control()) return true;
  }
  return false;
}

Result<ByteVector> txn_index_bytes(io::FileSystem& fs, const Segment& segment) {
  if (!segment.has_txn_index()) return ByteVector();
  Result<ByteVector> bytes = io::read_file(fs, segment.path_of(kTxnIndexSuffix), ByteCount{2 * GiB});
  if (!bytes && bytes.error().code == Errc::not_found) return ByteVector();
  return bytes;
}

// Whether the segment has a transaction index, or is known to have had one.
bool has_or_had_txn_index(const Segment& segment) {
  return segment.has_txn_index() || segment.txn_checksum().value_or(0) != 0;
}

}  // namespace

Result<void> TxnIndexVerifier::verify(Segment& segment) {
  if (is_verified(segment)) return {};
  // Most logs have no transactions. Their flushes should not wait while a scan of the active segment finds that out.
  const auto list = segments_.published();
  const bool is_old_without_aborts =
      !segment.txn_index_is_trusted() && !list->empty() && list->back().get() == &segment &&
      !has_or_had_txn_index(segment) &&
      TRY(may_have_expired(segment, context_.clock().now(), ledger_.shortest_expiration()));
  if (is_old_without_aborts && !TRY(has_control_batch(segment))) {
    segment.trust_txn_index(kFirstOpenUnknown);
    return {};
  }

  FilesLock lock(segments_.locks());
  current_.store(&segment);
  Result<void> verified = verify_current(segment);
  current_.store(nullptr);
  return verified;
}

Result<void> TxnIndexVerifier::verify_current(Segment& segment) {
  const std::optional<Subject> subject = TRY(find(segment));
  // find() took the append lock. If a marker came before that, the segment is trusted. A later one waits.
  if (segment.txn_index_is_trusted()) return {};
  if (!subject) {
    segment.trust_txn_index(kFirstOpenUnknown);  // Its files are about to be deleted and must not be changed.
    return {};
  }
  if (const std::optional<std::uint32_t> inherited = segment.txn_checksum()) {
    const ByteVector content = TRY(txn_index_bytes(context_.fs(), segment));
    if (crc32c(content) == *inherited) {
      segment.expect_txn_index(content);
      segment.trust_txn_index(kFirstOpenUnknown);
      return {};
    }
  }
  return subject->index + 1 == subject->list.size() ? verify_active(*subject) : verify_closed(*subject);
}

Result<void> TxnIndexVerifier::verify_up_to(const SegmentList& list, Offset end) {
  for (const std::shared_ptr<Segment>& segment : list) {
    if (!segment->txn_index_is_trusted()) continue;
    const Result<std::vector<AbortedEntry>> entries = segment->aborted_entries();
    if (entries || entries.error().code != Errc::corrupt) continue;
    segment->distrust_txn_index();
    TRY(verify(*segment));
  }
  for (std::size_t i = 0; i < list.size(); ++i) {
    // The marker of a transaction that began below `end` may lie anywhere after it.
    if (i > 0 && list[i]->base_offset() >= end && list[i - 1]->first_open_at_end() >= end) break;
    TRY(verify(*list[i]));
  }
  return {};
}

Result<std::optional<TxnIndexVerifier::Subject>> TxnIndexVerifier::find(const Segment& segment) const {
  AppendLock lock(segments_.locks());
  const LogState state = context_.lifecycle().state();
  if (state == LogState::failed) return context_.lifecycle().rejection();
  const SegmentList& list = segments_.list();
  const std::size_t index = floor_segment(list, segment.base_offset());
  const bool is_in_log = index < list.size() && list[index].get() == &segment;
  const bool is_active = is_in_log && index + 1 == list.size();
  if (!is_in_log || (state == LogState::renamed && !is_active)) return std::optional<Subject>();
  const auto knows_markers = [](const auto& producer) { return has_used_transactions(producer.second); };
  return Subject{list, index, segments_.end(),
                 is_active && std::ranges::any_of(ledger_.producers().producers(), knows_markers)};
}

Result<void> TxnIndexVerifier::verify_active(const Subject& subject) {
  Segment& segment = subject.segment();
  const bool may_have_markers = subject.producers_know_markers ||
                                TRY(may_have_expired(segment, context_.clock().now(), ledger_.shortest_expiration()));
  if (may_have_markers || has_or_had_txn_index(segment)) TRY(audit(subject, subject.log_end.position));
  // Later appends may open transactions, so the scan does not tell which will be open at the end of the segment.
  segment.trust_txn_index(kFirstOpenUnknown);
  return {};
}

Result<void> TxnIndexVerifier::verify_closed(const Subject& subject) {
  Segment& segment = subject.segment();
  if (segment.empty() && !segment.has_txn_index()) {
    TRY(check_replica(subject, false));
    segment.trust_txn_index(kFirstOpenUnknown);
    return {};
  }
  const Offset next_base = subject.list[subject.index + 1]->base_offset();
  bool may_have_markers = true;
  std::optional<Offset> open_by_snapshot;
  if (const auto producers = TRY(read_sound_snapshot(context_.fs(), context_.directory(), next_base))) {
    const io::Path snapshot = io::join(context_.directory(), segment_file_name(next_base, kSnapshotSuffix));
    const TimestampMs taken = TRY(context_.fs().status(snapshot)).modified;
    may_have_markers = std::ranges::any_of(*producers, has_used_transactions) ||
                       TRY(may_have_expired(segment, taken, ledger_.shortest_expiration()));
    open_by_snapshot = first_open(*producers);
  }
  Offset open_at_end = open_by_snapshot.value_or(kFirstOpenUnknown);
  if (may_have_markers || has_or_had_txn_index(segment)) {
    const Offset open_by_batches = TRY(audit(subject, segment.valid_end()));
    // The batches do not show a transaction that the cleaner has emptied, or one that lost its first records.
    open_at_end = !open_by_snapshot && !was_compacted_ ? open_by_batches : std::min(open_by_batches, open_at_end);
  }
  segment.trust_txn_index(open_at_end);
  return {};
}

// The audit believes the index about missing offsets. But a lost segment has taken its own index with it, and a corrupt
// batch must not lead to a new one.
Result<void> TxnIndexVerifier::check_replica(const Subject& subject, bool checks_batches) {
  LogIntegrity& integrity = context_.integrity();
  if (!integrity.is_watched() || subject.index + 1 == subject.list.size()) return {};
  const Segment& segment = subject.segment();
  const Offset next_base = subject.list[subject.index + 1]->base_offset();
  const SequenceRules rules = integrity.rules(std::nullopt);
  std::optional<BatchFault> fault;
  if (checks_batches) {
    fault = TRY(verify_segment(segment, next_base, rules));
  } else {
    const Offset end = TRY(segment.find_end()).next_offset;
    fault = BatchVerifier(rules, std::clamp(end, segment.base_offset(), next_base), next_base).finish();
  }
  if (!fault) return {};
  if (TRY(accept_compaction_gap(context_.fs(), integrity, subject.list, fault))) {
    return check_replica(subject, checks_batches);
  }
  integrity.report_corruption(fault->suspect, fault->cause);
  return Error{Errc::closed, std::move(fault->cause)};
}

Result<Offset> TxnIndexVerifier::audit(const Subject& subject, FilePosition scan_end) {
  Segment& segment = subject.segment();
  // Read first, so that a change during the audit does not pass for verified.
  const ByteVector content = TRY(txn_index_bytes(context_.fs(), segment));
  const AuditedTxnIndex audited = TRY(audit_txn_index(context_.fs(), context_.directory(), subject.list, subject.index,
                                                      segments_.log_start(), subject.log_end.offset, scan_end));
  TRY(check_replica(subject, audited.verdict.fault.has_value()));
  if (audited.verdict.fault) {
    const RecoveryFinding finding = segment.has_txn_index() ? RecoveryFinding::wrong_entries : RecoveryFinding::missing;
    context_.logger().warn("{}: {}", context_.directory(),
                           describe({.file = segment_file_name(segment.base_offset(), kTxnIndexSuffix),
                                     .finding = finding,
                                     .action = RecoveryAction::rebuilt,
                                     .why = audited.verdict.fault->why}));
    TRY(segment.replace_aborted(audited.verdict.entries));
  } else if (segment.has_txn_index()) {
    segment.expect_txn_index(content);
  }
  return audited.first_open_at_end.value_or(kNothingOpen);
}

}  // namespace cordwood::storage
