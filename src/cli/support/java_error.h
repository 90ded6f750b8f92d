// cli/support/java_error.h — what goes wrong in a command that stands for one of Kafka's, in the words of the exception that Kafka's would
// print: class, message, cause. Scripts read these lines; the stack frames between them are left out.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "command/options.h"
#include "client/failure.h"

namespace cordwood::cli {

struct JavaError {
  std::string java_class;
  std::string message;
  std::shared_ptr<const JavaError> cause = nullptr;

  std::string to_string() const { return java_class.empty() ? message : java_class + ": " + message; }
  // "class: message", and a line "Caused by: class: message" for each cause; ends with a newline.
  std::string stack_trace() const;
  const JavaError& root() const { return cause ? cause->root() : *this; }
  // `outer_class` around it, with the message that Java makes of a cause: its toString().
  JavaError wrapped(std::string outer_class) const;
};

template <class T>
using Tried = Result<T, JavaError>;

JavaError java_error(const client::Failure& failure);
// As Java's futures hand on what failed in them.
JavaError execution_exception(const client::Failure& failure);
JavaError illegal_argument(std::string message);
// Of a file that cannot be read: NoSuchFileException and AccessDeniedException with its path, or IOException.
// A file that is too large or malformed gives an input error (input/text_file.h).
JavaError file_error(const Error& error, const std::string& path);
// "For input string: "x"", of Integer.parseInt and its like.
JavaError number_format(std::string_view text);
// joptsimple's, with the causes that a number which is none has.
JavaError java_error(const ParseMistake& mistake);
JavaError with_cause(JavaError error, JavaError cause);

template <class T>
Tried<T> tried(client::Outcome<T> outcome) {
  if (!outcome) return java_error(outcome.error());
  return *std::move(outcome);
}

// The same wrapped as ExecutionException.
template <class T>
Tried<T> tried_get(client::Outcome<T> outcome) {
  if (!outcome) return execution_exception(outcome.error());
  return *std::move(outcome);
}

template <class T>
Tried<T> tried(Parsed<T> parsed) {
  if (!parsed) return java_error(parsed.error());
  return *std::move(parsed);
}

}  // namespace cordwood::cli
