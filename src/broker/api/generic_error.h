// Error responses for every API, made without decoding the request. Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/exchange.h"
#include "protocol/error_code.h"
#include "protocol/request_outline.h"
#include "protocol/wire.h"

namespace cordwood::broker {

// When the response gets its single entry.
enum class ErrorEntry : std::uint8_t { always, if_request_has_one };

// Fails a request as a whole. The response stays small whatever the request holds. It carries the error in its
// top-level error code. If an API lacks one in some version, the response also has a single entry, which stands for
// the request's first.
//
// The API and its version must be in api_table(). A Produce request with acks=0 has no response, so its connection is
// closed.
void respond_with_error(Exchange& exchange, protocol::ErrorCode code, const std::string& message,
                        ErrorEntry entry = ErrorEntry::if_request_has_one);

// Entries of a request that all get the same error. Each must be as deep as the results of its API, such as a
// partition of ListOffsets or a topic of CreateTopics.
struct FailedEntries {
  protocol::ErrorCode code = protocol::ErrorCode::NONE;
  std::string message;
  std::vector<protocol::EntryPath> entries;
};

enum class TopLevelError : std::uint8_t { set, none };

// Responds with a result for each of the entries, and no others.
void respond_with_failed_entries(Exchange& exchange, const FailedEntries& failed, TopLevelError top_level);

// Copies the body of a response, and adds a result for each of the entries.
void add_failed_entries(std::int16_t api_key, std::int16_t version, const FailedEntries& failed,
                        protocol::Decoder& from, protocol::Encoder& into);

}  // namespace cordwood::broker
