#include "cli/support/java_error.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>

#include "cli/input/text_file.h"

namespace cordwood::cli {

std::string JavaError::stack_trace() const {
  std::string text = to_string() + "\n";
  if (cause) text += "Caused by: " + cause->stack_trace();
  return text;
}

JavaError JavaError::wrapped(std::string outer_class) const { return with_cause({std::move(outer_class), to_string()}, *this); }

JavaError java_error(const client::Failure& failure) { return {client::java_class_of(failure.code), failure.message}; }

JavaError execution_exception(const client::Failure& failure) {
  return java_error(failure).wrapped("java.util.concurrent.ExecutionException");
}

JavaError illegal_argument(std::string message) { return {"java.lang.IllegalArgumentException", std::move(message)}; }

JavaError file_error(const Error& error, const std::string& path) {
  if (error.code == Errc::not_found) return {"java.nio.file.NoSuchFileException", path};
  if (error.code == Errc::invalid || error.code == Errc::limit) return input_error(error.message());
  if (error.sys_errno == EACCES) return {"java.nio.file.AccessDeniedException", path};
  return {"java.io.IOException", error.sys_errno != 0 ? std::strerror(error.sys_errno) : error.message()};
}

JavaError number_format(std::string_view text) {
  return {"java.lang.NumberFormatException", fmt::format("For input string: \"{}\"", text)};
}

JavaError java_error(const ParseMistake& mistake) {
  JavaError error{std::string(mistake.java_class()), mistake.message};
  if (mistake.kind != ParseMistake::Kind::conversion) return error;
  auto begin = mistake.message.find('\'');
  auto end = mistake.message.rfind("' of option ");
  if (begin == std::string::npos || end == std::string::npos || end <= begin) return error;
  JavaError number = number_format(std::string_view(mistake.message).substr(begin + 1, end - begin - 1));
  return with_cause(std::move(error), number.wrapped("joptsimple.internal.ReflectionException"));
}

JavaError with_cause(JavaError error, JavaError cause) {
  error.cause = std::make_shared<const JavaError>(std::move(cause));
  return error;
}

}  // namespace cordwood::cli
