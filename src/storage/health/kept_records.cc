#include "storage/health/kept_records.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <vector>

#include "storage/recovery/damaged_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

constexpr ByteCount kSpaceForCutReport{64 * KiB};

struct RemovedTail {
  std::string file;
  FilePosition from;
  FilePosition end;
};

Result<std::vector<RemovedTail>> list_removed_tails(io::FileSystem& fs, const io::Path& directory,
                                                    const RemovedPart& part) {
  std::vector<RemovedTail> tails;
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (name.kind != SegmentFileKind::log || name.state != SegmentFileState::current || !name.offset) continue;
    if (*name.offset < part.first_segment || *name.offset > part.last_segment) continue;
    const FilePosition from = *name.offset == part.first_segment ? part.position : FilePosition{0};
    const FilePosition end{TRY(fs.status(io::join(directory, entry.name))).size.value};
    if (from < end) tails.push_back({entry.name, from, end});
  }
  return tails;
}

// A copy that cannot fit would fill the disk at every attempt.
Result<void> require_space_for_tails(io::FileSystem& fs, const io::Path& directory,
                                     const std::vector<RemovedTail>& tails) {
  ByteCount needed = kSpaceForCutReport;
  for (const RemovedTail& tail : tails) needed += tail.end - tail.from;
  if (TRY(fs.space(directory)).available >= needed) return {};
  return Error{Errc::no_space, fmt::format("the copy needs {} bytes of free space", needed)};
}

Result<std::string> copy_removed_tails(io::FileSystem& fs, const io::Path& directory,
                                       const std::vector<RemovedTail>& tails, std::string_view why) {
  std::set<io::Path> cuts;
  for (const RemovedTail& tail : tails) {
    // A KeptCut that finds its tail in the previous cut stays there, and would overwrite that cut's other files.
    KeptCut cut = TRY(KeptCut::begin(fs, directory));
    TRY(cut.keep_tail(tail.file, tail.from, tail.end));
    if (&tail == &tails.back()) TRY(cut.finish(why));
    cuts.insert(io::join(directory, cut.name()));
  }
  return fmt::format("A copy is in {}", fmt::join(cuts, " and "));
}

Result<std::string> copy_whole_part(io::FileSystem& fs, const io::Path& directory, const RemovedPart& part,
                                    std::string_view why) {
  const std::vector<RemovedTail> tails = TRY(list_removed_tails(fs, directory, part));
  if (tails.empty()) return std::string("It held no bytes");
  TRY(require_space_for_tails(fs, directory, tails));
  // A cut that a crash has interrupted may hold the only copy of its records, so it must not be removed with ours.
  TRY(finish_interrupted(fs, directory));
  const io::Path new_cut = io::join(directory, TRY(KeptCut::begin(fs, directory)).name());
  Result<std::string> copied = copy_removed_tails(fs, directory, tails, why);
  if (!copied) fs.remove_directory_tree(new_cut).has_value();
  return copied;
}

}  // namespace

Result<std::string> keep_removed_records(io::FileSystem& fs, const io::Path& directory, const RemovedPart& part,
                                         std::string_view why) {
  Result<std::string> copied = copy_whole_part(fs, directory, part, why);
  if (copied) return copied;
  Error error = copied.error();
  error.what = fmt::format("cannot save the records in {}: {}", io::join(directory, kDamagedDirectory), error.what);
  return error;
}

}  // namespace cordwood::storage
