// The log for --log-format json: {"time":"2026-01-31T23:59:59.123Z","level":"WARN","message":"text"}
#pragma once

#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"

namespace cordwood::server {

// Returns one line of valid JSON and UTF-8, whatever bytes `message` has. The time is in UTC.
std::string json_log_line(TimestampMs when, Severity severity, std::string_view message);

// Writes to standard error. Thread safety: safe for all threads; lines are never interleaved.
class JsonLogger final : public Logger {
 public:
  explicit JsonLogger(const Clock& clock) : clock_(clock) {}
  void write(Severity severity, std::string_view line) override;

 private:
  const Clock& clock_;
};

}  // namespace cordwood::server
