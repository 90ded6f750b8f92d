// Looks inside the controller and the brokers while the clients run.
#pragma once

#include <memory>

#include "broker/metadata/image.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

class Monitor {
 public:
  explicit Monitor(World& world) : world_(world), previous_(world.cluster.image()) {}

  // Notes changes of leaders and ISRs in the journal, and checks that every replica which the controller could elect
  // holds all committed records. This finds a fault even in a run where no later election turns it into a loss.
  void inspect();
  // Whether every replica is in the ISR and has the leader's log end, with nothing uncommitted or open.
  bool is_settled();
  // Checks that the settled replicas have the same bytes, and adds those of the data partitions to the history. The
  // cleaner of each broker compacts on its own, so compacted topics are compared only if it is off.
  void compare_replicas(bool is_cleaner_on);
  // Checks that each settled replica of the compacted topic has exactly the last value of every key that exists.
  void check_table();
  // The offsets of all replicas.
  std::string describe_replicas();

 private:
  void note_change(const TopicPartition& partition, const metadata::PartitionState& before,
                   const metadata::PartitionState& after);
  void check_candidates(const metadata::Image& image, const TopicPartition& partition);

  World& world_;
  std::shared_ptr<const metadata::Image> previous_;
};

}  // namespace cordwood::broker::simulation::randomized
