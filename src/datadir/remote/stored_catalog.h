// The catalog of remote segments, replayed from the partitions of __remote_log_metadata in a data directory.
//
// A cluster member holds only some of those partitions, and one may be corrupt. The catalog then knows nothing about
// the partitions whose records are in them, and says so. A value: the disk is read once.
// Thread safety: immutable.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "base/result.h"
#include "datadir/data_directory.h"
#include "io/file_system.h"
#include "remote_log/catalog/catalog.h"

namespace cordwood::offline {

class StoredCatalog {
 public:
  static StoredCatalog read(io::FileSystem& fs, const DataDirectory& data);

  // Returns all segments of the partition, which may be none. The result lives until this object is moved or destroyed.
  // Fails with Errc::not_found or Errc::corrupt, and a message that says what is needed, if the
  // partition's part of the catalog is absent or cannot be read in full.
  Result<const remote_log::PartitionCatalog*> find(const remote_log::TopicIdPartition& partition) const;

  // Includes the partitions of deleted topics. Use find() to learn whether an entry is complete.
  const std::map<remote_log::TopicIdPartition, remote_log::PartitionCatalog>& partitions() const {
    return catalog_.partitions();
  }

 private:
  StoredCatalog() = default;

  Result<void> replay(io::FileSystem& fs, const DataDirectory& data, const PartitionOnDisk& source);
  Error describe_absence(PartitionId index) const;

  remote_log::Catalog catalog_;
  remote_log::PartitionCatalog no_segments_{remote_log::TopicIdPartition()};
  std::shared_ptr<const broker::metadata::Image> image_;
  std::optional<std::int32_t> partition_count_;  // absent without a metadata log; 0 if the topic does not exist
  std::map<PartitionId, Result<void>> replays_;
  std::map<remote_log::TopicIdPartition, PartitionId> seen_in_;
};

}  // namespace cordwood::offline
