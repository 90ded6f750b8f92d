// The directories of log.dirs: their lock files, their identities, and whether each one is online.
//
// The other parts of the log manager name a directory by its index in log.dirs. A directory that has gone offline stays
// offline until the process restarts.
//
// Thread safety: safe for all threads, except where noted. The mutex is never held during I/O or a callback.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "storage/manager/log_manager.h"

namespace cordwood::storage {

// Returns whether `error` blames one disk, so that the other log directories can stay in service.
bool is_disk_error(const Error& error);

// Makes the name of a new directory durable in its parent, and so on upwards as far as the parents can be opened.
void sync_parent_directories(io::FileSystem& fs, const io::Path& directory);

// Returns whether `entry` is a directory or a symbolic link to one.
bool leads_to_directory(const io::DirectoryEntry& entry);

enum class DirectoryAccess : std::uint8_t { exclusive, read_only };

class LogDirectories {
 public:
  using Listener = std::function<void(std::size_t directory)>;

  // Creates missing directories, takes their .lock files and reads their identities. A directory with a disk error
  // starts offline. Errors: locked; invalid if a directory is listed twice or the identities disagree; the error of the
  // first directory if none is online. `environment.open_files` must be set.
  // With `read_only` it creates and locks nothing, and gives each directory without an id a new one, in memory only.
  static Result<std::unique_ptr<LogDirectories>> open(LogEnvironment environment, const std::vector<io::Path>& paths,
                                                      DirectoryAccess access = DirectoryAccess::exclusive);
  // Ends read-only access, as LogManager::take_directories() describes. It must not run concurrently with unlock().
  Result<void> take(const std::string& cluster_id, NodeId node_id);

  std::size_t size() const { return slots_.size(); }
  const io::Path& path(std::size_t directory) const { return slots_[directory].path; }
  Uuid id(std::size_t directory) const { return describe()[directory].id; }
  bool is_offline(std::size_t directory) const { return slots_[directory].is_offline.load(); }
  bool is_cordoned(std::size_t directory) const { return slots_[directory].is_cordoned.load(); }
  void set_cordoned(std::size_t directory, bool is_cordoned) { slots_[directory].is_cordoned = is_cordoned; }
  // Returns the index of `path`, which is either a log directory or a partition directory inside one.
  std::optional<std::size_t> index_of(const io::Path& path) const;
  // Returns a snapshot that never changes and lives as long as this object.
  const std::vector<LogDirectory>& describe() const;
  // The paths of the subdirectories that belong to no partition, such as lost+found.
  const std::vector<std::string>& foreign_entries() const { return foreign_entries_; }
  // Fails with the error of the first directory if all are offline.
  Result<void> check_any_online() const;

  // Writes meta.properties, with a new directory id, into each online directory that has none.
  Result<void> format(const std::string& cluster_id, NodeId node_id);

  // Takes the directory offline and, the first time, calls the two listeners below on this thread. A lack of file
  // descriptors is not the disk's fault: it is only logged, at most once in ten seconds.
  void mark_offline(std::size_t directory, const Error& why);
  // Like mark_offline(), for the error of a single log. A missing file counts only if the whole directory is gone.
  void report_log_error(std::size_t directory, const Error& why);
  // Takes the directory offline and returns true if it does not exist any more. Open logs cannot notice that by
  // themselves, because writes to deleted files succeed.
  bool check_vanished(std::size_t directory);

  // `close_logs` is called first, and is_offline() is already true by then. Set it before other threads use this
  // object.
  void set_evictor(Listener close_logs) { evictor_ = std::move(close_logs); }
  // `listener` is called second. It replaces the previous listener and may be empty.
  void set_failure_listener(Listener listener);

  // Releases the locks. Neither function may run concurrently with the other or with itself.
  void unlock();
  // Also deletes the .lock files of the online directories, as Kafka does on a clean shutdown.
  void unlock_and_delete_lock_files();

  io::FileSystem& file_system() const { return *env_.fs; }

 private:
  struct Slot {
    io::Path path;
    std::unique_ptr<io::FileLock> lock;
    std::atomic<bool> is_offline{false};
    std::atomic<bool> is_cordoned{false};
  };

  LogDirectories(LogEnvironment environment, std::size_t count) : env_(std::move(environment)), slots_(count) {}
  // `configured_paths` maps the canonical path of each earlier directory to its spelling in log.dirs.
  Result<void> create_and_lock(Slot& slot, std::map<io::Path, io::Path>& configured_paths);
  Result<void> read(LogDirectory& description);
  Result<void> take_one(std::size_t directory, const MetaProperties& meta,
                        std::map<io::Path, io::Path>& configured_paths);
  void update_description(std::size_t directory, const std::function<void(LogDirectory&)>& change);
  void log_descriptor_shortage(const Error& why);

  const LogEnvironment env_;
  std::vector<Slot> slots_;
  std::vector<std::string> foreign_entries_;
  Listener evictor_;
  std::atomic<MonotonicNs> shortage_logged_at_{MonotonicNs{INT64_MIN / 2}};

  mutable Mutex mu_;
  // The last snapshot is the current one. Earlier ones are kept because callers may still hold references to them.
  std::deque<std::vector<LogDirectory>> snapshots_ GUARDED_BY(mu_);
  Listener failure_listener_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
