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

remote_log::LogHistory history_of(const storage::PartitionLog& log);
// The input of the remote retention rule, as the leader's task builds it.
remote_log::RetainedLog retained_log_of(const storage::PartitionLog& log, TimestampMs now);

}  // namespace cordwood::broker::tiering
