// The response of the storage page. The numbers and the warning rule are those of /metrics (node/storage_usage.h).
// Thread safety: safe for all threads except event loops.
#pragma once

#include <vector>

#include "broker/totals.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"
#include "node/storage_usage.h"

namespace cordwood::inspector {

// The log directories as the source describes them.
std::vector<broker::DirectoryTotals> directory_totals_of(Source& source);

// The usage without growth rates, which only a running broker measures.
node::StorageUsage storage_usage_of(Source& source);

api::Storage view_storage(Source& source, const node::StorageUsage& usage);

}  // namespace cordwood::inspector
