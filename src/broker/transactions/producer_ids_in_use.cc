#include "broker/transactions/producer_ids_in_use.h"

#include <algorithm>

#include "broker/metadata/controller/adoption_survey.h"
#include "broker/role/cluster_role.h"
#include "broker/transactions/loaded_epochs.h"
#include "broker/transactions/producer_ids.h"

namespace cordwood::broker {
namespace {

std::int64_t next_producer_id_of_loading_logs(storage::LogManager& logs, io::FileSystem& fs,
                                              const metadata::Image& image) {
  std::int64_t next = 0;
  if (logs.logs_loading() == 0) return next;
  for (const auto& [name, topic] : image.topics) {
    for (const auto& [index, state] : topic->partitions) {
      const TopicPartition partition{name, index};
      if (!logs.is_loading(partition)) continue;
      for (const storage::LogDirectory& directory : logs.directories()) {
        const io::Path path = io::join(directory.path, partition.to_string());
        next = std::max(next, metadata::next_producer_id_in_snapshots(fs, path));
      }
    }
  }
  return next;
}

}  // namespace

std::int64_t survey_producers(const storage::PartitionLog& log, transactions::LoadedEpochs& epochs) {
  std::int64_t next = 0;
  for (const storage::ProducerEntry& producer : log.active_producers()) {
    epochs.add(ProducerId{producer.producer_id}, ProducerEpoch{producer.epoch});
    next = metadata::producer_id_after(producer.producer_id, next);
  }
  return next;
}

std::int64_t survey_producers(storage::LogManager& logs, io::FileSystem& fs, const metadata::Image& image,
                              transactions::LoadedEpochs& epochs) {
  // Loading logs come first, so that a log that finishes in between is seen twice instead of not at all.
  std::int64_t next = next_producer_id_of_loading_logs(logs, fs, image);
  for (const auto& log : logs.all()) next = std::max(next, survey_producers(*log, epochs));
  return next;
}

// The allocator comes first, so that it hands out none of these ids while the controller writes its record, or fails
// to.
void skip_used_producer_ids(ClusterRole& role, ProducerIdAllocator& allocator, std::int64_t first_unused) {
  if (!role.is_own_controller()) return;
  allocator.skip_to(first_unused);
  role.reserve_producer_ids_below(first_unused);
}

}  // namespace cordwood::broker
