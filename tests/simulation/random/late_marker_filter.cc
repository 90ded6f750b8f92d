#include "late_marker_filter.h"

#include <algorithm>
#include <memory>
#include <vector>

namespace cordwood::broker::simulation::randomized {

LateMarkerFilter::LateMarkerFilter(World& world)
    : world_(world), interceptor_(world.cluster.links().intercept([this](Message& message) {
        filter(message);
        return Fate::deliver;
      })) {}

LateMarkerFilter::~LateMarkerFilter() {
  world_.cluster.links().remove_interceptor(interceptor_);
}

void LateMarkerFilter::transaction_began(std::int64_t producer_id, std::int16_t epoch) {
  producer_id_ = producer_id;
  epoch_ = epoch;
  began_at_ = world_.cluster.scheduler().monotonic();
}

void LateMarkerFilter::filter(Message& message) {
  using Request = protocol::WriteTxnMarkersRequest;
  if (!message.is_request<Request>() || !message.is_abandoned || message.sent_at >= began_at_) return;
  auto request = message.decode_body<Request>();
  for (Marker& marker : request.markers) {
    if (marker.producer_id != producer_id_ || marker.producer_epoch != epoch_) continue;
    for (auto& topic : marker.topics) {
      const auto removed = std::erase_if(topic.partition_indexes, [&](std::int32_t index) {
        return repeats_last_marker(marker, message.to, {topic.name, PartitionId{index}});
      });
      if (removed > 0) ++world_.coverage["late markers removed"];
    }
  }
  message.replace_body(request);
}

bool LateMarkerFilter::repeats_last_marker(const Marker& marker, NodeId broker, const TopicPartition& partition) {
  const std::shared_ptr<Partition> replica = world_.replica(broker, partition);
  if (replica == nullptr) return false;
  return std::ranges::any_of(replica->log()->active_producers(), [&](const storage::ProducerEntry& producer) {
    return producer.producer_id == marker.producer_id && producer.epoch == marker.producer_epoch &&
           producer.coordinator_epoch == marker.coordinator_epoch;
  });
}

}  // namespace cordwood::broker::simulation::randomized
