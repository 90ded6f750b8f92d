// client/failure.h — why a call to a cluster failed, as Java's clients tell it.
//
// Everything that goes wrong has an error code of the protocol: what a broker answered, REQUEST_TIMED_OUT for our own patience,
// NETWORK_EXCEPTION for a connection that broke, UNSUPPORTED_VERSION for a broker that does not know a request.
#pragma once

#include <string>
#include <utility>

#include "base/result.h"
#include "protocol/error_code.h"

namespace cordwood::client {

struct Failure {
  protocol::ErrorCode code = protocol::ErrorCode::UNKNOWN_SERVER_ERROR;
  std::string message;

  bool operator==(const Failure&) const = default;
};

// `code` with the text that Java's client has for it.
Failure failure_of(protocol::ErrorCode code);
// The broker's own text where it sent one.
template <class OptionalText>
Failure failure_of(protocol::ErrorCode code, const OptionalText& message) {
  return message ? Failure{code, *message} : failure_of(code);
}

// "This server does not host this topic-partition."
std::string_view text_of(protocol::ErrorCode code);
// "org.apache.kafka.common.errors.UnknownTopicOrPartitionException"
std::string java_class_of(protocol::ErrorCode code);
// "class: message", as a Java exception prints itself.
std::string to_java(const Failure& failure);

// A value, or the Failure that came instead.
template <class T>
using Outcome = Result<T, Failure>;

struct Nothing {
  bool operator==(const Nothing&) const = default;
};

}  // namespace cordwood::client
