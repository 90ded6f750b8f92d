// The leader's task that copies closed segments to the store, one at a time.
//
// An attempt has these steps, and a round repeats them while segments are due:
//   1. Update the log's highest remote offset from the catalog, and take the first segment above it.
//   2. Wait for a slot and for the quota, and verify the segment. Before the first copy, check that the store has the
//      partition's earlier segments.
//   3. Write COPY_SEGMENT_STARTED.
//   4. Upload. After a failure, delete the attempt.
//   5. Write COPY_SEGMENT_FINISHED. A write that failed may have happened, so it is repeated, and the attempt stays.
// The copy counts only when step 1 finds it in the catalog.
// Thread safety: as PeriodicTask. due_since() is safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/tiering/tasks/periodic_task.h"
#include "broker/tiering/tasks/tiered_replica.h"

namespace cordwood::broker::tiering {

class Copier final : public PeriodicTask {
 public:
  Copier(const TaskContext& context, std::shared_ptr<TieredReplica> replica);

  // Since when a segment has been due without any copy finishing. Before the first round, any segment counts as due.
  std::optional<MonotonicNs> due_since() const;

 private:
  struct DueSegment {
    storage::UploadCandidate candidate;
    std::uint64_t truncations = 0;
    bool operator==(const DueSegment&) const = default;
  };
  struct Attempt {
    StorePool::Slot slot;
    DueSegment due;
    storage::ClosedSegment source;
    remote_log::RemoteSegment segment;
  };
  using Segments = std::shared_ptr<std::vector<remote_log::RemoteSegment>>;

  void run() override;
  void rewrite_catalog(const Segments& rest);
  Result<std::optional<DueSegment>> find_due() const;
  void on_due(const Result<std::optional<DueSegment>>& due);
  void prepare(const DueSegment& due, const StorePool::Slot& slot);
  Result<void> require_earlier_copies() const;
  void announce(Attempt attempt);
  Result<std::optional<ByteVector>> upload(const Attempt& attempt) const;
  void on_uploaded(const Attempt& attempt, const Result<std::optional<ByteVector>>& custom_metadata);
  void confirm();
  void on_confirmed();
  void forget_inherited_copies(const remote_log::RemoteSegment& copy);
  void discard(const remote_log::RemoteSegment& segment, const Error& why);
  void report_source_failure(const DueSegment& due, const Error& error) const;
  void fail(const Error& why);

  static constexpr MonotonicNs kNothingDue{INT64_MAX};

  const std::shared_ptr<TieredReplica> replica_;
  std::atomic<MonotonicNs> due_since_;
  std::optional<remote_log::RemoteSegment> unconfirmed_;  // uploaded, and waiting for step 5
  std::optional<DueSegment> last_copied_;
  Uuid last_copy_id_;
  std::optional<Error> permanent_error_;  // that every further upload would meet too
};

}  // namespace cordwood::broker::tiering
