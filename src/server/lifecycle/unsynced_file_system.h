// A file system for data that is deleted when the process exits. It passes every call on, except those that only wait
// for the disk: fsync, fdatasync, msync and writeback hints.
#pragma once

#include <memory>
#include <vector>

#include "io/file_system.h"

namespace cordwood::server {

// Thread safety: that of `inner`, which must outlive this object.
class UnsyncedFileSystem final : public io::FileSystem {
 public:
  explicit UnsyncedFileSystem(io::FileSystem& inner) : inner_(inner) {}

  Result<std::shared_ptr<io::File>> open(const io::Path& path, io::OpenMode mode) override;
  Result<void> sync_directory(const io::Path& /*directory*/) override { return {}; }

  Result<io::FileStatus> status(const io::Path& path) override { return inner_.status(path); }
  Result<bool> exists(const io::Path& path) override { return inner_.exists(path); }
  Result<std::vector<io::DirectoryEntry>> list(const io::Path& directory) override { return inner_.list(directory); }
  Result<void> create_directories(const io::Path& directory) override { return inner_.create_directories(directory); }
  Result<void> rename(const io::Path& from, const io::Path& to) override { return inner_.rename(from, to); }
  Result<void> remove_file(const io::Path& path) override { return inner_.remove_file(path); }
  Result<void> remove_directory_tree(const io::Path& directory) override {
    return inner_.remove_directory_tree(directory);
  }
  Result<void> set_modified(const io::Path& file, TimestampMs modified) override {
    return inner_.set_modified(file, modified);
  }
  Result<io::Path> canonical(const io::Path& path) override { return inner_.canonical(path); }
  Result<io::DiskSpace> space(const io::Path& directory) override { return inner_.space(directory); }
  Result<std::unique_ptr<io::FileLock>> lock(const io::Path& path) override { return inner_.lock(path); }
  Result<bool> is_locked(const io::Path& path) override { return inner_.is_locked(path); }

 private:
  io::FileSystem& inner_;
};

}  // namespace cordwood::server
