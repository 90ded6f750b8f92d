// Spreads the replicas of a topic's new partitions over several brokers, with the goals of Kafka's striped placer:
//
//   1. The replicas of a partition lie in as many racks as possible. Brokers without a rack form one rack.
//   2. The first replica is unfenced. Within a rack, a fenced broker is used only when the unfenced ones run out.
//   3. The first replicas rotate over the racks, and over the brokers of each rack, from a random start.
//
// Brokers that are in controlled shutdown, or that have cordoned all their directories (KIP-1066), get no replicas.
//
// Thread safety: one thread.
#pragma once

#include <cstddef>
#include <vector>

#include "base/random.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::metadata {

bool is_fully_cordoned(const BrokerRegistration& broker);

class StripedPlacement {
 public:
  // `random` must outlive the object.
  StripedPlacement(const Image& image, Random& random);

  // These count the brokers that can get replicas.
  std::size_t brokers() const { return brokers_; }
  std::size_t unfenced_brokers() const { return unfenced_brokers_; }

  // Returns the replicas of the next partition. Needs an unfenced broker, and 1 <= replication_factor <= brokers().
  std::vector<NodeId> next(std::size_t replication_factor);

 private:
  struct Rack {
    std::vector<NodeId> unfenced;
    std::vector<NodeId> fenced;
    std::size_t times_first = 0;  // how often it has supplied the first replica
    std::size_t times_later = 0;  // how often it has supplied only later replicas
  };

  void shuffle();

  Random& random_;
  std::vector<Rack> racks_;  // the front rack is the first candidate for the next partition
  std::size_t brokers_ = 0;
  std::size_t unfenced_brokers_ = 0;
  std::size_t placed_ = 0;
};

}  // namespace cordwood::broker::metadata
