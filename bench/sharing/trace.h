// Records the locks and cache lines that event loops share. docs/contributing/internals/broker.md describes the
// method.
//
// hooks.cc reports every lock call here, and in a build with -fsanitize=thread also every memory access. Only event
// loops whose thread name starts with "net-" are recorded, and at most 64 of them.
// Thread safety: one thread calls start_trace() and finish_trace(), once each. All threads may call the rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace cordwood::bench::sharing {

enum class Access : std::uint8_t { read, write, atomic_read, atomic_write, lock };

// Call this on each event loop. Its name alone is not enough, because the threads that it starts inherit the name.
void mark_as_loop();

void start_trace();
// Returns the members "loops", "locks" and "lines" of a JSON object. Stacks are lists of return addresses.
std::string finish_trace();

void record_access(const volatile void* address, std::size_t size, Access access);
// Call these while the lock is held. `caller` distinguishes the places that take one lock.
void record_locked(const void* lock, const void* caller);
void record_unlocked(const void* lock);

}  // namespace cordwood::bench::sharing
