// The remote segments that hold the records of one replica: a catalog, seen through that replica's history.
//
// Every lookup asks the catalog anew, so a chain follows uploads and deletions. All fail like the CatalogAccess while
// the catalog cannot be used. Thread safety: as safe as the access to the catalog.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/types.h"
#include "remote_log/catalog/catalog_access.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/catalog/partition_catalog.h"

namespace cordwood::remote_log {

class SegmentChain {
 public:
  SegmentChain(CatalogAccess access, LogHistory history) : access_(std::move(access)), history_(std::move(history)) {}
  // `catalog` must outlive the chain.
  SegmentChain(const PartitionCatalog& catalog, LogHistory history)
      : SegmentChain(direct_access_to(catalog), std::move(history)) {}

  // Fails with Errc::out_of_range if no segment holds the offset.
  Result<FoundSegment> holding(Offset offset) const;
  // Fails with Errc::out_of_range unless segments hold all offsets in [from, end).
  Result<void> require(Offset from, Offset end) const;

  // These are the lookups of PartitionCatalog, for the offsets in [from, end).
  Result<std::optional<FoundSegment>> next_with_txn_index(Offset from, Offset end) const;
  Result<std::optional<FoundSegment>> next_reaching(TimestampMs timestamp, Offset from, Offset end) const;
  Result<std::optional<FoundSegment>> with_max_timestamp(Offset from, Offset end) const;

 private:
  using Lookup = std::function<std::optional<FoundSegment>(const PartitionCatalog&)>;

  Result<std::optional<FoundSegment>> find_within(Offset from, Offset end, const Lookup& lookup) const;

  CatalogAccess access_;
  LogHistory history_;
};

}  // namespace cordwood::remote_log
