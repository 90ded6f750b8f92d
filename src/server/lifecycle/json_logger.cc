#include "server/lifecycle/json_logger.h"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <cstdio>
#include <ctime>
#include <tuple>

#include "base/text/json_string.h"

namespace cordwood::server {
namespace {

std::string_view json_level(Severity severity) {
  switch (severity) {
    case Severity::debug:
      return "DEBUG";
    case Severity::info:
      return "INFO";
    case Severity::warn:
      return "WARN";
    case Severity::error:
      return "ERROR";
  }
  return "";
}

}  // namespace

std::string json_log_line(TimestampMs when, Severity severity, std::string_view message) {
  const std::time_t seconds = when.value / 1000;
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  std::string line = fmt::format(R"({{"time":"{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z","level":"{}","message":)",
                                 utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
                                 when.value % 1000, json_level(severity));
  append_json_string(line, message, JsonStyle::terminal);
  // JSON allows the Unicode line and paragraph separators, but some readers split lines at them.
  boost::replace_all(line, "\xe2\x80\xa8", "\\u2028");
  boost::replace_all(line, "\xe2\x80\xa9", "\\u2029");
  return line + "}\n";
}

void JsonLogger::write(Severity severity, std::string_view line) {
  const std::string text = json_log_line(clock_.now(), severity, line);
  // Unlike write(2), fwrite() holds the stream's lock until a long line is complete. A failure must not stop the
  // broker.
  std::ignore = std::fwrite(text.data(), 1, text.size(), stderr);
}

}  // namespace cordwood::server
