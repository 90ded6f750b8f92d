// Keeps the cordoned directories in a broker's registration up to date (KIP-1066). Thread safety: a pure function.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "broker/metadata/features.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"

namespace cordwood::broker::metadata {

// Returns the record that gives `broker` these cordoned directories. Returns nothing if it has them already, if it is
// not registered, or if the metadata.version cannot store them.
inline std::optional<BrokerRegistrationChangeRecord> cordon_change(const Image& image, NodeId broker,
                                                                   const std::vector<Uuid>& cordoned) {
  const auto found = image.brokers.find(broker);
  if (found == image.brokers.end() || image.metadata_version() < kCordonedDirectoriesFrom) return std::nullopt;
  const std::optional<std::vector<Uuid>>& recorded = found->second.cordoned_log_dirs;
  if (recorded && std::ranges::is_permutation(*recorded, cordoned)) return std::nullopt;
  return BrokerRegistrationChangeRecord{
      .broker_id = broker.value, .broker_epoch = found->second.epoch, .cordoned_log_dirs = cordoned};
}

}  // namespace cordwood::broker::metadata
