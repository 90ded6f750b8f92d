// Access to the catalog of one partition, for code that does not know who owns it.
//
// A broker runs each query under a lock that requests wait for, so a query must be short and must not block.
// Thread safety: as safe as the access itself.
#pragma once

#include <functional>

#include "base/result.h"
#include "remote_log/catalog/partition_catalog.h"

namespace cordwood::remote_log {

using CatalogQuery = std::function<void(const PartitionCatalog&)>;
// Runs the query before it returns, or fails with the reason why the catalog cannot be used.
using CatalogAccess = std::function<Result<void>(const CatalogQuery&)>;

// It never fails. `catalog` must outlive the result.
CatalogAccess direct_access_to(const PartitionCatalog& catalog);

// Visits all finished segments by base offset, until `visit` returns false. Each query copies a few hundred at most,
// and `visit` runs between the queries. A segment that changes its state meanwhile may be left out.
Result<void> visit_finished_in_portions(const CatalogAccess& access, const PartitionCatalog::Visitor& visit);

}  // namespace cordwood::remote_log
