// Replaces the two functions that would make the program need more than glibc 2.34, the version of RHEL 9 and Amazon
// Linux 2023. Only the static C++ runtime calls them, and the linker's --wrap option sends those calls here.
#include <dlfcn.h>
#include <link.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <span>

// glibc 2.35 added _dl_find_object(). A runtime that was built for an older glibc does not call it.
#ifdef DLFO_EH_SEGMENT_TYPE
static_assert(DLFO_STRUCT_HAS_EH_DBASE == 0 && DLFO_STRUCT_HAS_EH_COUNT == 0, "the unwinder needs further fields");

namespace {

struct UnwindTableSearch {
  std::uintptr_t address = 0;
  std::uintptr_t table = 0;
};

int find_unwind_table(dl_phdr_info* object, std::size_t /*size*/, void* argument) {
  auto& search = *static_cast<UnwindTableSearch*>(argument);
  bool has_address = false;
  search.table = 0;
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    const std::uintptr_t start = object->dlpi_addr + segment.p_vaddr;
    if (segment.p_type == PT_LOAD && search.address - start < segment.p_memsz) has_address = true;
    if (segment.p_type == DLFO_EH_SEGMENT_TYPE) search.table = start;
  }
  return has_address ? 1 : 0;
}

}  // namespace

// The unwinder calls this for each frame that an exception passes, and reads only dlfo_eh_frame. Nothing here
// allocates, so std::bad_alloc can be thrown.
extern "C" int __wrap__dl_find_object(void* address, dl_find_object* result) {
  UnwindTableSearch search{.address = reinterpret_cast<std::uintptr_t>(address)};
  if (::dl_iterate_phdr(find_unwind_table, &search) == 0) return -1;
  *result = {};
  result->dlfo_eh_frame = reinterpret_cast<void*>(search.table);
  return 0;
}
#endif

// glibc 2.36 added arc4random(), which is one of the sources of std::random_device. It cannot report an error.
extern "C" std::uint32_t __wrap_arc4random() {
  std::uint32_t value = 0;
  if (::getentropy(&value, sizeof value) != 0) std::abort();
  return value;
}
