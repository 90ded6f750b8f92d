// Access to the catalogs of a running broker.
//
// Thread safety: safe for all threads, including event loops.
#pragma once

#include <cstdint>
#include <functional>

#include "remote_log/catalog/partition_catalog.h"
#include "remote_log/remote_segment.h"

namespace cordwood::broker::tiering {

enum class CatalogState : std::uint8_t {
  ready,
  // The replay has not caught up since the broker started. Clients get REPLICA_NOT_AVAILABLE.
  loading,
  // __remote_log_metadata cannot be used until an operator repairs it. The log and the status have the reason.
  unavailable,
};

class CatalogSource {
 public:
  using Query = std::function<void(const remote_log::PartitionCatalog&)>;

  virtual ~CatalogSource() = default;

  // Runs `query` before it returns, if the result is `ready`. A lock that requests wait for is held meanwhile, so
  // `query` must be short, must not block, and must not call this source. A follower's catalog may lag the leader's.
  virtual CatalogState query(const remote_log::TopicIdPartition& partition, const Query& query) const = 0;
};

}  // namespace cordwood::broker::tiering
