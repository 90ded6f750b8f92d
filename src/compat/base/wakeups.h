// Whether a thread that wakes up may interrupt the thread that is running on its core.
//
// Thread safety: the function affects only the calling thread.
#pragma once

#include <cstdint>

namespace cordwood {

enum class Wakeups : std::uint8_t {
  preempt,        // SCHED_OTHER, the default
  wait_for_core,  // SCHED_BATCH: the same share of the CPU, but the running thread first finishes its time slice
};

// Does nothing on the main thread, if the process or this thread was given another policy (as with chrt), or if the
// kernel rejects the change. A new thread inherits the setting. Cordwood itself changes no thread's policy.
void set_wakeups(Wakeups wakeups);

}  // namespace cordwood
