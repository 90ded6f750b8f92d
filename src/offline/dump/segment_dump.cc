#include "offline/dump/segment_dump.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/parallel.h"
#include "offline/dump/kafka_records.h"
#include "storage/segment/forward_reader.h"

namespace cordwood::offline {
namespace {

// Offsets over all entries, whoever printed them.
class OffsetRun {
 public:
  explicit OffsetRun(OffsetPairs& gaps) : gaps_(gaps) {}

  void add(const EntryPrinter& printer) {
    if (!printer.first_offset()) return;
    if (record::add_wrapping(last_, 1) != *printer.first_offset()) gaps_[last_] = *printer.first_offset();
    for (const auto& [offset, found] : printer.gaps()) gaps_[offset] = found;
    last_ = *printer.last_offset();
  }

 private:
  OffsetPairs& gaps_;
  std::int64_t last_ = -1;
};

// The whole entries at the start of `bytes`, up to one in which something is odd.
BytesView ordinary_entries(BytesView bytes) {
  std::size_t at = 0;
  while (bytes.size() - at >= record::kHeaderSize) {
    const auto length = load_be<std::int32_t>(bytes, at + record::kBatchLength);
    if (length < record::kSmallestLength) break;
    const std::size_t size = static_cast<std::size_t>(length) + record::kLogOverhead;
    if (size < record::kHeaderSize || size > bytes.size() - at) break;
    at += size;
  }
  return bytes.first(at);
}

Result<void> print_all(EntryPrinter& printer, BytesView entries, FilePosition position) {
  while (!entries.empty()) {
    const std::size_t size = static_cast<std::size_t>(load_be<std::int32_t>(entries, record::kBatchLength)) + record::kLogOverhead;
    const BytesView entry = entries.first(size);
    if (load_be<std::int8_t>(entry, record::kMagic) < 2) {
      TRY(printer.legacy_entry(entry, position));
    } else {
      TRY(printer.batch(entry, entry, position));
    }
    entries = entries.subspan(size);
    position += ByteCount{static_cast<std::int64_t>(size)};
  }
  return {};
}

// Prints ordinary entries with several threads. Each reads a block of them, makes text of it, and writes that once all before it
// is written, so that a block and its text stay in the cache of one core. One thread at a time reads, and one writes: in the order
// of the file.
class ParallelDump {
 public:
  ParallelDump(const io::File& file, FilePosition from, FilePosition end, const SegmentDumpOptions& options, const RecordDecoder& decoder,
               OffsetRun& run, TextWriter& out)
      : file_(file), end_(end), options_(options), decoder_(decoder), next_(from), run_(run), out_(out), printed_(from) {}

  // Answers where the ordinary entries end, or the output failed.
  Result<FilePosition> print() {
    run_on_threads(options_.threads, [this] { work(); });
    TRY(std::move(outcome_));
    return printed_;
  }

 private:
  static constexpr std::size_t kLongestBlock = 64 * MiB;

  struct Block {
    std::int64_t number = 0;
    FilePosition position;
    BytesView entries;  // in the memory of who reads
  };

  void work() {
    storage::ForwardReader reader(file_, end_, ByteCount{static_cast<std::int64_t>(options_.block_bytes)});
    TextWriter text;
    EntryPrinter printer(options_, decoder_, text);
    while (true) {
      Block block;
      Result<void> outcome = read(reader, block);
      if (outcome && block.entries.empty()) return;
      text.forget_gathered();
      printer.forget();
      if (outcome) outcome = print_all(printer, block.entries, block.position);
      if (!write(block, text, printer, std::move(outcome))) return;
    }
  }

  // The next block; one without entries behind the last.
  Result<void> read(storage::ForwardReader& reader, Block& block) {
    MutexLock lock(reading_);
    if (at_end_) return {};
    at_end_ = true;  // unless there is more
    block.number = blocks_++;
    block.position = next_;
    std::optional<BytesView> bytes = TRY(reader.at_hand(next_, record::kHeaderSize));
    if (bytes) block.entries = ordinary_entries(*bytes);
    if (bytes && block.entries.empty()) {
      // The first one is longer than what is there, or odd.
      const auto length = load_be<std::int32_t>(*bytes, record::kBatchLength);
      const std::size_t size = length < record::kSmallestLength ? 0 : static_cast<std::size_t>(length) + record::kLogOverhead;
      if (size <= bytes->size() || size > kLongestBlock) return {};
      bytes = TRY(reader.at_hand(next_, size));
      if (bytes) block.entries = ordinary_entries(*bytes);
    }
    next_ += ByteCount{static_cast<std::int64_t>(block.entries.size())};
    at_end_ = block.entries.empty();
    return {};
  }

  // False when no more is wanted.
  bool write(const Block& block, const TextWriter& text, const EntryPrinter& printer, Result<void> outcome) {
    std::unique_lock lock(writing_);
    changed_.wait(lock, [&] { return is_over_ || written_ == block.number; });
    if (is_over_) return false;
    out_.text(text.gathered());
    run_.add(printer);
    printed_ = block.position + ByteCount{static_cast<std::int64_t>(block.entries.size())};
    ++written_;
    is_over_ = !outcome || out_.failed();
    outcome_ = std::move(outcome);
    changed_.notify_all();
    return !is_over_;
  }

  const io::File& file_;
  const FilePosition end_;
  const SegmentDumpOptions& options_;
  const RecordDecoder& decoder_;

  Mutex reading_;
  FilePosition next_ GUARDED_BY(reading_);
  std::int64_t blocks_ GUARDED_BY(reading_) = 0;
  bool at_end_ GUARDED_BY(reading_) = false;

  Mutex writing_;  // over all that follows
  ConditionVariable changed_;
  OffsetRun& run_;
  TextWriter& out_;
  std::int64_t written_ = 0;  // blocks
  FilePosition printed_;
  bool is_over_ = false;
  Result<void> outcome_;
};

class SegmentDump {
 public:
  // Headers are read beyond `end` when they must.
  SegmentDump(const io::File& file, const std::string& path, ByteCount size, FilePosition end, const SegmentDumpOptions& options,
              const RecordDecoder& decoder, OffsetPairs& gaps, TextWriter& out)
      : file_(file), reader_(file, FilePosition{size.value}), path_(path), end_(end), options_(options), decoder_(decoder), run_(gaps),
        out_(out) {}

  // As far as all entries are ordinary ones.
  Result<void> run_in_parallel() {
    position_ = TRY(ParallelDump(file_, position_, end_, options_, decoder_, run_, out_).print());
    return {};
  }

  Result<void> run() {
    EntryPrinter printer(options_, decoder_, out_);
    Result<void> outcome = print_entries(printer);
    run_.add(printer);
    return outcome;
  }

  FilePosition position() const { return position_; }

 private:
  Result<void> print_entries(EntryPrinter& printer) {
    while (!out_.failed()) {
      if (position_ + ByteCount{record::kMagicPrefix} >= end_) break;
      const std::optional<BytesView> prefix = TRY(reader_.bytes_at(position_, record::kMagicPrefix));
      if (!prefix) break;
      const auto length = load_be<std::int32_t>(*prefix, record::kBatchLength);
      if (length < record::kSmallestLength) {
        return kafka_error(fmt::format("org.apache.kafka.common.errors.CorruptRecordException: Found record size {} smaller than minimum "
                                       "record overhead ({}) in file {}.", length, record::kSmallestLength, path_));
      }
      const std::size_t size = static_cast<std::size_t>(length) + record::kLogOverhead;
      if (position_ + ByteCount{static_cast<std::int64_t>(size)} > end_) break;
      const std::optional<BytesView> entry = TRY(reader_.bytes_at(position_, size));
      if (!entry) break;
      if (load_be<std::int8_t>(*entry, record::kMagic) < 2) {
        TRY(printer.legacy_entry(*entry, position_));
      } else if (entry->size() >= record::kHeaderSize) {
        TRY(printer.batch(*entry, *entry, position_));
      } else {
        TRY(short_batch(printer, ByteVector(entry->begin(), entry->end())));
      }
      position_ += ByteCount{static_cast<std::int64_t>(size)};
    }
    return {};
  }

  // The header is read from the file, whatever the length says of the batch.
  Result<void> short_batch(EntryPrinter& printer, const ByteVector& entry) {
    const std::optional<BytesView> header = TRY(reader_.bytes_at(position_, record::kHeaderSize));
    if (!header) {
      return kafka_error(fmt::format("org.apache.kafka.common.KafkaException: Failed to load record batch at position {} from {}", position_, path_));
    }
    return printer.batch(entry, *header, position_);
  }

  const io::File& file_;
  storage::ForwardReader reader_;
  const std::string& path_;
  FilePosition end_;
  FilePosition position_{0};
  const SegmentDumpOptions& options_;
  const RecordDecoder& decoder_;
  OffsetRun run_;
  TextWriter& out_;
};

}  // namespace

Result<void> dump_segment(io::File& file, const std::string& path, const SegmentDumpOptions& options,
                          const RecordDecoder& decoder, OffsetPairs& gaps, TextWriter& out) {
  const ByteCount size = TRY(file.size());
  const FilePosition end{std::min<std::int64_t>(size.value, options.max_bytes)};
  SegmentDump dump(file, path, size, end, options, decoder, gaps, out);
  // A thread costs more than a small file.
  const bool is_long = end.value > 4 * static_cast<std::int64_t>(options.block_bytes);
  if (options.threads > 1 && is_long && options.records && decoder.is_plain_text()) TRY(dump.run_in_parallel());
  TRY(dump.run());
  if (end > dump.position() && options.max_bytes == INT32_MAX) {
    out.text("Found ");
    out.number((end - dump.position()).value);
    out.text(" invalid bytes at the end of ");
    out.text(io::file_name(path));
    out.character('\n');
  }
  return {};
}

}  // namespace cordwood::offline
