// The identity of a cluster member's directories: its cluster id, its directory ids and how it last stopped.
//
// identify() only reads. take() is the broker's first write, and follows the controller's acceptance of the
// registration, so a rejected broker leaves its disks as they were.
//
// Thread safety: the const methods are safe for all threads. take() and release() must not run concurrently.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/config.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

class MemberDirectories {
 public:
  // `logs` must have been opened with `defers_directories`, and must outlive the result.
  // Errors: invalid for another cluster's directory, or for an unformatted one without Config::cluster_id; those of an
  // unreadable metadata directory.
  static Result<std::unique_ptr<MemberDirectories>> identify(const storage::LogEnvironment& environment,
                                                             const Config& config, storage::LogManager& logs);

  const std::string& cluster_id() const { return cluster_id_; }
  // If it is a log directory, it is spelled as in log.dirs.
  const io::Path& metadata_dir() const { return metadata_dir_; }
  Uuid metadata_directory_id() const { return metadata_directory_id_; }
  // The broker epoch that every log directory recorded at a clean shutdown, or -1.
  std::int64_t clean_shutdown_epoch() const { return clean_shutdown_epoch_; }
  // Sorted.
  std::vector<Uuid> online_directory_ids() const;

  // Creates, locks and formats the directories. Errors: those of LogManager::take_directories(); io.
  Result<void> take();
  // For a stop after take() and before the logs load. The logs are as clean as they were, so a clean shutdown is
  // recorded again under `broker_epoch`, which keeps the broker eligible for leadership.
  Result<void> release_unused(std::int64_t broker_epoch);
  // Deletes the .lock of a metadata directory outside log.dirs, as Kafka does at a clean shutdown.
  void unlock_metadata_dir();

 private:
  MemberDirectories(storage::LogEnvironment environment, NodeId node_id, storage::LogManager& logs);
  // Returns the directories that need an identity: the online log directories and the metadata directory.
  Result<std::vector<storage::LogDirectory>> locate_metadata_dir(const io::Path& configured);
  Result<void> take_separate_metadata_dir();

  const storage::LogEnvironment environment_;
  const NodeId node_id_;
  storage::LogManager& logs_;
  std::string cluster_id_;
  io::Path metadata_dir_;
  Uuid metadata_directory_id_;
  std::int64_t clean_shutdown_epoch_ = -1;
  std::optional<storage::LogDirectory> separate_metadata_dir_;
  std::unique_ptr<io::FileLock> metadata_dir_lock_;
};

}  // namespace cordwood::broker
