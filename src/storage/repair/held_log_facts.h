// Describes a held log for recovery::plan(). It only reads, and fails like the methods of HeldLog.
#pragma once

#include <optional>

#include "storage/plan/facts.h"
#include "storage/repair/held_log.h"

namespace cordwood::storage {

// Adds the facts about our log to those about the partition. Without a hole, the log is stale or short.
Result<void> add_facts_of(HeldLog& log, const std::optional<Hole>& hole, recovery::Facts& facts);

}  // namespace cordwood::storage
