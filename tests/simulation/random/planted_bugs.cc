#include "planted_bugs.h"

#include <algorithm>

#include "protocol/messages/fetch.h"

namespace cordwood::broker::simulation::randomized {
namespace {

bool is_replica_fetch(const Message& message) {
  const auto is_broker = [](NodeId node) { return node != kController && node != kClients; };
  return message.api_key == protocol::FetchRequest::kApiKey && is_broker(message.from) && is_broker(message.to);
}

void forget_fetched_epochs(Message& message) {
  auto request = message.decode_body<protocol::FetchRequest>();
  for (auto& topic : request.topics) {
    for (auto& partition : topic.partitions) partition.last_fetched_epoch = -1;
  }
  message.replace_body(request);
}

void lower_diverging_offsets(Message& message) {
  auto response = message.decode_body<protocol::FetchResponse>();
  for (auto& topic : response.responses) {
    for (auto& partition : topic.partitions) {
      if (partition.diverging_epoch.end_offset > 0) --partition.diverging_epoch.end_offset;
    }
  }
  message.replace_body(response);
}

void advance_high_watermarks(World& world, NodeId node, PlantedBug bug) {
  for (const TopicPartition& partition : world.data) {
    const std::shared_ptr<Partition> leader = world.replica(node, partition);
    if (leader == nullptr || !leader->leadership().is_leader) continue;
    storage::PartitionLog& log = *leader->log();
    Offset wrong = log.high_watermark();
    if (bug == PlantedBug::high_watermark_ignores_min_isr) {
      if (leader->leadership().isr_size == 1) wrong = log.log_end_offset();
    } else {
      for (const ReplicaStatus& replica : leader->replica_status()) {
        if (replica.id != node && replica.is_in_sync) wrong = std::max(wrong, replica.log_end_offset.value_or(wrong));
      }
    }
    log.set_high_watermark(wrong);
  }
}

}  // namespace

void plant(World& world, PlantedBug bug) {
  if (bug == PlantedBug::none) return;
  world.cluster.links().intercept([&world, bug](Message& message) {
    if (bug == PlantedBug::truncation_ignores_epochs) {
      if (is_replica_fetch(message) && !message.is_response) forget_fetched_epochs(message);
    } else if (bug == PlantedBug::truncation_goes_too_far) {
      if (is_replica_fetch(message) && message.is_response) lower_diverging_offsets(message);
    } else if (message.to != kController && message.to != kClients) {
      advance_high_watermarks(world, message.to, bug);
    }
    return Fate::deliver;
  });
}

}  // namespace cordwood::broker::simulation::randomized
