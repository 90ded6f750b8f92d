#include "inspector/json_text.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <charconv>
#include <cmath>

#include "base/text/json_string.h"
#include "inspector/sentences.h"

namespace cordwood::inspector {
namespace {

Error wrong(std::string_view field, std::string_view what) { return Error{Errc::invalid, fmt::format("{}: {}", field, what)}; }

}  // namespace

void write_string(std::string& out, std::string_view text) { append_json_string(out, text, JsonStyle::http); }

void write_sentence(std::string& out, std::string_view text) { write_string(out, with_separators(text)); }

void write_int(std::string& out, std::int64_t value) { out += fmt::format_int(value).c_str(); }

void write_long(std::string& out, std::int64_t value) {
  out += '"';
  write_int(out, value);
  out += '"';
}

void write_float(std::string& out, double value) {
  if (!std::isfinite(value)) {
    out += "null";
    return;
  }
  out += fmt::format("{}", value);
}

Result<void> read_value(std::string_view, std::string_view text, std::string& into) {
  into = text;
  return {};
}

Result<void> read_value(std::string_view field, std::string_view text, std::int64_t& into) {
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, into);
  if (error == std::errc::result_out_of_range) return wrong(field, "is too large for 64 bits");
  if (error != std::errc() || stop != end) return wrong(field, "must be a whole number");
  return {};
}

Result<void> read_value(std::string_view field, std::string_view text, bool& into) {
  if (text != "true" && text != "false") return wrong(field, "must be true or false");
  into = text == "true";
  return {};
}

Result<boost::json::value> parse_body(std::string_view json) {
  if (json.size() > kLargestBody) return Error{Errc::limit, fmt::format("body: is longer than {} bytes", kLargestBody)};
  boost::system::error_code error;
  boost::json::parse_options options;
  options.max_depth = 8;
  boost::json::value value = boost::json::parse(json, error, {}, options);
  if (error) return wrong("body", fmt::format("is not valid JSON: {}", error.message()));
  return value;
}

Result<void> read_member(std::string_view field, const boost::json::value& value, std::string& into) {
  if (!value.is_string()) return wrong(field, "must be a string");
  into = std::string_view(value.get_string());
  return {};
}

Result<void> read_member(std::string_view field, const boost::json::value& value, std::int64_t& into) {
  if (value.is_string()) return read_value(field, std::string_view(value.get_string()), into);
  if (!value.is_int64()) return wrong(field, "must be a whole number");
  into = value.get_int64();
  return {};
}

Result<void> read_member(std::string_view field, const boost::json::value& value, bool& into) {
  if (!value.is_bool()) return wrong(field, "must be true or false");
  into = value.get_bool();
  return {};
}

}  // namespace cordwood::inspector
