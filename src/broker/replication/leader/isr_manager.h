// Keeps the ISRs of the partitions that this broker leads up to date, through the controller (KIP-497).
//
//   1. A follower's fetch, a new image or the lag check makes the partition's ReplicaTracker propose a new ISR.
//   2. The proposals of all partitions go to the controller in one AlterPartition request at a time.
//   3. The response commits a proposal, withdraws it, leaves it to the metadata log or has it sent again.
//
// Thread safety: safe for all threads. No method waits for a disk.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/metadata/image_delta.h"

namespace cordwood::broker {

class Broker;
class ClusterRole;
class PartitionTable;
struct ServiceEnvironment;
class Partition;
struct FollowerFetch;

class IsrManager {
 public:
  // `role` must have a control loop and a controller channel. Stop that loop before this object is destroyed.
  IsrManager(const ServiceEnvironment& env, const ClusterRole& role, const PartitionTable& partitions);
  // For released programs (compat/).
  explicit IsrManager(Broker& broker);
  ~IsrManager();
  IsrManager(const IsrManager&) = delete;
  IsrManager& operator=(const IsrManager&) = delete;

  // Starts the lag check, which runs every half of replica.lag.time.max.ms.
  void start();
  // These check which followers may be in the ISR: of all partitions, or of those that the change affects. Call them on
  // the metadata thread, after the partitions have applied the image.
  void on_image(const std::shared_ptr<const metadata::Image>& image);
  void apply(const metadata::ImageChange& change);
  // Sends no further request. Idempotent.
  void stop();

  // Records the position of a follower. That may advance the high watermark and expand the ISR.
  void record_fetch(const std::shared_ptr<Partition>& partition, const FollowerFetch& fetch);

  // Since the start of the broker.
  struct Counters {
    std::uint64_t shrinks = 0;
    std::uint64_t expands = 0;
    std::uint64_t failed_updates = 0;
  };
  Counters counters() const;

 private:
  class State;
  // Timers and calls to the controller refer to it weakly.
  std::shared_ptr<State> state_;
};

}  // namespace cordwood::broker
