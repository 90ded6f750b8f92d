#include "server/lifecycle/json_logger.h"

#include <gtest/gtest.h>

namespace cordwood::server::json_logger_test {
namespace {

TEST(JsonLogLine, HasTheTimeInUtcAndEscapesTheMessage) {
  EXPECT_EQ(json_log_line(TimestampMs{1'769'903'999'023}, Severity::warn, "a\"\\\n\x1b\xff\xe2\x80\xa8"),
            R"({"time":"2026-01-31T23:59:59.023Z","level":"WARN","message":"a\"\\\n\u001b)"
            "\xef\xbf\xbd"
            "\\u2028\"}\n");
}

}  // namespace
}  // namespace cordwood::server::json_logger_test
