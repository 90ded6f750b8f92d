// Holds the spares of one thread, for all types. See spares.h.
//
// Thread safety: one thread at a time.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

namespace cordwood {

class SpareStore {
 public:
  // For released programs (compat/).
  // While it exists, the calling thread uses the store of another thread. That thread must neither use it nor end.
  class Borrowed {
   public:
    explicit Borrowed(SpareStore& store) : own_(std::exchange(current_, &store)) {}
    ~Borrowed() { current_ = own_; }
    Borrowed(const Borrowed&) = delete;
    Borrowed& operator=(const Borrowed&) = delete;

   private:
    SpareStore* const own_;
  };

  // Null for destructors that run at the end of the thread.
  static SpareStore* current() { return current_ != nullptr ? current_ : open(); }

  // Returns this store's only object of type T, which the first call creates.
  template <class T>
  T& get() {
    static const std::size_t index = type_count_++;
    if (index >= by_type_.size() || !by_type_[index]) [[unlikely]] {
      add(index, new T(), [](void* object) { delete static_cast<T*>(object); });
    }
    return *static_cast<T*>(by_type_[index].get());
  }

  SpareStore(const SpareStore&) = delete;
  SpareStore& operator=(const SpareStore&) = delete;

 private:
  SpareStore() = default;
  ~SpareStore();
  static SpareStore* open();
  void add(std::size_t index, void* object, void (*destroy)(void*));

  static inline std::atomic<std::size_t> type_count_ = 0;
  static inline thread_local SpareStore* current_ = nullptr;
  std::vector<std::shared_ptr<void>> by_type_;
};

}  // namespace cordwood
