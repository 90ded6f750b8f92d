#include "remote_log/reading/remote_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "remote_log/reading/segment_cache.h"
#include "remote_log/reading/segment_queries.h"
#include "remote_log/reading/stored_log.h"
#include "storage/index/lookup_trace.h"

namespace cordwood::remote_log {
namespace {

using MaybeRecord = std::optional<storage::FoundRecord>;

constexpr ByteCount kDefaultReaderMemory{64 * MiB};
constexpr DurationMs kCachedPartLifetime{60'000};

NextSegment within_one_segment(ReadPattern pattern) {
  if (pattern == ReadPattern::random) return nullptr;
  return [](const RemoteSegment& /*segment*/) { return std::optional<RemoteSegment>(); };
}

NextSegment along_chain(const SegmentChain& chain, Offset remote_end, ReadPattern pattern) {
  if (pattern == ReadPattern::random) return nullptr;
  return [&chain, remote_end](const RemoteSegment& segment) -> std::optional<RemoteSegment> {
    if (next(segment.last_offset) >= remote_end) return std::nullopt;
    Result<FoundSegment> found = chain.holding(next(segment.last_offset));
    return found ? std::optional(std::move(found->segment)) : std::nullopt;
  };
}

Error unreadable_segment(const RemoteSegment& segment, Error error) {
  const std::string name = describe(segment);
  if (error.what.find(name) == std::string::npos) error.what = fmt::format("cannot read {}: {}", name, error.what);
  return error;
}

// Runs `query` on a segment, and names the segment in its error.
template <class Query>
auto query_stored_segment(const std::shared_ptr<SegmentCache>& cache, const RemoteSegment& segment,
                          const NextSegment& next, const std::stop_token& stop, const Query& query) {
  const auto attempt = [&]() -> decltype(query(std::declval<StoredLog&>())) {
    StoredLog log(cache, segment, StoredLog::Keeping::until_released, next, stop);
    auto result = query(log);
    if (!result && result.error().code == Errc::corrupt) cache->parts().forget(segment);
    return result;
  };
  auto result = attempt();
  // The read-ahead may have cached the bytes before the object was repaired.
  if (!result && result.error().code == Errc::corrupt) result = attempt();
  if (!result) result = unreadable_segment(segment, result.error());
  return result;
}

Result<StoredBatches> read_found_segment(const std::shared_ptr<SegmentCache>& cache, const FoundSegment& found,
                                         BatchQuery query, const NextSegment& next, const std::stop_token& stop) {
  if (query.trace != nullptr) query.trace->add(storage::LookupStepKind::segment, found.segment.base_offset).hit = true;
  TRY(cache->parts().admit());
  query.max_bytes = std::min(query.max_bytes, cache->max_read_bytes());
  const auto read_batches = [&](StoredLog& log) { return read_stored_batches(log, found.end_offset, query); };
  BatchesRead read = TRY(query_stored_segment(cache, found.segment, next, stop, read_batches));
  if (read.ends_at_corruption) cache->parts().forget(found.segment);
  return std::move(read.batches);
}

}  // namespace

RemoteReader::RemoteReader(SegmentStore& store, const Clock& clock, ReaderOptions options)
    : cache_(std::make_shared<SegmentCache>(
          store, clock, options.memory ? std::move(options.memory) : std::make_shared<MemoryPool>(kDefaultReaderMemory),
          options.read_ahead)) {}

Result<StoredBatches> RemoteReader::read(const FoundSegment& found, const BatchQuery& query,
                                         const std::stop_token& stop) const {
  return read_found_segment(cache_, found, query, within_one_segment(query.pattern), stop);
}

Result<MaybeRecord> RemoteReader::find_by_timestamp(const FoundSegment& found, TimestampMs target,
                                                    const TimeQuery& query, const std::stop_token& stop) const {
  if (query.trace != nullptr) {
    storage::LookupStep& step = query.trace->add(storage::LookupStepKind::segment, found.segment.base_offset);
    step.timestamp = found.segment.max_timestamp;
    step.hit = true;
  }
  return query_stored_segment(cache_, found.segment, nullptr, stop,
                              [&](StoredLog& log) { return find_stored_record(log, found.end_offset, target, query); });
}

Result<std::vector<storage::AbortedEntry>> RemoteReader::aborted_entries(const RemoteSegment& segment,
                                                                         const std::stop_token& stop) const {
  const StoredLog log(cache_, segment, StoredLog::Keeping::last_block, nullptr, stop);
  Result<std::vector<storage::AbortedEntry>> entries = read_stored_aborts(log);
  if (entries) return entries;
  if (entries.error().code == Errc::corrupt) forget(segment);
  return unreadable_segment(segment, entries.error());
}

std::shared_ptr<const ByteSource> RemoteReader::open_log(RemoteSegment segment, ReadPattern pattern,
                                                         std::stop_token stop) const {
  return std::make_shared<StoredLog>(cache_, std::move(segment), StoredLog::Keeping::last_block,
                                     within_one_segment(pattern), std::move(stop));
}

Result<StoredBatches> RemoteReader::read(const SegmentChain& chain, const BatchQuery& query, Offset remote_end,
                                         const std::stop_token& stop) const {
  const NextSegment next_segment = along_chain(chain, remote_end, query.pattern);
  for (BatchQuery rest = query;;) {
    const FoundSegment found = TRY(chain.holding(rest.from));
    StoredBatches batches = TRY(read_found_segment(cache_, found, rest, next_segment, stop));
    const bool is_in_gap = batches.range.size.value == 0 && batches.next_offset == found.end_offset;
    if (!is_in_gap || found.end_offset >= std::min(query.end, remote_end)) return batches;
    rest.from = found.end_offset;
  }
}

Result<MaybeRecord> RemoteReader::find_by_timestamp(const SegmentChain& chain, TimestampMs target,
                                                    const TimeQuery& query, const std::stop_token& stop) const {
  // Unlike in Kafka, a segment that matches only before `query.from` does not end the search.
  for (TimeQuery rest = query;;) {
    const std::optional<FoundSegment> found = TRY(chain.next_reaching(target, rest.from, query.end));
    TRY(chain.require(rest.from, found ? found->segment.base_offset : query.end));
    if (!found) return MaybeRecord();
    const MaybeRecord record = TRY(find_by_timestamp(*found, target, rest, stop));
    if (record) return record;
    rest.from = found->end_offset;
  }
}

Result<MaybeRecord> RemoteReader::find_max_timestamp(const SegmentChain& chain, const TimeQuery& query,
                                                     const std::stop_token& stop) const {
  TRY(chain.require(query.from, query.end));
  const std::optional<FoundSegment> top = TRY(chain.with_max_timestamp(query.from, query.end));
  if (!top || top->segment.max_timestamp.value < 0) return MaybeRecord();
  const MaybeRecord record = TRY(find_by_timestamp(*top, top->segment.max_timestamp, query, stop));
  if (record) return record;

  // That record has been deleted, so the rest of its segment competes with the later segments.
  const auto scan = [&](StoredLog& log) { return scan_for_max_timestamp(log, top->end_offset, query); };
  TimestampMs max = TRY(query_stored_segment(cache_, top->segment, nullptr, stop, scan));
  const std::optional<FoundSegment> later = TRY(chain.with_max_timestamp(top->end_offset, query.end));
  if (later) max = std::max(max, later->segment.max_timestamp);
  if (max.value < 0) return MaybeRecord();
  return find_by_timestamp(chain, max, query, stop);
}

Result<RemoteAborts> RemoteReader::aborted_transactions(const SegmentChain& chain, Offset from, Offset end,
                                                        Offset remote_end, const std::stop_token& stop) const {
  RemoteAborts aborts;
  for (Offset next_marker = from; !aborts.is_complete;) {
    const std::optional<FoundSegment> found = TRY(chain.next_with_txn_index(next_marker, remote_end));
    // A segment that the catalog lacks could have a marker for these records.
    TRY(chain.require(next_marker, found ? found->segment.base_offset : remote_end));
    if (!found) break;
    const std::vector<storage::AbortedEntry> entries = TRY(aborted_entries(found->segment, stop));
    for (const storage::AbortedEntry& entry : entries) {
      if (aborts.is_complete || entry.last_offset >= found->end_offset) break;
      if (entry.last_offset < next_marker) continue;
      if (entry.first_offset < end) aborts.aborted.push_back({entry.producer_id, entry.first_offset});
      aborts.is_complete = entry.last_stable_offset >= end;
    }
    next_marker = found->end_offset;
  }
  std::ranges::sort(aborts.aborted, {}, &storage::AbortedTransaction::first_offset);
  return aborts;
}

void RemoteReader::forget(const RemoteSegment& segment) const {
  cache_->parts().forget(segment);
}

bool RemoteReader::expire() const {
  return cache_->parts().expire(kCachedPartLifetime);
}

}  // namespace cordwood::remote_log
