#include "datadir/indexed_start.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "datadir/remote/remote_part.h"
#include "record/batch.h"
#include "storage/index/offset_index.h"
#include "storage/index/time_index.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

// Returns the last entry for which `is_before` holds. It reads single entries, because the index of an active segment
// is megabytes of zeros after its last entry. `is_before` must be false for those.
template <std::size_t EntrySize, class Predicate>
std::optional<std::array<std::byte, EntrySize>> last_index_entry(io::FileSystem& fs, const PartitionOnDisk& partition,
                                                                 const SegmentOnDisk& segment, std::string_view suffix,
                                                                 Predicate is_before) {
  const io::Path path = io::join(partition.directory, storage::segment_file_name(segment.base_offset, suffix));
  const auto file = fs.open(path, io::OpenMode::read);
  if (!file) return std::nullopt;
  const Result<ByteCount> size = (*file)->size();
  if (!size) return std::nullopt;
  constexpr auto kSize = static_cast<std::int64_t>(EntrySize);
  std::optional<std::array<std::byte, EntrySize>> found;
  std::int64_t low = 0;
  std::int64_t high = size->value / kSize;
  while (low < high) {
    const std::int64_t middle = low + ((high - low) / 2);
    std::array<std::byte, EntrySize> entry{};
    const Result<std::size_t> count = (*file)->read_at(FilePosition{middle * kSize}, entry);
    if (count && *count == EntrySize && is_before(BytesView(entry))) {
      found = entry;
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return found;
}

Offset offset_in_index(const SegmentOnDisk& segment, BytesView entry, std::size_t field) {
  return Offset{record::add_wrapping(segment.base_offset.value, load_be<std::int32_t>(entry, field))};
}

// Returns true only if the headers from `from` to the end of the segment are all readable and older than `target`.
bool is_rest_older(const ByteSource& log, const SegmentOnDisk& segment, FilePosition from, TimestampMs target) {
  const FilePosition end{segment.size.value};
  storage::BatchScan scan(log, from, end);
  while (true) {
    const auto batch = scan.next();
    if (!batch || !*batch) return batch && scan.position() == end;
    if ((*batch)->max_timestamp >= target) return false;
  }
}

}  // namespace

FilePosition indexed_start(io::FileSystem& fs, const PartitionOnDisk& partition, const SegmentOnDisk& segment,
                           const ByteSource& log, Offset target) {
  const auto is_before = [&](BytesView entry) {
    return load_be<std::int32_t>(entry, 4) > 0 && offset_in_index(segment, entry, 0) <= target;
  };
  const auto entry = last_index_entry<storage::OffsetIndex::kEntrySize>(fs, partition, segment,
                                                                        storage::kOffsetIndexSuffix, is_before);
  if (!entry) return FilePosition{0};
  const FilePosition position{load_be<std::int32_t>(*entry, 4)};
  const FilePosition end{segment.size.value};
  if (position >= end) return FilePosition{0};
  storage::BatchScan scan(log, position, end);
  const Offset last_offset = offset_in_index(segment, *entry, 0);
  const auto batch = scan.next();
  const bool fits = batch && *batch && (*batch)->magic <= 2 && (*batch)->last_offset == last_offset;
  return fits ? position : FilePosition{0};
}

TimeStart indexed_time_start(io::FileSystem& fs, const PartitionOnDisk& partition, const SegmentOnDisk& segment,
                             const ByteSource& log, TimestampMs target) {
  const TimeStart beginning{FilePosition{0}, segment.base_offset};
  // The index beside a .swap file is that of the segment which it replaces.
  if (!segment.name_suffix.empty()) return beginning;
  const auto time_of = [](BytesView entry) { return TimestampMs{load_be<std::int64_t>(entry, 0)}; };
  const auto is_before = [&](BytesView entry) { return time_of(entry) > TimestampMs{0} && time_of(entry) < target; };
  const auto entry =
      last_index_entry<storage::TimeIndex::kEntrySize>(fs, partition, segment, storage::kTimeIndexSuffix, is_before);
  if (!entry) return beginning;
  // The entry claims that the batch ending at `offset` has `time`, and that no batch before it is newer.
  const TimestampMs time = time_of(*entry);
  const Offset offset = offset_in_index(segment, *entry, 8);
  storage::BatchScan scan(log, indexed_start(fs, partition, segment, log, offset), FilePosition{segment.size.value});
  while (true) {
    const auto batch = scan.next();
    if (!batch || !*batch || (*batch)->max_timestamp > time) return beginning;
    if ((*batch)->last_offset < offset) continue;
    const bool fits = (*batch)->last_offset == offset && (*batch)->max_timestamp == time;
    return fits ? TimeStart{(*batch)->position, offset} : beginning;
  }
}

Offset indexed_time_offset(io::FileSystem& fs, const PartitionOnDisk& partition, TimestampMs target) {
  Offset offset{0};
  for (const SegmentOnDisk& segment : partition.segments) {
    if (segment.remote) {
      const RemoteRange& range = segment.remote->range;
      if (!range.segment || range.segment->max_timestamp >= target) return range.from;
      offset = range.end;
      continue;
    }
    const auto log = fs.open(partition.log_file(segment), io::OpenMode::read);
    if (!log) return segment.base_offset;
    const TimeStart start = indexed_time_start(fs, partition, segment, **log, target);
    offset = start.offset;
    if (!is_rest_older(**log, segment, start.position, target)) break;
  }
  return offset;
}

}  // namespace cordwood::offline
