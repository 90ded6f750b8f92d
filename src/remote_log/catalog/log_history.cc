#include "remote_log/catalog/log_history.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace cordwood::remote_log {

LogHistory::LogHistory(std::vector<storage::EpochEntry> epochs, Offset log_end)
    : epochs_(std::move(epochs)), log_end_(log_end) {
  // Backwards, so that the last of the entries with one start is kept.
  const auto kept = std::unique(epochs_.rbegin(), epochs_.rend(),
                                [](const auto& a, const auto& b) { return a.start_offset == b.start_offset; });
  epochs_.erase(epochs_.begin(), kept.base());
}

std::optional<LeaderEpoch> LogHistory::epoch_of(Offset offset) const {
  const auto later = std::ranges::upper_bound(epochs_, offset, {}, &storage::EpochEntry::start_offset);
  if (later == epochs_.begin()) return std::nullopt;
  return std::prev(later)->epoch;
}

std::optional<Offset> LogHistory::end_of(LeaderEpoch epoch) const {
  const auto later = std::ranges::upper_bound(epochs_, epoch, {}, &storage::EpochEntry::epoch);
  if (later == epochs_.begin() || std::prev(later)->epoch != epoch) return std::nullopt;
  return later == epochs_.end() ? log_end_ : later->start_offset;
}

// Two logs that have the same epoch at an offset are equal up to it, so the shared part is a prefix.
Offset LogHistory::shared_end(std::span<const storage::EpochEntry> epochs, Offset base_offset,
                              Offset last_offset) const {
  Offset shared = base_offset;
  for (std::size_t i = 0; i < epochs.size() && !epochs_.empty(); ++i) {
    const LeaderEpoch epoch = epochs[i].epoch;
    const Offset end = i + 1 < epochs.size() ? epochs[i + 1].start_offset : next(last_offset);
    Offset start = std::max(epochs[i].start_offset, base_offset);
    // The history has forgotten the epochs before its first entry. They cannot be newer than that entry.
    if (const storage::EpochEntry& first = epochs_.front(); start < first.start_offset && start < end) {
      if (epoch > first.epoch) break;
      shared = start = std::min(end, first.start_offset);
    }
    if (start >= end) continue;
    if (epoch_of(start) != epoch) break;
    shared = std::min(end, *end_of(epoch));
    if (shared < end) break;
  }
  // A replica that fetched a compacted log starts each epoch at its first surviving record, so the starts may differ.
  // Two logs that both have an epoch are still prefixes of that leader's log.
  for (std::size_t i = 0; i < epochs.size() && shared <= last_offset; ++i) {
    const Offset end = i + 1 < epochs.size() ? epochs[i + 1].start_offset : next(last_offset);
    const std::optional<Offset> own_end = end_of(epochs[i].epoch);
    if (own_end && epochs[i].start_offset < end) shared = std::max(shared, std::min(end, *own_end));
  }
  return std::max(base_offset, std::min({shared, next(last_offset), log_end_}));
}

bool LogHistory::is_valid(const RemoteSegment& segment) const {
  return shared_end(segment.epochs, segment.base_offset, segment.last_offset) > segment.last_offset;
}

}  // namespace cordwood::remote_log
