// server/process.h — what belongs to the process as a whole: signals and limits.
#pragma once

#include <cstddef>
#include <optional>

#include "base/result.h"
#include "server/lifecycle/parent_watch.h"

namespace cordwood::server {

// Blocks the stop signals in this thread and in all that it makes, so that wait_for_stop_signal() gets them; ignores
// SIGPIPE (writes to a peer that is gone answer EPIPE). To be called before the first thread is made.
// A stop signal that was inherited as ignored (SIGHUP under nohup) stays ignored.
void take_over_signals();

// Sleeps until SIGTERM, SIGINT or SIGHUP arrives, and returns its number. If `parent` is not null, it also returns, with
// nullopt, when the parent process has exited.
std::optional<int> wait_for_stop_signal(const ParentWatch* parent);
// Records a stop signal, and returns whether it is a second request: one that comes at least 500 ms after the first.
// timeout(1) and similar wrappers signal the process and then its group, which is one request. Async-signal-safe.
bool note_stop_signal();
// Call this after the first stop signal. A second request by SIGTERM or SIGINT then ends the process with exit code 130.
void end_on_next_stop_signal();
const char* signal_name(int number);

// Whether one of these signals waits; it is not taken.
bool stop_signal_is_pending();

// Ends the process now, with exit code 1: no destructor runs, nothing more is written.
[[noreturn]] void halt();

// The soft limit on open files goes up to the hard one: partitions and connections need one or more each.
void raise_open_files_limit();

// Under a limit on its address space or data, the process cannot afford 8 MiB for the stack of each thread.
void shrink_thread_stacks_if_limited();

}  // namespace cordwood::server
