// base/result.h — a value or an Error, for everything that the outside world can make fail.
//
// Spelled like std::expected so that it can go one day; ours because g++ 12's has no and_then and warns of no dropped
// one. A dropped Result is a compile error ([[nodiscard]] on the class, warnings are errors).
#pragma once

#include <cstring>
#include <functional>
#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/check.h"

namespace cordwood {

// A code exists only if some caller acts on it.
enum class Errc {
  io,            // a system call failed; sys_errno says how
  no_space,      // ENOSPC or EDQUOT
  corrupt,       // bytes that contradict their own format or checksum
  unsupported,   // a version, magic, codec or feature that we know of and do not serve
  invalid,       // an argument or a setting that can never be right
  not_found,     // a file, topic, key that is not there
  exists,        // it is there already
  limit,         // a size or a count beyond what is allowed
  out_of_range,  // an offset or position outside of what the object holds
  locked,        // another process holds it
  closed,        // the object was closed, or its log directory went offline
};

const char* to_string(Errc code);

struct Error {
  Errc code = Errc::io;
  std::string what;   // one sentence that names the file, the position or the field
  int sys_errno = 0;  // 0 when no system call was involved

  // "what: No space left on device (28)"
  std::string message() const;
};

// An Error for a system call that has just failed: maps ENOSPC/EDQUOT to no_space, ENOENT to not_found, EEXIST to
// exists, everything else to io.
Error system_error(std::string what, int sys_errno);

namespace result_detail {

// The error of a Result, or none. It lives on the heap and is created, copied and freed out of line. Errors are rare,
// but thousands of places pass one on, and each of them then only moves a pointer.
template <class E>
class Boxed {
 public:
  Boxed() = default;
  [[gnu::cold, gnu::noinline]] explicit Boxed(E&& error);
  [[gnu::cold, gnu::noinline]] explicit Boxed(const E& error);
  [[gnu::noinline]] Boxed(const Boxed& other);
  // A moved-from error still counts as an error, but has no content.
  Boxed(Boxed&& other) noexcept : error_(other.error_), is_set_(other.is_set_) { other.error_ = nullptr; }
  [[gnu::noinline]] Boxed& operator=(Boxed other) noexcept;
  ~Boxed() {
    if (error_ != nullptr) destroy(error_);
  }

  bool is_set() const { return is_set_; }
  // There must be one that was not moved away (checked).
  [[gnu::cold, gnu::noinline]] E& get() const;
  void check_is_none() const {
    if (is_set_) fail_for_value();
  }

 private:
  [[gnu::cold, gnu::noinline]] static void destroy(E* error) noexcept;
  [[noreturn, gnu::noinline]] void fail_for_value() const noexcept;

  E* error_ = nullptr;
  bool is_set_ = false;
};

template <class E>
Boxed<E>::Boxed(E&& error) : error_(new E(std::move(error))), is_set_(true) {}

template <class E>
Boxed<E>::Boxed(const E& error) : error_(new E(error)), is_set_(true) {}

template <class E>
Boxed<E>::Boxed(const Boxed& other)
    : error_(other.error_ == nullptr ? nullptr : new E(*other.error_)), is_set_(other.is_set_) {}

template <class E>
Boxed<E>& Boxed<E>::operator=(Boxed other) noexcept {
  std::swap(error_, other.error_);
  is_set_ = other.is_set_;
  return *this;
}

template <class E>
E& Boxed<E>::get() const {
  CHECK(error_ != nullptr, "error() of a Result that {}", is_set_ ? "was moved from" : "has a value");
  return *error_;
}

template <class E>
void Boxed<E>::destroy(E* error) noexcept {
  delete error;
}

template <class E>
void Boxed<E>::fail_for_value() const noexcept {
  check_detail::fail(__FILE__, __LINE__, "has_value()",
                     "value() of an error: " + std::invoke(&E::message, get()));
}

extern template class Boxed<Error>;
using BoxedError = Boxed<Error>;

template <class T, class... Others>
concept NoneOf = (!std::is_same_v<std::remove_cvref_t<T>, Others> && ...);

}  // namespace result_detail

// E is the type of the error. It has a member `message`, either a string or a function that returns one.
template <class T, class E = Error>
class [[nodiscard]] Result {
 public:
  using value_type = T;
  Result(T value) : value_(std::move(value)) {}
  Result(E&& error) : error_(std::move(error)) {}
  Result(const E& error) : error_(error) {}
  Result(result_detail::Boxed<E>&& error) noexcept : error_(std::move(error)) {}
  template <result_detail::NoneOf<Result, T, E, result_detail::Boxed<E>> U>
    requires std::is_constructible_v<T, U&&>
  Result(U&& value) : value_(T(std::forward<U>(value))) {}

  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
      : error_(other.error_) {
    if (has_value()) new (&value_) T(other.value_);
  }
  Result(Result&& other) noexcept : error_(std::move(other.error_)) {
    if (has_value()) new (&value_) T(std::move(other.value_));
  }
  Result& operator=(Result other) noexcept {
    if (has_value()) value_.~T();
    error_ = std::move(other.error_);
    if (has_value()) new (&value_) T(std::move(other.value_));
    return *this;
  }
  ~Result() {
    if (has_value()) value_.~T();
  }

  bool has_value() const { return !error_.is_set(); }
  explicit operator bool() const { return has_value(); }
  // There must be a value (checked).
  T& value() & {
    error_.check_is_none();
    return value_;
  }
  const T& value() const& {
    error_.check_is_none();
    return value_;
  }
  // By value, so that `for (auto& x : *list())` keeps what it walks over: a reference would die with the Result.
  T value() && { return std::move(value()); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(value()); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }
  // There must be an error (checked).
  const E& error() const { return error_.get(); }
  E& error() { return error_.get(); }
  // For TRY: what a Result of any other type is made of.
  result_detail::Boxed<E>&& boxed_error() && { return std::move(error_); }

 private:
  // No std::variant, which takes the compiler several times as long for each T.
  union {
    T value_;
  };
  result_detail::Boxed<E> error_;
};

template <class E>
class [[nodiscard]] Result<void, E> {
 public:
  using value_type = void;
  Result() = default;
  Result(E&& error) : error_(std::move(error)) {}
  Result(const E& error) : error_(error) {}
  Result(result_detail::Boxed<E>&& error) noexcept : error_(std::move(error)) {}
  bool has_value() const { return !error_.is_set(); }
  explicit operator bool() const { return has_value(); }
  void value() const { error_.check_is_none(); }
  const E& error() const { return error_.get(); }
  E& error() { return error_.get(); }
  result_detail::Boxed<E>&& boxed_error() && { return std::move(error_); }

 private:
  result_detail::Boxed<E> error_;
};

}  // namespace cordwood

// TRY(expression) is the value of a Result; an error leaves the enclosing function at once, handed to its caller.
#define TRY(...)                                     \
  ({                                                 \
    auto try_result_ = (__VA_ARGS__);                \
    if (!try_result_) [[unlikely]]                   \
      return std::move(try_result_).boxed_error();   \
    std::move(try_result_).value();                  \
  })
