// The files of a replica whose log is closed for repair: finds its holes, fills them, and serves its intact batches to
// other replicas. Design: docs/contributing/internals/repair.md.
//
// Thread safety: safe for all threads. One thread changes the log, and others may read it meanwhile. Every method
// except health() and the accessors may wait for the disk. All fail with Errc::closed after abandon(), and with io or
// no_space.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "storage/checkpoint_file.h"
#include "storage/health/kept_records.h"
#include "storage/health/load_guard.h"
#include "storage/health/segment_survey.h"
#include "storage/log_config.h"
#include "storage/plan/facts.h"
#include "storage/repair/log_splice.h"

namespace cordwood::storage {

struct RemotePrefix;

class HeldLog {
 public:
  struct Checkpoints {
    Offset log_start{0};
    Offset high_watermark{0};
    Offset recovery_point{0};
    Offset cleaned_below{0};
  };
  struct Options {
    TopicPartition partition;
    io::Path directory;
    ReplicaHealth health;
    bool is_health_saved = false;
    Checkpoints checkpoints;
    std::optional<LeaderEpoch> max_epoch;  // of the batches that the log has now, if that is known
    // Must durably lower the cleaner's checkpoint. Otherwise records that were never compacted would count as clean.
    std::function<void(Offset)> forget_cleaning_from;
    std::function<Result<void>(Offset)> save_log_start;  // durably, if it has moved
  };

  HeldLog(io::FileSystem& fs, Options options);

  io::FileSystem& fs() const { return fs_; }
  const TopicPartition& partition() const { return partition_; }
  const io::Path& directory() const { return directory_; }
  ReplicaHealth health() const;
  bool is_health_saved() const;
  Checkpoints checkpoints() const;
  bool is_abandoned() const { return is_abandoned_; }

  // Call it before the first survey, and again when either has changed.
  void configure(const LogConfig& config, LeaderEpoch leader_epoch);
  // Returns when no method touches the files any more.
  void abandon();
  // The same from inside with_files().
  void retire() { is_abandoned_ = true; }
  // Runs `action` while no other method does.
  Result<void> with_files(const std::function<Result<void>()>& action);

  // --- looking ---

  // Returns the next hole. Suspect offsets whose segments have none are removed from the health file.
  Result<std::optional<Hole>> next_hole();
  Result<Offset> log_start();
  // In a tiered log, the offsets before this one are not on the disk. In any other it is the log start.
  Result<Offset> local_start();
  // Whether the topic is tiered, or the log starts in remote storage all the same.
  bool is_tiered();
  Result<LogTip> tip();
  // Empty if the leader epoch file is unreadable.
  std::vector<EpochEntry> epochs();

  struct Read {
    ByteVector batches;
    std::optional<Offset> hole_end;  // Set if the offset lies in a hole. Any batch is then Hole::unconfirmed.
  };
  // About a megabyte of trusted batches, from the first one that reaches `from`.
  Result<Read> read(Offset from);
  // The batches that `repair --accept-loss` has put into the hole.
  Result<ByteVector> read_substitutes(const Hole& hole);

  // --- changing ---

  // Each starts a change, and discards an unfinished one. The staged batches will take the place of the hole, follow
  // the tip, or replace the whole log.
  Result<void> begin_fill(const Hole& hole);
  Result<void> begin_extension();
  Result<void> begin_replacement(Offset log_start);
  // A replacement of a tiered log, which continues after `prefix`.
  Result<void> begin_replacement_after(const RemotePrefix& prefix);
  Result<void> stage_producer_snapshot(Offset offset, BytesView snapshot);
  Result<void> stage(std::span<const BatchToAppend> batches);

  struct Change {
    bool is_identical = false;          // the staged batches are the very ones that the log had
    bool is_short = false;              // the replica must not count as complete afterwards
    bool is_stale = false;              // the whole log must be copied afterwards
    bool forgets_later_epochs = false;  // the epoch file is wrong from the start of the change on
  };
  Result<void> commit(const Change& change);
  Result<void> discard();
  // Copies a part of the log into damaged/, and returns a sentence that says where.
  Result<std::string> save(const RemovedPart& part, std::string_view why);
  // Removes the hole and everything after it, which makes the replica short.
  Result<void> cut(const Hole& hole);
  // Trusts the batches of a hole that has `whole_until`.
  Result<void> accept_epochs(const Hole& hole);
  // Ends the suspicion of the offsets before the first segment of a tiered log.
  Result<void> accept_missing_head();

  // They are saved with the next change.
  void add_faults(const ReplicaHealth& faults);
  void advance_log_start(Offset offset);
  // These declare the replica complete as it is.
  Result<void> clear_short();
  Result<void> clear_stale();

 private:
  struct Staged {
    LogSplice splice;
    std::optional<Hole> hole;
    bool replaces_all = false;
    Offset from;
    Offset to{0};  // of the hole that is filled
    // Of the staged batches.
    Offset end = from;
    Offset last_gap_end{0};
    std::int32_t last_epoch = -1;
    Offset unordered_end{0};  // of the last one whose leader epoch is lower than that before it
  };
  struct OpenSegment {
    std::shared_ptr<const ByteSource> file;
    ByteCount size;
  };

  Result<void> prepare() REQUIRES(files_mu_);
  Result<void> prepare_to_change() REQUIRES(files_mu_);
  bool has_remote_part() REQUIRES(files_mu_);
  Offset find_log_start() REQUIRES(files_mu_);
  Result<void> stage_file(const std::string& name, BytesView bytes);
  Result<OpenSegment> open_segment(Offset base) REQUIRES(files_mu_);
  Result<const SegmentSurvey*> survey(Offset base) REQUIRES(files_mu_);
  Result<std::int32_t> first_epoch_from(Offset base) REQUIRES(files_mu_);
  std::optional<Hole> missing_start() REQUIRES(files_mu_);
  Result<Read> read_surveyed(Offset from) REQUIRES(files_mu_);
  Result<ByteVector> read_bytes(Offset base, FilePosition start, FilePosition end) REQUIRES(files_mu_);
  Hole with_known_end(Hole hole) const;
  Result<std::optional<LogTip>> find_last_batch() REQUIRES(files_mu_);
  Result<LogTip> find_tip() REQUIRES(files_mu_);
  Result<void> note_lost_end() REQUIRES(files_mu_);
  Result<void> install(std::set<Offset> replaced, std::optional<Offset> outdated_from) REQUIRES(files_mu_);
  Result<void> remove_indexes_without_segment() REQUIRES(files_mu_);
  Result<void> update_health(const std::function<void(ReplicaHealth&)>& change) REQUIRES(files_mu_);

  io::FileSystem& fs_;
  const TopicPartition partition_;
  const io::Path directory_;
  const std::function<void(Offset)> forget_cleaning_from_;
  const std::function<Result<void>(Offset)> save_log_start_;
  std::atomic<bool> is_abandoned_ = false;

  Mutex files_mu_;  // held across I/O, and taken before mu_
  LogConfig config_ GUARDED_BY(files_mu_);
  std::optional<LeaderEpoch> own_max_epoch_ GUARDED_BY(files_mu_);  // until the first change
  // The highest of the metadata, the epoch file and the batches that were copied.
  std::int32_t max_epoch_ GUARDED_BY(files_mu_) = -1;
  std::optional<std::set<Offset>> segments_ GUARDED_BY(files_mu_);  // absent until the directory is listed
  std::set<Offset> expected_ GUARDED_BY(files_mu_);  // the segments of the last listing that no change has replaced
  std::map<Offset, SegmentSurvey> surveys_ GUARDED_BY(files_mu_);
  std::optional<Staged> staged_ GUARDED_BY(files_mu_);

  mutable Mutex mu_;
  ReplicaHealth health_ GUARDED_BY(mu_);
  bool is_health_saved_ GUARDED_BY(mu_);
  Checkpoints checkpoints_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
