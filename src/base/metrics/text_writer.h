// Writes metrics in the Prometheus text format, version 0.0.4.
#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace cordwood::metrics {

// Returns `text` as the value of a label, with quotes, backslashes and line feeds escaped. Prometheus rejects a whole
// scrape for invalid UTF-8, so such bytes become U+FFFD, as do other control characters. A value with that character
// ends in a hash of `text`, so that different texts keep different values.
std::string escape_label(std::string_view text);
// The same, but cuts off a text of more than `max_bytes`. It then gets the hash too.
std::string escape_label(std::string_view text, std::size_t max_bytes);

// Thread safety: one thread.
class TextWriter {
 public:
  // Starts a family. `type` is "counter", "gauge" or "histogram", and `help` is one line without backslashes.
  void family(std::string_view name, std::string_view type, std::string_view help);

  // Adds a sample to the current family. `labels` is the text between the braces, or empty. `suffix` is appended to
  // the name of the family, as in "_bucket".
  template <class Number>
  void sample(std::string_view labels, const Number& value, std::string_view suffix = {}) {
    add_line(suffix, labels, fmt::to_string(value));
  }

  std::string take() { return std::move(text_); }

 private:
  void add_line(std::string_view suffix, std::string_view labels, std::string_view value);

  std::string text_;
  std::string family_;
};

}  // namespace cordwood::metrics
