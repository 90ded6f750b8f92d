// Access to the catalogs of a running broker.
//
// Thread safety: safe for all threads, including event loops.
#pragma once

#include <cstdint>

#include "remote_log/catalog/catalog_access.h"
#include "remote_log/remote_segment.h"

namespace cordwood::broker::tiering {

enum class CatalogState : std::uint8_t {
  ready,
  // The replay has not caught up since the broker started. Clients get REPLICA_NOT_AVAILABLE.
  loading,
  // __remote_log_metadata cannot be used until an operator repairs it. The log and the status have the reason.
  unavailable,
};

// The error for a catalog in any other state than `ready`.
inline Error catalog_not_ready() {
  return {Errc::locked, "__remote_log_metadata is not loaded yet, or is unavailable"};
}

class CatalogSource {
 public:
  virtual ~CatalogSource() = default;

  // Runs `query` before it returns, if the result is `ready`. A lock that requests wait for is held meanwhile, so
  // `query` must be short, must not block, and must not call this source. A follower's catalog may lag the leader's.
  virtual CatalogState query(const remote_log::TopicIdPartition& partition,
                             const remote_log::CatalogQuery& query) const = 0;

  // It fails with catalog_not_ready(). This source must outlive it.
  remote_log::CatalogAccess access_to(const remote_log::TopicIdPartition& partition) const {
    return [this, partition](const remote_log::CatalogQuery& lookup) -> Result<void> {
      if (query(partition, lookup) == CatalogState::ready) return {};
      return catalog_not_ready();
    };
  }
};

}  // namespace cordwood::broker::tiering
