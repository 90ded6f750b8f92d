#include "offline/file_modes.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <string>

#include "datadir/volume_entries.h"

namespace cordwood::offline {

std::optional<FileMode> mode_for_copy(io::FileSystem& fs, const io::Path& source, CopyUse use) {
  struct stat status{};
  if (dynamic_cast<io::PosixFileSystem*>(&fs) == nullptr || ::stat(source.c_str(), &status) != 0) return std::nullopt;
  constexpr std::uint32_t kPermissions = S_IRWXU | S_IRWXG | S_IRWXO;
  if (S_ISDIR(status.st_mode)) return FileMode{(status.st_mode & (kPermissions | S_ISGID | S_ISVTX)) | S_IRWXU};
  const std::uint32_t required = use == CopyUse::broker ? S_IRUSR | S_IWUSR : S_IRUSR;
  return FileMode{(status.st_mode & kPermissions) | required};
}

Result<void> set_mode(const io::Path& path, std::optional<FileMode> mode) {
  if (!mode) return {};
  const int fd = ::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  const int failure = fd < 0 || ::fchmod(fd, mode->bits) != 0 ? errno : 0;
  if (fd >= 0) ::close(fd);
  // FAT and some network file systems have no modes, and a mount point often belongs to another user.
  if (failure == 0 || failure == EPERM || failure == EOPNOTSUPP || failure == ENOSYS) return {};
  return system_error(fmt::format("chmod {}", path), failure);
}

Result<void> create_directory_like(io::FileSystem& fs, const io::Path& source, const io::Path& directory) {
  TRY(fs.create_directories(directory));
  const io::Path resolved = TRY(fs.canonical(directory));
  return set_mode(resolved, mode_for_copy(fs, source, CopyUse::broker));
}

Result<void> copy_file_modes(io::FileSystem& fs, const io::Path& source, const io::Path& directory) {
  std::map<std::string, FileMode> modes;
  std::optional<FileMode> common;
  for (const io::DirectoryEntry& entry : TRY(list_own_entries(fs, source))) {
    if (entry.kind != io::DirectoryEntry::Kind::file) continue;
    const std::optional<FileMode> mode = mode_for_copy(fs, io::join(source, entry.name), CopyUse::broker);
    if (!mode) continue;
    modes.emplace(entry.name, *mode);
    common = FileMode{common.value_or(*mode).bits & mode->bits};
  }
  for (const io::DirectoryEntry& entry : TRY(list_own_entries(fs, directory))) {
    if (entry.kind != io::DirectoryEntry::Kind::file) continue;
    const auto counterpart = modes.find(entry.name);
    TRY(set_mode(io::join(directory, entry.name), counterpart == modes.end() ? common : counterpart->second));
  }
  return {};
}

}  // namespace cordwood::offline
