// Passes lock calls and memory accesses to the trace.
//
// The linker's --wrap option redirects the pthread calls here. Code that was compiled with -fsanitize=thread calls the
// __tsan_ functions for its memory accesses; this file takes the place of the sanitizer's runtime. Neither this file
// nor trace.cc may be instrumented.
#include <pthread.h>
#include <sys/epoll.h>

#include <cstdint>
#include <cstring>

#include "bench/sharing/trace.h"

namespace {

using cordwood::bench::sharing::Access;
using cordwood::bench::sharing::record_access;
using cordwood::bench::sharing::record_locked;
using cordwood::bench::sharing::record_unlocked;

// Only an instrumented program calls __tsan_init(). In any other, recording lines would just distort the hold times.
bool is_instrumented = false;

void record_lock_word(const void* lock) {
  if (is_instrumented) record_access(lock, sizeof(int), Access::lock);
}

}  // namespace

// The compiler and the linker dictate these names and signatures.
// NOLINTBEGIN(bugprone-reserved-identifier,bugprone-macro-parentheses)
extern "C" {

#define WRAP_LOCK(name, Lock)                                         \
  int __real_##name(Lock* lock);                                      \
  int __wrap_##name(Lock* lock) {                                     \
    const int error = __real_##name(lock);                            \
    record_lock_word(lock);                                           \
    if (error == 0) record_locked(lock, __builtin_return_address(0)); \
    return error;                                                     \
  }
#define WRAP_UNLOCK(name, Lock)   \
  int __real_##name(Lock* lock);  \
  int __wrap_##name(Lock* lock) { \
    record_lock_word(lock);       \
    record_unlocked(lock);        \
    return __real_##name(lock);   \
  }
WRAP_LOCK(pthread_mutex_lock, pthread_mutex_t)
WRAP_LOCK(pthread_mutex_trylock, pthread_mutex_t)
WRAP_UNLOCK(pthread_mutex_unlock, pthread_mutex_t)
WRAP_LOCK(pthread_rwlock_rdlock, pthread_rwlock_t)
WRAP_LOCK(pthread_rwlock_tryrdlock, pthread_rwlock_t)
WRAP_LOCK(pthread_rwlock_wrlock, pthread_rwlock_t)
WRAP_LOCK(pthread_rwlock_trywrlock, pthread_rwlock_t)
WRAP_UNLOCK(pthread_rwlock_unlock, pthread_rwlock_t)

int __real_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms);
int __wrap_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) {
  cordwood::bench::sharing::mark_as_loop();
  return __real_epoll_wait(epoll, events, count, timeout_ms);
}

void __tsan_init() {
  is_instrumented = true;
}
void __tsan_func_entry(void* /*caller*/) {}
void __tsan_func_exit() {}
void __tsan_ignore_thread_begin() {}
void __tsan_ignore_thread_end() {}

#define PLAIN_HOOKS(size)                       \
  void __tsan_read##size(void* at) {            \
    record_access(at, size, Access::read);      \
  }                                             \
  void __tsan_write##size(void* at) {           \
    record_access(at, size, Access::write);     \
  }                                             \
  void __tsan_unaligned_read##size(void* at) {  \
    record_access(at, size, Access::read);      \
  }                                             \
  void __tsan_unaligned_write##size(void* at) { \
    record_access(at, size, Access::write);     \
  }
PLAIN_HOOKS(1)
PLAIN_HOOKS(2)
PLAIN_HOOKS(4)
PLAIN_HOOKS(8)
PLAIN_HOOKS(16)

void __tsan_vptr_read(void** at) {
  record_access(static_cast<void*>(at), sizeof(void*), Access::read);
}
void __tsan_vptr_update(void** at, void* /*value*/) {
  record_access(static_cast<void*>(at), sizeof(void*), Access::write);
}

void* __tsan_memmove(void* to, const void* from, std::size_t size) {
  record_access(from, size, Access::read);
  record_access(to, size, Access::write);
  return std::memmove(to, from, size);
}
void* __tsan_memcpy(void* to, const void* from, std::size_t size) {
  return __tsan_memmove(to, from, size);
}
void* __tsan_memset(void* to, int value, std::size_t size) {
  record_access(to, size, Access::write);
  return std::memset(to, value, size);
}

// Every operation is sequentially consistent, which satisfies any order that the caller asks for. A compare-exchange
// that fails counts as a write too, because the processor takes the line exclusively for it.
#define ATOMIC_UPDATE(bits, T, name, builtin)                              \
  T __tsan_atomic##bits##_##name(volatile T* at, T value, int /*order*/) { \
    record_access(at, sizeof(T), Access::atomic_write);                    \
    return builtin(at, value, __ATOMIC_SEQ_CST);                           \
  }
#define ATOMIC_HOOKS(bits, T)                                                                                    \
  T __tsan_atomic##bits##_load(const volatile T* at, int /*order*/) {                                            \
    record_access(at, sizeof(T), Access::atomic_read);                                                           \
    return __atomic_load_n(at, __ATOMIC_SEQ_CST);                                                                \
  }                                                                                                              \
  void __tsan_atomic##bits##_store(volatile T* at, T value, int /*order*/) {                                     \
    record_access(at, sizeof(T), Access::atomic_write);                                                          \
    __atomic_store_n(at, value, __ATOMIC_SEQ_CST);                                                               \
  }                                                                                                              \
  T __tsan_atomic##bits##_compare_exchange_val(volatile T* at, T expected, T value, int /*order*/, int /*or*/) { \
    record_access(at, sizeof(T), Access::atomic_write);                                                          \
    __atomic_compare_exchange_n(at, &expected, value, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);                \
    return expected;                                                                                             \
  }                                                                                                              \
  ATOMIC_UPDATE(bits, T, exchange, __atomic_exchange_n)                                                          \
  ATOMIC_UPDATE(bits, T, fetch_add, __atomic_fetch_add)                                                          \
  ATOMIC_UPDATE(bits, T, fetch_sub, __atomic_fetch_sub)                                                          \
  ATOMIC_UPDATE(bits, T, fetch_and, __atomic_fetch_and)                                                          \
  ATOMIC_UPDATE(bits, T, fetch_or, __atomic_fetch_or)                                                            \
  ATOMIC_UPDATE(bits, T, fetch_xor, __atomic_fetch_xor)
ATOMIC_HOOKS(8, std::uint8_t)
ATOMIC_HOOKS(16, std::uint16_t)
ATOMIC_HOOKS(32, std::uint32_t)
ATOMIC_HOOKS(64, std::uint64_t)

void __tsan_atomic_thread_fence(int /*order*/) {
  __atomic_thread_fence(__ATOMIC_SEQ_CST);
}
void __tsan_atomic_signal_fence(int /*order*/) {
  __atomic_signal_fence(__ATOMIC_SEQ_CST);
}
}
// NOLINTEND(bugprone-reserved-identifier,bugprone-macro-parentheses)
