#include "server/lifecycle/start_errors.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <string>
#include <vector>

#include "io/file_system.h"
#include "offline/backup/backup_manifest.h"
#include "offline/backup/cluster_backup.h"
#include "offline/file_copy.h"
#include "storage/directory_files.h"

namespace cordwood::server {
namespace {

constexpr std::string_view kOtherDirectory = "choose another directory with --data-dir or log.dirs";

Error with_remedy(const Error& error, std::string_view remedy) {
  std::string text = error.message();
  if (text.ends_with('.')) text.pop_back();
  return {error.code, fmt::format("{}; {}", text, remedy)};
}

std::optional<std::string> directory_remedy(int sys_errno) {
  switch (sys_errno) {
    case EACCES:
    case EPERM:
      return fmt::format("give user {} write access, for example with chown -R, or {}", ::geteuid(), kOtherDirectory);
    case EROFS:
      return fmt::format("mount the volume read-write, or {}", kOtherDirectory);
    case ENOSPC:
    case EDQUOT:
      return fmt::format("free some disk space, or {}", kOtherDirectory);
    case ENOTDIR:
    case ELOOP:
    case ENAMETOOLONG:
      return std::string(kOtherDirectory);
    default:
      return std::nullopt;
  }
}

// Returns 0 if `directory` is writable or can be created, otherwise an errno.
int write_access_error(io::Path directory) {
  struct stat status{};
  while (::stat(directory.c_str(), &status) != 0) {
    const io::Path parent(io::parent_of(directory));
    if (errno != ENOENT || parent == directory) return errno;
    directory = parent.empty() ? "/" : parent;
  }
  if (!S_ISDIR(status.st_mode)) return ENOTDIR;
  return ::faccessat(AT_FDCWD, directory.c_str(), W_OK | X_OK, AT_EACCESS) == 0 ? 0 : errno;
}

Result<void> check_writable(const io::Path& directory) {
  const int reason = write_access_error(directory);
  const std::optional<std::string> remedy = directory_remedy(reason);
  if (!remedy) return {};
  return with_remedy(system_error(fmt::format("cannot write to the data directory {}", directory), reason), *remedy);
}

Error explain_bind_error(const Error& error, std::string_view other_port, std::string_view setting) {
  if (error.sys_errno == EADDRINUSE || error.code == Errc::locked) {
    return with_remedy(error, fmt::format("stop the program that uses this port, or {}", other_port));
  }
  if (error.sys_errno == EACCES)
    return with_remedy(error, fmt::format("ports below 1024 need privileges, so {}", other_port));
  if (error.sys_errno == EADDRNOTAVAIL || error.code == Errc::not_found) {
    return with_remedy(error,
                       fmt::format("use an address of this machine in {}, or 0.0.0.0 for all interfaces", setting));
  }
  return error;
}

}  // namespace

Error explain_listener_error(const Error& error) {
  return explain_bind_error(error, "choose another port with --port or listeners", "listeners");
}

Error explain_inspector_error(const Error& error) {
  return explain_bind_error(error, "choose another port with cordwood.inspector.listener",
                            "cordwood.inspector.listener");
}

Error explain_port_conflict(const Error& error) {
  return with_remedy(error,
                     "the inspector uses this port, so choose another one with --port, listeners or "
                     "cordwood.inspector.listener");
}

Result<void> reject_backup_directories(io::FileSystem& files, const broker::Config& config) {
  std::vector<io::Path> directories = config.log_dirs;
  if (!config.metadata_log_dir.empty()) directories.push_back(config.metadata_log_dir);
  for (const io::Path& directory : directories) {
    TRY(offline::expect_complete_copy(files, directory));
    // The restore of a whole cluster completes the controller's directory last.
    TRY(offline::expect_complete_copy(files, io::join(directory, offline::kControllerNode)));
    const auto contains = [&](std::string_view name) {
      const Result<bool> exists = files.exists(io::join(directory, name));
      return exists && *exists;
    };
    if (contains(storage::kMetaProperties) || !contains(offline::kManifest) || !contains("0")) continue;
    const Result<offline::BackupManifest> manifest = offline::read_manifest(files, directory);
    const int count = manifest ? manifest->log_dirs : 1;
    return Error{Errc::invalid,
                 fmt::format("{0} is a backup, not a data directory; run `cordwood restore {0} {1}`{2} and start the "
                             "broker on the restored data",
                             directory, count > 1 ? "DIR,..." : "DIR",
                             count > 1 ? fmt::format(" with {} empty directories", count) : "")};
  }
  return {};
}

Result<void> check_data_directories(const broker::Config& config) {
  if (!config.metadata_log_dir.empty()) TRY(check_writable(config.metadata_log_dir));
  for (const io::Path& directory : config.log_dirs) {
    if (check_writable(directory)) return {};
  }
  return config.log_dirs.empty() ? Result<void>() : check_writable(config.log_dirs.front());
}

Error explain_directory_error(const Error& error) {
  // The errors about a metadata log directory come with a remedy, but metadata.log.dir is not what most users have set.
  if (const std::size_t remedy = error.what.find(". Stop that process");
      error.code == Errc::locked && remedy != std::string::npos) {
    return {error.code, fmt::format("{}; stop that process, or {} (or metadata.log.dir, if it is set)",
                                    error.what.substr(0, remedy), kOtherDirectory)};
  }
  if (error.code == Errc::locked) return with_remedy(error, fmt::format("stop that process, or {}", kOtherDirectory));
  if (const std::optional<std::string> remedy = directory_remedy(error.sys_errno)) return with_remedy(error, *remedy);
  return error.sys_errno == ENOENT || error.sys_errno == EEXIST ? with_remedy(error, kOtherDirectory) : error;
}

}  // namespace cordwood::server
