#include "storage/health/kept_records.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/result.h"
#include "storage/recovery/damaged_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

Result<ByteCount> size_of_tree(io::FileSystem& fs, const io::Path& path) {
  ByteCount size;
  if (!TRY(fs.exists(path))) return size;
  for (const io::DirectoryEntry& entry : TRY(fs.list(path))) {
    const io::Path child = io::join(path, entry.name);
    size +=
        entry.kind == io::DirectoryEntry::Kind::directory ? TRY(size_of_tree(fs, child)) : TRY(fs.status(child)).size;
  }
  return size;
}

Result<std::string> copy_removed_part(io::FileSystem& fs, const io::Path& directory, const RemovedPart& part,
                                      std::string_view why) {
  ByteCount budget = kMaxKeptBytes - TRY(size_of_tree(fs, io::join(directory, kDamagedDirectory)));
  KeptCut cut = TRY(KeptCut::begin(fs, directory));
  ByteCount kept;
  ByteCount dropped;
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (name.kind != SegmentFileKind::log || name.state != SegmentFileState::current || !name.offset) continue;
    if (*name.offset < part.first_segment || *name.offset > part.last_segment) continue;
    const FilePosition from = *name.offset == part.first_segment ? part.position : FilePosition{0};
    const ByteCount size = FilePosition{TRY(fs.status(io::join(directory, entry.name))).size.value} - from;
    const ByteCount fitting = std::max(std::min(size, budget), ByteCount{0});
    if (fitting > ByteCount{0}) TRY(cut.keep_tail(entry.name, from, from + fitting));
    kept += fitting;
    budget -= fitting;
    dropped += std::max(size - fitting, ByteCount{0});
  }
  if (kept > ByteCount{0}) TRY(cut.finish(why));
  const io::Path path = io::join(directory, cut.name());
  if (dropped == ByteCount{0}) return kept == ByteCount{0} ? "It held no bytes" : fmt::format("A copy is in {}", path);
  return fmt::format("{} bytes were saved in {}, and {} were not, because {}/ has reached its limit of {} bytes", kept,
                     path, dropped, kDamagedDirectory, kMaxKeptBytes);
}

}  // namespace

std::string keep_removed_records(io::FileSystem& fs, const io::Path& directory, const RemovedPart& part,
                                 std::string_view why) {
  const Result<std::string> outcome = copy_removed_part(fs, directory, part, why);
  return outcome ? *outcome : fmt::format("No complete copy could be saved ({})", outcome.error().message());
}

}  // namespace cordwood::storage
