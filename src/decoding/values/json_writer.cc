#include "decoding/values/json_writer.h"

#include "base/text/json_string.h"

namespace cordwood::decoding {

Visit JsonWriter::member(std::string_view name) {
  if (is_too_long()) return Visit::skip;
  if (out_.back() != '{') out_ += ',';
  string(name);
  out_ += ':';
  return Visit::read;
}

Visit JsonWriter::element() {
  if (is_too_long()) return Visit::skip;
  if (out_.back() != '[') out_ += ',';
  return Visit::read;
}

void JsonWriter::string(std::string_view text) {
  append_json_string(out_, text, JsonStyle::terminal);
}

}  // namespace cordwood::decoding
