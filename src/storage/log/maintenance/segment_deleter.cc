#include "storage/log/maintenance/segment_deleter.h"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<void> SegmentDeleter::rename_files(const SegmentList& segments, std::span<const Offset> snapshots,
                                          std::vector<std::string>& new_names) const {
  io::FileSystem& fs = context_.fs();
  for (const auto& segment : segments) {
    segment->detach_ranges(ReadMode::may_wait);
    std::array<io::Path, kSegmentSuffixes.size()> old_paths;
    std::ranges::transform(kSegmentSuffixes, old_paths.begin(),
                           [&](std::string_view suffix) { return segment->path_of(suffix); });
    if (Result<void> renamed = segment->change_suffix(kDeletedSuffix); !renamed) {
      if (renamed.error().code != Errc::no_space) return renamed;
      // The disk has no space even for a longer name. Removing these files is what frees some.
      for (const io::Path& path : old_paths) fs.remove_file(path).has_value();
    }
    for (const std::string_view suffix : kSegmentSuffixes)
      new_names.emplace_back(io::file_name(segment->path_of(suffix)));
  }
  const io::Path& directory = context_.directory();
  for (const Offset offset : snapshots) {
    const std::string name = segment_file_name(offset, kSnapshotSuffix);
    std::string new_name = name + std::string(kDeletedSuffix);
    Result<void> renamed = fs.rename(io::join(directory, name), io::join(directory, new_name));
    if (!renamed && renamed.error().code == Errc::no_space) renamed = fs.remove_file(io::join(directory, name));
    if (!renamed && renamed.error().code != Errc::not_found) return renamed;
    new_names.push_back(std::move(new_name));
  }
  return {};
}

Result<void> SegmentDeleter::retire(const SegmentList& segments, std::span<const Offset> snapshots) {
  if (segments.empty() && snapshots.empty()) return {};
  const DurationMs delay = context_.config().file_delete_delay_ms;
  RetiredFiles files{.due = context_.clock().monotonic() + to_ns(std::max(delay, DurationMs{0}))};
  // Files that were renamed before an error are removed like the others.
  Result<void> renamed = rename_files(segments, snapshots, files.names);
  std::function<void(DurationMs)> callback;
  {
    MutexLock lock(mu_);
    retired_.push_back(std::move(files));
    callback = callback_;
  }
  if (callback) callback(delay);
  return renamed;
}

void SegmentDeleter::on_retired(std::function<void(DurationMs)> callback) {
  MutexLock lock(mu_);
  callback_ = std::move(callback);
}

Result<void> SegmentDeleter::remove_due() {
  const MonotonicNs now = context_.clock().monotonic();
  const auto is_due = [&](const RetiredFiles& files) { return files.due <= now; };
  std::vector<std::string> names;
  {
    MutexLock lock(mu_);
    for (const RetiredFiles& files : retired_) {
      if (is_due(files)) names.insert(names.end(), files.names.begin(), files.names.end());
    }
    std::erase_if(retired_, is_due);
  }
  for (const std::string& name : names) {
    Result<void> removed = context_.fs().remove_file(io::join(context_.directory(), name));
    if (!removed && removed.error().code != Errc::not_found) return removed;
  }
  return {};
}

std::vector<RetiredFiles> SegmentDeleter::retired() const {
  MutexLock lock(mu_);
  return retired_;
}

}  // namespace cordwood::storage
