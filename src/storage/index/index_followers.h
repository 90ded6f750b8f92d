// Compares every entry of an offset index or a time index with the batches of its segment.
//
// Construct a follower from the bytes of the file, pass it each batch in file order, call finish() and read fault().
// Zeros at the end of the file are unused capacity and not entries. Thread safety: none. The classes do no I/O.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/types.h"
#include "storage/index/index_fault.h"
#include "storage/index/offset_index.h"
#include "storage/index/time_index.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::storage {

class OffsetIndexFollower {
 public:
  OffsetIndexFollower(ByteVector bytes, Offset base);

  void see(const BatchInfo& batch);
  // Skips the entries that point into a corrupt range of the .log, which ends at `position`.
  void skip_to(FilePosition position);
  // Checks that no entry is left. Do not call it if the .log has a corrupt range.
  void finish();

  std::size_t entries() const { return count_; }
  const std::optional<IndexFault>& fault() const { return fault_; }
  // The offset of an entry after the last batch, if finish() found one and all entries before it were right.
  std::optional<Offset> offset_after_last_batch() const { return after_last_batch_; }

 private:
  IndexEntry entry(std::size_t slot) const;
  void reject(std::size_t position, std::string why);

  ByteVector bytes_;
  Offset base_;
  std::size_t count_ = 0;
  std::size_t next_ = 0;
  std::optional<IndexFault> fault_;
  std::optional<Offset> after_last_batch_;
};

class TimeIndexFollower {
 public:
  // The last entry of a closed index holds the largest timestamp of the segment.
  enum class State { open, closed };

  TimeIndexFollower(ByteVector bytes, Offset base);

  void see(const BatchInfo& batch);
  // Reports a corrupt range of the .log. Entries up to the next batch are not compared.
  void skip_corruption() { follows_corruption_ = true; }
  // Checks that no entry is left. Do not call it if the .log has a corrupt range.
  void finish(State state);

  std::size_t entries() const { return count_; }
  const std::optional<IndexFault>& fault() const { return fault_; }
  // The offset of an entry after the last batch, if finish() found one and all entries before it were right.
  std::optional<Offset> offset_after_last_batch() const { return after_last_batch_; }

 private:
  TimeEntry entry(std::size_t slot) const;
  void reject(std::size_t position, std::string why);

  ByteVector bytes_;
  Offset base_;
  std::size_t count_ = 0;
  std::size_t next_ = 0;
  TimestampMs newest_ = kNoTimestamp;  // of the batches
  bool follows_corruption_ = false;
  std::optional<IndexFault> fault_;
  std::optional<Offset> after_last_batch_;
};

}  // namespace cordwood::storage
