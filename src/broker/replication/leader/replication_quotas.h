// The throttles that limit how fast a broker sends and fetches the replicas that a reassignment copies (KIP-73).
//
// A throttle needs the dynamic broker setting {leader,follower}.replication.throttled.rate and the topic setting
// {leader,follower}.replication.throttled.replicas. A replica in the ISR is never held back, but its bytes count.
//
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image_delta.h"

namespace cordwood::broker {

// One side's throttle. The rate is measured over replication.quota.window.num windows.
class ReplicationQuota {
 public:
  // `side` is "leader" or "follower". `clock` must outlive the quota.
  ReplicationQuota(const std::string& side, const Config& config, const Clock& clock);

  // These read all settings of an image, or the changes of the next one.
  void on_image(const metadata::Image& image);
  void apply(const metadata::ImageChange& change);

  // Whether the throttle covers this broker's replica of the partition. Takes no lock if it covers none.
  bool is_throttled(const TopicPartition& partition) const;
  // Whether throttled replicas that are not in the ISR must pause.
  bool is_exceeded() const;
  // Counts bytes of a throttled partition.
  void record(ByteCount bytes);

 private:
  struct Window {
    MonotonicNs start;
    ByteCount bytes;
  };
  // By topic. An empty set stands for all partitions.
  using ThrottledReplicas = std::map<std::string, std::set<PartitionId>>;

  void add_topic(const std::string& topic, const metadata::ConfigValues& values, ThrottledReplicas& replicas) const;
  bool has_expired(const Window& window, MonotonicNs now) const;

  const std::string rate_key_;
  const std::string replicas_key_;
  const NodeId this_node_;
  const Clock& clock_;
  const DurationNs window_size_;
  const std::int32_t window_count_;

  std::atomic<bool> is_active_ = false;  // there is a rate and a throttled replica
  mutable Mutex mu_;
  std::optional<std::int64_t> bytes_per_second_ GUARDED_BY(mu_);
  ThrottledReplicas replicas_ GUARDED_BY(mu_);
  std::deque<Window> windows_ GUARDED_BY(mu_);  // oldest first
};

class ReplicationQuotas {
 public:
  ReplicationQuotas(const Config& config, const Clock& clock)
      : leader_("leader", config, clock), follower_("follower", config, clock) {}

  void on_image(const metadata::Image& image) {
    leader_.on_image(image);
    follower_.on_image(image);
  }
  void apply(const metadata::ImageChange& change) {
    leader_.apply(change);
    follower_.apply(change);
  }

  // For the records that this broker sends to followers.
  ReplicationQuota& leader() { return leader_; }
  // For the records that this broker fetches.
  ReplicationQuota& follower() { return follower_; }

 private:
  ReplicationQuota leader_;
  ReplicationQuota follower_;
};

}  // namespace cordwood::broker
