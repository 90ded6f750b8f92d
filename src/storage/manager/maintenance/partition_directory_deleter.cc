#include "storage/manager/maintenance/partition_directory_deleter.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <optional>
#include <span>

#include "io/open_file_errors.h"
#include "storage/manager/maintenance/linked_directory.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {

void PartitionDirectoryDeleter::start() {
  std::vector<Request> requests;
  std::set<io::Path> files;
  {
    const MutexLock lock(mu_);
    is_started_ = true;
    requests.swap(early_requests_);
    files = pending_files_;
  }
  for (const Request& request : requests) delete_later(request.path, request.delay);
  for (const io::Path& path : files) delete_file_soon(path);
}

void PartitionDirectoryDeleter::delete_file_soon(const io::Path& path) {
  {
    const MutexLock lock(mu_);
    pending_files_.insert(path);
    if (!is_started_) return;
  }
  // The delay keeps the deletions out of the way of the logs that are still loading.
  constexpr DurationMs kDelay{5'000};
  tasks_.run_after(kDelay, [this, path = path] {
    env_.fs->remove_file(path).has_value();
    const MutexLock lock(mu_);
    pending_files_.erase(path);
  });
}

void PartitionDirectoryDeleter::delete_pending_files() {
  std::set<io::Path> files;
  {
    const MutexLock lock(mu_);
    files.swap(pending_files_);
  }
  for (const io::Path& path : files) env_.fs->remove_file(path).has_value();
}

void PartitionDirectoryDeleter::delete_later(const io::Path& path, DurationMs delay) {
  {
    const MutexLock lock(mu_);
    if (!is_started_) {
      early_requests_.push_back({path, delay});
      return;
    }
  }
  tasks_.run_after(delay, [this, path = path] { delete_or_retry(path); });
}

void PartitionDirectoryDeleter::delete_or_retry(const io::Path& path, std::int64_t retries) {
  constexpr DurationMs kFastRetryDelay{5'000};
  constexpr DurationMs kSlowRetryDelay{600'000};
  constexpr std::int64_t kMaxFastRetries = 120;
  const Result<void> deleted = delete_now(path);
  if (deleted) return;
  if (io::is_kept_by_open_file(deleted.error())) {
    if (retries == kMaxFastRetries) {
      env_.logger->warn(
          "{} still cannot be deleted: {}. Check whether another process has a file open in it, or something is "
          "mounted there. The broker tries again every ten minutes",
          path, deleted.error().message());
    } else {
      env_.logger->debug("{} still has an open file, so its deletion is repeated later", path);
    }
    tasks_.run_after(retries < kMaxFastRetries ? kFastRetryDelay : kSlowRetryDelay,
                     [this, path = path, retries] { delete_or_retry(path, retries + 1); });
    return;
  }
  if (is_out_of_descriptors(deleted.error())) delete_later(path, kShortageRetryDelay);
  if (const std::optional<std::size_t> directory = directories_.index_of(path)) {
    directories_.report_log_error(*directory, deleted.error());
  }
}

Result<void> PartitionDirectoryDeleter::delete_now(const io::Path& path) {
  if (const std::optional<io::Path> target = TRY(link_target(*env_.fs, path))) {
    const Result<std::string> reason = clear_link_target(*target);
    if (!reason && is_out_of_descriptors(reason.error())) return reason.error();
    // The target is outside the log directory, so an error there says nothing about this disk.
    if (!reason || !reason->empty()) {
      env_.logger->warn(
          "{} is a symbolic link, and files remain in its target {}: {}. Delete those that you do not need", path,
          *target, reason ? *reason : reason.error().message());
    }
  }
  Result<void> deleted = env_.fs->remove_directory_tree(path);
  // A lookup that was still in progress has created an index file.
  if (!deleted && deleted.error().sys_errno == ENOTEMPTY) deleted = env_.fs->remove_directory_tree(path);
  return deleted;
}

Result<std::string> PartitionDirectoryDeleter::clear_link_target(const io::Path& target) {
  std::vector<io::Path> in_use;
  for (const PendingLogPtr& log : pending_.all()) {
    if (!log->is_removed.load()) in_use.push_back(log->path());
  }
  for (const RegisteredLog& entry : registry_.entries()) in_use.push_back(entry.log->directory());
  for (const io::Path& other : in_use) {
    const Result<io::Path> resolved = env_.fs->canonical(other);
    if (resolved && *resolved == target) return fmt::format("{} uses the same directory", other);
  }
  const std::vector<std::string> others = TRY(remove_log_files(*env_.fs, target));
  if (others.empty()) return std::string();
  constexpr std::size_t kMaxNames = 10;
  return fmt::format("the log's files are deleted, but {} other entries are not ({})", others.size(),
                     fmt::join(std::span(others).first(std::min(kMaxNames, others.size())), ", "));
}

}  // namespace cordwood::storage
