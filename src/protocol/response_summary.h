// Facts about a response of any API: its error codes and the position of its throttle time.
//
// tools/schema_responses.py generates both functions for every response in protocol/schemas/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "protocol/error_code.h"

namespace cordwood::protocol {

// How often each error code occurs. It allocates memory only for codes other than NONE.
class ErrorCounts {
 public:
  struct Entry {
    ErrorCode code;
    std::uint64_t count;
  };

  void add(ErrorCode code) {
    if (code == ErrorCode::NONE) {
      ++none_;
    } else {
      add_error({code, 1});
    }
  }
  void add(const ErrorCounts& other);

  std::uint64_t none() const { return none_; }
  // The codes other than NONE, in the order of their first occurrence.
  std::span<const Entry> errors() const { return errors_; }

 private:
  void add_error(Entry added);

  std::uint64_t none_ = 0;
  std::vector<Entry> errors_;
};

// Adds every error code that `response` carries on the wire in `version`, at any depth.
template <class Response>
void count_errors(const Response& response, std::int16_t version, ErrorCounts& counts);

// Returns the offset of the four bytes of throttle_time_ms in the encoded body of `response`, or nullopt if `version`
// has no such field. The field never follows a file range. For a few APIs this encodes the response again.
template <class Response>
std::optional<std::size_t> throttle_time_position(const Response& response, std::int16_t version);

}  // namespace cordwood::protocol
