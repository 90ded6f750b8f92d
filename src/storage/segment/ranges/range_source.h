// The .log of a segment, for file ranges that may wait long to be sent. It holds no descriptor.
//
// Life cycle:
//   1. While the segment is in its log, each read borrows the segment's file, and reopens it if necessary.
//   2. Before the file's name can pass to another file, the segment calls detach(). From then on the source keeps the
//      file open and never looks it up again. It therefore returns the original bytes or fails.
//   3. OpenFiles closes that file if too many are kept. Reads then fail with Errc::not_found.
//
// Thread safety: safe for all threads. The lock is never held across I/O or another lock.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "base/file_range.h"
#include "base/mutex.h"
#include "base/result.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage::segment_parts {

class SegmentFiles;

class RangeSource final : public ByteSource, public OpenFiles::Holder {
 public:
  explicit RangeSource(std::weak_ptr<const SegmentFiles> files) : files_(std::move(files)) {}

  // `file` is null if it could not be opened.
  void detach(std::shared_ptr<const ByteSource> file);

  // --- ByteSource ---

  Result<std::shared_ptr<const ByteSource>> borrow_file(ReadMode mode) const override;
  int native_fd() const override { return -1; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override;
  bool is_cached(FilePosition position, ByteCount size) const override;
  Result<std::size_t> read_at_if_cached(FilePosition position, MutableBytesView into) const override;
  Result<void> prefetch(FilePosition position, ByteCount size) const override;

  // --- OpenFiles::Holder ---

  bool take_used() override { return false; }
  bool has_unsynced() const override { return false; }
  bool close_files() override;

 private:
  const std::weak_ptr<const SegmentFiles> files_;
  mutable Mutex mu_;
  bool is_detached_ GUARDED_BY(mu_) = false;
  std::shared_ptr<const ByteSource> kept_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage::segment_parts
