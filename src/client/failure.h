// client/failure.h — why a call to a cluster failed, as Java's clients tell it.
//
// Everything that goes wrong has an error code of the protocol: what a broker answered, REQUEST_TIMED_OUT for our own patience,
// NETWORK_EXCEPTION for a connection that broke, UNSUPPORTED_VERSION for a broker that does not know a request.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "protocol/error_code.h"

namespace cordwood::client {

// The code of a failed TLS handshake, for which the protocol has none.
inline constexpr auto kTlsHandshakeFailed = static_cast<protocol::ErrorCode>(-2);

// Whether the client and the broker have not accepted each other. Another attempt would fail in the same way.
bool is_authentication_failure(protocol::ErrorCode code);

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

// As Java's producers and consumers word a denial: "Not authorized to access topics: [orders]".
Failure topic_denied(std::string_view topic);
Failure group_denied(std::string_view group);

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
