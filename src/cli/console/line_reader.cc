#include "cli/console/line_reader.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.h"
#include "base/text/strings.h"
#include "command/java_text.h"

namespace cordwood::cli {
namespace {

bool is_true(const Properties& properties, std::string_view key) {
  return equals_ignoring_case(trim_characters(property(properties, key), " \t"), "true");
}

// An exception of Java with its class in front.
Error line_reader_exception(std::string_view java_class, std::string_view text) {
  return Error{Errc::invalid, fmt::format("{}: {}", java_class, text)};
}

Result<void> differ(std::string_view first_name, std::string_view first, std::string_view second_name, std::string_view second) {
  if (first != second) return {};
  return line_reader_exception("org.apache.kafka.common.KafkaException", fmt::format("{} and {} may not be equal", first_name, second_name));
}

}  // namespace

Result<LineFormat> line_format(const Properties& properties) {
  LineFormat format;
  format.parse_key = is_true(properties, "parse.key");
  format.parse_headers = is_true(properties, "parse.headers");
  format.ignore_error = is_true(properties, "ignore.error");
  format.key_separator = property(properties, "key.separator", format.key_separator);
  format.headers_delimiter = property(properties, "headers.delimiter", format.headers_delimiter);
  format.headers_separator = property(properties, "headers.separator", format.headers_separator);
  format.headers_key_separator = property(properties, "headers.key.separator", format.headers_key_separator);
  if (std::ranges::any_of(properties, [](const auto& pair) { return pair.first == "null.marker"; })) {
    format.null_marker = property(properties, "null.marker");
  }
  TRY(differ("headers.delimiter", format.headers_delimiter, "headers.separator", format.headers_separator));
  TRY(differ("headers.delimiter", format.headers_delimiter, "headers.key.separator", format.headers_key_separator));
  TRY(differ("headers.separator", format.headers_separator, "headers.key.separator", format.headers_key_separator));
  if (format.null_marker) {
    TRY(differ("null.marker", *format.null_marker, "key.separator", format.key_separator));
    TRY(differ("null.marker", *format.null_marker, "headers.delimiter", format.headers_delimiter));
    TRY(differ("null.marker", *format.null_marker, "headers.separator", format.headers_separator));
    TRY(differ("null.marker", *format.null_marker, "headers.key.separator", format.headers_key_separator));
  }
  if (auto separator = JavaRegex::compile(format.headers_separator); !separator) {
    return line_reader_exception("java.util.regex.PatternSyntaxException", fmt::format("{}\n{}", separator.error().what, format.headers_separator));
  }
  return format;
}

LineReader::LineReader(LineFormat format) : format_(std::move(format)) {
  if (auto separator = JavaRegex::compile(format_.headers_separator)) headers_separator_ = *std::move(separator);
  CHECK(headers_separator_.has_value(), "headers.separator {} was not checked", format_.headers_separator);
}

std::size_t LineReader::end_of_line(std::string_view piece) {
  // Nearly all lines end with LF: one search for it, and one for a CR in front.
  std::size_t end = piece.find('\n');
  std::size_t cr = piece.substr(0, end).find('\r');
  return cr == std::string_view::npos ? end : cr;
}

Result<std::optional<std::string_view>> LineReader::cut(bool wanted, std::string_view line, std::size_t from,
                                                        std::string_view separator, std::string_view name) const {
  if (!wanted) return std::optional<std::string_view>();
  auto at = line.find(separator, from);
  if (at != std::string_view::npos) return std::optional(line.substr(from, at - from));
  if (format_.ignore_error) return std::optional<std::string_view>();
  return Error{Errc::invalid, fmt::format("No {} found on line number {}: '{}'", name, number_, line)};
}

Result<void> LineReader::split_headers(std::string_view headers, std::vector<record::HeaderToWrite>& into) const {
  for (std::string_view pair : headers_separator_->split(headers)) {
    auto at = pair.find(format_.headers_key_separator);
    if (at == std::string_view::npos) {
      if (!format_.ignore_error) {
        return Error{Errc::invalid, fmt::format("No header key separator found in pair '{}' on line number {}", pair, number_)};
      }
      into.push_back({pair, std::nullopt});
      continue;
    }
    std::string_view key = pair.substr(0, at);
    std::string_view value = pair.substr(at + format_.headers_key_separator.size());
    if (format_.null_marker && key == *format_.null_marker) {
      return Error{Errc::invalid, fmt::format("Header keys should not be equal to the null marker '{}' as they can't be null", key)};
    }
    bool is_null = format_.null_marker && value == *format_.null_marker;
    into.push_back({key, is_null ? std::nullopt : std::optional(as_bytes(value))});
  }
  return {};
}

Result<LineRecord> LineReader::parse(std::string_view line) {
  ++number_;
  if (!is_utf8(line)) {
    repaired_ = repaired_utf8(line);
    line = repaired_;
  }
  auto or_null = [&](std::string_view text) -> std::optional<std::string_view> {
    if (format_.null_marker && text == *format_.null_marker) return std::nullopt;
    return text;
  };
  LineRecord record;
  auto headers = TRY(cut(format_.parse_headers, line, 0, format_.headers_delimiter, "headers delimiter"));
  std::size_t from = headers ? headers->size() + format_.headers_delimiter.size() : 0;
  auto key = TRY(cut(format_.parse_key, line, from, format_.key_separator, "key separator"));
  if (key) from += key->size() + format_.key_separator.size();
  if (key) record.key = or_null(*key);
  record.value = or_null(line.substr(from));
  if (headers && or_null(*headers)) TRY(split_headers(*headers, record.headers));
  return record;
}

}  // namespace cordwood::cli
