// broker/replication/partition.h — a partition's role on this broker: leader or not, ISR, high watermark, who waits for it.
//
// A leader with followers keeps their positions and the ISR in a ReplicaTracker (leader/replica_tracker.h).
// Threads: safe for all. Lock order: this, then its log.
// Appends share a lock that a change of role takes alone, so no append runs while leadership is lost. Lookups of the
// role use another lock, which is never held across I/O. apply(), append(), begin_verification(),
// write_queued(), change_as_follower(), publish_high_watermark(), on_flushed() and retire() may wait for the disk; an
// event loop may call everything else.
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
#include "broker/replication/detail/append_queue.h"
#include "broker/replication/leader/replica_status.h"
#include "broker/replication/partition_waiters.h"
#include "protocol/error_code.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

class InDoubtTransactions;
class ReplicaTracker;
struct LeaderLog;

class Partition {
 public:
  Partition(TopicPartition name, Uuid topic_id, NodeId this_node, std::shared_ptr<storage::PartitionLog> log);
  ~Partition();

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
    Offset epoch_start_offset;  // of a leader: its log end when the leader epoch began
  };
  Leadership leadership() const;
  // NONE, NOT_LEADER_OR_FOLLOWER (6), KAFKA_STORAGE_ERROR (56) once its directory failed, FENCED_LEADER_EPOCH (74),
  // UNKNOWN_LEADER_EPOCH (75). `current_epoch` -1: no check.
  protocol::ErrorCode check_leader(std::int32_t current_epoch) const;
  // The same for a request that any replica may serve.
  protocol::ErrorCode check_replica(std::int32_t current_epoch) const;

  // Whether `node` follows this partition from elsewhere.
  bool is_remote_replica(NodeId node) const;

  // What became of an append, with the code that a client gets. When this broker does not lead, `code` says so and
  // `fault` is storage_error.
  struct Appended : storage::AppendResult {
    protocol::ErrorCode code = protocol::ErrorCode::NONE;
    LeaderEpoch leader_epoch;  // at the time of the append, also for a duplicate
  };
  // Appends one validated batch and moves the high watermark (ISR of one: to the log end), then wakes waiters. Where the
  // result has a `flush_to` (DueFlush::by_caller), the records are acknowledged and seen after the flush, by on_flushed().
  // A client's records are refused while the disk is nearly full: KAFKA_STORAGE_ERROR, with an error of no_space.
  Appended append(MutableBytesView batch, storage::AppendOrigin origin,
                  storage::DueFlush due_flush = storage::DueFlush::by_append);
  // The same for a transactional batch or a marker. With a `required_epoch`, the append fails with
  // NOT_LEADER_OR_FOLLOWER in any other leader epoch.
  Appended append(MutableBytesView batch, storage::AppendOrigin origin, const storage::TransactionRules& rules,
                  storage::DueFlush due_flush, std::optional<LeaderEpoch> required_epoch = {});

  // For an event loop. Appends the batches in as few writes as it can, as with DueFlush::by_caller. `rules` has one entry
  // for each batch, or is empty for the defaults. Returns nullopt, and appends nothing, if that may wait for the disk or
  // the role is changing. The caller then uses queue_appends().
  std::optional<std::vector<Appended>> try_append_all(std::span<const MutableBytesView> batches,
                                                      storage::AppendOrigin origin,
                                                      std::span<const storage::TransactionRules> rules,
                                                      std::optional<LeaderEpoch> required_epoch = {});
  // Whether an append of `size` bytes may wait for the disk, by itself or after queued appends. This is only a hint.
  bool append_may_wait(ByteCount size) const;

  // Reserves a place in the log: no later append overtakes these batches, which must stay valid until `done` is called.
  // The caller must then have write_queued() called on a thread that may wait. `done` gets the results, on the thread
  // that wrote the batches and without a lock.
  using AppendsDone = std::function<void(std::vector<Appended>)>;
  void queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin,
                     std::vector<storage::TransactionRules> rules, AppendsDone done);
  bool has_queued_appends() const { return queue_.has_unwritten(); }
  // Returns when everything that was queued before the call has been written, by this thread or by another.
  void write_queued();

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

  // Internal. An append that one of these blocks fails with NOT_ENOUGH_REPLICAS, which clients and coordinators retry.
  InDoubtTransactions& in_doubt() const { return *in_doubt_; }

  // Whether the ISR is large enough for a write with acks=all under this min.insync.replicas.
  bool has_enough_replicas(std::int32_t min_insync_replicas) const;

  // The outcome of a write with acks=all that ends before `end_offset`; nullopt while it has to wait. It is NONE once the
  // high watermark has passed the write, and an error of check_leader() once this broker has stopped leading since
  // `appended_in`, even if it leads again: as a follower it may have replaced the records.
  std::optional<protocol::ErrorCode> replication_outcome(LeaderEpoch appended_in, Offset end_offset) const;

  // All replicas in the order of the assignment. Empty unless this broker leads.
  std::vector<ReplicaStatus> replica_status() const;

  // These run a function with the tracker locked, if this broker leads and has followers. It must not block or call the
  // partition. update_replicas() returns true if the high watermark can advance; the caller must then publish it.
  bool update_replicas(const std::function<void(ReplicaTracker&, const LeaderLog&)>& update);
  void read_replicas(const std::function<void(const ReplicaTracker&)>& read) const;
  // Moves the log's high watermark to where the replicas allow, and wakes its waiters.
  void publish_high_watermark();
  // For an event loop. Returns false, and does nothing, if it might wait. Call publish_high_watermark() on write_lane().
  bool try_publish_high_watermark();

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
    std::uint64_t replication_bytes_out = 0;  // sent to followers; not part of bytes_out
    // As in Kafka, the failed requests leave out errors that are routine, such as NOT_LEADER_OR_FOLLOWER.
    std::uint64_t produce_requests = 0;
    std::uint64_t failed_produce_requests = 0;
    std::uint64_t fetch_requests = 0;
    std::uint64_t failed_fetch_requests = 0;

    Traffic& operator+=(const Traffic& other);
  };
  Traffic traffic() const;
  // The appends count themselves, so a handler calls this only for a batch that it rejects.
  void count_produce_requests(std::size_t count, protocol::ErrorCode outcome);
  void count_fetch_request(protocol::ErrorCode outcome);
  void count_replicated(ByteCount bytes) {
    replication_bytes_out_.fetch_add(static_cast<std::uint64_t>(bytes.value), std::memory_order_relaxed);
  }
  void count_fetched(ByteCount bytes) {
    bytes_out_.fetch_add(static_cast<std::uint64_t>(bytes.value), std::memory_order_relaxed);
  }

  // `wake` runs (on any thread, once at most, no lock of ours held) when the log end, the high watermark, the last stable
  // offset, the leadership changes or the partition goes away. It must be cheap: post to a loop.
  using WaiterId = std::uint64_t;
  WaiterId add_waiter(std::function<void()> wake);
  // The same for some changes only. A change of role always counts.
  WaiterId add_waiter(PartitionChanges interest, std::function<void()> wake);
  // The same for a high watermark that reaches `end_offset`. Check replication_outcome() after this call.
  WaiterId add_replication_waiter(Offset end_offset, std::function<void()> wake);
  // The same two for a function that needs no allocation.
  WaiterId add_waiter(PartitionChanges interest, BoundFunction wake) {
    return waiters_.add(interest, Offset{0}, std::move(wake));
  }
  WaiterId add_replication_waiter(Offset end_offset, BoundFunction wake) {
    return waiters_.add({.high_watermark = true}, end_offset, std::move(wake));
  }
  void remove_waiter(WaiterId id);
  void wake(PartitionChanges changes);
  // Something else changed that waiters care about (DeleteRecords, deletion).
  void wake_all();
  // The partition is being deleted: answers NOT_LEADER / UNKNOWN from now on, wakes all, and waits for running appends.
  void retire();
  // Its log directory failed: answers KAFKA_STORAGE_ERROR from now on, wakes all.
  void lose_log();

  // For released programs (compat/). append_all() is try_append_all() for a thread that may wait.
  std::vector<Appended> append_all(std::span<const MutableBytesView> batches, storage::AppendOrigin origin);
  std::vector<Appended> append_all(std::span<const MutableBytesView> batches, storage::AppendOrigin origin,
                                   std::span<const storage::TransactionRules> rules);
  std::optional<std::vector<Appended>> try_append_all(std::span<const MutableBytesView> batches,
                                                      storage::AppendOrigin origin);
  void queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin, AppendsDone done);

 private:
  const TopicPartition name_;
  const Uuid topic_id_;
  const NodeId this_node_;
  const std::shared_ptr<storage::PartitionLog> log_;
  const std::unique_ptr<InDoubtTransactions> in_doubt_;

  bool leads() const;  // with either lock held
  protocol::ErrorCode why_not_leader() const;  // with either lock held; NONE when it leads
  // With append_mu_ held: what an append is answered that does not get as far as the log.
  std::optional<Appended> refusal(storage::AppendOrigin origin, std::optional<LeaderEpoch> required_epoch = {}) const;
  protocol::ErrorCode check_epoch(std::int32_t current_epoch) const;  // with either lock held
  LeaderLog leader_log() const;
  void advance_high_watermark();  // of a leader, with append_mu_ held
  // Wakes the waiters for the log end if `has_appended`, and for the high watermark if it is no longer the old one.
  void wake_after_write(bool has_appended, Offset old_high_watermark);
  // These need append_mu_ and wake nobody.
  Appended append_locked(MutableBytesView batch, storage::AppendOrigin origin, const storage::TransactionRules& rules,
                         storage::DueFlush due_flush);
  std::vector<Appended> append_all_locked(std::span<const MutableBytesView> batches, storage::AppendOrigin origin,
                                          std::span<const storage::TransactionRules> rules);

  // Held across I/O. Appends share it. A change of role and write_queued() take it alone, which keeps event loops away
  // from the log's own lock. It is taken before role_mu_ and the lock of queue_.
  std::shared_mutex append_mu_;
  // Changing role_ or applied_ needs both locks; reading them needs either.
  mutable std::shared_mutex role_mu_;
  // Of the metadata's state what matters here.
  struct Role {
    std::optional<NodeId> leader;
    std::int32_t leader_epoch = 0;
    std::vector<NodeId> replicas;
    // The rest is set for a leader only.
    std::int32_t leader_since_epoch = 0;  // the first epoch of its uninterrupted leadership
    Offset epoch_start_offset;
    bool has_followers = false;
  };
  Role role_;
  bool applied_ = false;  // role_ was set once
  std::atomic<bool> retired_ = false;
  std::atomic<bool> lost_ = false;  // the log directory failed

  // Never held across I/O, and taken after append_mu_ and role_mu_.
  mutable Mutex replicas_mu_;
  std::unique_ptr<ReplicaTracker> replicas_ GUARDED_BY(replicas_mu_);  // null unless role_.has_followers
  std::atomic<std::size_t> isr_size_ = 0;  // committed; the tracker may know it before the metadata does

  using Queue = partition_detail::AppendQueue<Appended>;
  Queue queue_;
  // Of all running try_append_all() calls, so that two event loops do not both count on the last free bytes of a segment.
  std::atomic<std::int64_t> bytes_in_flight_ = 0;

  void count_appended(std::int64_t records, std::size_t bytes);
  std::atomic<std::uint64_t> records_in_{0};
  std::atomic<std::uint64_t> bytes_in_{0};
  std::atomic<std::uint64_t> produce_requests_{0};
  std::atomic<std::uint64_t> fetch_requests_{0};
  std::atomic<std::uint64_t> bytes_out_{0};
  std::atomic<std::uint64_t> replication_bytes_out_{0};

  PartitionWaiters waiters_;

  std::atomic<std::uint64_t> failed_produce_requests_{0};
  std::atomic<std::uint64_t> failed_fetch_requests_{0};
};

}  // namespace cordwood::broker
