// Writes a decoded value as JSON on one line.
//
// The text is valid UTF-8 without control characters. Each invalid byte in a string becomes U+FFFD.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "decoding/limits.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {

class JsonWriter final : public ValueSink {
 public:
  // Appends to `out`, which must outlive the writer.
  explicit JsonWriter(std::string& out, std::size_t max_bytes = kMaxJsonBytes)
      : out_(out), start_(out.size()), max_bytes_(max_bytes) {}

  // Whether the text has exceeded `max_bytes`. The writer then skips the rest of the value, so the text is incomplete.
  bool is_too_long() const { return out_.size() - start_ > max_bytes_; }

  void reset() override { out_.resize(start_); }
  void begin_object() override { out_ += '{'; }
  Visit member(std::string_view name) override;
  void end_object() override { out_ += '}'; }
  void begin_array() override { out_ += '['; }
  Visit element() override;
  void end_array() override { out_ += ']'; }
  void null() override { out_ += "null"; }
  void boolean(bool value) override { out_ += value ? "true" : "false"; }
  void number(std::string_view text) override { out_ += text; }
  void string(std::string_view text) override;

 private:
  std::string& out_;
  std::size_t start_;
  std::size_t max_bytes_;
};

}  // namespace cordwood::decoding
