// The part of log_loader.h that looks at suffixes: .deleted, .cleaned and .swap; and finished_directory.h, for whoever looks before it.
//
// A cleaner or a split writes .cleaned files, renames them to .swap when all are complete, and then to their final
// names. While one .cleaned file is left the old data wins; after that the .swap files do.

#include <fmt/format.h>

#include <algorithm>

#include "storage/check/finished_directory.h"
#include "storage/directory_files.h"
#include "storage/recovery/log_loader.h"
#include "storage/segment/segment_file_name.h"
#include "storage/recovery/unfinished_files.h"

namespace cordwood::storage {
namespace {

struct NamedFile {
  std::string name;
  SegmentFileName parsed;
};

// The offset behind the last batch of a file, found from the batches alone: its index may have been lost.
Result<Offset> next_offset_of(io::FileSystem& fs, const io::Path& path, Offset base_offset) {
  const std::shared_ptr<io::File> file = TRY(fs.open(path, io::OpenMode::read));
  const ByteCount size = TRY(file->size());
  BatchScan scan(*file, FilePosition{0}, FilePosition{size.value});
  Offset end = base_offset;
  while (true) {
    Result<std::optional<BatchInfo>> batch = scan.next();
    if (!batch) {
      if (batch.error().code != Errc::corrupt) return batch.error();
      return end;
    }
    if (!*batch) return end;
    end = next((*batch)->last_offset);
  }
}

// Files with an offset in their name that what is swapped in replaces.
Result<std::vector<std::string>> replaced_by(io::FileSystem& fs, const io::Path& directory, const std::vector<NamedFile>& swaps,
                                             const std::vector<NamedFile>& others) {
  Offset low{INT64_MAX};
  Offset high{INT64_MIN};
  for (const NamedFile& swap : swaps) {
    if (swap.parsed.kind != SegmentFileKind::log) continue;
    low = std::min(low, *swap.parsed.offset);
    high = std::max(high, TRY(next_offset_of(fs, io::join(directory, swap.name), *swap.parsed.offset)));
  }
  std::vector<std::string> replaced;
  for (const NamedFile& other : others) {
    // A producer snapshot is none of the swapped files; the one at a base that vanishes goes as a stray later.
    if (other.parsed.kind == SegmentFileKind::snapshot) continue;
    if (other.parsed.offset && *other.parsed.offset >= low && *other.parsed.offset < high) replaced.push_back(other.name);
  }
  return replaced;
}

}  // namespace

Result<UnfinishedFiles> judge_unfinished(io::FileSystem& fs, const io::Path& directory, const std::vector<io::DirectoryEntry>& entries) {
  std::vector<NamedFile> cleaned;
  std::vector<NamedFile> swaps;
  std::vector<NamedFile> others;
  UnfinishedFiles unfinished;
  for (const io::DirectoryEntry& entry : entries) {
    if (entry.kind != io::DirectoryEntry::Kind::file) continue;
    SegmentFileName parsed = parse_segment_file_name(entry.name);
    if (is_odd(parsed)) continue;
    switch (parsed.state) {
      case SegmentFileState::deleted: unfinished.removed.push_back(entry.name); break;
      case SegmentFileState::cleaned: cleaned.push_back({entry.name, parsed}); break;
      case SegmentFileState::swap: swaps.push_back({entry.name, parsed}); break;
      case SegmentFileState::current: others.push_back({entry.name, parsed}); break;
    }
  }
  // A .swap at or above the smallest .cleaned belongs to an operation that did not get to its end.
  Offset smallest_cleaned{INT64_MAX};
  for (const NamedFile& file : cleaned) smallest_cleaned = std::min(smallest_cleaned, *file.parsed.offset);
  std::vector<NamedFile> complete;
  for (const NamedFile& file : swaps) {
    if (*file.parsed.offset >= smallest_cleaned) {
      unfinished.removed.push_back(file.name);
    } else {
      complete.push_back(file);
      unfinished.swapped_in.push_back(file.name);
    }
  }
  for (const NamedFile& file : cleaned) unfinished.removed.push_back(file.name);
  if (complete.empty()) return unfinished;
  for (std::string& name : TRY(replaced_by(fs, directory, complete, others))) unfinished.removed.push_back(std::move(name));
  return unfinished;
}

Result<bool> clean_up_unfinished(io::FileSystem& fs, const io::Path& directory,
                                 const std::vector<io::DirectoryEntry>& entries, RecoveryReport& report) {
  const UnfinishedFiles unfinished = TRY(judge_unfinished(fs, directory, entries));
  if (unfinished.removed.empty() && unfinished.swapped_in.empty()) return false;
  for (const std::string& name : unfinished.removed) {
    Result<void> removed = fs.remove_file(io::join(directory, name));
    if (!removed && removed.error().code != Errc::not_found) return removed.error();
    report.removed_files.push_back(name);
  }
  for (const std::string& name : unfinished.swapped_in) {
    const std::string final_name = name.substr(0, name.size() - kSwapSuffix.size());
    TRY(fs.rename(io::join(directory, name), io::join(directory, final_name)));
  }
  if (!unfinished.swapped_in.empty()) TRY(fs.sync_directory(directory));
  return true;
}

Result<std::unique_ptr<FinishedDirectory>> FinishedDirectory::look(io::FileSystem& fs, const io::Path& directory) {
  const std::vector<io::DirectoryEntry> entries = TRY(fs.list(directory));
  UnfinishedFiles unfinished = TRY(judge_unfinished(fs, directory, entries));
  if (unfinished.removed.empty() && unfinished.swapped_in.empty()) return std::unique_ptr<FinishedDirectory>();
  std::unique_ptr<FinishedDirectory> finished(new FinishedDirectory(fs));
  RecoveryReport report;
  TRY(clean_up_unfinished(finished->overlay_, directory, entries, report));
  finished->completed_ = std::move(unfinished.swapped_in);
  finished->removed_ = std::move(unfinished.removed);
  std::ranges::sort(finished->completed_);
  std::ranges::sort(finished->removed_);
  return finished;
}

std::string FinishedDirectory::name_now(const std::string& name) const {
  std::string swap = name + std::string(kSwapSuffix);
  return std::ranges::binary_search(completed_, swap) ? swap : name;
}

}  // namespace cordwood::storage
