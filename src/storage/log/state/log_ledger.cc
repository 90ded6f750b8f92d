#include "storage/log/state/log_ledger.h"

#include <algorithm>
#include <utility>

namespace cordwood::storage {

LogLedger::LogLedger(LogSegments& segments, ProducerState producers, DurationMs expiration, ProducerSnapshots snapshots,
                     LeaderEpochCache epochs)
    : segments_(segments),
      producers_(std::move(producers)),
      snapshots_(std::move(snapshots)),
      shortest_expiration_(expiration),
      epochs_(std::move(epochs)) {
  AppendLock lock(segments_.locks());
  producers_.on_high_watermark(segments_.high_watermark());
  publish_first_unstable();
}

VerificationStart LogLedger::begin_verification(const TransactionalWrite& write, TimestampMs now) {
  AppendLock lock(segments_.locks());
  return verifications_.begin(producers_, write, now);
}

Offset LogLedger::advance_high_watermark(Offset to) {
  AppendLock lock(segments_.locks());
  const Offset current = segments_.high_watermark();
  const Offset log_start = segments_.log_start();
  const Offset clamped = std::clamp(to, log_start, std::max(log_start, segments_.end().offset));
  if (clamped <= current) return current;
  // Transactions whose marker is replicated become stable in the same step. Otherwise readers would keep the old last
  // stable offset until the next append.
  producers_.on_high_watermark(clamped);
  segments_.set_high_watermark(clamped);
  publish_first_unstable();
  return clamped;
}

std::vector<ProducerEntry> LogLedger::active_producers() const {
  AppendLock lock(segments_.locks());
  std::vector<ProducerEntry> entries;
  for (const auto& [id, entry] : producers_.producers()) entries.push_back(entry);
  std::ranges::sort(entries, {}, &ProducerEntry::producer_id);
  return entries;
}

bool LogLedger::remembers_batch_of(ProducerId producer) const {
  AppendLock lock(segments_.locks());
  const auto found = producers_.producers().find(producer.value);
  return found != producers_.producers().end() && !found->second.batches.empty();
}

std::size_t LogLedger::expire_producers(TimestampMs now) {
  AppendLock lock(segments_.locks());
  verifications_.expire(now, producers_.expiration());
  return producers_.expire(now);
}

void LogLedger::set_producer_expiration(DurationMs expiration) {
  AppendLock lock(segments_.locks());
  producers_.set_expiration(expiration);
  shortest_expiration_ = std::min(shortest_expiration_.load(), expiration);
}

std::vector<Offset> LogLedger::forget_snapshots(const SegmentList& deleted) {
  std::vector<Offset> bases;
  for (const auto& segment : deleted) bases.push_back(segment->base_offset());
  return snapshots_.forget(bases);
}

}  // namespace cordwood::storage
