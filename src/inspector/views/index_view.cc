#include <fmt/format.h>

#include <algorithm>

#include "datadir/rendering.h"
#include "inspector/views/partition_files.h"
#include "inspector/views/views.h"
#include "storage/directory_files.h"
#include "storage/index/index_check.h"
#include "storage/log/retention.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::inspector {
namespace {

api::IndexEntry offset_row(const OpenSegment& open, const storage::IndexEntry& entry, const std::optional<storage::IndexEntry>& previous) {
  api::IndexEntry row;
  row.offset = entry.offset.value;
  row.position = entry.position.value;
  if (previous && (entry.offset <= previous->offset || entry.position <= previous->position)) {
    row.says = "This entry is out of order, so the index file is corrupt.";
    return row;
  }
  if (entry.position < FilePosition{0} || entry.position >= open.end) {
    row.says = fmt::format("This entry points beyond the end of {}, which has {}.", open.name,
                           offline::counted(open.end.value, "byte"));
    return row;
  }
  storage::BatchScan scan(*open.file, entry.position, open.end);
  const auto batch = scan.next();
  if (!batch || !*batch || !is_plausible(**batch, open.at.base, {})) {
    row.says = fmt::format("No batch starts at position {}.", entry.position);
    return row;
  }
  row.fits = storage::fits(entry, **batch, open.at.base);
  if (!row.fits) {
    row.says = fmt::format("The batch at position {} ends at offset {}, which is beyond the offset in this entry.",
                           entry.position, (*batch)->last_offset);
  } else if ((*batch)->last_offset == entry.offset) {
    row.says = fmt::format("The batch with offsets {} to {} starts at position {}.", (*batch)->base_offset,
                           entry.offset, entry.position);
  } else {
    row.says = fmt::format("A lookup of offset {} or later can start at position {}, at the batch with base offset {}.",
                           entry.offset, entry.position, (*batch)->base_offset);
  }
  return row;
}

api::IndexEntry time_row(const PartitionAt& at, const OpenSegment& open, const storage::TimeEntry& entry,
                         const std::optional<storage::TimeEntry>& previous) {
  api::IndexEntry row;
  row.offset = entry.offset.value;
  row.timestamp_ms = entry.timestamp.value;
  if (previous && (entry.offset <= previous->offset || entry.timestamp <= previous->timestamp)) {
    row.says = "This entry is out of order, so the index file is corrupt.";
    return row;
  }
  if (entry.offset < open.at.base) {
    row.says = "This entry's offset is below the segment's base offset.";
    return row;
  }
  const auto found = batch_reaching(at, open, entry.offset);
  if (!found) {
    row.says = found.error().message();
    return row;
  }
  row.position = found->info.position.value;
  row.fits = storage::fits(entry, found->info);
  row.says =
      row.fits ? fmt::format("No record up to offset {} is later than {}. The batch for that offset is at position {}.",
                             entry.offset, storage::describe_time(entry.timestamp), found->info.position)
               : fmt::format("The largest timestamp in the batch for offset {} is {}, which does not match this entry.",
                             entry.offset, storage::describe_time(found->info.max_timestamp));
  return row;
}

}  // namespace

Result<api::IndexPage> view_index(const PartitionAt& at, const api::IndexQuery& query) {
  const std::int64_t from = query.from.value_or(0);
  const std::int64_t limit = query.limit.value_or(100);
  if (from < 0) return Error{Errc::invalid, "from: must be 0 or more"};
  if (limit < 1 || limit > 500) return Error{Errc::invalid, "limit: must be 1 to 500"};
  const bool by_time = query.kind == api::IndexKind::time;
  const std::int64_t entry_size = by_time ? storage::TimeIndex::kEntrySize : storage::OffsetIndex::kEntrySize;
  const ExtentAt extent = TRY(extent_of(at));
  const OpenSegment open = TRY(open_segment(at, extent, Offset{query.base}));
  const Offset base = open.at.base;
  api::IndexPage page;
  page.file = storage::segment_file_name(base, by_time ? storage::kTimeIndexSuffix : storage::kOffsetIndexSuffix);
  const std::optional<IndexOnDisk> index = TRY(by_time ? open_time_index(at, open.at) : open_offset_index(at, open.at));
  if (!index) {
    page.problem = "This index file does not exist, so lookups scan the segment from its first batch.";
    return page;
  }
  page.file_bytes = index->file_size().value;
  page.entries_total = index->entries();
  if (page.file_bytes % entry_size != 0) {
    page.problem = fmt::format("The file size, {}, is not a multiple of the entry size, {} bytes.",
                               offline::counted(page.file_bytes, "byte"), entry_size);
  }
  // With the one before, to see whether they ascend.
  const std::int64_t first = std::max<std::int64_t>(std::min(from, index->entries()) - 1, 0);
  const ByteVector bytes = TRY(index->read(first, limit + 1));
  std::optional<storage::IndexEntry> last_offset;
  std::optional<storage::TimeEntry> last_time;
  for (std::int64_t i = 0; (i + 1) * entry_size <= static_cast<std::int64_t>(bytes.size()); ++i) {
    const BytesView raw = BytesView(bytes).subspan(static_cast<std::size_t>(i * entry_size), static_cast<std::size_t>(entry_size));
    const std::int64_t number = first + i;
    const bool is_shown = number >= from && static_cast<std::int64_t>(page.rows.size()) < limit;
    if (by_time) {
      const storage::TimeEntry entry = time_entry_of(raw, base);
      if (is_shown) page.rows.push_back(time_row(at, open, entry, last_time));
      last_time = entry;
    } else {
      const storage::IndexEntry entry = offset_entry_of(raw, base);
      if (is_shown) page.rows.push_back(offset_row(open, entry, last_offset));
      last_offset = entry;
    }
    if (!is_shown) continue;
    page.rows.back().number = number;
    page.rows.back().at = number * entry_size;
    page.rows.back().hex = hex_of(raw, raw.size());
  }
  return page;
}

}  // namespace cordwood::inspector
