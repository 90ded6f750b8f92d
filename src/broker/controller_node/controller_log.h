// The directory of a ControllerNode, with its metadata log and the images that the log stands for.
//
// An append is visible in newest() at once, so that the next decision builds on it. Only flush() commits it: it moves
// the high watermark and committed(). After an I/O error the log is closed, and every further change fails.
//
// Thread safety: one thread, except for committed(), cluster_id() and options().
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/controller/directory_identity.h"
#include "broker/metadata/detail/delta_builder.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/metadata/metadata_source.h"

namespace cordwood::broker::metadata {
class DecisionIndex;
class ImageChain;
}  // namespace cordwood::broker::metadata

namespace cordwood::broker::controller_node {

class ControllerLog {
 public:
  // Formats an empty directory, replays the log, begins the next epoch and registers the controller. Flush before
  // anything is served. Errors: see ControllerNode::open().
  static Result<std::unique_ptr<ControllerLog>> open(const storage::LogEnvironment& environment, const Config& config);
  ~ControllerLog();
  ControllerLog(const ControllerLog&) = delete;
  ControllerLog& operator=(const ControllerLog&) = delete;

  // Appends one atomic operation. Errors: no_space, after which nothing has changed; closed.
  Result<void> append(std::vector<metadata::MetadataRecord> records);
  // Commits all appends, and writes a snapshot if one is due. Errors: closed.
  Result<void> flush();
  // `listener` runs in each later flush() that commits something.
  void on_commit(metadata::MetadataSource::ChangeListener listener) { on_commit_ = std::move(listener); }
  // Writes a snapshot if one is due, deletes old snapshots and segments, and refills the reserved disk space.
  void maintain();
  // Flush first. Unlocks the directory.
  Result<void> close();

  bool is_open() const { return !closed_because_; }
  bool has_unflushed_records() const { return newest_ != committed(); }
  // The pointer keeps the image alive across an append.
  std::shared_ptr<const metadata::Image> newest() const { return newest_; }
  std::shared_ptr<const metadata::Image> committed() const;
  // The index of newest().
  const metadata::DecisionIndex& index() const { return *index_; }

  const std::string& cluster_id() const { return identity_.cluster_id; }
  Uuid directory_id() const { return identity_.metadata_directory_id; }
  const metadata::ControllerOptions& options() const { return options_; }
  std::int32_t epoch() const { return epoch_; }
  const storage::PartitionLog& partition() const { return *log_->log(); }
  // The 0-0 checkpoint of a formatted directory does not count.
  std::optional<metadata::SnapshotId> latest_snapshot() const { return latest_snapshot_; }
  // Errors: not_found, io.
  Result<std::shared_ptr<io::File>> open_snapshot(metadata::SnapshotId id) const;

 private:
  ControllerLog(storage::LogEnvironment environment, metadata::ControllerOptions options);
  Result<void> load();
  Result<void> begin_epoch(const metadata::LoadedMetadata& loaded);
  Result<void> write(std::vector<metadata::MetadataRecord> records, metadata::Atomic atomic);
  Result<void> write(std::span<const metadata::ControlRecord> records);
  void advance(metadata::ImageDelta delta);
  Result<void> upgrade_kraft_version(std::vector<metadata::MetadataRecord>& records);
  void snapshot_if_due();
  void apply_retention();
  Error append_failed(const Error& why);
  Error fail(const Error& why);

  storage::LogEnvironment environment_;
  metadata::ControllerOptions options_;
  metadata::DirectoryIdentity identity_;
  std::unique_ptr<metadata::MetadataLog> log_;
  std::int32_t epoch_ = 0;
  std::optional<metadata::SnapshotId> latest_snapshot_;
  std::optional<Error> closed_because_;
  std::shared_ptr<const metadata::Image> newest_;  // of images_
  std::unique_ptr<metadata::ImageChain> images_;
  std::unique_ptr<metadata::DecisionIndex> index_;
  metadata::DeltaBuilder unflushed_;  // from committed_ to newest_
  metadata::MetadataSource::ChangeListener on_commit_;

  mutable Mutex mu_;
  std::shared_ptr<const metadata::Image> committed_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::controller_node
