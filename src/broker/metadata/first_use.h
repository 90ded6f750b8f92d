// Raises share.version or streams.version at the first use of the feature, in a directory that Cordwood formatted by
// itself. It happens at most once for each feature, and never after UpdateFeatures has set that feature.
//
// bootstrap.checkpoint holds both facts, so backups and a takeover by Kafka preserve them
// (docs/contributing/formats/metadata_log.md):
//  - Cordwood writes the time of formatting into its header. The formatters of Kafka 4.0 to 4.3 write 0 there, and
//    that of 4.4, like `cordwood storage format`, writes no such file.
//  - A feature whose level has been set once is listed in it at level 0. The metadata itself cannot tell a level that
//    was lowered to 0 from one that was never raised.
// Thread safety: the controller's thread only, except for may_raise(). The methods wait for the disk.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::metadata {

// The upgrade_type with which a broker of a local cluster reports a first use to its controller. Clients cannot use it.
inline constexpr std::int8_t kUpgradeAtFirstUse = 100;

// The oldest Kafka release from 4.0 on that supports the finalized levels of `image`, such as "4.1".
std::string oldest_kafka_for(const Image& image);

class FirstUse {
 public:
  // `environment` must outlive it. `metadata_dir` holds __cluster_metadata-0.
  FirstUse(const storage::LogEnvironment& environment, const io::Path& metadata_dir);

  // Whether the directory allows it. If bootstrap.checkpoint cannot be read, it logs that and returns false.
  bool may_raise(std::string_view feature) const;
  // Returns the record that enables `feature`. It returns none if the feature is enabled or may not be raised.
  std::vector<MetadataRecord> decide(const Image& image, std::string_view feature) const;
  // Call it once that record is durable. It logs which Kafka releases can still take the directory over.
  void finish(const Image& image, std::string_view feature) const;

  // Call it before the records of an UpdateFeatures request are written, and do not write them if it fails.
  Result<void> leave_to_user(std::span<const MetadataRecord> records) const;

 private:
  Result<bool> is_unset_in_own_directory(std::string_view feature) const;
  Result<void> mark_as_set(std::string_view feature) const;

  const storage::LogEnvironment& environment_;
  io::Path bootstrap_file_;
};

}  // namespace cordwood::broker::metadata
