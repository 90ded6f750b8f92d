// An observer's replica of the metadata log. It checks and stores the leader's responses, and applies what is
// committed.
//
// Only the newest snapshot is known to be committed after a restart. The batches after it, like newly fetched ones,
// wait in memory until a leader has confirmed them with a high watermark. Thread safety: the metadata thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/metadata/observer/fetched_metadata.h"
#include "broker/metadata/observer/image_loader.h"
#include "broker/metadata/observer/observer_log.h"

namespace cordwood::broker::metadata {

struct MetadataReplicaOptions {
  io::Path metadata_dir;
  MetadataLogSettings log;
  ByteCount snapshot_after_bytes{20 * MiB};
  DurationMs snapshot_after_ms{3'600'000};  // 0 turns it off
  std::vector<NodeId> static_voters;        // of controller.quorum.voters
  // See ObserverOptions.
  std::function<void(const Image&)> on_local_copy_applied;
};

class MetadataReplica {
 public:
  enum class Outcome : std::uint8_t { accepted, rejected };

  // Errors: those of ObserverLog::open().
  static Result<std::unique_ptr<MetadataReplica>> open(const storage::LogEnvironment& environment,
                                                       MetadataReplicaOptions options);

  // A response is rejected, with a warning, if it is corrupt or does not fit the log; fetch again from position() then.
  // Errors are fatal: unsupported; corrupt if the leader contradicts committed records; io.
  Result<Outcome> handle(const FetchedMetadata& fetched);
  // Writes a snapshot if one is due. It costs nothing otherwise.
  Result<void> write_snapshot_if_due();
  // Applies retention, and tries to resume a log that a full disk has suspended. Call it about once a minute.
  Result<void> maintain();

  ReplicaPosition position() const;
  // Whether the replica has reached a leader's high watermark at least once.
  bool has_caught_up() const { return has_caught_up_; }
  // The end of the records that image() reflects.
  Offset applied_end() const { return loader_.effective_offset(); }
  // The timestamp of the last applied batch, or the time of open() before the first.
  TimestampMs applied_timestamp() const { return last_timestamp_; }
  // Absent until a batch has been applied after the snapshot.
  const std::optional<BatchIdentity>& last_applied_batch() const { return last_applied_batch_; }
  // Returns the same pointer as long as no record has changed the image.
  std::shared_ptr<const Image> image() { return loader_.image(); }
  // The delta from `earlier` to the last result of image().
  std::shared_ptr<const ImageDelta> delta_since(const std::shared_ptr<const Image>& earlier);
  ObserverLog& log() { return log_; }

 private:
  MetadataReplica(storage::LogEnvironment environment, MetadataReplicaOptions options, ObserverLog log,
                  ObserverLog::Contents contents);
  Result<Outcome> take(const FetchedRecords& records, std::int32_t leader_epoch);
  Result<Outcome> take(const FetchedDivergence& divergence, std::int32_t leader_epoch);
  Result<Outcome> take(const FetchedSnapshotPart& part, std::int32_t leader_epoch);
  Result<void> apply_up_to(Offset high_watermark);
  Result<void> write_snapshot();
  Outcome reject(const std::string& why);
  Error lost_committed_records(Offset leader_end) const;

  storage::LogEnvironment environment_;
  const MetadataReplicaOptions options_;
  ObserverLog log_;
  ImageLoader loader_;
  std::deque<ByteVector> unapplied_;  // the batches from loader_.end_offset() to the end of the log
  std::optional<BatchIdentity> last_applied_batch_;
  Offset high_watermark_{-1};
  const Offset local_copy_end_ = position().end_offset;
  bool has_caught_up_ = false;
  bool reported_rejection_ = false;

  ByteCount bytes_since_snapshot_;
  MonotonicNs last_snapshot_at_;
  TimestampMs last_timestamp_;  // of the last applied batch
};

}  // namespace cordwood::broker::metadata
