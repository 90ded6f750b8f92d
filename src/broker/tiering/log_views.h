// A local log as the rules of the catalog see it. These take only the log's short locks, so an event loop may call
// them.
#pragma once

#include "base/types.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/catalog/remote_retention.h"

namespace cordwood::storage {
class PartitionLog;
}

namespace cordwood::broker::tiering {

class CatalogSource;

remote_log::LogHistory history_of(const storage::PartitionLog& log);
// The input of the remote retention rule, as the leader's task builds it.
remote_log::RetainedLog retained_log_of(const storage::PartitionLog& log, TimestampMs now);

// Like storage::expiring_end_offset(), but remote retention counts too while the catalog is ready. It takes time linear
// in the number of expiring segments. `catalogs` is null without remote storage.
Offset expiring_end_in_both_tiers(const storage::PartitionLog& log, Uuid topic_id, const CatalogSource* catalogs,
                                  TimestampMs now);

}  // namespace cordwood::broker::tiering
