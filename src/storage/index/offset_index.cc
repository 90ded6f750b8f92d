#include "storage/index/offset_index.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "base/bytes.h"
#include "storage/index/index_search.h"
#include "storage/index/lookup_trace.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

namespace {

constexpr std::size_t kOffsetEntryRelative = 0;  // i32
constexpr std::size_t kPosition = kOffsetEntryRelative + 4;  // i32
static_assert(kPosition + 4 == OffsetIndex::kEntrySize);

std::int32_t relative_in_offset_entry(BytesView entry) { return load_be<std::int32_t>(entry, kOffsetEntryRelative); }
std::int32_t position(BytesView entry) { return load_be<std::int32_t>(entry, kPosition); }

}  // namespace

Result<std::unique_ptr<OffsetIndex>> OffsetIndex::open(io::FileSystem& fs, const io::Path& path, Offset base_offset,
                                                       ByteCount capacity, Growth growth) {
  std::unique_ptr<IndexFile> file = TRY(IndexFile::open(fs, path, kEntrySize, capacity, growth));
  return std::unique_ptr<OffsetIndex>(new OffsetIndex(std::move(file), base_offset));
}

IndexEntry OffsetIndex::lookup(Offset target, LookupTrace* trace) const {
  return lookup(target, ReadMode::may_wait, trace).value();
}

Result<IndexEntry> OffsetIndex::lookup(Offset target, ReadMode mode, LookupTrace* trace) const {
  IndexEntry none{base_offset_, {0}};
  if (target < base_offset_) return none;
  std::int64_t relative = target.value - base_offset_.value;
  return file_->search<IndexEntry>(mode, [&](BytesView entries, auto can_read) {
    std::int64_t count = count_entries_before(entries, kEntrySize, [&](BytesView e) {
      if (!can_read(e)) return false;
      const bool is_before = relative_in_offset_entry(e) <= relative;
      if (trace != nullptr) {
        trace->probe(LookupStepKind::offset_probe, base_offset_, kOffsetIndexSuffix, (e.data() - entries.data()) / kEntrySize,
                     offset_of_entry(base_offset_, relative_in_offset_entry(e)), {}, FilePosition{position(e)},
                     ByteCount{kEntrySize}, is_before);
      }
      return is_before;
    });
    if (count == 0) return none;
    BytesView found = index_entry(entries, kEntrySize, count - 1);
    // Bytes of a damaged file: the start of the segment is always right.
    if (offset_of_entry(base_offset_, relative_in_offset_entry(found)) < base_offset_ || position(found) < 0) return none;
    return IndexEntry{offset_of_entry(base_offset_, relative_in_offset_entry(found)), {position(found)}};
  });
}

Result<OffsetIndex::Neighbors> OffsetIndex::neighbors_of(FilePosition wanted, ReadMode mode) const {
  return file_->search<Neighbors>(mode, [&](BytesView entries, auto can_read) {
    const auto entry_at = [&](std::int64_t i) -> std::optional<IndexEntry> {
      if (i < 0 || i >= std::ssize(entries) / kEntrySize) return std::nullopt;
      const BytesView e = index_entry(entries, kEntrySize, i);
      if (!can_read(e)) return std::nullopt;
      return IndexEntry{offset_of_entry(base_offset_, relative_in_offset_entry(e)), {position(e)}};
    };
    const std::int64_t count =
        count_entries_before(entries, kEntrySize, [&](BytesView e) { return can_read(e) && position(e) <= wanted.value; });
    return Neighbors{entry_at(count - 1), entry_at(count)};
  });
}

std::optional<IndexEntry> OffsetIndex::first_at_or_after(FilePosition wanted) const {
  // An entry's position has 32 bits, so the clamp changes no result. It keeps the subtraction from overflowing.
  const FilePosition before{std::max<std::int64_t>(wanted.value, std::numeric_limits<std::int32_t>::min()) - 1};
  const std::optional<IndexEntry> found = neighbors_of(before, ReadMode::may_wait).value().after;
  if (found && found->offset < base_offset_) return std::nullopt;
  return found;
}

Result<void> OffsetIndex::append(Offset last_offset, FilePosition batch_start) {
  constexpr std::int64_t kLargest = std::numeric_limits<std::int32_t>::max();
  if (last_offset < base_offset_ || last_offset.value - base_offset_.value > kLargest || batch_start.value < 0 ||
      batch_start.value > kLargest) {
    return Error{Errc::out_of_range,
                 fmt::format("{}: offset {} at position {} is out of range for a segment with base offset {}", path(),
                             last_offset, batch_start, base_offset_)};
  }
  if (std::optional<IndexEntry> previous = last(); previous && previous->offset >= last_offset) {
    return Error{Errc::corrupt, fmt::format("{}: entry {} has offset {}, so offset {} cannot be appended after it",
                                            path(), entries() - 1, previous->offset, last_offset)};
  }
  std::byte bytes[kEntrySize];
  store_be<std::int32_t>(bytes, kOffsetEntryRelative, static_cast<std::int32_t>(last_offset.value - base_offset_.value));
  store_be<std::int32_t>(bytes, kPosition, static_cast<std::int32_t>(batch_start.value));
  return file_->append(bytes);
}

Result<void> OffsetIndex::fill(BytesView entries) {
  CHECK(file_->entries() == 0, "{} has {} entries", path(), file_->entries());
  return file_->append(entries);
}

std::optional<IndexEntry> OffsetIndex::entry(std::int64_t i) const {
  return file_->read([&](BytesView entries) -> std::optional<IndexEntry> {
    if (i < 0 || i >= static_cast<std::int64_t>(entries.size() / kEntrySize)) return std::nullopt;
    BytesView found = index_entry(entries, kEntrySize, i);
    return IndexEntry{offset_of_entry(base_offset_, relative_in_offset_entry(found)), {position(found)}};
  });
}

std::optional<IndexEntry> OffsetIndex::last() const { return entry(entries() - 1); }

std::optional<std::int64_t> OffsetIndex::first_disorder() const {
  return file_->read([&](BytesView entries) -> std::optional<std::int64_t> {
    std::int64_t last_offset = -1;
    std::int64_t last_position = -1;
    auto count = static_cast<std::int64_t>(entries.size() / kEntrySize);
    for (std::int64_t i = 0; i < count; ++i) {
      BytesView e = index_entry(entries, kEntrySize, i);
      if (relative_in_offset_entry(e) <= last_offset || position(e) <= last_position) return i;
      last_offset = relative_in_offset_entry(e);
      last_position = position(e);
    }
    return std::nullopt;
  });
}

Result<void> OffsetIndex::truncate_to(Offset target) {
  std::int64_t relative = target < base_offset_ ? 0 : target.value - base_offset_.value;
  TRY(file_->map());
  std::int64_t kept = file_->read([&](BytesView entries) {
    return count_entries_before(entries, kEntrySize, [&](BytesView e) { return relative_in_offset_entry(e) < relative; });
  });
  return truncate_to_entries(kept);
}

Result<void> OffsetIndex::truncate_to_entries(std::int64_t count) {
  file_->keep_first(count);
  return {};
}

Result<void> OffsetIndex::reset() { return file_->reset(); }
Result<void> OffsetIndex::resize_to_capacity() { return file_->resize_to_capacity(); }
Result<void> OffsetIndex::trim() { return file_->trim(); }
Result<void> OffsetIndex::sync() { return file_->sync(); }

}  // namespace cordwood::storage
