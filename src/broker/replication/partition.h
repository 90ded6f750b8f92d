// broker/replication/partition.h — a partition's role on this broker: leader or not, ISR, high watermark, who waits for it.
//
// Has a replica set and an ISR from the first day, of one. Threads: safe for all. Lock order: this, then its log.
// Appends share a lock that a change of role takes alone, so no append runs while leadership is lost. Lookups of the
// role use another lock, which is never held across I/O. apply(), append(), append_all(), begin_verification(),
// write_queued(), on_flushed() and retire() may wait for the disk; an event loop may call everything else.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <span>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

class Partition {
 public:
  Partition(TopicPartition name, Uuid topic_id, NodeId this_node, std::shared_ptr<storage::PartitionLog> log);

  const TopicPartition& name() const { return name_; }
  Uuid topic_id() const { return topic_id_; }
  const std::shared_ptr<storage::PartitionLog>& log() const { return log_; }

  // Takes over what the metadata says. Becoming leader notes the epoch in the log at once and, with an ISR of one, lifts
  // the high watermark to the log end. Losing leadership wakes every waiter.
  Result<void> apply(const metadata::PartitionState& state);

  struct Leadership {
    bool is_leader = false;
    std::int32_t leader_epoch = -1;
    std::optional<NodeId> leader;
    std::size_t isr_size = 0;
    std::size_t replica_count = 0;
  };
  Leadership leadership() const;
  // NONE, NOT_LEADER_OR_FOLLOWER (6), KAFKA_STORAGE_ERROR (56) once its directory failed, FENCED_LEADER_EPOCH (74),
  // UNKNOWN_LEADER_EPOCH (75). `current_epoch` -1: no check.
  protocol::ErrorCode check_leader(std::int32_t current_epoch) const;

  // Whether `node` follows this partition from elsewhere.
  bool is_remote_replica(NodeId node) const;

  // What became of an append, with the code that a client gets. When this broker does not lead, `code` says so and
  // `fault` is storage_error.
  struct Appended : storage::AppendResult {
    protocol::ErrorCode code = protocol::ErrorCode::NONE;
  };
  // Appends one validated batch and moves the high watermark (ISR of one: to the log end), then wakes waiters. Where the
  // result has a `flush_to` (DueFlush::by_caller), the records are acknowledged and seen after the flush, by on_flushed().
  // A client's records are refused while the disk is nearly full: KAFKA_STORAGE_ERROR, with an error of no_space.
  Appended append(MutableBytesView batch, storage::AppendOrigin origin,
                  storage::DueFlush due_flush = storage::DueFlush::by_append);
  // The same for several batches, one after the other, as with DueFlush::by_caller; in as few writes as can be, and the high
  // watermark moves once.
  std::vector<Appended> append_all(std::span<const MutableBytesView> batches, storage::AppendOrigin origin);
  // append_all() for an event loop. Returns nullopt, and appends nothing, if append_may_wait() is true or the role is
  // changing. The caller then uses queue_appends().
  std::optional<std::vector<Appended>> try_append_all(std::span<const MutableBytesView> batches,
                                                      storage::AppendOrigin origin);
  // Whether an append of `size` bytes may wait for the disk, by itself or after queued appends. This is only a hint.
  bool append_may_wait(ByteCount size) const;

  // Reserves a place in the log: no later append overtakes these batches, which must stay valid until `done` is called.
  // The caller must then have write_queued() called on a thread that may wait. `done` gets the results of append_all(),
  // on the thread that wrote the batches and without a lock.
  using AppendsDone = std::function<void(std::vector<Appended>)>;
  void queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin, AppendsDone done);

  // The same four ways to append, for transactional batches and markers. A list of rules has one entry for each batch;
  // an empty list stands for the defaults. try_append_all() also returns nullopt for a marker that may wait for the disk.
  Appended append(MutableBytesView batch, storage::AppendOrigin origin, const storage::TransactionRules& rules,
                  storage::DueFlush due_flush);
  std::vector<Appended> append_all(std::span<const MutableBytesView> batches, storage::AppendOrigin origin,
                                   std::span<const storage::TransactionRules> rules);
  std::optional<std::vector<Appended>> try_append_all(std::span<const MutableBytesView> batches,
                                                      storage::AppendOrigin origin,
                                                      std::span<const storage::TransactionRules> rules);
  void queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin,
                     std::vector<storage::TransactionRules> rules, AppendsDone done);

  // The first step of a transactional write (KIP-890). With an error, reject the write. With a guard, ask the
  // transaction coordinator and then append with that guard in the rules. With neither, the transaction is open already.
  struct Verification {
    // NONE, INVALID_PRODUCER_EPOCH, NOT_LEADER_OR_FOLLOWER or KAFKA_STORAGE_ERROR.
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    storage::VerificationGuard guard;
  };
  // Writes the queued appends first.
  Verification begin_verification(const storage::TransactionalWrite& write);
  // For an event loop. Returns nullopt, and changes nothing, if begin_verification() may wait. Call that on write_lane().
  std::optional<Verification> try_begin_verification(const storage::TransactionalWrite& write);

  // Whether the ISR is large enough for a write with acks=all under this min.insync.replicas.
  bool has_enough_replicas(std::int32_t min_insync_replicas) const;

  // Returns when everything that was queued before the call has been written, by this thread or by another.
  void write_queued();

  // The partition's lanes in the I/O pool. There are two so that appends do not wait for cold reads.
  const void* read_lane() const { return log_.get(); }
  const void* write_lane() const { return this; }

  // A follower changes its log only through this. It runs `change` with the append lock held, so the role cannot change
  // meanwhile, and then wakes the waiters. It may wait for the disk. Returns the result of `change`, or Errc::closed
  // without running it unless this broker follows a leader in `leader_epoch`.
  Result<void> change_as_follower(LeaderEpoch leader_epoch, const std::function<Result<void>(storage::PartitionLog&)>& change);

  // More of the log is on the disk: the high watermark follows, waiters wake.
  void on_flushed();

  // What clients have written and read since the broker started. Nobody waits for these numbers: each is right by itself.
  struct Traffic {
    std::uint64_t records_in = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
  };
  Traffic traffic() const {
    return {records_in_.load(std::memory_order_relaxed), bytes_in_.load(std::memory_order_relaxed),
            bytes_out_.load(std::memory_order_relaxed)};
  }
  void count_fetched(ByteCount bytes) {
    bytes_out_.fetch_add(static_cast<std::uint64_t>(bytes.value), std::memory_order_relaxed);
  }

  // `wake` runs (on any thread, once at most, no lock of ours held) when the log end, the high watermark, the last stable
  // offset, the leadership changes or the partition goes away. It must be cheap: post to a loop.
  using WaiterId = std::uint64_t;
  WaiterId add_waiter(std::function<void()> wake);
  void remove_waiter(WaiterId id);
  // Something else changed that waiters care about (DeleteRecords, deletion).
  void wake_all();
  // The partition is being deleted: answers NOT_LEADER / UNKNOWN from now on, wakes all, and waits for running appends.
  void retire();
  // Its log directory failed: answers KAFKA_STORAGE_ERROR from now on, wakes all.
  void lose_log();

 private:
  const TopicPartition name_;
  const Uuid topic_id_;
  const NodeId this_node_;
  const std::shared_ptr<storage::PartitionLog> log_;

  bool leads() const;  // with either lock held
  protocol::ErrorCode why_not_leader() const;  // with either lock held; NONE when it leads
  // With append_mu_ held: what an append is answered that does not get as far as the log.
  std::optional<Appended> refusal(storage::AppendOrigin origin) const;
  // An ISR of ourselves alone: what we wrote is replicated.
  void advance_high_watermark();  // with append_mu_ held
  // These need append_mu_ and wake nobody.
  Appended append_locked(MutableBytesView batch, storage::AppendOrigin origin, const storage::TransactionRules& rules,
                         storage::DueFlush due_flush);
  std::vector<Appended> append_all_locked(std::span<const MutableBytesView> batches, storage::AppendOrigin origin,
                                          std::span<const storage::TransactionRules> rules);

  // Held across I/O. Appends share it. A change of role and write_queued() take it alone, which keeps event loops away
  // from the log's own lock. It is taken before role_mu_ and queue_mu_.
  std::shared_mutex append_mu_;
  // Changing role_ or applied_ needs both locks; reading them needs either.
  mutable std::shared_mutex role_mu_;
  // Of the metadata's state what matters here.
  struct Role {
    std::optional<NodeId> leader;
    std::int32_t leader_epoch = 0;
    std::uint32_t isr_size = 0;
    bool isr_is_this_node = false;  // and nobody else
    std::vector<NodeId> replicas;
  };
  Role role_;
  bool applied_ = false;  // role_ was set once
  std::atomic<bool> retired_ = false;
  std::atomic<bool> lost_ = false;  // the log directory failed

  struct QueuedAppends {
    std::vector<MutableBytesView> batches;
    storage::AppendOrigin origin;
    std::vector<storage::TransactionRules> rules;
    AppendsDone done;
    std::vector<Appended> results;
  };
  Mutex queue_mu_;
  std::vector<QueuedAppends> queue_ GUARDED_BY(queue_mu_);
  std::atomic<std::size_t> unwritten_ = 0;  // entries that are in queue_ or being written
  // Of all running try_append_all() calls, so that two event loops do not both count on the last free bytes of a segment.
  std::atomic<std::int64_t> bytes_in_flight_ = 0;

  void count_appended(const storage::AppendResult& result, std::size_t bytes);
  std::atomic<std::uint64_t> records_in_{0};
  std::atomic<std::uint64_t> bytes_in_{0};
  std::atomic<std::uint64_t> bytes_out_{0};

  mutable Mutex waiters_mu_;
  WaiterId last_waiter_ GUARDED_BY(waiters_mu_) = 0;
  std::vector<std::pair<WaiterId, std::function<void()>>> waiters_ GUARDED_BY(waiters_mu_);
};

}  // namespace cordwood::broker
