// Creates the thread pools of tiered storage.
#pragma once

#include <cstddef>
#include <memory>

#include "base/io_pool.h"

namespace cordwood::broker::tiering {

// A thread starts only for a task that needs one. If `runner` is set, it runs the tasks, and no thread starts.
inline std::unique_ptr<IoPool> make_on_demand_pool(Executor& timers, Executor* runner, std::size_t max_threads) {
  return runner != nullptr ? std::make_unique<IoPool>(timers, *runner) : std::make_unique<IoPool>(timers, max_threads);
}

}  // namespace cordwood::broker::tiering
