// Containers and objects that a thread keeps from one request to the next, so that a warm request allocates nothing.
//
//   Reused<std::vector<Item>> items;            // empty, with the capacity of an earlier one
//   auto call = make_shared_reused<Call>(...);  // in the memory of an earlier one
//
// Thread safety: every thread has its own spares, so nothing is locked. A value may be released on another thread than
// the one that took it. A thread keeps only as many as it has needed at once, and at most kMaxSpareBytes of each type.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "base/threads/spare_store.h"

#if __has_include(<sanitizer/asan_interface.h>)
#include <sanitizer/asan_interface.h>
#endif

namespace cordwood {

inline constexpr std::size_t kMaxSpareBytes = std::size_t{2} << 20;

// This thread's unused values of type T. `Tag` separates uses of one type whose sizes differ widely.
template <class T, class Tag = void>
class Spares {
 public:
  // Returns the value that was kept last, or a default-constructed one.
  static T take() {
    Spares* const spares = of_thread();
    if (spares == nullptr) return T();
    if (spares->kept_.empty()) {
      ++spares->needed_;
      return T();
    }
    Kept& last = spares->kept_.back();
    T value = std::move(last.value);
    spares->bytes_ -= last.bytes;
    spares->kept_.pop_back();
    return value;
  }

  // Moves from `value` if there is space for it. `bytes` is the heap memory that it holds.
  static void keep(T& value, std::size_t bytes) {
    Spares* const spares = of_thread();
    if (spares == nullptr || spares->kept_.size() >= spares->needed_ || bytes > kMaxSpareBytes - spares->bytes_) return;
    spares->kept_.emplace_back(std::move(value), bytes);
    spares->bytes_ += bytes;
  }

  Spares(const Spares&) = delete;
  Spares& operator=(const Spares&) = delete;

 private:
  struct Kept {
    Kept(T&& kept_value, std::size_t kept_bytes) : value(std::move(kept_value)), bytes(kept_bytes) {}
    T value;
    std::size_t bytes;
  };

  friend class SpareStore;
  Spares() = default;

  // Null for destructors that run at the end of the thread.
  static Spares* of_thread() {
    SpareStore* const store = SpareStore::current();
    return store != nullptr ? &store->get<Spares>() : nullptr;
  }

  std::vector<Kept> kept_;
  std::size_t bytes_ = 0;
  std::size_t needed_ = 0;  // how often take() found nothing
};

// Returns an empty vector or string, with capacity if this thread has a spare one.
template <class Container, class Tag = void>
Container take_spare() {
  return Spares<Container, Tag>::take();
}

// Empties a vector or string, and keeps its capacity for take_spare().
template <class Tag = void, class Container>
void keep_spare(Container& container) {
  container.clear();
  if (container.capacity() <= Container().capacity()) return;
  Spares<Container, Tag>::keep(container, container.capacity() * sizeof(typename Container::value_type));
}

// A vector or string that starts with take_spare() and ends with keep_spare().
template <class Container, class Tag = void>
class Reused : public Container {
 public:
  Reused() : Container(take_spare<Container, Tag>()) {}
  // For a container that came from take_spare() elsewhere.
  explicit Reused(Container&& taken) noexcept : Container(std::move(taken)) {}
  Reused(Reused&&) noexcept = default;
  Reused& operator=(Reused&& other) noexcept {
    if (this == &other) return *this;
    keep_spare<Tag, Container>(*this);
    Container::operator=(std::move(other));
    return *this;
  }
  ~Reused() { keep_spare<Tag, Container>(*this); }
};

// Allocates single objects from this thread's spares. It suits shared pointers and the nodes of lists and maps.
template <class T>
class ReusingAllocator {
 public:
  using value_type = T;

  ReusingAllocator() = default;
  template <class Other>
  ReusingAllocator(const ReusingAllocator<Other>& /*other*/) noexcept {}  // NOLINT(google-explicit-constructor)

  T* allocate(std::size_t count) {
    if (count == 1) {
      if (Block block = Spares<Block>::take()) return unpoisoned(block.release());
    }
    return std::allocator<T>().allocate(count);
  }
  void deallocate(T* memory, std::size_t count) noexcept {
    if (count != 1) return std::allocator<T>().deallocate(memory, count);
    Block block(poisoned(memory));
    Spares<Block>::keep(block, kSize);
  }

  friend bool operator==(const ReusingAllocator& /*a*/, const ReusingAllocator& /*b*/) { return true; }

 private:
  static constexpr std::size_t kSize = sizeof(T);  // NOLINT(bugprone-sizeof-expression): T may be a pointer

  struct Release {
    void operator()(T* memory) const { std::allocator<T>().deallocate(unpoisoned(memory), 1); }
  };
  using Block = std::unique_ptr<T, Release>;  // holds no object

  // With these, AddressSanitizer reports the use of a spare block like that of a freed one.
  static T* poisoned(T* memory) {
#ifdef ASAN_POISON_MEMORY_REGION
    ASAN_POISON_MEMORY_REGION(memory, kSize);
#endif
    return memory;
  }
  static T* unpoisoned(T* memory) {
#ifdef ASAN_UNPOISON_MEMORY_REGION
    ASAN_UNPOISON_MEMORY_REGION(memory, kSize);
#endif
    return memory;
  }
};

// std::make_shared() with a ReusingAllocator.
template <class T, class... Arguments>
std::shared_ptr<T> make_shared_reused(Arguments&&... arguments) {
  return std::allocate_shared<T>(ReusingAllocator<T>(), std::forward<Arguments>(arguments)...);
}

}  // namespace cordwood
