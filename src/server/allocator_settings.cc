// How jemalloc is to behave, read by it before main(). Linked only where jemalloc is.
//
// There is one arena per core. Event loops that share an arena share its locks and get neighbouring objects in one
// cache line, while more arenas only cost memory. Freed pages go back to the system within a second, so that a burst of
// large requests does not stay in the resident size of an idle broker. It takes a thread of the allocator to do that
// where nobody allocates any more: without one the start of 10,000 partitions left 9 MB behind.
#include <sched.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <cstdio>

#define CORDWOOD_MALLOC_CONF "background_thread:true,max_background_threads:1,dirty_decay_ms:1000,muzzy_decay_ms:0"

extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = "narenas:2," CORDWOOD_MALLOC_CONF;
}

namespace {

// jemalloc normally keeps freed address space for reuse, which is faster. If the address space is limited (ulimit -v),
// what one large request leaves behind can make the next one fail, so jemalloc has to unmap it.
bool is_address_space_limited() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

// available_cpus() allocates, so it cannot be called yet. An arena that no thread uses costs nothing.
int arena_count() {
  cpu_set_t cpus{};
  return ::sched_getaffinity(0, sizeof cpus, &cpus) == 0 ? std::max(2, CPU_COUNT(&cpus)) : 2;
}

void choose_allocator_settings(int /*argc*/, char** /*argv*/, char** /*environment*/) {
  static std::array<char, sizeof(CORDWOOD_MALLOC_CONF) + 32> settings;
  if (is_address_space_limited()) {
    malloc_conf = "narenas:2," CORDWOOD_MALLOC_CONF ",retain:false";
  } else if (std::snprintf(settings.data(), settings.size(), "narenas:%d," CORDWOOD_MALLOC_CONF, arena_count()) > 0) {
    malloc_conf = settings.data();
  }
}

// Runs before the constructors of shared libraries, which make the first allocation.
[[gnu::used, gnu::section(".preinit_array")]] void (*const kChooseAllocatorSettings)(int, char**, char**) =
    choose_allocator_settings;

}  // namespace
