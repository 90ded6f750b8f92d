// storage/index/txn_index.h — the aborted transactions whose ABORT marker lies in a segment; one per segment, made with the
// first of them.
//
// File <base offset, 20 digits>.txnindex: entries in the order of their markers, 34 bytes each:
//    0..1   i16 BE  version, 0
//    2..9   i64 BE  producer id
//   10..17  i64 BE  first offset of the transaction
//   18..25  i64 BE  last offset: that of the marker
//   26..33  i64 BE  last stable offset when the marker was appended, own transaction not counted
// A trailing partial entry is ignored. Format: docs/contributing/formats/partition_log.md, "transaction index".
//
// Threads: one writer; entries() and visit_from() may run beside it.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::storage {

struct AbortedEntry {
  std::int64_t producer_id = -1;
  Offset first_offset;
  Offset last_offset;
  Offset last_stable_offset;
  bool operator==(const AbortedEntry&) const = default;
};

// The bytes of a file with these entries.
ByteVector encode_txn_index(std::span<const AbortedEntry> entries);
// The entries of such a file. Errors: corrupt if the last entry is incomplete; unsupported for another version than 0.
Result<std::vector<AbortedEntry>> decode_txn_index(BytesView bytes);

class TxnChecksums;

class TxnIndex {
 public:
  static constexpr std::int64_t kEntrySize = 34;

  static Result<std::unique_ptr<TxnIndex>> open(io::FileSystem& fs, const io::Path& path,
                                                io::OpenMode mode = io::OpenMode::create);

  // Internal. From here on, reads fail with Errc::corrupt unless they match `checksums`, and writes update them. Call
  // it before the index is shared.
  void guard_with(std::shared_ptr<TxnChecksums> checksums);
  bool empty() const { return count_.load(std::memory_order_acquire) == 0; }

  // Has the disk keep room for so many further entries, so that the next appends cannot meet a full one. Errors: io,
  // no_space.
  Result<void> reserve(std::int64_t entries);
  // Errors: io; out_of_range when the marker does not lie behind that of the last entry.
  Result<void> append(const AbortedEntry& entry);
  // Errors: io; unsupported for another version than 0.
  Result<std::vector<AbortedEntry>> entries() const;
  // The same. With ReadMode::cached_only it may also fail with would_wait().
  Result<std::vector<AbortedEntry>> entries(ReadMode mode) const;
  // Calls `visit` in order for each entry whose marker is at or above `from`, until it returns false. The entries must
  // be in the order of their markers, as in a verified index. It allocates nothing, and reads nothing if `from` is
  // above the last marker. Errors: as for entries(); corrupt if another process has shortened the file.
  using Visitor = std::function<bool(const AbortedEntry&)>;
  Result<void> visit_from(Offset from, ReadMode mode, const Visitor& visit) const;
  Result<void> truncate_to(Offset target);  // drops from the first entry whose last offset is at or above `target`
  Result<void> reset();
  Result<void> sync();

 private:
  explicit TxnIndex(std::shared_ptr<io::File> file, std::int64_t count) : file_(std::move(file)), count_(count) {}

  // Fills `into` with the entries from number `first` on, and returns how many the file has.
  Result<std::size_t> read_entries(std::int64_t first, ReadMode mode, std::span<AbortedEntry> into) const;
  // A number at most one block before that of the first of `count` entries whose marker is at or above `from`.
  Result<std::int64_t> search_start(Offset from, std::int64_t count, ReadMode mode) const;

  const std::shared_ptr<io::File> file_;
  std::shared_ptr<TxnChecksums> checksums_;  // may be null
  ByteCount reserved_;                       // the writer's: the disk has room for so much of the file
  std::atomic<std::int64_t> count_;
  // No marker is above this offset. The first append or search that sees the last entry replaces kUnknownMarker.
  static constexpr std::int64_t kUnknownMarker = INT64_MAX;
  mutable std::atomic<std::int64_t> max_marker_ = kUnknownMarker;
};

}  // namespace cordwood::storage
