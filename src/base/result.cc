#include "base/result.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>

namespace cordwood {

const char* to_string(Errc code) {
  switch (code) {
    case Errc::io: return "io";
    case Errc::no_space: return "no space";
    case Errc::corrupt: return "corrupt";
    case Errc::unsupported: return "unsupported";
    case Errc::invalid: return "invalid";
    case Errc::not_found: return "not found";
    case Errc::exists: return "exists";
    case Errc::limit: return "limit";
    case Errc::out_of_range: return "out of range";
    case Errc::locked: return "locked";
    case Errc::closed: return "closed";
  }
  return "unknown";
}

std::string Error::message() const {
  if (sys_errno == 0) return what;
  return fmt::format("{}: {} ({})", what, std::strerror(sys_errno), sys_errno);
}

Error system_error(std::string what, int sys_errno) {
  Errc code = Errc::io;
  switch (sys_errno) {
    case ENOSPC:
    case EDQUOT: code = Errc::no_space; break;
    case ENOENT: code = Errc::not_found; break;
    case EEXIST: code = Errc::exists; break;
    default: break;
  }
  return Error{code, std::move(what), sys_errno};
}

namespace result_detail {

BoxedError::BoxedError(Error&& error) : error_(new Error(std::move(error))), is_set_(true) {}

BoxedError::BoxedError(const Error& error) : error_(new Error(error)), is_set_(true) {}

BoxedError::BoxedError(const BoxedError& other)
    : error_(other.error_ == nullptr ? nullptr : new Error(*other.error_)), is_set_(other.is_set_) {}

BoxedError& BoxedError::operator=(BoxedError other) noexcept {
  std::swap(error_, other.error_);
  is_set_ = other.is_set_;
  return *this;
}

Error& BoxedError::get() const {
  CHECK(error_ != nullptr, "error() of a Result that {}", is_set_ ? "was moved from" : "has a value");
  return *error_;
}

void BoxedError::destroy(Error* error) noexcept { delete error; }

void BoxedError::fail_for_value() const noexcept {
  check_detail::fail(__FILE__, __LINE__, "has_value()", "value() of an error: " + get().message());
}

}  // namespace result_detail

namespace check_detail {
void fail(const char* file, int line, const char* condition, const std::string& message) {
  std::fprintf(stderr, "%s:%d: CHECK(%s) failed%s%s\n", file, line, condition, message.empty() ? "" : ": ",
               message.c_str());
  std::fflush(stderr);
  std::abort();
}
}  // namespace check_detail

}  // namespace cordwood
