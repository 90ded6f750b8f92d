#include "storage/segment/ranges/range_source.h"

#include "io/file_system.h"
#include "storage/segment/segment_files.h"

namespace cordwood::storage::segment_parts {

void RangeSource::detach(std::shared_ptr<const ByteSource> file) {
  const MutexLock lock(mu_);
  is_detached_ = true;
  kept_.swap(file);
}

Result<std::shared_ptr<const ByteSource>> RangeSource::borrow_file(ReadMode mode) const {
  const auto is_detached = [this] {
    const MutexLock lock(mu_);
    return is_detached_;
  };
  if (const std::shared_ptr<const SegmentFiles> files = is_detached() ? nullptr : files_.lock()) {
    Result<std::shared_ptr<io::File>> file = files->log_file(mode);
    // After a concurrent detach(), the name may have led to another file.
    if (!is_detached()) return std::shared_ptr<const ByteSource>(TRY(std::move(file)));
  }
  const MutexLock lock(mu_);
  if (kept_) return kept_;
  return Error{Errc::not_found, "cannot send the response: one of its segments was deleted or replaced meanwhile"};
}

Result<std::size_t> RangeSource::read_at(FilePosition position, MutableBytesView into) const {
  const std::shared_ptr<const ByteSource> file = TRY(borrow_file(ReadMode::may_wait));
  return file->read_at(position, into);
}

bool RangeSource::is_cached(FilePosition position, ByteCount size) const {
  const Result<std::shared_ptr<const ByteSource>> file = borrow_file(ReadMode::cached_only);
  return file && (*file)->is_cached(position, size);
}

Result<std::size_t> RangeSource::read_at_if_cached(FilePosition position, MutableBytesView into) const {
  const std::shared_ptr<const ByteSource> file = TRY(borrow_file(ReadMode::cached_only));
  return file->read_at_if_cached(position, into);
}

Result<void> RangeSource::prefetch(FilePosition position, ByteCount size) const {
  const std::shared_ptr<const ByteSource> file = TRY(borrow_file(ReadMode::may_wait));
  return file->prefetch(position, size);
}

bool RangeSource::close_files() {
  detach(nullptr);
  return true;
}

}  // namespace cordwood::storage::segment_parts
