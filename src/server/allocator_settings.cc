// How jemalloc is to behave, read by it before main(). Linked only where jemalloc is.
//
// Few arenas: threads are few (a loop a core and some in the background). Freed pages go back to the system within a
// second, so that a burst of large requests does not stay in the resident size of an idle broker. It takes a thread of the
// allocator to do that where nobody allocates any more: without one the start of 10,000 partitions left 9 MB behind.
#include <sys/resource.h>

#define CORDWOOD_MALLOC_CONF \
  "narenas:2,background_thread:true,max_background_threads:1,dirty_decay_ms:1000,muzzy_decay_ms:0"

extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = CORDWOOD_MALLOC_CONF;
}

namespace {

// jemalloc normally keeps freed address space for reuse, which is faster. If the address space is limited (ulimit -v),
// what one large request leaves behind can make the next one fail, so jemalloc has to unmap it.
void unmap_if_address_space_is_limited(int /*argc*/, char** /*argv*/, char** /*environment*/) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
    malloc_conf = CORDWOOD_MALLOC_CONF ",retain:false";
  }
}

// Runs before the constructors of shared libraries, which make the first allocation.
[[gnu::used, gnu::section(".preinit_array")]] void (*const kChooseAllocatorSettings)(int, char**, char**) =
    unmap_if_address_space_is_limited;

}  // namespace
