// Reuses earlier versions of a large immutable value, an Image or a TopicState, in place of copying it.
//
// Each version is lent out as a shared_ptr. When its last holder drops it, the version is free. The recycler knows
// which deltas the version has missed, so it needs to overwrite only their entries to make it current again. A version
// that anyone holds is never touched, and each loan is a new shared_ptr, so a weak_ptr to an earlier one stays expired.
//
// Thread safety: one thread. Any thread may hold and drop the versions, also after the recycler is destroyed.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "broker/metadata/delta_operations.h"

namespace cordwood::broker::metadata {

template <class Value>
class Recycler {
 public:
  // Returns a value that equals `current` and that nobody else holds. Only if no version is free, it copies `current`.
  std::shared_ptr<Value> take(const Value& current) {
    if (std::shared_ptr<Value> reused = reuse(current)) return reused;
    if (versions_.size() == kMaxVersions) versions_.erase(versions_.begin());
    ++copies_;
    return lend(versions_.emplace_back(std::make_shared<Version>(current)));
  }

  // Call it for each delta that you apply to a value from take(). A version is forgotten once the `size`s of the deltas
  // that it has missed exceed `max_missed`, because a copy is cheaper then. That also bounds the memory of the deltas.
  void note(const std::shared_ptr<const ImageDelta>& delta, std::size_t size, std::size_t max_missed) {
    for (const std::shared_ptr<Version>& version : versions_) {
      version->missed.push_back(delta);
      version->missed_size += size;
    }
    std::erase_if(versions_, [&](const auto& version) { return version->missed_size > max_missed; });
  }

  // Deletes all free versions but one, and makes that one current.
  void trim(const Value& current) {
    const std::shared_ptr<Value> kept = reuse(current);
    std::erase_if(versions_, is_free);
  }

  // How often take() had to copy.
  std::size_t copies() const { return copies_; }

 private:
  // The current one, the next one, and two for slow readers and unflushed changes.
  static constexpr std::size_t kMaxVersions = 4;

  struct Version {
    explicit Version(Value initial) : value(std::move(initial)) {}

    Value value;
    std::atomic<bool> is_lent = false;  // the only field that another thread writes
    std::vector<std::shared_ptr<const ImageDelta>> missed;
    std::size_t missed_size = 0;
  };

  // The acquire pairs with the release in lend(), so all reads of the holders happen before our writes.
  static bool is_free(const std::shared_ptr<Version>& version) {
    return !version->is_lent.load(std::memory_order_acquire);
  }

  static std::shared_ptr<Value> lend(std::shared_ptr<Version> version) {
    version->is_lent.store(true, std::memory_order_relaxed);
    Value* const value = &version->value;
    // A weak_ptr keeps the deleter alive, so the deleter drops its reference when it runs.
    return {value, [lent = std::move(version)](Value*) mutable {
              std::exchange(lent, nullptr)->is_lent.store(false, std::memory_order_release);
            }};
  }

  // Returns null if no version is free. The newest one has missed the fewest deltas.
  std::shared_ptr<Value> reuse(const Value& current) {
    const auto newest = std::find_if(versions_.rbegin(), versions_.rend(), is_free);
    if (newest == versions_.rend()) return nullptr;
    std::rotate(newest.base() - 1, newest.base(), versions_.end());
    Version& version = *versions_.back();
    for (const auto& delta : std::exchange(version.missed, {})) copy_entries(version.value, current, *delta);
    version.missed_size = 0;
    return lend(versions_.back());
  }

  std::vector<std::shared_ptr<Version>> versions_;  // in the order in which they were last lent
  std::size_t copies_ = 0;
};

}  // namespace cordwood::broker::metadata
