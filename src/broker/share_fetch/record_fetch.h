// Finds and acquires the records of one ShareFetch, over all partitions of its session.
//
// One attempt is survey(), read(), and acquire() if the records are enough. Only acquire() changes which member holds
// what, so an attempt can be abandoned at any point before it. Between two attempts, watch() waits for a change.
//
// Each partition that can be read gets an equal share of max_bytes, which the first batch of a response may exceed. The
// response is a file range from the first acquired batch to the last, so it may include batches that other members
// hold. A batch that fails its CRC is delivered, and the client finds the error.
//
// Thread safety: use it on the event loop of its request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/threads/bound_function.h"
#include "base/threads/spares.h"
#include "broker/share_fetch/group_partitions.h"
#include "broker/share_fetch/log_slice.h"
#include "broker/share_fetch/session.h"

namespace cordwood::broker::share_fetch {

struct FetchLimits {
  ByteCount min_bytes;
  ByteCount max_bytes;
  std::int32_t max_records = 0;
  std::int32_t batch_size = 0;
  AcquireMode mode = AcquireMode::batch_optimized;
};

// One partition of the fetch.
struct FetchTarget {
  SessionPartition entry;
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  bool is_rotated = false;              // it exists and the client may read it, although not necessarily here
  std::shared_ptr<OpenPartition> open;  // null if nothing is read

  // Of the latest attempt.
  bool follows_write = false;  // see AcquireRequest
  SharePartition::Phase phase = SharePartition::Phase::loading;
  std::optional<FetchPosition> position;  // absent while nothing can be acquired
  bool is_read_committed = false;
  Offset visible_end;
  std::optional<LogSlice> slice;
  std::vector<AcquiredRange> acquired;
  FileRange records;

  std::uint64_t log_waiter = 0;
  std::uint64_t state_waiter = 0;

  bool has_unread_records() const { return position && position->offset < visible_end; }
  // As in Kafka, a response says nothing about a share partition that is loading, fenced or full.
  bool has_outcome() const { return error != protocol::ErrorCode::NONE || position.has_value(); }
};

using FetchTargets = Reused<std::vector<FetchTarget>>;

class RecordFetch {
 public:
  RecordFetch() = default;
  // `targets` is ascending by key, and stays so. The session epoch decides which partition is read first.
  RecordFetch(FetchTargets targets, const FetchLimits& limits, std::int32_t session_epoch);

  std::span<FetchTarget> targets() { return {targets_.data(), targets_.size()}; }
  bool has_open_partitions() const { return !order_.empty(); }
  std::size_t open_partitions() const { return order_.size(); }

  // Notes that the request stores acknowledgements for this partition before its first attempt.
  void note_write(const PartitionKey& key);

  // Begins an attempt: notes where each share partition can be read.
  void survey();

  // Reads from the page cache until the request's limits are reached. If that would wait for the disk or needs remote
  // storage, it returns the read to do elsewhere. Pass its result to finish_read() and call read() again.
  struct DiskRead {
    std::shared_ptr<Partition> partition;
    SliceOptions options;
    bool is_remote = false;  // the position lies below the local start
  };
  std::optional<DiskRead> read();
  void finish_read(Result<LogSlice> slice);
  // Use it in place of finish_read() if a remote read has failed.
  void fail_read(protocol::ErrorCode error);
  ByteCount max_bytes() const { return limits_.max_bytes; }

  // Whether min_bytes is reached, or the response is due for another reason.
  bool is_enough() const;
  // The size of the records that acquire() is expected to return.
  ByteCount expected_bytes() const;
  // Returns false if the attempt has come to nothing because other members were faster.
  bool acquire(std::string_view member_id);

  // Calls `wake`, on any thread, once the latest attempt is out of date. It may call it at once, or several times.
  void watch(const BoundFunction& wake);
  void unwatch();

 private:
  struct Attempt {
    std::optional<ByteCount> min_bytes;  // absent if no share partition can be read
    ByteCount max_bytes_each;
    std::size_t next = 0;  // in order_
    ByteCount available;
    std::int64_t certain_records = 0;  // acquire() gets at least these, unless another member is faster
    bool has_batches = false;
    bool is_due = false;
  };

  void survey(FetchTarget& target);

  FetchTargets targets_;
  FetchLimits limits_;
  Reused<std::vector<FetchTarget*>> order_;  // the targets that are open, in the order of reading
  Attempt attempt_;
  bool is_watching_ = false;
};

}  // namespace cordwood::broker::share_fetch
