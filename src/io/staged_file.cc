#include "io/staged_file.h"

#include <memory>

namespace cordwood::io {
namespace {

// A file that found the disk full would take up the space that is missing.
Result<void> remove_if_disk_is_full(FileSystem& fs, const Path& staged, Result<void> written) {
  if (!written && written.error().code == Errc::no_space) fs.remove_file(staged).has_value();
  return written;
}

}  // namespace

Path staged_path(const Path& path) {
  return path + ".tmp";
}

Result<void> stage_file(FileSystem& fs, const Path& path, BytesView bytes, Fsync fsync) {
  const Path staged = staged_path(path);
  const auto write = [&]() -> Result<void> {
    const std::shared_ptr<File> file = TRY(fs.open(staged, OpenMode::truncate));
    TRY(file->write_at({0}, bytes));
    if (fsync == Fsync::yes) TRY(file->sync());
    return file->close();
  };
  return remove_if_disk_is_full(fs, staged, write());
}

Result<void> commit_staged_file(FileSystem& fs, const Path& path) {
  const Path staged = staged_path(path);
  const auto sync = [&]() -> Result<void> {
    const std::shared_ptr<File> file = TRY(fs.open(staged, OpenMode::read_write));
    return file->sync();
  };
  TRY(remove_if_disk_is_full(fs, staged, sync()));
  TRY(fs.rename(staged, path));
  return fs.sync_directory(Path(parent_of(path)));
}

}  // namespace cordwood::io
