// The remote segments of all partitions: the state that results from replaying __remote_log_metadata.
//
// Thread safety: const methods may run concurrently.
#pragma once

#include <map>

#include "remote_log/catalog/metadata_record.h"
#include "remote_log/catalog/partition_catalog.h"
#include "remote_log/remote_segment.h"

namespace cordwood::remote_log {

class Catalog {
 public:
  // The records of one partition must come in the order of the topic. Returns false if the record is skipped.
  bool apply(const MetadataRecord& record);

  // Null if no record has named the partition.
  const PartitionCatalog* find(const TopicIdPartition& partition) const;
  // A partition stays listed after its last segment is deleted.
  const std::map<TopicIdPartition, PartitionCatalog>& partitions() const { return partitions_; }
  // Frees what is known of a partition whose topic is deleted.
  void forget(const TopicIdPartition& partition) { partitions_.erase(partition); }

 private:
  std::map<TopicIdPartition, PartitionCatalog> partitions_;
};

}  // namespace cordwood::remote_log
