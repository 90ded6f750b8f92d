#include "storage/cleaner/batch_filter.h"

#include <fmt/format.h>

#include <algorithm>

#include "record/builder.h"
#include "record/compression.h"
#include "record/legacy.h"
#include "record/stream/record_copy.h"
#include "record/walk.h"
#include "storage/cleaner/large_batches.h"
#include "storage/cleaner/record_fate.h"
#include "storage/cleaner/record_rewriter.h"

namespace cordwood::storage {

LastOfProducers last_of_producers(const std::vector<ProducerEntry>& active) {
  LastOfProducers last;
  for (const ProducerEntry& entry : active) {
    LastOfProducer& of = last[entry.producer_id];
    of.epoch = entry.epoch;
    if (!entry.batches.empty() && entry.batches.back().last_offset >= Offset{0}) {
      of.last_data_offset = entry.batches.back().last_offset;
    }
  }
  return last;
}

const char* to_string(BatchFate fate) {
  switch (fate) {
    case BatchFate::copied: return "copied";
    case BatchFate::rewritten: return "rewritten";
    case BatchFate::emptied: return "emptied";
    case BatchFate::removed: return "removed";
  }
  return "unknown";
}

namespace {

BatchInfo info_of(const record::BatchHeader& header, ByteCount size) {
  BatchInfo info;
  info.size = size;
  info.base_offset = header.base_offset;
  info.last_offset = header.last_offset();
  info.max_timestamp = header.max_timestamp;
  info.leader_epoch = header.partition_leader_epoch;
  return info;
}

// None where the sum wraps: with the longest delete.retention.ms a tombstone stays for ever (seen on Kafka 4.4.0).
std::optional<TimestampMs> new_delete_horizon(const FilterSettings& settings) {
  const TimestampMs horizon{record::add_wrapping(settings.now.value, settings.delete_retention_ms.value)};
  return horizon >= TimestampMs{0} ? std::optional(horizon) : std::nullopt;
}

bool is_tombstone(const record::RecordShape& shape) { return shape.value_size < 0; }

// Returns whether the record stays, and counts it in `result` if it does not.
[[gnu::always_inline]] inline bool survives_cleaning(const RecordFacts& facts, FilteredBatch& result) {
  const RecordFate fate = fate_of(facts);
  if (fate == RecordFate::removed_without_key) ++result.records_without_key;
  if (fate == RecordFate::expired_tombstone) ++result.tombstones_removed;
  return fate == RecordFate::kept;
}

ByteCount size_of(BytesView bytes) { return {static_cast<std::int64_t>(bytes.size())}; }

// Writes the header of `batch`, whose records `rewriter` has seen.
void finish_rewrite(const record::BatchHeader& header, const RecordRewriter& rewriter, std::optional<TimestampMs> horizon,
                    MutableBytesView batch, FilteredBatch& result) {
  record::BatchHeader written = header;
  written.base_timestamp = rewriter.base_timestamp();
  written.max_timestamp = rewriter.max_timestamp();
  written.record_count = rewriter.count();
  written.attributes = static_cast<std::int16_t>(header.attributes & 0x3f);
  if (horizon) written.attributes |= 0x40;
  record::write_header(batch, written);
  result.fate = BatchFate::rewritten;
  result.info = info_of(written, size_of(batch));
}

}  // namespace

bool BatchFilter::must_stay(const record::BatchHeader& header) const {
  if (header.next_offset() == settings.high_watermark) return true;
  if (!header.has_producer_id()) return false;
  const auto it = producers_.find(header.producer_id);
  if (it == producers_.end()) return false;
  if (it->second.last_data_offset) return header.last_offset() == *it->second.last_data_offset;
  return header.is_control() && header.producer_epoch == it->second.epoch;
}

// By the header alone, whose checksum nobody has looked at yet: were one of its fields damaged, the offsets that were put and
// the number of records would not agree.
bool BatchFilter::is_superseded(const record::BatchHeader& header) const {
  return !header.is_control() && !header.is_transactional() &&
         map_.all_superseded(header.base_offset, header.last_offset(), header.record_count) && !must_stay(header);
}

bool BatchFilter::removes_all(Offset from, Offset end, std::int64_t records) const {
  const auto ends_here = [&](const auto& producer) {
    const std::optional<Offset> last = producer.second.last_data_offset;
    return last && *last >= from && *last < end;
  };
  return end < settings.high_watermark && map_.all_superseded(from, Offset{end.value - 1}, records) &&
         std::ranges::none_of(producers_, ends_here);
}

Result<void> BatchFilter::choose(const record::BatchHeader& header, BytesView plain, FilteredBatch& result) {
  const bool tombstones_expired = horizon_has_passed(delete_horizon_of(header), settings.now);
  const auto look_at = [&](std::int32_t, const record::RecordShape& shape) {
    const bool is_covered = !header.is_control() && offset_of(header, shape) <= map_.latest();
    if (is_covered) {
      // An offset outside of its batch is another record's.
      const bool is_own = shape.offset_delta >= 0 && shape.offset_delta <= header.last_offset_delta;
      const auto standing = is_own ? map_.standing(offset_of(header, shape)) : LastOffsets::Standing::unknown;
      const RecordFacts facts{.has_key = shape.has_key(),
                              .is_superseded = standing == LastOffsets::Standing::superseded,
                              .is_tombstone = is_tombstone(shape),
                              .tombstones_expired = tombstones_expired};
      if (facts.has_key && standing == LastOffsets::Standing::unknown) {
        keys_.emplace_back() = shape.key_bytes();
      } else if (!survives_cleaning(facts, result)) {
        return record::Walk::go_on;
      }
    }
    // push_back() would take the address of the shape, which then leaves the registers.
    kept_.emplace_back() = shape;
    return record::Walk::go_on;
  };
  keys_.clear();
  const std::int64_t largest = header.codec_bits() == 0 ? INT64_MAX : settings.limits.largest_record.value;
  const record::WalkEnd end = record::walk_shapes(plain, header.record_count, largest, look_at);
  if (!end.ok()) return record::structure_error(end);
  if (!keys_.empty()) choose_by_key(header, result);
  return {};
}

void BatchFilter::choose_by_key(const record::BatchHeader& header, FilteredBatch& result) {
  const bool tombstones_expired = horizon_has_passed(delete_horizon_of(header), settings.now);
  map_.hash_all(keys_, hashes_);
  for (const KeyHash& hash : hashes_) map_.prefetch(hash);
  std::size_t asked = 0;
  std::size_t staying = 0;
  for (const record::RecordShape& shape : kept_) {
    if (asked < keys_.size() && shape.key == keys_[asked].data()) {
      // A key that the dirty part does not have was cleaned before: what is here is its last value.
      const std::optional<Offset> last = map_.find(hashes_[asked++]);
      const RecordFacts facts{.is_superseded = last && offset_of(header, shape) < *last,
                              .is_tombstone = is_tombstone(shape),
                              .tombstones_expired = tombstones_expired};
      if (!survives_cleaning(facts, result)) continue;
    }
    kept_[staying++] = shape;
  }
  kept_.resize(staying);
}

void BatchFilter::rewrite(const record::BatchHeader& header, std::optional<TimestampMs> horizon, ByteVector& out,
                          FilteredBatch& result) {
  RecordRewriter rewriter(header, horizon);
  const std::size_t start = out.size();
  const std::optional<record::Codec> codec = record::codec_from_bits(header.codec_bits());
  const bool compressed = codec && *codec != record::Codec::none;
  ByteVector& records = compressed ? plain_ : out;
  if (compressed) plain_.clear();
  out.resize(start + record::kHeaderSize);
  for (const record::RecordShape& shape : kept_) rewriter.append(shape, records);
  if (compressed) record::compress({*codec, {}}, plain_, out);
  finish_rewrite(header, rewriter, horizon, MutableBytesView(out).subspan(start), result);
}

Result<BatchFilter::StreamedChoice> BatchFilter::choose_from_stream(const record::BatchView& batch,
                                                                    FilteredBatch& result) const {
  const record::BatchHeader header = batch.header();
  const bool tombstones_expired = horizon_has_passed(delete_horizon_of(header), settings.now);
  StreamedChoice choice;
  const auto look_at = [&](const record::RecordShape& shape, const std::optional<KeyHash>& key) {
    const Offset offset = offset_of(header, shape);
    const std::optional<Offset> last = key ? map_.find(*key) : std::nullopt;
    const RecordFacts facts{.has_key = key.has_value(),
                            .is_superseded = last && offset < *last,
                            .is_tombstone = is_tombstone(shape),
                            .tombstones_expired = tombstones_expired};
    const bool stays = header.is_control() || offset > map_.latest() || survives_cleaning(facts, result);
    choice.is_kept.push_back(stays);
    if (!stays) return;
    ++result.records_kept;
    choice.keeps_tombstone = choice.keeps_tombstone || facts.is_tombstone;
  };
  choice.plain_bytes = TRY(stream_hashed_keys(batch, settings.limits, map_.hasher(), look_at));
  return choice;
}

Result<void> BatchFilter::rewrite_stream(const record::BatchView& batch, const StreamedChoice& choice,
                                         std::optional<TimestampMs> horizon, ByteVector& out,
                                         FilteredBatch& result) const {
  const record::BatchHeader header = batch.header();
  RecordRewriter rewriter(header, horizon);
  const auto choose_record = [&](std::int32_t index, const record::RecordShape& shape) -> std::optional<record::RecordDeltas> {
    if (!choice.is_kept[static_cast<std::size_t>(index)]) return std::nullopt;
    return record::RecordDeltas{rewriter.count_record(shape), shape.offset_delta};
  };
  const record::CopyTarget target{.compression = {static_cast<record::Codec>(header.codec_bits()), std::nullopt},
                                  .expected_plain_bytes = static_cast<std::size_t>(choice.plain_bytes.value),
                                  .max_bytes = INT32_MAX - record::kHeaderSize};
  const std::size_t start = out.size();
  out.resize(start + record::kHeaderSize);
  record::WorkMemory memory(settings.limits);
  if (!TRY(record::copy_records(batch, settings.limits, target, choose_record, memory, out)))
    return Error{Errc::limit, fmt::format("the batch at offset {} would grow beyond 2 GiB", header.base_offset)};
  finish_rewrite(header, rewriter, horizon, MutableBytesView(out).subspan(start), result);
  return {};
}

Result<FilteredBatch> BatchFilter::filter(BytesView entry, ByteVector& out) {
  if (entry.size() >= record::kHeaderSize) {
    const record::BatchHeader unchecked = record::BatchView(entry).header();
    if (unchecked.magic == 2 && is_superseded(unchecked)) {
      FilteredBatch gone;
      gone.records_read = unchecked.record_count;
      gone.info.position = {static_cast<std::int64_t>(out.size())};
      return gone;
    }
  }
  const record::EntryInfo checked = TRY(record::check_entry(entry));
  if (!checked.header) return filter_legacy(entry, out);
  const record::BatchHeader& header = *checked.header;
  const record::BatchView batch(entry);
  FilteredBatch result;
  result.records_read = std::max(header.record_count, 0);

  bool empty_transaction = false;  // of a marker
  bool discard = false;            // all its records, whatever they hold
  if (header.is_control()) {
    TransactionTracker::Marker marker = TRY(transactions_.on_control(batch, header));
    empty_transaction = marker.transaction_is_empty;
    result.aborted_entry = marker.keep;
    discard = empty_transaction && horizon_has_passed(delete_horizon_of(header), settings.now);
  } else {
    discard = transactions_.is_aborted(header);
  }
  const std::size_t start = out.size();
  const auto copy = [&] {
    out.insert(out.end(), entry.begin(), entry.end());
    result.fate = BatchFate::copied;
    result.records_kept = result.records_read;
    result.info = info_of(header, size_of(entry));
    result.info.position = {static_cast<std::int64_t>(start)};
    return result;
  };
  // Its records were walked, and inflated, when their keys were put.
  if (!discard && header.record_count > 0 && map_.all_live(header.base_offset, header.last_offset(), header.record_count)) {
    return copy();
  }

  kept_.clear();
  record::ScratchBuffer scratch;
  std::optional<StreamedChoice> streamed;
  if (!discard) {
    if (const std::optional<BytesView> plain = TRY(records_in_one_piece(batch, header, settings.limits, scratch))) {
      TRY(choose(header, *plain, result));
      result.records_kept = std::ssize(kept_);
    } else {
      streamed = TRY(choose_from_stream(batch, result));
    }
  }

  if (result.records_kept > 0) {
    const bool new_horizon =
        !header.has_delete_horizon() &&
        (empty_transaction || (streamed ? streamed->keeps_tombstone : std::ranges::any_of(kept_, is_tombstone)));
    if (result.records_kept == result.records_read && !new_horizon) return copy();
    const std::optional<TimestampMs> horizon = new_horizon ? new_delete_horizon(settings) : delete_horizon_of(header);
    if (streamed) {
      TRY(rewrite_stream(batch, *streamed, horizon, out, result));
    } else {
      rewrite(header, horizon, out, result);
    }
  } else if (must_stay(header)) {
    const ByteVector empty = record::make_empty_batch(header);
    out.insert(out.end(), empty.begin(), empty.end());
    result.fate = BatchFate::emptied;
    result.info = info_of(header, size_of(empty));
  }
  result.info.position = {static_cast<std::int64_t>(start)};
  return result;
}

bool BatchFilter::keeps_legacy(const record::LegacyRecord& record) const {
  if (record.offset > map_.latest()) return true;
  const std::optional<Offset> last = record.key ? map_.find(map_.hash(*record.key)) : std::nullopt;
  return fate_of({.has_key = record.key.has_value(),
                  .is_superseded = last && record.offset < *last,
                  .is_tombstone = !record.value,
                  .tombstones_expired = !settings.legacy_tombstones_stay}) == RecordFate::kept;
}

// What stays of a message, or of those inside a wrapper, becomes a batch of the present format with the same codec.
Result<FilteredBatch> BatchFilter::filter_legacy(BytesView entry, ByteVector& out) {
  const record::EntryInfo info = TRY(record::check_entry(entry));
  const record::LegacyMessage original = TRY(record::parse_legacy(entry));
  FilteredBatch result;
  record::BatchOptions options;
  Offset last{-1};
  bool writable = true;
  TRY(record::for_each_legacy_record(
      entry,
      [&](const record::LegacyRecord& record) {
        ++result.records_read;
        if (!record.key && record.offset <= map_.latest()) ++result.records_without_key;
        if (!keeps_legacy(record)) return record::Walk::go_on;
        if (result.records_kept++ == 0) options.base_offset = record.offset;
        if (!record.value) {
          options.delete_horizon = new_delete_horizon(settings);
        }
        writable = writable && record.offset > last && record.timestamp >= kNoTimestamp &&
                   (record.offset - options.base_offset).value <= INT32_MAX;
        last = record.offset;
        return record::Walk::go_on;
      },
      settings.limits));
  const std::size_t start = out.size();
  result.info = {{static_cast<std::int64_t>(start)}, size_of(entry), info.magic, info.base_offset, info.last_offset,
                 info.max_timestamp, -1};
  if (result.records_kept == 0) {
    // The one that ends at the high watermark stays as it is: the old formats know no empty batch.
    if (next(info.last_offset) != settings.high_watermark) return result;
    result.fate = BatchFate::copied;
    result.records_kept = result.records_read;
    out.insert(out.end(), entry.begin(), entry.end());
    return result;
  }
  if (!writable) {
    return Error{Errc::corrupt, fmt::format("the messages at offset {} do not fit into a batch", info.last_offset)};
  }
  options.compression.codec = record::codec_from_bits(original.codec_bits()).value_or(record::Codec::none);
  options.timestamp_type = original.timestamp_type();
  record::BatchBuilder builder(options);
  TRY(record::for_each_legacy_record(
      entry,
      [&](const record::LegacyRecord& record) {
        if (keeps_legacy(record)) {
          builder.add_at(static_cast<std::int32_t>((record.offset - options.base_offset).value), record.timestamp, record.key,
                         record.value);
        }
        return record::Walk::go_on;
      },
      settings.limits));
  const ByteVector batch = builder.build();
  out.insert(out.end(), batch.begin(), batch.end());
  result.fate = BatchFate::rewritten;
  result.info = info_of(record::BatchView(batch).header(), size_of(batch));
  result.info.position = {static_cast<std::int64_t>(start)};
  return result;
}

}  // namespace cordwood::storage
