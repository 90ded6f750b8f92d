#include "storage/log/read/repairing_reader.h"

#include <fmt/format.h>

#include <cstddef>
#include <utility>

#include "storage/health/compaction_gaps.h"
#include "storage/health/log_integrity.h"
#include "storage/index/lookup_trace.h"
#include "storage/log/read/time_lookup.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/repair/checked_reads.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

void release_range_descriptor(const ReadOptions& options, const LogRead& read, FileRange& range) {
  if (options.range_file == RangeFile::held_open || range.size.value == 0) return;
  (*read.search.list)[read.segment_index]->release_descriptor(range);
}

// Runs `attempt`, which reads a watched log and may set its argument. Whatever is wrong with the records is reported,
// an error as a fault at the offset that `locate` returns.
template <class T, class Attempt, class Locate>
Result<T> read_or_report_fault(LogContext& context, MissingFiles& missing_files, const Attempt& attempt,
                               const Locate& locate) {
  LogIntegrity& integrity = context.integrity();
  std::optional<BatchFault> fault;
  // A read takes no lock, so a truncation can make it look wrong once.
  for (int attempts = 0; attempts < 2 && !integrity.needs_repair(); ++attempts) {
    Result<T> result = missing_files.retry([&] {
      fault.reset();
      return attempt(fault);
    });
    if (!result) fault.reset();
    const bool is_unreadable = !result && !is_shortage(result.error()) &&
                               (result.error().code == Errc::corrupt || result.error().code == Errc::io ||
                                result.error().code == Errc::unsupported);
    if (is_unreadable) fault = {locate(), result.error().message()};
    if (!fault && !integrity.needs_repair()) return result;
  }
  if (fault) integrity.report_corruption(fault->suspect, fault->cause);
  return Error{Errc::closed, fmt::format("{} is being repaired", context.partition().to_string())};
}

// The segment in which a lookup by time has failed. If there is no target, it is the one with the largest timestamp.
Offset segment_of_failed_lookup(const SegmentList& segments, std::optional<TimestampMs> target) {
  MaxTimestamp newest{TimestampMs{INT64_MIN}, Offset{0}};
  for (const auto& segment : segments) {
    const Result<TimestampMs> largest = segment->largest_timestamp();
    if (!largest || (target && *largest >= *target)) return segment->base_offset();
    if (*largest > newest.timestamp) newest = {*largest, segment->base_offset()};
  }
  return newest.offset;
}

}  // namespace

Result<ReadResult> RepairingReader::read(const ReadOptions& options, LookupTrace* trace) {
  TRY(context_.lifecycle().check_not_failed());
  if (context_.integrity().is_watched()) return read_replica(options, trace);
  Result<ReadResult> result = missing_files_.retry([&] {
    LogRead read;
    return read_and_verify(options, trace, read);
  });
  if (!result && result.error().code == Errc::corrupt) report_corruption(options.from, result.error().what);
  return result;
}

SequenceRules RepairingReader::replica_rules() const {
  const std::optional<EpochEntry> latest = missing_files_.epochs().latest();
  return context_.integrity().rules(latest ? std::optional(latest->epoch) : std::nullopt);
}

Result<ReadResult> RepairingReader::read_replica(const ReadOptions& options, LookupTrace* trace) {
  const auto read_once = [&](std::optional<BatchFault>& fault) -> Result<ReadResult> {
    LogRead read;
    ReadResult result = TRY(read_and_verify(options, trace, read));
    if (!needs_verification(options, result, trusted_from(options, read))) return result;
    do {
      fault = TRY(verify_read(context_.fs(), options, read, replica_rules()));
    } while (TRY(accept_compaction_gap(context_.fs(), context_.integrity(), *read.search.list, fault)));
    return result;
  };
  return read_or_report_fault<ReadResult>(context_, missing_files_, read_once, [&] { return options.from; });
}

// The search for a fresh batch reads the headers of older ones, and a corrupt header can end it in the wrong place.
Offset RepairingReader::trusted_from(const ReadOptions& options, const LogRead& read) const {
  const FileRange& range = read.result.range;
  const bool starts_too_early =
      range.size > ByteCount{0} &&
      missing_files_.precedes_fresh_batches((*read.search.list)[read.segment_index]->base_offset(), range.position);
  const LogIntegrity& integrity = context_.integrity();
  // If the cleaner has been past a fresh offset, it has just verified and rewritten that segment.
  const bool is_misled =
      (starts_too_early || read.first_batch_is_unexpected) && options.from >= integrity.health().compacted_below;
  return is_misled || read.skipped_to ? Offset{INT64_MAX} : integrity.fresh_from();
}

Result<ReadResult> RepairingReader::read_and_verify(const ReadOptions& options, LookupTrace* trace, LogRead& read) {
  const LogReader reader(context_.partition(), segments_);
  Result<void> found = reader.read(options, ReadMode::may_wait, trace, read);
  if (read.skipped_to && !context_.integrity().is_watched()) {
    report_corruption(options.from,
                      fmt::format("a batch has an invalid length; reading continues at offset {}", *read.skipped_to));
  }
  TRY(std::move(found));
  TRY(finish_aborted_search(reader, read));
  if (read.index_is_suspect) context_.listeners().request_repair();
  ReadResult result = read.result;  // a copy, because `read` is verified through the open file
  release_range_descriptor(options, read, result.range);
  return result;
}

Result<void> RepairingReader::finish_aborted_search(const LogReader& reader, LogRead& read) {
  while (read.unverified != nullptr) {
    TRY(verifier_.verify(*read.unverified));
    TRY(reader.resume(read, ReadMode::may_wait));
  }
  return {};
}

Result<LocalAborts> RepairingReader::aborted_transactions(Offset from, Offset end) {
  return missing_files_.retry([&]() -> Result<LocalAborts> {
    const LogReader reader(context_.partition(), segments_);
    while (true) {
      TRY(context_.lifecycle().check_not_failed());
      if (context_.integrity().needs_repair()) {
        return Error{Errc::closed, fmt::format("{} is being repaired", context_.partition().to_string())};
      }
      LogRead read;
      read.search = {.list = segments_.published(), .from = from, .end = end};
      if (read.search.list->empty()) return context_.lifecycle().rejection();
      // The range may reach into the local log. The search must not stop before the segment in which it ends.
      const std::size_t last = floor_segment(*read.search.list, end - OffsetDelta{1});
      read.search.first = last == read.search.list->size() ? 0 : last;
      TRY(reader.resume(read, ReadMode::may_wait));
      TRY(finish_aborted_search(reader, read));
      // The index of a segment that has left the log meanwhile was used without a verification.
      const Offset first_base = read.search.list->front()->base_offset();
      const auto current = segments_.published();
      if (current->empty() || current->front()->base_offset() != first_base) continue;
      return LocalAborts{first_base, std::move(read.result.aborted)};
    }
  });
}

Result<bool> RepairingReader::read_if_cached(const ReadOptions& options, LookupTrace* trace, ReadResult& into) const {
  TRY(context_.lifecycle().check_not_failed());
  // An attempt that is given up must leave no steps in the caller's trace.
  std::optional<LookupTrace> steps;
  if (trace != nullptr) steps = *trace;
  LogRead read;
  into.aborted.clear();
  read.result.aborted.swap(into.aborted);
  Result<void> found =
      LogReader(context_.partition(), segments_).read(options, ReadMode::cached_only, steps ? &*steps : nullptr, read);
  const bool is_final = found ? read.unverified == nullptr && !read.index_is_suspect && !read.skipped_to
                              : found.error().code == Errc::out_of_range;
  if (!is_final) return false;
  const LogIntegrity& integrity = context_.integrity();
  if (integrity.is_watched() && found &&
      (integrity.needs_repair() || needs_verification(options, read.result, trusted_from(options, read)))) {
    return false;
  }
  if (trace != nullptr) *trace = std::move(*steps);
  TRY(std::move(found));
  release_range_descriptor(options, read, read.result.range);
  into = std::move(read.result);
  return true;
}

Result<std::optional<FoundRecord>> RepairingReader::find_by_timestamp(TimestampMs target, LookupTrace* trace,
                                                                      std::optional<ByteCount> max_batch_bytes) {
  return find_and_verify(target, [&] {
    TimeLookup lookup(segments_, context_.config(), max_batch_bytes);
    lookup.reserve_from(context_.large_work());
    Result<std::optional<FoundRecord>> found = lookup.first_at_or_after(target, trace);
    if (lookup.met_suspect_index()) context_.listeners().request_repair();
    return found;
  });
}

Result<std::optional<FoundRecord>> RepairingReader::find_max_timestamp(std::optional<ByteCount> max_batch_bytes) {
  return find_and_verify(std::nullopt, [&] {
    return TimeLookup(segments_, context_.config(), max_batch_bytes)
        .reserve_from(context_.large_work())
        .with_max_timestamp();
  });
}

Result<std::optional<FoundRecord>> RepairingReader::find_and_verify(
    std::optional<TimestampMs> target, const std::function<Result<std::optional<FoundRecord>>()>& find) {
  using Found = std::optional<FoundRecord>;
  TRY(context_.lifecycle().check_not_failed());
  if (context_.integrity().is_watched()) {
    const auto find_once = [&](std::optional<BatchFault>& fault) -> Result<Found> {
      const TimeSearch search{target, TRY(find())};
      do {
        fault = TRY(verify_time_search(segments_, search, TimeSearchPart::all, replica_rules()));
      } while (TRY(accept_compaction_gap(context_.fs(), context_.integrity(), *segments_.published(), fault)));
      return search.found;
    };
    const auto locate = [&] { return segment_of_failed_lookup(*segments_.published(), target); };
    return read_or_report_fault<Found>(context_, missing_files_, find_once, locate);
  }
  return missing_files_.retry([&]() -> Result<Found> {
    const TimeSearch search{target, TRY(find())};
    const auto fault = TRY(verify_time_search(segments_, search, TimeSearchPart::scanned, SequenceRules::lenient()));
    if (!fault) return search.found;
    report_corruption(fault->suspect, fault->cause);
    // No other copy of the corrupt batch exists, so an intact batch after it is the best result.
    if (!TRY(verify_time_search(segments_, search, TimeSearchPart::result, SequenceRules::lenient()))) {
      return search.found;
    }
    return Error{Errc::corrupt, fault->cause};
  });
}

void RepairingReader::report_corruption(Offset from, std::string_view what) {
  if (reported_corruption_.exchange(true)) return;
  context_.logger().warn(
      "{}: a read from offset {} found corrupt data ({}). Run `cordwood verify` to locate it and `cordwood repair` to "
      "keep the readable records",
      context_.directory(), from, what);
}

}  // namespace cordwood::storage
