// A function together with a pointer to the object that it uses.
//
// std::function allocates for a lambda that captures a smart pointer, but not for one that captures at most two plain
// pointers or numbers. So a hot path writes BoundFunction::weak(weak_from_this(), [this] { ... }).
#pragma once

#include <functional>
#include <memory>
#include <utility>

namespace cordwood {

class BoundFunction {
 public:
  BoundFunction() = default;
  // Has no owner.
  explicit BoundFunction(std::function<void()> function) : function_(std::move(function)) {}

  // A call does nothing once `owner` has expired, and keeps it alive otherwise.
  static BoundFunction weak(std::weak_ptr<const void> owner, std::function<void()> function) {
    BoundFunction bound(std::move(function));
    bound.weak_owner_ = std::move(owner);
    bound.is_weak_ = true;
    return bound;
  }
  // Keeps `owner` alive as long as the result exists.
  static BoundFunction strong(std::shared_ptr<const void> owner, std::function<void()> function) {
    BoundFunction bound(std::move(function));
    bound.strong_owner_ = std::move(owner);
    return bound;
  }

  explicit operator bool() const { return function_ != nullptr; }

  void operator()() const {
    const std::shared_ptr<const void> alive = is_weak_ ? weak_owner_.lock() : nullptr;
    if (alive || !is_weak_) function_();
  }

  // Allocates only if there is an owner.
  std::function<void()> to_function() && {
    if (!is_weak_ && !strong_owner_) return std::move(function_);
    return std::move(*this);
  }

 private:
  std::shared_ptr<const void> strong_owner_;
  std::weak_ptr<const void> weak_owner_;
  std::function<void()> function_;
  bool is_weak_ = false;
};

}  // namespace cordwood
