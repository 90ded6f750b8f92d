#include "storage/log/maintenance/log_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "storage/directory_files.h"
#include "storage/health/replica_health.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/damaged_files.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

constexpr ByteCount kLogCopyChunk{256 * KiB};

// Copies [from, to) of a file to the same positions.
Result<void> copy_bytes(const io::File& source, io::File& target, ByteCount from, ByteCount to) {
  ByteVector chunk(static_cast<std::size_t>(std::min(kLogCopyChunk, to - from).value));
  while (from < to) {
    const ByteCount size = std::min(kLogCopyChunk, to - from);
    const MutableBytesView piece = MutableBytesView(chunk).first(static_cast<std::size_t>(size.value));
    if (TRY(source.read_at(FilePosition{from.value}, piece)) != piece.size()) {
      return Error{Errc::io, fmt::format("{} ends before position {}", source.path(), to)};
    }
    TRY(target.write_at(FilePosition{from.value}, piece));
    from += size;
  }
  return {};
}

// Copies and syncs a file. Does nothing if it does not exist.
Result<void> copy_file_if_present(io::FileSystem& fs, const io::Path& from, const io::Path& to) {
  Result<std::shared_ptr<io::File>> source = fs.open(from, io::OpenMode::read);
  if (!source && source.error().code == Errc::not_found) return {};
  if (!source) return source.error();
  const std::shared_ptr<io::File> target = TRY(fs.open(to, io::OpenMode::truncate));
  const ByteCount size = TRY((*source)->size());
  TRY(copy_bytes(**source, *target, ByteCount{0}, size));
  TRY(target->sync());
  return target->close();
}

Result<void> copy_segment_indexes(io::FileSystem& fs, const Segment& segment, const io::Path& directory) {
  if (segment.is_missing()) return {};  // Its index files describe records that are gone.
  for (const std::string_view suffix : {kOffsetIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix}) {
    TRY(copy_file_if_present(fs, segment.path_of(suffix),
                             io::join(directory, segment_file_name(segment.base_offset(), suffix))));
  }
  return {};
}

Result<void> copy_tree_if_present(io::FileSystem& fs, const io::Path& from, const io::Path& to) {
  Result<std::vector<io::DirectoryEntry>> entries = fs.list(from);
  if (!entries && entries.error().code == Errc::not_found) return {};
  if (!entries) return entries.error();
  TRY(fs.create_directories(to));
  for (const io::DirectoryEntry& entry : *entries) {
    const io::Path source = io::join(from, entry.name);
    const io::Path target = io::join(to, entry.name);
    if (entry.kind == io::DirectoryEntry::Kind::directory) TRY(copy_tree_if_present(fs, source, target));
    if (entry.kind == io::DirectoryEntry::Kind::file) TRY(copy_file_if_present(fs, source, target));
  }
  return fs.sync_directory(to);
}

Result<void> begin_log_copy(io::FileSystem& fs, const io::Path& log_directory, LogCopy& copy) {
  TRY(fs.create_directories(copy.directory));
  TRY(mark_unfinished(fs, copy.directory));
  // The directory is emptied and not removed, because it records the requested move over a restart.
  for (const io::DirectoryEntry& entry : TRY(fs.list(copy.directory))) {
    const io::Path path = io::join(copy.directory, entry.name);
    TRY(entry.kind == io::DirectoryEntry::Kind::directory ? fs.remove_directory_tree(path) : fs.remove_file(path));
  }
  // The bytes that recoveries have saved move too. The old directory is deleted, and may hold their only copy.
  TRY(copy_tree_if_present(fs, io::join(log_directory, kDamagedDirectory),
                           io::join(copy.directory, kDamagedDirectory)));
  TRY(fs.sync_directory(io::Path(io::parent_of(copy.directory))));
  copy.has_begun = true;
  return {};
}

Result<void> remove_part(io::FileSystem& fs, const LogCopy::Part& part, const io::Path& directory) {
  for (const std::string_view suffix : kSegmentSuffixes) {
    Result<void> removed = fs.remove_file(io::join(directory, segment_file_name(part.of->base_offset(), suffix)));
    if (!removed && removed.error().code != Errc::not_found) return removed;
  }
  return {};
}

// Makes the parts match the segments. A truncation may have changed bytes that were copied, so it discards all parts.
Result<void> align_parts(io::FileSystem& fs, const LogCopySource& source, LogCopy& copy) {
  const bool was_truncated = std::exchange(copy.truncations, source.truncations) != source.truncations;
  std::vector<LogCopy::Part> kept;
  for (LogCopy::Part& part : copy.parts) {
    if (!was_truncated && std::ranges::find(source.segments, part.of) != source.segments.end()) {
      kept.push_back(std::move(part));
    } else {
      TRY(remove_part(fs, part, copy.directory));
    }
  }
  copy.parts.clear();
  for (const auto& segment : source.segments) {
    const auto part = std::ranges::find(kept, segment, &LogCopy::Part::of);
    copy.parts.push_back(part != kept.end() ? std::move(*part) : LogCopy::Part{.of = segment});
  }
  return {};
}

Result<void> extend_part(io::FileSystem& fs, LogCopy::Part& part, const io::Path& directory, ByteCount to) {
  if (part.file == nullptr) {
    const io::Path path = io::join(directory, segment_file_name(part.of->base_offset(), kLogSuffix));
    part.file = TRY(fs.open(path, io::OpenMode::create));
  }
  const std::shared_ptr<io::File> source = TRY(part.of->file());
  TRY(copy_bytes(*source, *part.file, part.copied, to));
  part.copied = to;
  return {};
}

}  // namespace

Result<void> mark_unfinished(io::FileSystem& fs, const io::Path& copy) {
  Result<void> removed = fs.remove_file(io::join(copy, kPartitionMetadata));
  if (!removed) return removed.error().code == Errc::not_found ? Result<void>() : removed;
  return fs.sync_directory(copy);
}

Result<ByteCount> extend_log_copy(io::FileSystem& fs, const LogCopySource& source, ByteCount max_bytes, LogCopy& copy) {
  if (!copy.has_begun) TRY(begin_log_copy(fs, source.directory, copy));
  TRY(align_parts(fs, source, copy));
  ByteCount missing{0};
  for (LogCopy::Part& part : copy.parts) {
    if (part.is_complete) continue;
    const bool is_active = part.of == source.segments.back();
    const ByteCount size = is_active ? source.active_size : part.of->size();
    const ByteCount target = std::min(size, part.copied + std::max(max_bytes, ByteCount{0}));
    max_bytes = max_bytes - (target - part.copied);
    // A part that gets no bytes in this step does not take a descriptor yet.
    if (target > part.copied || target == size) TRY(extend_part(fs, part, copy.directory, target));
    missing += size - part.copied;
    if (part.copied < size) continue;
    // The active part is synced too, so that little is left to sync while appends wait for the switch.
    TRY(part.file->sync());
    if (is_active) continue;
    TRY(copy_segment_indexes(fs, *part.of, copy.directory));
    TRY(part.file->close());
    part.file.reset();
    part.is_complete = true;
  }
  return missing;
}

Result<void> close_copy_files(LogCopy& copy) {
  for (LogCopy::Part& part : copy.parts) {
    if (part.file) TRY(part.file->sync());
    part.file.reset();
  }
  return {};
}

bool log_copy_has_caught_up(const LogCopySource& source, ByteCount max_bytes, const LogCopy& copy) {
  if (copy.truncations != source.truncations || copy.parts.size() != source.segments.size()) return false;
  for (std::size_t i = 0; i < copy.parts.size(); ++i) {
    if (copy.parts[i].of != source.segments[i]) return false;
    if (i + 1 < copy.parts.size() && !copy.parts[i].is_complete) return false;
  }
  return source.active_size - copy.parts.back().copied <= max_bytes;
}

Result<void> complete_log_copy(io::FileSystem& fs, const LogCopySource& source, const std::vector<Offset>& snapshots,
                               LogCopy& copy) {
  LogCopy::Part& last = copy.parts.back();
  TRY(extend_part(fs, last, copy.directory, source.active_size));
  TRY(last.file->sync());
  // This writes the closing time index entry, so that the copy knows the timestamps of the last records.
  TRY(last.of->become_inactive());
  TRY(copy_segment_indexes(fs, *last.of, copy.directory));
  TRY(remove_log_manifest(fs, copy.directory));  // of an earlier attempt
  std::vector<std::string> names;
  for (const Offset offset : snapshots) names.push_back(segment_file_name(offset, kSnapshotSuffix));
  names.emplace_back(kLeaderEpochCheckpoint);
  names.emplace_back(kRemoteEpochCheckpoint);
  names.emplace_back(kReplicaHealthFile);
  names.emplace_back(kLogManifestFile);
  names.emplace_back(kPartitionMetadata);  // last, because it marks the copy as complete
  for (const std::string& name : names) {
    TRY(copy_file_if_present(fs, io::join(source.directory, name), io::join(copy.directory, name)));
  }
  return fs.sync_directory(copy.directory);
}

}  // namespace cordwood::storage
