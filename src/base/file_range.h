// base/file_range.h — bytes that stay in their file until they are sent.
//
// What PartitionLog::read hands out and net sends: by sendfile where the source has a descriptor, else by read_at. The
// shared pointer keeps the file readable when its segment is deleted meanwhile. The source of a response's range holds no
// descriptor, and lends one through borrow_file().
#pragma once

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"

namespace cordwood {

// Whether a read may wait for the disk. Event loops use cached_only.
enum class ReadMode : std::uint8_t { may_wait, cached_only };

// The error of a cached_only read that would have to wait. It is not a disk failure: repeat the read with may_wait on
// a thread that may block.
inline Error would_wait() { return {Errc::limit, "not cached", EAGAIN}; }
inline bool is_would_wait(const Error& error) { return error.code == Errc::limit && error.sys_errno == EAGAIN; }

class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // A descriptor for sendfile(2), or -1. Owned by the source.
  virtual int native_fd() const = 0;
  // Fills `into` from `position` on and returns how many bytes there were: fewer than asked only at the end of the file.
  virtual Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const = 0;

  // The defaults of the next three methods suit a source that lives in memory.

  // Whether the range can be read or sent without waiting for the disk. This call does not wait. The result is a
  // snapshot, and some file systems never report a range as cached.
  virtual bool is_cached(FilePosition /*position*/, ByteCount /*size*/) const { return true; }
  // Like read_at(), but fails with would_wait() instead of waiting for the disk. A range that extends beyond the end
  // of the file may fail in the same way.
  virtual Result<std::size_t> read_at_if_cached(FilePosition position, MutableBytesView into) const {
    if (!is_cached(position, ByteCount{static_cast<std::int64_t>(into.size())})) return would_wait();
    return read_at(position, into);
  }
  // Blocks until the range is in the page cache. Bytes beyond the end of the file are ignored. Errors: io.
  virtual Result<void> prefetch(FilePosition /*position*/, ByteCount /*size*/) const { return {}; }

  // A source that opens its file on demand returns that file, which stays open while the result is held. Any other
  // source returns null. Errors: would_wait() if the file is closed and `mode` is cached_only; io; not_found.
  virtual Result<std::shared_ptr<const ByteSource>> borrow_file(ReadMode /*mode*/) const {
    return std::shared_ptr<const ByteSource>();
  }

  // A source that keeps its bytes in memory returns as many as lie side by side from `position` on, so that they can be
  // sent without a copy. They stay valid as long as the source. Any other source returns none.
  virtual BytesView bytes_in_memory(FilePosition /*position*/) const { return {}; }
};

struct FileRange {
  std::shared_ptr<const ByteSource> source;
  FilePosition position;
  ByteCount size;  // 0 for "no bytes"; the source may then be null
};

// Returns a source for the range's bytes that never has to open a file. Hold it briefly. Errors: as for borrow_file().
inline Result<std::shared_ptr<const ByteSource>> open_source(const FileRange& range, ReadMode mode) {
  Result<std::shared_ptr<const ByteSource>> file = range.source->borrow_file(mode);
  if (file && *file == nullptr) return range.source;
  return file;
}

}  // namespace cordwood
