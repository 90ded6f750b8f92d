#include "broker/share_fetch/log_slice.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "record/legacy.h"
#include "storage/log/partition_log.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::broker::share_fetch {
namespace {

constexpr std::int64_t kMinSliceReadBytes = 64 * KiB;
constexpr std::int64_t kSliceReadGrowth = 4;
// A read returns whole batches, so it reaches min_bytes only if its limit also has space for the batch across it.
constexpr std::int64_t kMinBytesProbeSlack = 16 * MiB;

Result<storage::ReadResult> read_log_range(const storage::PartitionLog& log, const SliceOptions& options,
                                           ByteCount limit, ReadMode mode) {
  const storage::ReadOptions read{
      .from = options.position.offset,
      .max_bytes = limit,
      .at_least_one_batch = true,
      .limit = options.is_read_committed ? storage::ReadLimit::last_stable : storage::ReadLimit::high_watermark,
      .range_file = storage::RangeFile::opened_on_demand};
  if (mode == ReadMode::may_wait) return log.read(read);
  storage::ReadResult result;
  if (!TRY(log.read_if_cached(read, result))) return would_wait();
  return result;
}

// `next_offset` is the first offset that the batch can have.
LogBatch describe_log_batch(const storage::BatchScan& scan, const storage::BatchInfo& info, Offset next_offset) {
  if (info.magic >= 2) {
    const record::BatchHeader header = scan.header();
    return {info.base_offset, info.last_offset, header.producer_id, header.is_transactional(), header.is_control()};
  }
  // A compressed message of the old formats names only its last offset. Clients report the offsets that it lacks as
  // gaps.
  const BytesView header = scan.header_bytes();
  const bool is_wrapper =
      header.size() > record::kLegacyAttributes && (load_be<std::uint8_t>(header, record::kLegacyAttributes) & 7) != 0;
  return {.base_offset = is_wrapper ? std::min(next_offset, info.last_offset) : info.last_offset,
          .last_offset = info.last_offset};
}

// The last offset that the acquisition can reach, if every record in the window turns out to be taken.
Offset last_needed_offset(const SliceOptions& options, const LogBatch& first) {
  const Offset first_new = std::max({options.position.offset, options.position.window_end, first.base_offset});
  return {first_new.value + std::min(options.max_records, options.position.capacity) - 1};
}

// Adds the batches of `read` that the slice does not have yet. Returns whether reading more would be useless.
Result<bool> scan_slice_headers(const storage::ReadResult& read, const ByteSource& file, const SliceOptions& options,
                                LogSlice& slice) {
  const FileRange& range = read.range;
  if (slice.range.source != range.source || slice.range.position != range.position || slice.range.size > range.size) {
    slice.batches.clear();
    slice.ends.clear();
    slice.range = {range.source, range.position, {}};
  }
  const FilePosition end = range.position + range.size;
  storage::BatchScan scan(file, range.position + slice.range.size, end);
  while (scan.position() < end) {
    const FilePosition position = scan.position();
    const Offset next_offset = slice.batches.empty() ? options.position.offset : next(slice.batches.back().last_offset);
    const Result<std::optional<storage::BatchInfo>> info = scan.next();
    if (!info && info.error().code != Errc::corrupt) return info.error();
    const std::optional<LogBatch> batch =
        info && *info ? std::optional(describe_log_batch(scan, **info, next_offset)) : std::nullopt;
    // The window must not take over impossible offsets: it would skip the real records for good.
    if (!batch || batch->base_offset > batch->last_offset || batch->last_offset >= read.log_end_offset ||
        batch->base_offset < (slice.batches.empty() ? Offset{0} : next_offset)) {
      if (!slice.batches.empty()) return true;
      return Error{Errc::corrupt, fmt::format("the batch at position {} has a corrupt header", position)};
    }
    slice.batches.push_back(*batch);
    slice.ends.push_back(scan.position());
    slice.range.size = scan.position() - range.position;
    if (batch->last_offset >= last_needed_offset(options, slice.batches.front())) return true;
  }
  const Offset visible_end = options.is_read_committed ? read.last_stable_offset : read.high_watermark;
  return next(slice.batches.back().last_offset) >= visible_end;
}

void complete_slice(const storage::ReadResult& read, const SliceOptions& options, LogSlice& slice) {
  slice.available = std::min(slice.available, options.max_bytes);
  slice.is_in_closed_segment = read.in_older_segment;
  for (const storage::AbortedTransaction& aborted : read.aborted) {
    slice.aborted.push_back({aborted.producer_id, aborted.first_offset});
  }
}

}  // namespace

FileRange LogSlice::cut(Offset first, Offset last) const {
  const auto from =
      static_cast<std::size_t>(std::ranges::lower_bound(batches, first, {}, &LogBatch::last_offset) - batches.begin());
  const auto end =
      static_cast<std::size_t>(std::ranges::upper_bound(batches, last, {}, &LogBatch::base_offset) - batches.begin());
  if (from == batches.size()) return {};
  const FilePosition start = from == 0 ? range.position : ends[from - 1];
  // Offsets that all lie in a gap get the next batch, because clients ignore a partition without records.
  return {range.source, start, ends[std::max(end, from + 1) - 1] - start};
}

Result<LogSlice> read_slice(const storage::PartitionLog& log, const SliceOptions& options, ReadMode mode) {
  LogSlice slice;
  storage::ReadResult read;
  const ByteCount min_bytes = std::min(options.min_bytes, options.max_bytes);
  std::int64_t wanted = std::max({kMinSliceReadBytes, 2 * options.expected_bytes.value, 2 * min_bytes.value});
  for (;; wanted *= kSliceReadGrowth) {
    read = TRY(read_log_range(log, options, std::min(ByteCount{wanted}, options.max_bytes), mode));
    if (read.range.size.value == 0) return LogSlice();
    if (read.range.size > options.max_bytes && !options.at_least_one_batch) {
      LogSlice too_large;
      too_large.available = options.max_bytes;
      return too_large;
    }
    const std::shared_ptr<const ByteSource> file = TRY(open_source(read.range, mode));
    if (mode == ReadMode::may_wait) TRY(file->prefetch(read.range.position, read.range.size));
    if (TRY(scan_slice_headers(read, *file, options, slice)) || wanted >= options.max_bytes.value) break;
  }
  slice.available = read.range.size;
  if (slice.available < min_bytes) {
    slice.available = TRY(read_log_range(log, options, {min_bytes.value + kMinBytesProbeSlack}, mode)).range.size;
  }
  complete_slice(read, options, slice);
  return slice;
}

Result<LogSlice> slice_remote_batches(const storage::ReadResult& read, const SliceOptions& options) {
  LogSlice slice;
  if (read.range.size.value == 0) return slice;
  TRY(scan_slice_headers(read, *read.range.source, options, slice));
  slice.available = read.range.size;
  complete_slice(read, options, slice);
  return slice;
}

}  // namespace cordwood::broker::share_fetch
