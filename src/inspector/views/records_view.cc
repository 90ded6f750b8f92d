#include "inspector/views/records_view.h"

#include <fmt/format.h>

#include <algorithm>

#include "inspector/tiers/tier_life.h"

namespace cordwood::inspector {

Result<EntryWalk> walk_log(const PartitionAt& at, const ExtentAt& extent, Offset from, Offset end, ByteCount most_bytes,
                           const std::function<record::Walk(const EntryAt&)>& visit) {
  EntryWalk walk;
  walk.next = from;
  const auto note = [&](std::string problem) {
    if (walk.problem.empty()) walk.problem = std::move(problem);
  };
  const SegmentAt* segment = extent.floor(from);
  if (segment == nullptr && !extent.segments.empty()) segment = &extent.segments.front();
  const SegmentAt* const behind = extent.segments.data() + extent.segments.size();
  ByteVector bytes;
  int opened = 0;
  for (; segment != nullptr && segment != behind && segment->base < end; ++segment) {
    // Empty segments, of which there may be very many, cost an open each.
    if (++opened > 1000) return walk;
    const Result<OpenSegment> open = open_segment(at, *segment);
    if (!open && open.error().code != Errc::not_found) return open.error();
    if (!open && is_only_in_tier(at, extent, std::max(segment->base, walk.next))) return walk;
    if (!open) {
      note(open.error().message());
      continue;
    }
    const Result<FilePosition> start = walk_start_for(at, *open, walk.next);
    if (!start) return start.error();
    storage::BatchScan scan(*open->file, *start, open->end);
    FilePosition counted = *start;
    while (true) {
      if (walk.scanned >= most_bytes) return walk;
      const Result<std::optional<storage::BatchInfo>> next_batch = scan.next();
      if (!next_batch && next_batch.error().code != Errc::corrupt) return next_batch.error();
      if (next_batch && !*next_batch) break;
      if (!next_batch || !is_plausible(**next_batch, segment->base, {})) {
        note(fmt::format("{}: the data at position {} is unreadable, so the rest of the segment was skipped",
                         open->name, counted));
        break;
      }
      const storage::BatchInfo& info = **next_batch;
      counted = info.end();
      // Of small batches all bytes are read, of large ones the header.
      walk.scanned += std::min(info.size, ByteCount{8 * KiB});
      if (info.base_offset >= end && info.magic >= 2) {
        walk.complete = true;
        return walk;
      }
      if (info.last_offset < walk.next) continue;
      if (info.size > kLargestShownBatch) {
        note(fmt::format("{}: the batch at position {} was skipped because it is larger than {} bytes", open->name,
                         info.position, kLargestShownBatch));
      } else {
        bytes.resize(static_cast<std::size_t>(info.size.value));
        bytes.resize(TRY(open->file->read_at(info.position, bytes)));
        walk.scanned += info.size;
        if (static_cast<std::int64_t>(bytes.size()) < info.size.value) {
          note(fmt::format("{}: the file ends inside the batch at position {}", open->name, info.position));
          break;
        }
        EntryAt entry{*open, info, bytes, {}};
        if (info.magic >= 2) entry.header = TRY(record::read_header(bytes));
        if (entry.header && !record::BatchView(bytes).crc_is_valid()) {
          note(fmt::format(
              "{}: the batch at position {} (offsets {} to {}) has a checksum mismatch, so its records may be corrupt",
              open->name, info.position, info.base_offset, info.last_offset));
        }
        if (visit(entry) == record::Walk::stop) return walk;
      }
      if (info.last_offset == Offset{INT64_MAX}) break;
      walk.next = next(info.last_offset);
    }
    walk.next = std::max(walk.next, segment->next);
  }
  walk.complete = true;
  return walk;
}

Result<void> find_in_batch(const PartitionAt& at, BytesView bytes, const storage::BatchInfo& batch, const RecordPlace& place,
                           Offset offset, RecordDecoder& decoder, std::optional<FoundLogRecord>& found) {
  return each_record(at, bytes, batch.magic, [&](const RecordInEntry& record) {
    if (record.record.offset < offset) return record::Walk::go_on;
    if (record.record.offset == offset) {
      found.emplace();
      found->record = shown_record(at, record, place, &decoder);
      found->batch = batch;
      if (batch.magic >= 2) found->header = record::BatchView(bytes).header();
      found->aborted = place.aborted;
      if (record.record.key) found->key = to_vector(*record.record.key);
      found->has_value = record.record.value.has_value();
    }
    return record::Walk::stop;
  });
}

Result<FoundLogRecord> find_log_record(const PartitionAt& at, const ExtentAt& extent, Offset offset, RecordDecoder& decoder) {
  if (offset < Offset{0}) return Error{Errc::invalid, "offset: must be 0 or more"};
  if (offset < extent.log_start) {
    return Error{Errc::not_found,
                 fmt::format("Offset {} was deleted by retention or by DeleteRecords. The log starts at {}.", offset,
                             extent.log_start)};
  }
  if (offset >= extent.log_end) {
    return Error{Errc::not_found,
                 fmt::format("Offset {} has not been written yet. The log ends at {}.", offset, extent.log_end)};
  }
  if (is_only_in_tier(at, extent, offset)) return find_tier_record(at, offset, decoder);
  std::optional<FoundLogRecord> found;
  std::string why;
  const EntryWalk walk = TRY(walk_log(at, extent, offset, next(offset), ByteCount{64 * MiB}, [&](const EntryAt& entry) {
    if (entry.info.magic >= 2 && entry.info.base_offset > offset) return record::Walk::stop;
    RecordPlace place{entry.open.at.base, entry.info.position, entry.header && entry.header->is_control(), false};
    if (entry.header) place.aborted = AbortedTransactions::around(at, extent, offset, next(offset)).covers(*entry.header);
    const auto walked = find_in_batch(at, entry.bytes, entry.info, place, offset, decoder, found);
    if (found) found->segment = entry.open.at;
    if (!walked && !found) why = walked.error().message();
    return record::Walk::stop;
  }));
  if (found) {
    found->problem = walk.problem;
    return std::move(*found);
  }
  // Local retention may have deleted the segment during the walk.
  if (is_only_in_tier(at, extent, offset)) return find_tier_record(at, offset, decoder);
  if (why.empty()) why = walk.problem;
  if (!why.empty()) return Error{Errc::not_found, fmt::format("Offset {} cannot be read: {}.", offset, why)};
  return Error{Errc::not_found,
               fmt::format("Offset {} is between the log start offset ({}) and the log end offset ({}), but compaction "
                           "removed it. Either a later record has the same key, or it was a tombstone that expired.",
                           offset, extent.log_start, extent.log_end)};
}

}  // namespace cordwood::inspector
