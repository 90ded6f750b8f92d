// One share group's progress through one topic partition, on the leader of that partition (KIP-932).
//
// Life cycle: open() starts to load the state, and the share partition is `loading`. It then becomes `active`, and at
// last `fenced`: because the load failed, because the share coordinator rejected its epochs, or through fence(). The
// owner drops a fenced share partition and opens a new one for the next request.
//
// To fetch, call next_fetch_offset(), read the log there, and pass the batch headers to acquire(). Several members may
// do that at once. If acquire() returns nothing and next_fetch_offset() has changed, read again: another member was
// faster, or the records were aborted or compacted away.
//
// Thread safety: safe for all threads. No method waits. Callbacks run with no lock held, either before the method
// returns or later on any thread. Design: docs/contributing/internals/coordinators.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/mutex.h"
#include "broker/configs/groups/share_group_settings.h"
#include "broker/share_fetch/partition/types.h"

namespace cordwood {
class Logger;
}

namespace cordwood::broker::share_fetch {

class Window;

class SharePartition : public std::enable_shared_from_this<SharePartition> {
 public:
  using Done = std::function<void(const Status&)>;
  using OffsetFound = std::function<void(const Status&, Offset)>;

  // The pointers must stay valid until the share partition is fenced and the persister has called back.
  struct Environment {
    share_state::Persister* persister = nullptr;
    const Clock* clock = nullptr;
    Executor* timers = nullptr;
    Logger* logger = nullptr;
    // Resolves share.auto.offset.reset.
    std::function<void(const configs::ShareOffsetReset&, OffsetFound)> find_start_offset;
    // Writes to the dead-letter topic. Calls `done` when it has succeeded or given up.
    std::function<void(std::vector<DeadLetters>, std::function<void()> done)> send_dead_letters;
    // Optional. Receives the number of records whose locks have timed out.
    std::function<void(std::int64_t)> count_lock_timeouts;
  };

  struct Identity {
    share_state::Key key;
    std::string topic;
    std::int32_t leader_epoch = 0;
  };

  struct Settings {
    WindowLimits limits;
    configs::ShareOffsetReset auto_offset_reset;
    bool is_read_committed = false;
  };

  enum class Phase : std::uint8_t { loading, active, fenced };

  // In a broker, use SharePartitionFactory (factory.h).
  static std::shared_ptr<SharePartition> open(Environment environment, Identity identity, Settings settings);
  SharePartition(Environment environment, Identity identity, Settings settings);  // for open()
  ~SharePartition();

  const Identity& identity() const { return identity_; }
  Phase phase() const;
  // The error for the fetches that waited for a load that failed. It is NONE in every other case, also after fence().
  Status load_error() const;
  bool is_read_committed() const;
  // Locks that are already held keep their deadlines.
  void set_settings(const Settings& settings);

  // Returns nullopt if nothing can be acquired: the share partition is not active, or has reached its maximum of record
  // locks. Add a waiter then.
  std::optional<Offset> next_fetch_offset();
  // The same, with the facts that bound how far a read can be useful.
  std::optional<FetchPosition> fetch_position();
  // Acquires nothing unless the share partition is active. Offsets that compaction has removed, and control batches,
  // may be part of the ranges; clients acknowledge them as gaps.
  Acquired acquire(const AcquireRequest& request);
  // Call it when a read fails with OFFSET_OUT_OF_RANGE. Archives the available records below `log_start_offset`.
  void move_log_start(Offset log_start_offset);

  // Applies all of `batches` or none. `done` gets NONE once the share coordinator has stored the change. Other members
  // cannot acquire released records before that. The batches are ascending, and need not outlive the call.
  // Returns whether there is a change to store.
  bool acknowledge(std::string_view member_id, std::span<const Acknowledgement> batches, Done done);
  // Releases all records that the member holds. `done` also waits for the writes of all earlier changes, so that the
  // caller can fence the share partition without losing them.
  void release(std::string_view member_id, Done done);

  // Stops the timer and wakes the waiters. Acknowledgements that are still queued for the share coordinator fail with
  // NOT_LEADER_OR_FOLLOWER. The write in flight and the dead letters are still finished, also if the caller drops the
  // share partition. Idempotent.
  void fence();

  // `wake` runs at most once: when the phase changes, records become available again, or a full window gets free
  // capacity. It does not run for new records in the log. Check next_fetch_offset() and phase() after adding it.
  using WaiterId = std::uint64_t;
  WaiterId add_waiter(BoundFunction wake);
  void remove_waiter(WaiterId id);

  // Returns nullopt unless the share partition is active.
  std::optional<WindowSnapshot> snapshot() const;
  // For the metrics InFlightMessageCount and InFlightBatchCount.
  struct InFlight {
    std::int64_t records = 0;
    std::int64_t batches = 0;
  };
  InFlight in_flight() const;

 private:
  struct Effects;

  void on_state_read(const Status& status, share_state::PartitionState state);
  void finish_load(const Status& status, share_state::PartitionState state);
  void on_written(const Status& status);
  void on_dead_letters_sent(const std::vector<DeadLetters>& letters);
  void on_timer(MonotonicNs deadline);

  void collect(Effects& effects) REQUIRES(mu_);
  void fence_with(const Status& status, Effects& effects) REQUIRES(mu_);
  void arm_timer(MonotonicNs deadline) REQUIRES(mu_);
  void run(Effects& effects) EXCLUDES(mu_);
  std::string name() const;

  const Environment environment_;
  const Identity identity_;

  mutable Mutex mu_;
  Settings settings_ GUARDED_BY(mu_);
  Phase phase_ GUARDED_BY(mu_) = Phase::loading;
  Status load_error_ GUARDED_BY(mu_);
  std::unique_ptr<Window> window_ GUARDED_BY(mu_);  // null before the load and once no write can succeed
  std::int32_t state_epoch_ GUARDED_BY(mu_) = 0;

  // One write is in flight at a time. The changes that arrive meanwhile go into the next one together.
  bool is_writing_ GUARDED_BY(mu_) = false;
  bool is_calling_persister_ GUARDED_BY(mu_) = false;  // keeps a write that completes at once from recursing
  std::vector<Done> writing_ GUARDED_BY(mu_);
  std::vector<Done> queued_ GUARDED_BY(mu_);
  std::optional<MonotonicNs> retry_at_ GUARDED_BY(mu_);  // after a failed write, for changes that nobody waits for

  TimerId timer_ GUARDED_BY(mu_) = 0;
  std::optional<MonotonicNs> timer_deadline_ GUARDED_BY(mu_);

  std::vector<std::pair<WaiterId, BoundFunction>> waiters_ GUARDED_BY(mu_);
  WaiterId last_waiter_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::broker::share_fetch
