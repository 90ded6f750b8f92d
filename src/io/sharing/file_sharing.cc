#include "io/sharing/file_sharing.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <cstdio>
#include <optional>
#include <string>
#include <tuple>

#include "io/posix_file.h"

namespace cordwood::io {
namespace {

using Inode = struct stat;

Result<Inode> inode_of(const File& file) {
  Inode inode{};
  if (::fstat(file.native_fd(), &inode) != 0) return call_failed("fstat", file.path());
  return inode;
}

// Preallocated indexes are mostly holes, which are neither read nor written.
Result<void> copy_contents(const File& from, File& to, std::int64_t size, const std::function<bool()>& stop_requested) {
  constexpr std::int64_t kWindowBytes = 256 * KiB;
  ByteVector window(static_cast<std::size_t>(std::min(size, kWindowBytes)));
  for (std::int64_t at = 0; at < size;) {
    if (stop_requested && stop_requested()) return Error{Errc::closed, "the copy was abandoned"};
    const std::int64_t data = ::lseek(from.native_fd(), at, SEEK_DATA);
    if (data >= size || (data < 0 && errno == ENXIO)) break;
    at = std::max(at, data);
    const std::int64_t hole = ::lseek(from.native_fd(), at, SEEK_HOLE);
    const std::int64_t end = std::min({hole > at ? hole : size, size, at + kWindowBytes});
    const MutableBytesView bytes = MutableBytesView(window).first(static_cast<std::size_t>(end - at));
    if (TRY(from.read_at(FilePosition{at}, bytes)) != bytes.size()) {
      return Error{Errc::io, fmt::format("{} was truncated while it was copied", from.path())};
    }
    TRY(to.write_at(FilePosition{at}, BytesView(bytes)));
    at = end;
  }
  return to.truncate(ByteCount{size});
}

// Replaces the empty file `to`, which stays if the link cannot be made.
Result<bool> replace_by_link(const Path& from, const Path& to) {
  // A link has the permissions of its source, and a broker opens every segment for writing.
  if (::faccessat(AT_FDCWD, from.c_str(), W_OK, AT_EACCESS) != 0) return false;
  const Path staged = to + ".link";
  if (::linkat(AT_FDCWD, from.c_str(), AT_FDCWD, staged.c_str(), AT_SYMLINK_FOLLOW) != 0) return false;
  if (::rename(staged.c_str(), to.c_str()) != 0) return call_failed("rename", staged);
  return true;
}

// The file or its directory may have been renamed since it was opened. The kernel then knows the new name.
std::optional<Path> current_name(const File& file, const Inode& inode) {
  std::array<char, PATH_MAX> target{};
  const std::string link = fmt::format("/proc/self/fd/{}", file.native_fd());
  std::ignore = ::readlink(link.c_str(), target.data(), target.size() - 1);
  for (const Path& name : {Path(target.data()), file.path()}) {
    Inode named{};
    if (::stat(name.c_str(), &named) == 0 && named.st_dev == inode.st_dev && named.st_ino == inode.st_ino) return name;
  }
  return std::nullopt;
}

Result<void> replace_by_copy(const File& file, const Inode& inode, ByteCount keep, const Path& name,
                             const Path& staged) {
  PosixFile copy(TRY(open_fd(staged, O_RDWR | O_CREAT | O_EXCL)), staged);
  // Only root can keep the owner, and some file systems have no modes.
  std::ignore = ::fchown(copy.native_fd(), inode.st_uid, inode.st_gid);
  std::ignore = ::fchmod(copy.native_fd(), inode.st_mode & ACCESSPERMS);
  TRY(copy_contents(file, copy, std::min<std::int64_t>(keep.value, inode.st_size), nullptr));
  TRY(copy.sync());
  if (::rename(staged.c_str(), name.c_str()) != 0) return call_failed("rename", staged);
  // This is atomic, so a concurrent reader gets one of the two files.
  if (::dup3(copy.native_fd(), file.native_fd(), O_CLOEXEC) < 0) return call_failed("dup3", name);
  return {};
}

}  // namespace

Result<CloneKind> clone_file(const Path& from, const Path& to, const CloneOptions& options) {
  const PosixFile source(TRY(open_fd(from, O_RDONLY | O_NONBLOCK)), from);
  const Inode inode = TRY(inode_of(source));
  if (!S_ISREG(inode.st_mode)) return Error{Errc::io, fmt::format("{} is not a regular file", from)};
  PosixFile target(TRY(open_fd(to, O_WRONLY | O_CREAT | O_EXCL)), to);
  const bool is_whole = inode.st_size <= options.max_size.value;
  const bool is_reflink = is_whole && ::ioctl(target.native_fd(), FICLONE, source.native_fd()) == 0;
  if (!is_reflink) {
    if (is_whole && options.may_link && TRY(replace_by_link(from, to))) return CloneKind::hard_link;
    TRY(copy_contents(source, target, is_whole ? inode.st_size : options.max_size.value, options.stop_requested));
  }
  // Retention uses this time for a segment whose records have no timestamps.
  const std::array<timespec, 2> times{inode.st_atim, inode.st_mtim};
  std::ignore = ::futimens(target.native_fd(), times.data());
  TRY(target.close());
  return is_reflink ? CloneKind::reflink : CloneKind::copy;
}

bool has_other_links(const Path& path) {
  Inode inode{};
  return ::stat(path.c_str(), &inode) == 0 && S_ISREG(inode.st_mode) && inode.st_nlink > 1;
}

bool has_other_links(const File& file) {
  const Result<Inode> inode = inode_of(file);
  return inode && S_ISREG(inode->st_mode) && inode->st_nlink > 1;
}

Result<void> unshare_file(const File& file, ByteCount keep) {
  const Inode inode = TRY(inode_of(file));
  // A count of 1 proves nothing by itself: the name that is left may be the other one.
  const std::optional<Path> name = current_name(file, inode);
  if (!name) {
    return Error{Errc::io, fmt::format("cannot change the hard link {}: it was replaced or deleted", file.path())};
  }
  if (inode.st_nlink == 1) return {};
  const Path staged = *name + ".tmp";
  ::unlink(staged.c_str());
  if (Result<void> replaced = replace_by_copy(file, inode, keep, *name, staged); !replaced) {
    ::unlink(staged.c_str());
    return replaced;
  }
  return PosixFileSystem().sync_directory(Path(parent_of(*name)));
}

}  // namespace cordwood::io
