// The files of an observer in __cluster_metadata-0: log segments, snapshots and quorum-state, all in Kafka's format.
//
// They are only a copy of the quorum's log. So appends are not synced, a corrupt log is dropped and fetched again, and
// a full disk is no failure: the log is then suspended, and restarts at the next snapshot that can be written. Thread
// safety: the metadata thread. Every error is a failure of the directory, unless a method says otherwise.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "base/result.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/metadata/observer/fetched_metadata.h"

namespace cordwood::broker::metadata {

class ObserverLog {
 public:
  // What open() found.
  struct Contents {
    Image snapshot;                  // the newest one; empty if there is none
    std::deque<ByteVector> batches;  // the log after it, which may end with uncommitted records
  };

  // Creates the directory in `metadata_dir` if it is missing. Errors: io; unsupported for a snapshot of a newer Kafka.
  static Result<ObserverLog> open(const storage::LogEnvironment& environment, const io::Path& metadata_dir,
                                  const MetadataLogSettings& settings, Contents& contents);

  // `batch` must be valid and continue the log.
  Result<void> append(BytesView batch);
  Result<void> truncate_to(Offset end);
  void set_high_watermark(Offset offset);
  // Does nothing if the file holds `state` already.
  Result<void> set_quorum_state(const QuorumState& state);

  // Writes a part of the leader's snapshot. After the last part it returns the snapshot's image, and the log restarts
  // at its end. Errors after which the download can be repeated: corrupt, no_space. Others: unsupported, io.
  Result<std::optional<Image>> add_snapshot_part(const FetchedSnapshotPart& part);
  // Writes a snapshot of `image`, which must be committed. `later_batches` is the log after it. A snapshot that cannot
  // be written is only logged.
  Result<void> write_snapshot(const Image& image, TimestampMs last_timestamp,
                              const std::deque<ByteVector>& later_batches);
  Result<void> apply_retention() { return is_suspended_ ? Result<void>() : log_->apply_retention(); }

  bool is_suspended() const { return is_suspended_; }
  std::shared_ptr<const storage::PartitionLog> log() const { return log_->log(); }
  Result<void> close_cleanly();
  void close_abruptly() { log_->close_abruptly(); }

 private:
  ObserverLog(storage::LogEnvironment environment, std::unique_ptr<MetadataLog> log);
  Result<void> suspend_if_full(const Result<void>& written);
  Result<std::optional<Image>> write_snapshot_part(const FetchedSnapshotPart& part);
  void abandon_download();

  storage::LogEnvironment environment_;
  std::unique_ptr<MetadataLog> log_;
  bool is_suspended_ = false;
  std::optional<QuorumState> quorum_state_;
  std::shared_ptr<io::File> download_;
};

}  // namespace cordwood::broker::metadata
