// A loop whose iterations complete through callbacks.
#pragma once

#include <cstddef>
#include <functional>

namespace cordwood::broker::groups::share {

using Continuation = std::function<void()>;

// Calls `start(index, next)` for each index below `count`, in order, with at most `max_running` iterations unfinished.
// An iteration finishes by calling `next` once: before `start` returns, or later on any thread. `finished` runs after
// the last one, and sees everything that the iterations wrote. The stack does not grow with `count`.
void for_each_async(std::size_t count, std::size_t max_running,
                    std::function<void(std::size_t index, Continuation next)> start, Continuation finished);

}  // namespace cordwood::broker::groups::share
