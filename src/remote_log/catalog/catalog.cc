#include "remote_log/catalog/catalog.h"

#include <variant>

namespace cordwood::remote_log {

bool Catalog::apply(const MetadataRecord& record) {
  if (const auto* segment = std::get_if<RemoteSegment>(&record)) {
    return partitions_.try_emplace(segment->partition, segment->partition).first->second.add(*segment);
  }
  if (const auto* update = std::get_if<SegmentUpdate>(&record)) {
    const auto partition = partitions_.find(update->partition);
    return partition != partitions_.end() && partition->second.update(*update);
  }
  const auto* deletion = std::get_if<PartitionDeletion>(&record);
  if (deletion != nullptr && deletion->state == PartitionDeletion::State::finished) forget(deletion->partition);
  return deletion != nullptr;
}

const PartitionCatalog* Catalog::find(const TopicIdPartition& partition) const {
  const auto found = partitions_.find(partition);
  return found != partitions_.end() ? &found->second : nullptr;
}

}  // namespace cordwood::remote_log
