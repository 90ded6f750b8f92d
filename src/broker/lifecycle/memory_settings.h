// The memory budget that a broker's settings ask for, and the limits that follow from it.
#pragma once

#include <cstdint>
#include <memory>

#include "base/resources/memory_budget.h"
#include "base/result.h"
#include "broker/config.h"

namespace cordwood::broker {

// For a process with this many brokers. Errors: invalid if cordwood.max.memory.bytes is too small.
Result<std::shared_ptr<MemoryBudget>> memory_budget_for(const Config& config, int brokers = 1);

// How many connections fit into the budget.
std::int64_t affordable_connections(const MemoryBudget& budget, const Config& config);

}  // namespace cordwood::broker
