#include "storage/index/txn_index.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>

#include "storage/index/txn_checksums.h"

namespace cordwood::storage {
namespace {

// As much as the disk hands out at a time.
constexpr std::int64_t kReserveStep = 4 * KiB;

// A search reads this many entries at a time.
constexpr std::int64_t kTxnBlockEntries = 32;

FilePosition position_of(std::int64_t entry) { return {entry * TxnIndex::kEntrySize}; }

void write_entry(ByteWriter& writer, const AbortedEntry& entry) {
  writer.i16(0);
  writer.i64(entry.producer_id);
  writer.i64(entry.first_offset.value);
  writer.i64(entry.last_offset.value);
  writer.i64(entry.last_stable_offset.value);
}

// Reads the fields after the version.
AbortedEntry read_aborted_entry(ByteReader& reader) {
  return {reader.i64(), {reader.i64()}, {reader.i64()}, {reader.i64()}};
}

// Reads the entries from number `first` on through `buffer`, which has the size of `into` in the file. Returns how many
// there were.
Result<std::size_t> read_txn_entries(const io::File& file, const TxnChecksums* checksums, std::int64_t first,
                                     ReadMode mode, MutableBytesView buffer, std::span<AbortedEntry> into) {
  const std::size_t size = TRY(mode == ReadMode::may_wait ? file.read_at(position_of(first), buffer)
                                                          : file.read_at_if_cached(position_of(first), buffer));
  if (checksums != nullptr && !checksums->matches(static_cast<std::size_t>(first), into.size(), buffer.first(size))) {
    return Error{Errc::corrupt, fmt::format("{} has changed since it was written or verified", file.path())};
  }
  ByteReader reader(buffer.first(size));
  const std::size_t count = size / TxnIndex::kEntrySize;
  for (std::size_t i = 0; i < count; ++i) {
    const std::int16_t version = reader.i16();
    if (version != 0) {
      return Error{Errc::unsupported, fmt::format("unsupported version {} in entry {} of {}", version,
                                                  static_cast<std::size_t>(first) + i, file.path())};
    }
    into[i] = read_aborted_entry(reader);
  }
  return count;
}

}  // namespace

ByteVector encode_txn_index(std::span<const AbortedEntry> entries) {
  ByteWriter writer;
  for (const AbortedEntry& entry : entries) write_entry(writer, entry);
  return to_vector(writer.view());
}

Result<std::vector<AbortedEntry>> decode_txn_index(BytesView bytes) {
  if (bytes.size() % TxnIndex::kEntrySize != 0) {
    return Error{Errc::corrupt, fmt::format("a transaction index of {} bytes ends inside an entry", bytes.size())};
  }
  std::vector<AbortedEntry> entries(bytes.size() / TxnIndex::kEntrySize);
  ByteReader reader(bytes);
  for (AbortedEntry& entry : entries) {
    if (const std::int16_t version = reader.i16(); version != 0) {
      return Error{Errc::unsupported, fmt::format("unsupported version {} in a transaction index", version)};
    }
    entry = read_aborted_entry(reader);
  }
  return entries;
}

Result<std::unique_ptr<TxnIndex>> TxnIndex::open(io::FileSystem& fs, const io::Path& path, io::OpenMode mode) {
  std::shared_ptr<io::File> file = TRY(fs.open(path, mode));
  const ByteCount size = TRY(file->size());
  return std::unique_ptr<TxnIndex>(new TxnIndex(std::move(file), size.value / kEntrySize));
}

void TxnIndex::guard_with(std::shared_ptr<TxnChecksums> checksums) {
  checksums_ = std::move(checksums);
  count_.store(checksums_->count(), std::memory_order_release);
}

Result<std::vector<AbortedEntry>> TxnIndex::entries() const {
  return entries(ReadMode::may_wait);
}

Result<std::vector<AbortedEntry>> TxnIndex::entries(ReadMode mode) const {
  std::vector<AbortedEntry> entries;
  ByteVector bytes(static_cast<std::size_t>(position_of(count_.load(std::memory_order_acquire)).value));
  entries.resize(bytes.size() / kEntrySize);
  entries.resize(TRY(read_txn_entries(*file_, checksums_.get(), 0, mode, bytes, entries)));
  return entries;
}

Result<std::size_t> TxnIndex::read_entries(std::int64_t first, ReadMode mode, std::span<AbortedEntry> into) const {
  std::array<std::byte, kTxnBlockEntries * kEntrySize> buffer;
  const std::size_t count = TRY(read_txn_entries(*file_, checksums_.get(), first, mode,
                                                 MutableBytesView(buffer).first(into.size() * kEntrySize), into));
  // A truncation lowers the count before it shortens the file.
  if (count < into.size() && first + static_cast<std::int64_t>(count) < count_.load(std::memory_order_acquire)) {
    return Error{Errc::corrupt, fmt::format("{} has lost its last entries", file_->path())};
  }
  return count;
}

Result<std::int64_t> TxnIndex::search_start(Offset from, std::int64_t count, ReadMode mode) const {
  std::int64_t low = 0;
  for (std::int64_t high = count; high - low > kTxnBlockEntries;) {
    const std::int64_t middle = std::midpoint(low, high);
    AbortedEntry entry;
    const bool is_below = TRY(read_entries(middle, mode, {&entry, 1})) == 1 && entry.last_offset < from;
    (is_below ? low : high) = middle;
  }
  return low;
}

Result<void> TxnIndex::visit_from(Offset from, ReadMode mode, const Visitor& visit) const {
  if (from.value > max_marker_.load(std::memory_order_acquire)) return {};
  const std::int64_t count = count_.load(std::memory_order_acquire);
  if (count == 0) return {};
  std::array<AbortedEntry, kTxnBlockEntries> block;
  const auto read_block = [&](std::int64_t start) -> Result<std::span<AbortedEntry>> {
    const auto wanted = std::span(block).first(static_cast<std::size_t>(std::min(kTxnBlockEntries, count - start)));
    return wanted.first(TRY(read_entries(start, mode, wanted)));
  };

  // Most readers are near the tail, so the last block is tried first.
  std::int64_t first = std::max<std::int64_t>(0, count - kTxnBlockEntries);
  std::span<AbortedEntry> entries = TRY(read_block(first));
  if (first + std::ssize(entries) == count) {
    // This fails if an append has stored a newer value meanwhile.
    std::int64_t unknown = kUnknownMarker;
    max_marker_.compare_exchange_strong(unknown, entries.back().last_offset.value);
  }
  if (first > 0 && (entries.empty() || entries.front().last_offset > from)) {
    first = TRY(search_start(from, first, mode));
    entries = TRY(read_block(first));
  }
  while (true) {
    for (const AbortedEntry& entry : entries) {
      if (entry.last_offset >= from && !visit(entry)) return {};
    }
    first += kTxnBlockEntries;
    if (first >= count) return {};
    entries = TRY(read_block(first));
  }
}

Result<void> TxnIndex::reserve(std::int64_t entries) {
  const std::int64_t end = position_of(count_.load(std::memory_order_relaxed) + entries).value;
  if (end <= reserved_.value) return {};
  const ByteCount wanted{(end + kReserveStep - 1) / kReserveStep * kReserveStep};
  TRY(file_->reserve(wanted));
  reserved_ = wanted;
  return {};
}

Result<void> TxnIndex::append(const AbortedEntry& entry) {
  const std::int64_t count = count_.load(std::memory_order_relaxed);
  if (count > 0) {
    std::array<std::byte, kEntrySize> raw{};
    TRY(file_->read_at(position_of(count - 1), raw));
    const Offset last{load_be<std::int64_t>(raw, 18)};
    // An entry that has changed on the disk must not fail the append. The next read has it rebuilt.
    const bool is_intact = !checksums_ || checksums_->matches(static_cast<std::size_t>(count - 1), 1, raw);
    if (is_intact && entry.last_offset <= last) {
      return Error{Errc::out_of_range, fmt::format("the marker at offset {} is not after the marker at offset {} in {}",
                                                   entry.last_offset, last, file_->path())};
    }
  }
  ByteWriter writer;
  write_entry(writer, entry);
  TRY(file_->write_at(position_of(count), writer.view()));
  if (checksums_) checksums_->append(writer.view());
  max_marker_.store(entry.last_offset.value, std::memory_order_release);
  count_.store(count + 1, std::memory_order_release);
  return {};
}

Result<void> TxnIndex::truncate_to(Offset target) {
  std::int64_t kept = 0;
  for (const AbortedEntry& entry : TRY(entries())) {
    if (entry.last_offset >= target) break;
    ++kept;
  }
  count_.store(kept, std::memory_order_release);
  if (checksums_) checksums_->truncate(kept);
  reserved_ = {};
  return file_->truncate(position_of(kept) - FilePosition{0});
}

Result<void> TxnIndex::reset() {
  count_.store(0, std::memory_order_release);
  if (checksums_) checksums_->truncate(0);
  reserved_ = {};
  return file_->truncate(ByteCount{0});
}

Result<void> TxnIndex::sync() { return file_->sync(); }

}  // namespace cordwood::storage
