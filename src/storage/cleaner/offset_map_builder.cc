#include "storage/cleaner/offset_map_builder.h"

#include <fmt/format.h>

#include <algorithm>

#include "record/legacy.h"
#include "record/walk.h"
#include "storage/cleaner/batch_chunks.h"
#include "storage/cleaner/large_batches.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<std::vector<AbortedEntry>> aborted_between(const SegmentList& segments, Offset from, Offset to) {
  std::vector<AbortedEntry> found;
  std::size_t i = floor_segment(segments, from);
  if (i == segments.size()) i = 0;
  for (; i < segments.size(); ++i) {
    for (const AbortedEntry& entry : TRY(segments[i]->aborted_entries())) {
      if (entry.last_offset >= from && entry.first_offset < to) found.push_back(entry);
      // Nothing behind this one began below `to`.
      if (entry.last_stable_offset >= to) return found;
    }
  }
  return found;
}

Result<void> OffsetMapBuilder::run() {
  const SegmentList& all = *segments_;
  transactions_.add(TRY(aborted_between(all, range_.first_dirty, range_.end)));
  std::size_t i = floor_segment(all, range_.first_dirty);
  if (i == all.size()) i = 0;
  for (; i < all.size() && all[i]->base_offset() < range_.end; ++i) {
    const bool is_last = i + 1 == all.size() || all[i + 1]->base_offset() >= range_.end;
    Result<Goes> taken = take_segment(*all[i], is_last ? range_.end : all[i + 1]->base_offset());
    if (!taken) return taken.error();
    if (*taken == Goes::full) break;
  }
  return {};
}

Result<OffsetMapBuilder::Goes> OffsetMapBuilder::take_segment(const Segment& segment, Offset next_base) {
  const std::shared_ptr<io::File> file = TRY(segment.file());
  const FilePosition end{segment.size().value};
  FilePosition from{0};
  if (segment.base_offset() < range_.first_dirty) {
    const std::optional<BatchInfo> first = TRY(segment.find_batch(range_.first_dirty, end));
    from = first ? first->position : end;
  }
  is_plain_ = from == FilePosition{0};
  const std::int64_t records_before = records_read_;
  BatchChunks chunks(*file, from, end, window_);
  chunks.reserve_from(limits.memory, 1);
  while (true) {
    BytesView rest = TRY(chunks.next());
    if (rest.empty()) break;
    TRY(between_(ByteCount{static_cast<std::int64_t>(rest.size())}));
    while (!rest.empty()) {
      const BytesView entry = first_entry(rest);
      Result<Goes> taken = take_entry(entry, next_base);
      if (!taken) {
        return Error{taken.error().code, fmt::format("{}: {}", segment.path_of(kLogSuffix), taken.error().what)};
      }
      if (*taken == Goes::full) return Goes::full;
      rest = rest.subspan(entry.size());
    }
  }
  if (is_plain_) plain_segments_[segment.base_offset()] = {next_base, records_read_ - records_before};
  // Offsets between the last batch and the next segment hold nothing.
  map_.set_latest(Offset{next_base.value - 1});
  return Goes::on;
}

Result<OffsetMapBuilder::Goes> OffsetMapBuilder::take_entry(BytesView entry, Offset next_base) {
  const record::EntryInfo info = TRY(record::check_entry(entry));
  // The offset lies outside of the checksum, and decides which value of a key is the last.
  if (info.last_offset <= map_.latest() || info.last_offset >= next_base) {
    return Error{Errc::corrupt,
                 fmt::format("offset {} is out of order: it must be after {} and before the next segment at {}",
                             info.last_offset, map_.latest(), next_base)};
  }
  is_plain_ = is_plain_ && info.header && !info.header->is_control() && !info.header->is_transactional();
  if (info.header) {
    const record::BatchView batch(entry);
    if (info.header->is_control()) {
      TRY(transactions_.on_control(batch, *info.header));
      ++records_read_;
    } else if (transactions_.is_aborted(*info.header)) {
      records_read_ += info.header->record_count;
    } else if (TRY(take_batch(batch, *info.header)) == Goes::full) {
      return Goes::full;
    }
  } else if (TRY(take_legacy(entry)) == Goes::full) {
    return Goes::full;
  }
  if (info.last_offset >= range_.first_dirty) map_.set_latest(info.last_offset);
  return Goes::on;
}

OffsetMapBuilder::Goes OffsetMapBuilder::put(const KeyHash& key, Offset offset) {
  if (map_.is_full()) return Goes::full;
  map_.put(key, offset);
  return Goes::on;
}

[[gnu::always_inline]] inline std::optional<Offset> OffsetMapBuilder::note_record(const record::BatchHeader& header,
                                                                                  const record::RecordShape& shape) {
  // Kafka takes any deltas in a batch that is not compressed.
  if (shape.offset_delta < 0 || shape.offset_delta > header.last_offset_delta) map_.distrust_offsets();
  const Offset offset = record::offset_of(header, shape);
  if (!shape.has_key() || offset < range_.first_dirty) return std::nullopt;
  if (shape.value_size < 0) map_.note_tombstone(offset);
  return offset;
}

Result<OffsetMapBuilder::Goes> OffsetMapBuilder::take_large_batch(const record::BatchView& batch,
                                                                  const record::BatchHeader& header) {
  Goes goes = Goes::on;
  const auto take = [&](const record::RecordShape& shape, const std::optional<KeyHash>& key) {
    if (const std::optional<Offset> offset = note_record(header, shape)) goes = put(*key, *offset);
  };
  TRY(stream_hashed_keys(batch, limits, map_.hasher(), take));
  records_read_ += header.record_count;
  return goes;
}

Result<OffsetMapBuilder::Goes> OffsetMapBuilder::take_batch(const record::BatchView& batch,
                                                            const record::BatchHeader& header) {
  record::ScratchBuffer scratch;
  const std::optional<BytesView> plain = TRY(records_in_one_piece(batch, header, limits, scratch));
  if (!plain) return take_large_batch(batch, header);
  const std::int64_t largest = header.codec_bits() == 0 ? INT64_MAX : limits.largest_record.value;
  keys_.clear();
  offsets_.clear();
  const record::WalkEnd end = record::walk_shapes(
      *plain, header.record_count, largest, [&](std::int32_t, const record::RecordShape& shape) {
        if (const std::optional<Offset> offset = note_record(header, shape)) {
          keys_.emplace_back() = shape.key_bytes();
          offsets_.push_back(*offset);
        }
        return record::Walk::go_on;
      });
  if (!end.ok()) return record::structure_error(end);
  records_read_ += header.record_count;
  map_.hash_all(keys_, hashes_);
  return map_.put_all(hashes_, offsets_) == keys_.size() ? Goes::on : Goes::full;
}

Result<OffsetMapBuilder::Goes> OffsetMapBuilder::take_legacy(BytesView entry) {
  map_.distrust_offsets();  // the messages inside a wrapper may have any
  Goes goes = Goes::on;
  TRY(record::for_each_legacy_record(
      entry,
      [&](const record::LegacyRecord& record) {
        ++records_read_;
        if (record.key && record.offset >= range_.first_dirty) goes = put(map_.hash(*record.key), record.offset);
        return goes == Goes::full ? record::Walk::stop : record::Walk::go_on;
      },
      limits));
  return goes;
}

}  // namespace cordwood::storage
