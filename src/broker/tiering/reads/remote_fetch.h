// The remote reads of one Fetch or ShareFetch request, which run in parallel.
//
// Thread safety: use it on the event loop of its request.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/threads/bound_function.h"
#include "base/types.h"
#include "broker/tiering/reads/kept_reads.h"

namespace cordwood::broker {
class Partition;
}

namespace cordwood::broker::tiering {

class RemoteReads;

class RemoteFetch {
 public:
  enum class Partitions : std::uint8_t { all_remote, some_local };

  // A request with local partitions waits no longer than this for a remote read, once it has something to return.
  static constexpr DurationMs kMaxDelayOfLocalRecords{100};

  // It starts reads for about `max_bytes` in all. `wake` runs on any thread when one ends.
  RemoteFetch(RemoteReads& reads, ByteCount max_bytes, BoundFunction wake);
  ~RemoteFetch();
  RemoteFetch(const RemoteFetch&) = delete;
  RemoteFetch& operator=(const RemoteFetch&) = delete;

  // Returns the batches that fit the limits of `options`, if their read has ended. Otherwise the result is empty, and a
  // read of `read_bytes` starts, unless a quota or a limit defers it. Call it again to get its result.
  RemoteRecords read(const std::shared_ptr<Partition>& partition, const storage::ReadOptions& options,
                     ByteCount read_bytes);

  // Whether a read was still running when read() was last called for it.
  bool is_waiting() const;
  // Whether such a read has ended with records or an error.
  bool has_news() const;
  // When a request without any records stops waiting: remote.fetch.max.wait.ms after this object was created.
  MonotonicNs deadline() const { return created_ + max_wait_; }
  // Until when a request that could respond should wait for its other reads, or nullopt if it should not. The time
  // counts from the start of each read, so one that hangs delays only the first request.
  std::optional<MonotonicNs> worth_waiting_until(Partitions partitions) const;

  // Call it before responding. The results that read() has last returned are no longer kept for other requests.
  void finish();

 private:
  struct Slot {
    std::shared_ptr<RemoteRead> read;
    PartitionWaiters::Id waiter = 0;
    ByteCount claimed_bytes;
    bool is_seen = false;
    bool is_taken = false;
  };

  Slot* find_or_start(const std::shared_ptr<Partition>& partition, const storage::ReadOptions& options,
                      ByteCount read_bytes);
  void drop(const Slot& slot);

  RemoteReads& reads_;
  const BoundFunction wake_;
  const MonotonicNs created_;
  const DurationNs max_wait_;
  ByteCount unclaimed_bytes_;
  std::map<std::pair<Uuid, PartitionId>, Slot> slots_;
};

}  // namespace cordwood::broker::tiering
