// The share partitions of one group that are open on this broker.
//
// A share partition is opened by the first fetch that needs it. It is dropped when it is fenced, when this broker stops
// leading in its leader epoch, and by close().
// Thread safety: safe for all threads. No method waits.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "broker/share_fetch/metrics.h"
#include "broker/share_fetch/partition/factory.h"
#include "broker/share_fetch/partition_key.h"
#include "protocol/error_code.h"

namespace cordwood::broker {
struct ServiceEnvironment;
}

namespace cordwood::broker::share_fetch {

// A share partition together with the log that it reads.
struct OpenPartition {
  std::shared_ptr<Partition> partition;
  std::shared_ptr<SharePartition> state;
  std::atomic<std::int64_t> last_read_bytes = 0;  // an estimate for the next read
  std::atomic<bool> is_load_checked = false;

  // Whether it is not fenced, and this broker still leads in the epoch in which it was opened.
  bool is_current() const;
};

class GroupPartitions : public std::enable_shared_from_this<GroupPartitions> {
 public:
  // The references must stay valid until close().
  GroupPartitions(const ServiceEnvironment& env, SharePartitionFactory& factory, Metrics& metrics, std::string group_id)
      : env_(env), factory_(factory), metrics_(metrics), group_id_(std::move(group_id)) {}

  // For released programs (compat/).
  struct Environment {
    Broker& broker;
    SharePartitionFactory& factory;
    Metrics& metrics;
  };
  GroupPartitions(const Environment& environment, std::string group_id);

  const std::string& group_id() const { return group_id_; }
  // As of the last load_settings().
  DurationMs record_lock_duration() const { return {record_lock_duration_ms_.load(std::memory_order_relaxed)}; }

  // Returns null unless the share partition is open and current.
  std::shared_ptr<OpenPartition> find(const PartitionKey& key);
  // The result may be loading, or fenced because its load has failed. It is null if the group is closed, and for the
  // moment in which another request opens the same share partition.
  std::shared_ptr<OpenPartition> find_or_open(const std::shared_ptr<Partition>& partition);
  std::vector<std::shared_ptr<OpenPartition>> all() const;

  // Reads the group's settings from the newest image, and applies them to its share partitions.
  void load_settings();
  // Drops the share partitions that are not current.
  void drop_outdated();
  // Drops all share partitions and opens no more. Idempotent.
  void close();

 private:
  void drop(const std::shared_ptr<OpenPartition>& open);
  void check_load(const std::shared_ptr<OpenPartition>& open);

  const ServiceEnvironment& env_;
  SharePartitionFactory& factory_;
  Metrics& metrics_;
  const std::string group_id_;
  std::atomic<std::int64_t> record_lock_duration_ms_ = 0;

  // It is never held during a call to a share partition, whose callbacks can lead to the next request on this thread.
  mutable Mutex mu_;
  std::map<PartitionKey, std::shared_ptr<OpenPartition>> partitions_ GUARDED_BY(mu_);
  std::set<PartitionKey> opening_ GUARDED_BY(mu_);  // keeps two requests from loading one share partition twice
  bool is_closed_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker::share_fetch
