// Hints that load memory into the processor's cache before it is used.
#pragma once

#include <cstddef>
#include <span>

namespace cordwood {

// Starts loading all of `object`, so that its cache misses overlap. It does not access the object, so it needs no lock.
template <class T>
void prefetch(const T& object) {
  constexpr std::size_t kCacheLineBytes = 64;
  const std::byte* const start = std::as_bytes(std::span(&object, 1)).data();
  for (std::size_t at = 0; at < sizeof(T); at += kCacheLineBytes) __builtin_prefetch(start + at);
  __builtin_prefetch(start + sizeof(T) - 1);
  // g++ takes a function that only prefetches for one without effect, and would remove the calls.
  asm volatile("");
}

}  // namespace cordwood
