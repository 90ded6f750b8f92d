// The remote tier of one partition, as the views of a PartitionAt need it.
//
// The inspector calls this "remote storage" or "the tier". A bare "remote", as in PartitionState::remote, means
// another broker. A TierAt lives for one request. Thread safety: safe for all threads except event loops.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "broker/tiering/tiering_status.h"
#include "remote_log/catalog/catalog_access.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/catalog/partition_catalog.h"

namespace cordwood::remote_log {
class RemoteReader;
}

namespace cordwood::inspector {

class StoreCalls;

// The store in which a source reads remote segments.
struct TierStore {
  std::string location;                                    // a URL without secrets
  std::shared_ptr<const remote_log::RemoteReader> reader;  // keeps the store open, unless a broker owns it
};

struct TierAt {
  // It fails with Errc::closed while the catalog is loading, and otherwise with Errc::io.
  remote_log::CatalogAccess catalog;
  // Its last epoch has no end, because the copies may reach beyond a follower's log.
  remote_log::LogHistory history;
  Offset log_start;
  Result<TierStore> store;  // the error says why no store can be read
  StoreCalls* calls = nullptr;
  bool is_follower = false;
  std::optional<broker::tiering::TaskFailure> last_error;
};

}  // namespace cordwood::inspector
