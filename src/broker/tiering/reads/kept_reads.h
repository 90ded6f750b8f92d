// The remote reads that are running, and the results that no response has taken yet.
//
// A fetch gives up on a read after remote.fetch.max.wait.ms. Kafka then discards the read, so a slow store starves its
// consumers. Here the read goes on, and the consumer's next fetch finds it.
// Thread safety: both classes are safe for all threads.
#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <map>
#include <memory>

#include "base/mutex.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/replication/partition_waiters.h"
#include "protocol/error_code.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::tiering {

struct RemoteReadKey {
  Uuid topic_id;
  PartitionId partition;
  std::int32_t leader_epoch = -1;  // an unclean election can replace the records
  Offset from;
  storage::ReadLimit limit = storage::ReadLimit::high_watermark;

  friend auto operator<=>(const RemoteReadKey&, const RemoteReadKey&) = default;
};

struct RemoteRecords {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  // Only `range`, whose bytes are in memory, `aborted` and `in_older_segment` are set.
  storage::ReadResult result;

  bool is_empty() const { return error == protocol::ErrorCode::NONE && result.range.size.value == 0; }
};

class RemoteRead {
 public:
  RemoteRead(const RemoteReadKey& key, ByteCount max_bytes, MonotonicNs started)
      : key_(key), max_bytes_(max_bytes), started_(started) {}

  const RemoteReadKey& key() const { return key_; }
  ByteCount max_bytes() const { return max_bytes_; }
  MonotonicNs started() const { return started_; }

  // Null while the read runs.
  const RemoteRecords* records() const { return is_done_.load() ? &records_ : nullptr; }
  bool has_ended_before(MonotonicNs time) const { return is_done_.load() && ended_ < time; }
  // They are woken when the read ends. Check records() after adding one.
  PartitionWaiters& waiters() { return waiters_; }

  // Call it once.
  void end(RemoteRecords records, MonotonicNs now);

 private:
  const RemoteReadKey key_;
  const ByteCount max_bytes_;
  const MonotonicNs started_;
  RemoteRecords records_;
  MonotonicNs ended_;
  std::atomic<bool> is_done_ = false;
  PartitionWaiters waiters_;
};

class KeptReads {
 public:
  // Returns null if there is no such read, or if it was made for fewer bytes.
  std::shared_ptr<RemoteRead> find(const RemoteReadKey& key, ByteCount max_bytes) const;
  // Replaces a read with the same key.
  void add(const std::shared_ptr<RemoteRead>& read);
  void remove(const RemoteRead& read);
  // Drops the results that are older than `time`. Returns whether any read is left.
  bool drop_ended_before(MonotonicNs time);

 private:
  mutable Mutex mu_;
  std::map<RemoteReadKey, std::shared_ptr<RemoteRead>> reads_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::tiering
