// The checksums of the entries that a transaction index should hold. Kafka's format has none, and an entry that changes
// on the disk would expose aborted records. They take four bytes per entry, and outlive the open file.
//
// Thread safety: one writer; the const methods may run concurrently with it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/crc32c.h"
#include "base/mutex.h"
#include "storage/index/txn_index.h"

namespace cordwood::storage {

class TxnChecksums {
 public:
  // Adds the whole entries in `bytes`.
  void append(BytesView bytes) {
    const MutexLock lock(mu_);
    for (; bytes.size() >= kEntryBytes; bytes = bytes.subspan(kEntryBytes)) {
      prefixes_.push_back(crc32c(bytes.first(kEntryBytes), prefixes_.back()));
    }
  }
  void truncate(std::int64_t count) {
    const MutexLock lock(mu_);
    prefixes_.resize(static_cast<std::size_t>(count) + 1);
  }

  std::int64_t count() const {
    const MutexLock lock(mu_);
    return std::ssize(prefixes_) - 1;
  }
  // The CRC-32C of the whole file.
  std::uint32_t total() const {
    const MutexLock lock(mu_);
    return prefixes_.back();
  }
  // Whether `bytes` are the `wanted` entries from number `first` on. Entries beyond count() are ignored, because a
  // truncation may have removed them during the read.
  bool matches(std::size_t first, std::size_t wanted, BytesView bytes) const {
    const MutexLock lock(mu_);
    const std::size_t end = std::min(first + wanted, prefixes_.size() - 1);
    if (end <= first) return true;
    const std::size_t size = (end - first) * kEntryBytes;
    return bytes.size() >= size && crc32c(bytes.first(size), prefixes_[first]) == prefixes_[end];
  }

 private:
  static constexpr std::size_t kEntryBytes = TxnIndex::kEntrySize;

  mutable Mutex mu_;
  std::vector<std::uint32_t> prefixes_ GUARDED_BY(mu_) = {0};  // element N covers the first N entries
};

}  // namespace cordwood::storage
