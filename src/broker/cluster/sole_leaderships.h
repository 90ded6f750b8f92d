// The partitions that this broker led as their only complete replica when it last stopped, and that no other replica
// has caught up with since. A repair need not wait for the other replicas of such a partition.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "base/mutex.h"
#include "broker/metadata/image_delta.h"

namespace cordwood::broker {

class SoleLeaderships {
 public:
  explicit SoleLeaderships(NodeId us) : us_(us) {}

  // Call these in order: with the metadata that the previous run left, with the first image, and with each later
  // change.
  void read_local_copy(const metadata::Image& image);
  void confirm(const metadata::Image& first);
  void apply(const metadata::ImageDelta& delta);

  bool contains(const metadata::Image& image, const TopicPartition& partition) const;

 private:
  const NodeId us_;
  mutable Mutex mu_;
  std::map<std::pair<Uuid, PartitionId>, std::int32_t> partition_epochs_ GUARDED_BY(mu_);  // in the local copy
};

}  // namespace cordwood::broker
