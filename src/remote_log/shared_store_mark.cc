#include "remote_log/shared_store_mark.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/text/strings.h"
#include "storage/text_number.h"

namespace cordwood::remote_log {

SharedStoreMark SharedStoreMark::read(io::FileSystem& fs, std::span<const io::Path> log_dirs, TimestampMs now) {
  SharedStoreMark mark;
  for (const io::Path& log_dir : log_dirs) {
    const io::Path path = io::join(log_dir, kSharedStoreFile);
    if (const Result<bool> exists = fs.exists(path); exists && !*exists) continue;
    const Result<ByteVector> text = io::read_file(fs, path, ByteCount{1 * KiB});
    const auto time = text ? storage::parse_number<std::int64_t>(java_trimmed(as_text(*text))) : std::nullopt;
    const TimestampMs copied_at = time && *time < INT64_MAX ? TimestampMs{*time} : now;
    mark.copied_at_ = std::max(copied_at, mark.copied_at_.value_or(copied_at));
  }
  return mark;
}

Result<void> SharedStoreMark::write(io::FileSystem& fs, const io::Path& log_dir, TimestampMs copied_at) {
  return io::write_file_atomically(fs, io::join(log_dir, kSharedStoreFile),
                                   as_bytes(fmt::format("{}\n", copied_at.value)));
}

TimestampMs SharedStoreMark::own_event_time(TimestampMs now) const {
  return copied_at_ ? std::max(now, *copied_at_ + DurationMs{1}) : now;
}

Offset SharedStoreMark::own_end(const PartitionCatalog& catalog, const LogHistory& history, Offset from) const {
  Offset end = from;
  catalog.visit_finished(from, [&](const RemoteSegment& segment) {
    if (segment.base_offset > end) return false;
    if (!is_inherited(segment)) {
      end = std::max(end, history.shared_end(segment.epochs, segment.base_offset, segment.last_offset));
    }
    return true;
  });
  return end;
}

}  // namespace cordwood::remote_log
