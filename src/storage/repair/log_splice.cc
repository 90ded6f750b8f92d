#include "storage/repair/log_splice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

constexpr const char* kSpliceStaging = "repair.staging";
constexpr const char* kSpliceReady = "repair.ready";
constexpr const char* kSpliceInstall = "repair.install";
constexpr const char* kSplicePlan = "plan";

Result<void> delete_planned_files(io::FileSystem& fs, const io::Path& directory, std::string_view plan) {
  // Only names that the directory lists are used, so a corrupt plan cannot reach elsewhere.
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    if (plan.contains(fmt::format("\n{}\n", entry.name))) TRY(fs.remove_file(io::join(directory, entry.name)));
  }
  return fs.sync_directory(directory);
}

}  // namespace

Result<LogSplice> LogSplice::begin(io::FileSystem& fs, const io::Path& directory, Offset base,
                                   ByteCount segment_bytes) {
  TRY(finish_splice(fs, directory));
  TRY(fs.create_directories(io::join(directory, kSpliceStaging)));
  return LogSplice(fs, directory, base, segment_bytes);
}

Result<void> LogSplice::write(BytesView bytes) {
  if (!file_) {
    const io::Path path = io::join(io::join(directory_, kSpliceStaging), segment_file_name(base_, kLogSuffix));
    file_ = TRY(fs_->open(path, io::OpenMode::truncate));
    written_.insert(base_);
  }
  TRY(file_->write_at(size_, bytes));
  size_ += ByteCount{std::ssize(bytes)};
  return {};
}

Result<void> LogSplice::copy(const ByteSource& old, FilePosition from, FilePosition end) {
  const auto shrunk = [&] {
    return Error{Errc::corrupt, fmt::format("a segment of {} has shrunk during its repair", directory_)};
  };
  if (end < from) return shrunk();
  ByteVector buffer(static_cast<std::size_t>(std::min<std::int64_t>((end - from).value, MiB)));
  while (from < end) {
    const auto wanted = std::min(buffer.size(), static_cast<std::size_t>((end - from).value));
    const std::size_t size = TRY(old.read_at(from, MutableBytesView(buffer.data(), wanted)));
    if (size == 0) return shrunk();
    TRY(write(BytesView(buffer.data(), size)));
    from += ByteCount{static_cast<std::int64_t>(size)};
  }
  return {};
}

Result<void> LogSplice::append(std::span<const BatchToAppend> batches) {
  for (const BatchToAppend& batch : batches) {
    const bool is_full = size_ - FilePosition{0} + batch.info.size > segment_bytes_;
    const bool is_too_far = (batch.info.last_offset - base_).value > INT32_MAX;
    if (file_ && (is_full || is_too_far)) {
      TRY(std::exchange(file_, nullptr)->sync());
      base_ = batch.info.base_offset;
      size_ = FilePosition{0};
    } else if (!file_ && (is_too_far || batch.info.base_offset < base_)) {
      base_ = batch.info.base_offset;
    }
    TRY(write(batch.bytes));
  }
  return {};
}

Result<void> LogSplice::add_file(const std::string& name, BytesView bytes) {
  return io::write_file_atomically(*fs_, io::join(io::join(directory_, kSpliceStaging), name), bytes);
}

Result<void> LogSplice::commit(std::set<Offset> replaced, std::vector<std::string> other_files, bool begins_log) {
  // An empty segment keeps the log's start and end in place.
  if (!file_ && (!replaced.empty() || begins_log)) TRY(write({}));
  if (file_) TRY(std::exchange(file_, nullptr)->sync());
  replaced.insert(written_.begin(), written_.end());
  for (const Offset base : replaced) {
    for (const std::string_view suffix : kSegmentSuffixes) other_files.push_back(segment_file_name(base, suffix));
  }
  const io::Path staging = io::join(directory_, kSpliceStaging);
  const std::string plan = fmt::format("\n{}\n", fmt::join(other_files, "\n"));
  TRY(io::write_file_atomically(*fs_, io::join(staging, kSplicePlan), as_bytes(plan)));
  TRY(fs_->rename(staging, io::join(directory_, kSpliceReady)));
  return finish_splice(*fs_, directory_);
}

Result<void> finish_splice(io::FileSystem& fs, const io::Path& directory) {
  const io::Path ready = io::join(directory, kSpliceReady);
  const io::Path install = io::join(directory, kSpliceInstall);
  TRY(fs.remove_directory_tree(io::join(directory, kSpliceStaging)));
  if (TRY(fs.exists(ready))) {
    TRY(fs.sync_directory(directory));
    const ByteVector plan = TRY(io::read_file(fs, io::join(ready, kSplicePlan)));
    TRY(delete_planned_files(fs, directory, as_text(plan)));
    TRY(fs.rename(ready, install));
  }
  if (!TRY(fs.exists(install))) return {};
  TRY(fs.sync_directory(directory));
  for (const io::DirectoryEntry& entry : TRY(fs.list(install))) {
    if (!entry.name.starts_with(kSplicePlan))
      TRY(fs.rename(io::join(install, entry.name), io::join(directory, entry.name)));
  }
  TRY(fs.sync_directory(directory));
  TRY(fs.sync_directory(install));
  TRY(fs.remove_directory_tree(install));
  return fs.sync_directory(directory);
}

}  // namespace cordwood::storage
