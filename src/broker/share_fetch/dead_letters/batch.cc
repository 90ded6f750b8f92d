#include "broker/share_fetch/dead_letters/batch.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "record/builder.h"
#include "record/legacy.h"
#include "record/record.h"
#include "record/walk.h"
#include "storage/log/partition_log.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::share_fetch {
namespace {

// A batch of several records stays below this size, whatever the topic allows.
constexpr std::int64_t kDeadLetterBatchBytes = 1 * MiB;
constexpr ByteCount kOriginalsReadBytes{64 * KiB};
// Originals beyond this many decompressed bytes of their batch, and beyond max.message.bytes, are not copied.
constexpr ByteCount kOriginalsDecompressedBytes{16 * MiB};

class DeadLetterBatchBuilder {
 public:
  DeadLetterBatchBuilder(const std::deque<DeadLetters>& letters, const DeadLetterBatchOptions& options)
      : options_(options),
        partition_text_(std::to_string(options.source.partition.value)),
        letter_(letters.begin()),
        letters_end_(letters.end()),
        offset_(letter_->first_offset) {}

  DeadLetterBatch build() && {
    if (options_.originals != nullptr) copy_originals(*options_.originals);
    while (!is_done_) add(std::nullopt, std::nullopt);
    if (builder_.empty()) return {};
    const std::int64_t count = builder_.count();
    return {builder_.build(), count};
  }

 private:
  // Stops early if the log cannot be read.
  void copy_originals(const storage::PartitionLog& log) {
    if (options_.remote_originals != nullptr && !copy_range(*options_.remote_originals)) return;
    while (!is_done_) {
      add_without_original_below(log.log_start_offset());
      if (is_done_) return;
      const auto read = log.read({.from = offset_, .max_bytes = kOriginalsReadBytes, .at_least_one_batch = true});
      // The next batch starts with a remote read.
      is_done_ = !read && log.tiering().is_only_remote(offset_);
      if (!read || !copy_range(read->range)) return;
    }
  }

  // Returns whether that has added a letter.
  bool copy_range(const FileRange& range) {
    if (range.size.value == 0) return false;
    ByteVector bytes(static_cast<std::size_t>(range.size.value));
    const auto size = range.source->read_at(range.position, bytes);
    if (!size) return false;
    const Offset from = offset_;
    for (BytesView rest = BytesView(bytes).first(*size); !is_done_ && rest.size() >= record::kMagicPrefix;) {
      const auto entry = record::check_entry(rest);
      if (!entry) break;
      const auto entry_size = static_cast<std::size_t>(entry->size.value);
      if (entry->last_offset >= offset_) copy_from(*entry, rest.first(entry_size));
      rest = rest.subspan(entry_size);
    }
    return offset_ != from;
  }

  void copy_from(const record::EntryInfo& entry, BytesView bytes) {
    const auto visit = [this](const auto& original) {
      add_without_original_below(original.offset);
      if (!is_done_ && offset_ == original.offset) add(original.key, original.value);
      return is_done_ ? record::Walk::stop : record::Walk::go_on;
    };
    const record::DecompressionLimits limits{
        .largest_batch = std::max(kOriginalsDecompressedBytes, options_.max_message_bytes),
        .memory = options_.originals->large_work()};
    // The records that an error hides get letters without a key and value, like those that were compacted away.
    (void)(entry.header ? record::for_each_record(record::BatchView(bytes), visit, limits)
                        : record::for_each_legacy_record(bytes, visit, limits));
    add_without_original_below(next(entry.last_offset));
  }

  void add_without_original_below(Offset end) {
    while (!is_done_ && offset_ < end) add(std::nullopt, std::nullopt);
  }

  // Adds the record for offset_, or ends the batch if it is full.
  void add(std::optional<BytesView> key, std::optional<BytesView> value) {
    const std::string offset_text = std::to_string(offset_.value);
    const std::string count_text = std::to_string(letter_->delivery_count);
    const std::string_view message = letter_->cause == DeadLetterCause::rejected
                                         ? "Offset rejected by client."
                                         : "Offset delivery count exceeded the threshold.";
    const std::array<record::HeaderToWrite, 6> headers{{{"__dlq.errors.topic", as_bytes(options_.source.topic)},
                                                        {"__dlq.errors.partition", as_bytes(partition_text_)},
                                                        {"__dlq.errors.offset", as_bytes(offset_text)},
                                                        {"__dlq.errors.group", as_bytes(options_.group_id)},
                                                        {"__dlq.errors.delivery.count", as_bytes(count_text)},
                                                        {"__dlq.errors.message", as_bytes(message)}}};
    std::int64_t size = record_size(key, value, headers);
    const auto header_size = static_cast<std::int64_t>(record::kHeaderSize);
    if (header_size + size > options_.max_message_bytes.value) {
      key = value = std::nullopt;
      size = record_size(key, value, headers);
    }
    const std::int64_t capacity = std::min(options_.max_message_bytes.value, kDeadLetterBatchBytes) - header_size;
    if (!builder_.empty() && static_cast<std::int64_t>(builder_.plain_size()) + size > capacity) {
      is_done_ = true;
      return;
    }
    builder_.add(options_.now, key, value, headers);
    advance();
  }

  std::int64_t record_size(std::optional<BytesView> key, std::optional<BytesView> value,
                           std::span<const record::HeaderToWrite> headers) const {
    const auto varint_size = [](std::size_t number) {
      std::size_t size = 1;
      for (number *= 2; number >= 0x80; number >>= 7) ++size;
      return size;
    };
    const auto field_size = [&](std::size_t size) { return varint_size(size) + size; };
    constexpr std::size_t kAttributesAndTimestampDelta = 2;
    std::size_t size = kAttributesAndTimestampDelta + varint_size(static_cast<std::size_t>(builder_.count())) +
                       field_size(key ? key->size() : 0) + field_size(value ? value->size() : 0) +
                       varint_size(headers.size());
    for (const record::HeaderToWrite& header : headers)
      size += field_size(header.key.size()) + field_size(header.value->size());
    return static_cast<std::int64_t>(field_size(size));
  }

  // The log is read in one pass, so the batch ends before a letter that lies further back.
  void advance() {
    offset_ = next(offset_);
    if (offset_ <= letter_->last_offset) return;
    is_done_ = ++letter_ == letters_end_ || (options_.originals != nullptr && letter_->first_offset < offset_);
    if (!is_done_) offset_ = letter_->first_offset;
  }

  const DeadLetterBatchOptions& options_;
  const std::string partition_text_;
  std::deque<DeadLetters>::const_iterator letter_;
  const std::deque<DeadLetters>::const_iterator letters_end_;
  Offset offset_;  // the next one to add
  bool is_done_ = false;
  record::BatchBuilder builder_{{}};
};

}  // namespace

DeadLetterBatch build_dead_letter_batch(const std::deque<DeadLetters>& letters, const DeadLetterBatchOptions& options) {
  return DeadLetterBatchBuilder(letters, options).build();
}

void drop_dead_letters(std::deque<DeadLetters>& letters, std::int64_t count) {
  while (count > 0) {
    DeadLetters& first = letters.front();
    const std::int64_t dropped = std::min(count, (next(first.last_offset) - first.first_offset).value);
    first.first_offset += OffsetDelta{dropped};
    count -= dropped;
    if (first.first_offset > first.last_offset) letters.pop_front();
  }
}

}  // namespace cordwood::broker::share_fetch
