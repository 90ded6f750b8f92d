#include "broker/metadata/controller/deferred_start.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "broker/metadata/apply.h"

namespace cordwood::broker::metadata {

Result<Image> provisional_image(const Image& logged, const BrokerIdentity& us, LastStop last_stop,
                                const DirectoryOf& directory_of, const std::set<Uuid>& offline) {
  Image image = TRY(metadata::apply(logged, fence_the_dead(logged, us.node_id), logged.epoch));
  image = TRY(metadata::apply(image, broker_registration(image, us, last_stop), logged.epoch));
  image = TRY(metadata::apply(image, unfencing(image, us.node_id, directory_of, offline), logged.epoch));

  image.next_offset = logged.next_offset;
  if (const auto stored = logged.brokers.find(us.node_id); stored != logged.brokers.end()) {
    image.brokers.at(us.node_id).epoch = stored->second.epoch;
  }
  for (const auto& [name, stored] : logged.topics) {
    auto topic = std::make_shared<TopicState>(*image.topics.at(name));
    for (auto& [index, partition] : topic->partitions) {
      partition.leader_epoch = stored->partitions.at(index).leader_epoch;
      partition.partition_epoch = stored->partitions.at(index).partition_epoch;
    }
    image.topics_by_id[topic->id] = topic;
    image.topics[name] = std::move(topic);
  }
  return image;
}

ByteCount max_size_of_start(const Image& image) {
  constexpr std::int64_t kRegistrationBytes = 16 * KiB;
  // After a kill a partition gets up to three PartitionChangeRecords. The largest has about 90 bytes.
  constexpr std::int64_t kBytesPerPartition = 300;
  std::int64_t partitions = 0;
  for (const auto& [name, topic] : image.topics) partitions += std::ssize(topic->partitions);
  return ByteCount{kRegistrationBytes + partitions * kBytesPerPartition};
}

ByteCount max_size_in_log(std::span<const MetadataRecord> records) {
  // The headers of further batches, and the transaction around them, fit into the allowance per record.
  constexpr std::int64_t kBatchHeaderBytes = 61;
  constexpr std::int64_t kBytesPerRecord = 16;
  std::int64_t size = kBatchHeaderBytes;
  for (const MetadataRecord& record : records) size += std::ssize(encode_record(record)) + kBytesPerRecord;
  return ByteCount{size};
}

bool may_free_space(std::span<const MetadataRecord> records) {
  return std::ranges::all_of(records, [](const MetadataRecord& record) {
    return std::holds_alternative<RemoveTopicRecord>(record.body) ||
           std::holds_alternative<ConfigRecord>(record.body) ||
           std::holds_alternative<ClearElrRecord>(record.body);  // accompanies a change of min.insync.replicas
  });
}

}  // namespace cordwood::broker::metadata
