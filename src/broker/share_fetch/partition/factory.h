// Opens share partitions that are connected to a broker's logs, share coordinator and dead-letter writer.
//
// It starts no thread or timer and allocates nothing before the first open().
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "base/mutex.h"
#include "broker/metadata/image.h"
#include "broker/share_fetch/partition/share_partition.h"

namespace cordwood::broker {
class Broker;
class Partition;
}  // namespace cordwood::broker

namespace cordwood::broker::share_fetch {

struct Dependencies;
class DeadLetterWriter;

class SharePartitionFactory {
 public:
  explicit SharePartitionFactory(const Dependencies& deps) : deps_(deps) {}
  // For released programs (compat/).
  explicit SharePartitionFactory(Broker& broker);
  ~SharePartitionFactory() { stop(); }

  // Starts to load the group's state in the partition's current leader epoch. The load may finish before this returns,
  // and it calls the share coordinator, so do not hold a lock that coordinators' callbacks take.
  std::shared_ptr<SharePartition> open(std::string_view group_id, const std::shared_ptr<Partition>& partition,
                                       std::function<void(std::int64_t)> count_lock_timeouts = nullptr);

  // Pass the result to SharePartition::set_settings() when the configs or the features of the image have changed.
  SharePartition::Settings settings(const metadata::Image& image, std::string_view group_id) const;

  // Abandons the writes to dead-letter topics; the next leader repeats them. Fence the share partitions first.
  // Idempotent.
  void stop();

 private:
  std::shared_ptr<DeadLetterWriter> dead_letter_writer();

  const Dependencies& deps_;
  Mutex mu_;
  std::shared_ptr<DeadLetterWriter> dead_letter_writer_ GUARDED_BY(mu_);
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker::share_fetch
