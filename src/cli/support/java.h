// cli/support/java.h — what Java's library makes visible in the output of Kafka's tools: its readings of times.
// Its exceptions are cli/support/java_error.h, its texts command/java_text.h, the order of its hash maps base/text/java_order.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"

namespace cordwood::cli {

// "2023-11-14T22:13:20.000+01:00", as Kafka's tools take a time: without a zone it is UTC. Milliseconds since 1970.
// `mistake` is the text of the ParseException.
std::optional<std::int64_t> parse_java_datetime(std::string_view text, std::string& mistake);

// "P1DT2H3M4.5S", as Duration.parse takes it, in milliseconds rounded down; nothing where it throws.
std::optional<std::int64_t> parse_java_duration(std::string_view text);

// Formats local time as SimpleDateFormat does, for the letters that stand for numbers. Other text is printed as it is.
std::string format_java_date(TimestampMs time, std::string_view pattern);

}  // namespace cordwood::cli
