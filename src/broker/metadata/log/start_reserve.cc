#include "broker/metadata/log/start_reserve.h"

#include <algorithm>
#include <memory>
#include <string>

namespace cordwood::broker::metadata {
namespace {

constexpr ByteCount kReserveBlock{4 * KiB};

// The newest segment; null when there is none. Names are base offsets of equal length.
Result<std::shared_ptr<io::File>> newest_segment(io::FileSystem& fs, const io::Path& metadata_dir) {
  const io::Path directory = io::join(metadata_dir, kMetadataPartition);
  if (!TRY(fs.exists(directory))) return std::shared_ptr<io::File>();
  std::string newest;
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    if (entry.kind == io::DirectoryEntry::Kind::file && entry.name.ends_with(".log")) newest = entry.name;
  }
  if (newest.empty()) return std::shared_ptr<io::File>();
  return fs.open(io::join(directory, newest), io::OpenMode::read_write);
}

}  // namespace

bool claim_metadata_space(io::FileSystem& fs, const io::Path& metadata_dir, ByteCount size) {
  const Result<std::shared_ptr<io::File>> file = newest_segment(fs, metadata_dir);
  if (!file || *file == nullptr) return true;
  const Result<io::FileStatus> status = fs.status((*file)->path());
  if (!status) return true;
  if (status->allocated) {
    const ByteCount reserved = std::max(*status->allocated - status->size, ByteCount{0});
    if (reserved >= size) return true;
    // File systems that cannot allocate ahead report success below, so the free space has to decide.
    const Result<io::DiskSpace> space = fs.space(metadata_dir);
    if (space && space->available < size - reserved) return false;
  }
  const Result<void> claimed = (*file)->reserve(status->size + size);
  return claimed || claimed.error().code != Errc::no_space;
}

bool is_disk_full(io::FileSystem& fs, const io::Path& metadata_dir) {
  const Result<io::DiskSpace> space = fs.space(metadata_dir);
  // A file system that reports no size is not full.
  return space ? space->available < kStartReserve : space.error().code != Errc::unsupported;
}

void keep_start_reserve(io::FileSystem& fs, const io::Path& metadata_dir, ByteCount wanted) {
  Result<std::shared_ptr<io::File>> file = newest_segment(fs, metadata_dir);
  if (!file || *file == nullptr) return;
  Result<ByteCount> size = (*file)->size();
  if (!size) return;
  // To the block: what is left free on a full disk is soon somebody else's.
  ByteCount kept{0};
  for (ByteCount step = wanted; kept < wanted && step >= kReserveBlock; step = {step.value / 2}) {
    if ((*file)->reserve(*size + kept + step)) kept += step;
  }
}

Result<void> release_start_reserve(io::FileSystem& fs, const io::Path& metadata_dir) {
  if (!is_disk_full(fs, metadata_dir)) return {};
  const std::shared_ptr<io::File> file = TRY(newest_segment(fs, metadata_dir));
  if (file == nullptr) return {};
  return file->truncate(TRY(file->size()));
}

}  // namespace cordwood::broker::metadata
