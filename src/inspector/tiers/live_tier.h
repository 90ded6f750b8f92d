// The remote tier of a partition in a running broker. Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/uuid.h"
#include "broker/view.h"
#include "storage/log/partition_log.h"

namespace cordwood::inspector {

class StoreCalls;
struct TierAt;

// Returns null unless the log is tiered. The broker and `calls` must outlive the result.
std::shared_ptr<const TierAt> live_tier_of(const broker::View& view, const storage::PartitionLog& log, Uuid topic_id,
                                           StoreCalls& calls);

// The size of the log's copied segments. Absent unless the log is tiered and its catalog has loaded.
std::optional<std::int64_t> live_remote_bytes(const broker::View& view, const storage::PartitionLog& log,
                                              Uuid topic_id);

}  // namespace cordwood::inspector
