#include "broker/role/batch_search.h"

#include <algorithm>
#include <string>

namespace cordwood::broker {

bool all_replicas_find_forgotten_batches(const metadata::Image& image, const TopicPartition& partition) {
  static const std::string kFeature(kBatchSearchFeature);
  const metadata::PartitionState* state = image.partition(partition);
  return state != nullptr && std::ranges::all_of(state->replicas, [&image](NodeId replica) {
           const auto registration = image.brokers.find(replica);
           return registration != image.brokers.end() && registration->second.features.contains(kFeature);
         });
}

}  // namespace cordwood::broker
