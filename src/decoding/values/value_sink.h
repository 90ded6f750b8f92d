// The events through which every reader delivers a decoded value. The data model is that of JSON.
//
// A value is one scalar event, or begin_object() {member() value} end_object(), or begin_array() {element() value}
// end_array(). Views are valid only during the call. Thread safety: a sink belongs to one thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace cordwood::decoding {

// After Visit::skip, the reader sends no event for that value. It still checks the value's bytes, so that a payload
// fails in the same way with every sink.
enum class Visit : std::uint8_t { read, skip };

class ValueSink {
 public:
  virtual ~ValueSink() = default;

  // Discards all events so far. The decoder calls it after a reader has failed; readers do not.
  virtual void reset() = 0;

  virtual void begin_object() = 0;
  virtual Visit member(std::string_view name) = 0;
  virtual void end_object() = 0;
  virtual void begin_array() = 0;
  virtual Visit element() = 0;
  virtual void end_array() = 0;

  virtual void null() = 0;
  virtual void boolean(bool value) = 0;
  // `text` is a number in JSON's syntax, of any length.
  virtual void number(std::string_view text) = 0;
  // `text` may be invalid UTF-8. Dates and times are strings too; see iso_time.h.
  virtual void string(std::string_view text) = 0;

  // These send one of the events above, so that each type has the same form in every format.
  void integer(std::int64_t value);
  void unsigned_integer(std::uint64_t value);
  // The shortest number that reads back as `value`, or the string "NaN", "Infinity" or "-Infinity".
  void float32(float value);
  void float64(double value);
  // A string in Base64.
  void bytes(BytesView value);
  // The number `unscaled` / 10^`scale` with every digit. `unscaled` is a big-endian integer in two's complement. If it
  // is longer than kMaxDecimalBytes, it is sent as bytes.
  void decimal(BytesView unscaled, std::int32_t scale);
};

// Reads the payloads of one Avro schema or one Protobuf message type. Thread safety: safe for all threads.
class PayloadReader {
 public:
  virtual ~PayloadReader() = default;

  // Sends exactly one value, which must take all of `payload`. The payload has no framing. Fails with Errc::corrupt if
  // it does not match the schema, and with Errc::limit beyond kMaxDepth or max_values(). The sink may have received
  // events by then. The message is a lower-case clause such as "field customer.id: the payload ends too early".
  virtual Result<void> read(BytesView payload, ValueSink& sink) const = 0;
};

}  // namespace cordwood::decoding
