// broker/handlers/produce_turn.h — the appends of one turn of a loop, gathered by partition.
//
// What several connections, or one that sends ahead, have produced to a partition is often read in one turn of the loop. The
// batches go to the log together when the turn ends, in the order in which they came, and the answers leave after that: one
// write instead of many. A turn with a single produce waits for nothing. Why: docs/contributing/decisions/0011-gathered-appends.md
//
// Batches whose append may wait for the disk are queued in their partition and written by the I/O pool. Only the produces
// that they belong to wait for that.
//
//   - Staged batches are written before the loop handles any other kind of request, so later requests see the records.
//   - A failed write acknowledges none of its batches. On a full disk the later batches are not tried either, so that
//     none is accepted after an earlier one of the same client was rejected.
//   - A batch with acks=0 is written at once, with anything staged before it. Its failure closes the connection, and no
//     later batch may be written.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/executor.h"
#include "base/io_pool.h"
#include "base/threads/read_mostly_mutex.h"
#include "broker/replication/partition.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

class RequestMeter;
class StagedProduce;

// Validated batches without a producer id that are appended directly after another one.
struct FollowingBatches {
  std::vector<MutableBytesView> batches;
  std::vector<Partition::Appended> appended;  // one for each batch, once they are written
};

// A validated batch on its way into the log, and what became of it.
struct StagedAppend {
  StagedProduce* produce = nullptr;  // the owner
  std::shared_ptr<Partition> partition;
  MutableBytesView batch;
  storage::TransactionRules rules;
  Partition::Appended appended;
  FollowingBatches* following = nullptr;  // those of merged requests, if any; the owner keeps them
};

// A produce that was validated. Destroyed without on_written() when its loop goes first.
class StagedProduce : public std::enable_shared_from_this<StagedProduce> {
 public:
  virtual ~StagedProduce() = default;
  virtual void list(std::vector<StagedAppend*>& into) = 0;
  // Called on the loop once every listed append has its result. The produce may add itself again.
  virtual void on_written() = 0;
  // True if a batch has a producer id.
  virtual bool is_idempotent() const = 0;
  // Whether the connection's next request may be staged too. By default it waits for the response to an idempotent one,
  // because after a crash only the last batch of a producer is recognized as a duplicate.
  virtual bool may_be_joined() const { return !is_idempotent(); }
  // Gets this produce's share of the time that the appends take. May be null.
  virtual RequestMeter* meter() const { return nullptr; }
};

// Threads: safe for all; what is staged is touched on its loop alone.
class ProduceTurns {
 public:
  // What waits for the end of a turn holds its frame, and batches that were compressed anew: beyond this it does not wait.
  static constexpr std::size_t kMaxStagedBytes = std::size_t{1} << 20;

  explicit ProduceTurns(IoPool& io_pool) : io_pool_(io_pool) {}
  ProduceTurns(const ProduceTurns&) = delete;
  ProduceTurns& operator=(const ProduceTurns&) = delete;
  // The loops must have ended, or be stepped by this thread, and the pool must have stopped: what is still staged is dropped.
  ~ProduceTurns();

  // On the peer's loop. Written when the turn ends, or sooner by run(). `held_bytes`: what it keeps in memory.
  void add(const protocol::Peer& peer, std::shared_ptr<StagedProduce> produce, std::size_t held_bytes);

  // On `loop`: writes or queues what is staged there. No later append overtakes it.
  void run(Executor& loop);

  // On the peer's loop: whether its last request is staged and may be joined, so that its next produce can be staged too.
  bool is_last_staged(const protocol::Peer& peer);

 private:
  class Turn;
  Turn& turn_of(Executor& loop);

  IoPool& io_pool_;
  ReadMostlyMutex mu_;  // written once for each loop
  std::unordered_map<const Executor*, std::shared_ptr<Turn>> turns_;
};

}  // namespace cordwood::broker
