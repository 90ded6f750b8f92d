#include "broker/transactions/producer_ids_in_use.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "broker/broker.h"
#include "broker/metadata/controller/adoption.h"
#include "broker/metadata/controller/adoption_survey.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/producer_ids.h"

namespace cordwood::broker {
namespace {

// Records the epochs of the log's producers, and returns an id above all of them.
std::int64_t survey_producers_of_log(Broker& broker, const storage::PartitionLog& log) {
  std::int64_t next = 0;
  for (const storage::ProducerEntry& producer : log.active_producers()) {
    broker.transactions().loaded_epochs().add(ProducerId{producer.producer_id}, ProducerEpoch{producer.epoch});
    next = metadata::producer_id_after(producer.producer_id, next);
  }
  return next;
}

std::int64_t next_producer_id_of_loading_logs(Broker& broker) {
  std::int64_t next = 0;
  if (broker.logs().logs_loading() == 0) return next;
  const std::shared_ptr<const metadata::Image> image = broker.image();
  for (const auto& [name, topic] : image->topics) {
    for (const auto& [index, state] : topic->partitions) {
      const TopicPartition partition{name, index};
      if (!broker.logs().is_loading(partition)) continue;
      for (const storage::LogDirectory& directory : broker.logs().directories()) {
        const io::Path path = io::join(directory.path, partition.to_string());
        next = std::max(next, metadata::next_producer_id_in_snapshots(*broker.environment().fs, path));
      }
    }
  }
  return next;
}

// If the record cannot be written, the allocator still skips the ids, and the next start tries again.
void raise_next_producer_id(Broker& broker, std::int64_t first_unused) {
  broker.producer_ids().skip_to(first_unused);
  broker.controller().submit([&broker, first_unused](const metadata::Image& image) {
    metadata::Controller::Decision decision;
    if (first_unused <= image.next_producer_id) return decision;
    const std::int64_t next = metadata::producer_id_block_start(first_unused);
    broker.logger().info(
        "A partition contains producer id {}, which the metadata log has not allocated. New producer ids start at {}.",
        first_unused - 1, next);
    decision.records.push_back(
        metadata::next_producer_id_record(next, broker.config().node_id, image.metadata_version()));
    return decision;
  });
}

}  // namespace

void skip_producer_ids_in_use(Broker& broker) {
  // Loading logs come first, so that a log that finishes in between is seen twice instead of not at all.
  std::int64_t first_unused = next_producer_id_of_loading_logs(broker);
  for (const auto& log : broker.logs().all()) {
    first_unused = std::max(first_unused, survey_producers_of_log(broker, *log));
  }
  if (first_unused <= broker.image()->next_producer_id) return;
  raise_next_producer_id(broker, first_unused);
  broker.controller().wait_until_idle();
}

void skip_producer_ids_of(Broker& broker, const TopicPartition& partition) {
  const std::shared_ptr<storage::PartitionLog> log = broker.logs().find(partition);
  if (log) skip_producer_ids_below(broker, survey_producers_of_log(broker, *log));
}

void skip_producer_ids_below(Broker& broker, std::int64_t first_unused) {
  if (first_unused > broker.image()->next_producer_id) {
    raise_next_producer_id(broker, first_unused);
  } else {
    broker.producer_ids().skip_to(first_unused);
  }
}

}  // namespace cordwood::broker
