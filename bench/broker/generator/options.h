// The command line of broker_load. kUsage describes each option.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::bench {

extern const std::string_view kUsage;

// A broker remembers the last five batches of an idempotent producer, so clients allow no more than that.
inline constexpr std::int64_t kMaxInFlight = 5;

enum class Mode : std::uint8_t { produce, fetch, latency };

struct Options {
  Mode mode = Mode::produce;
  std::int64_t port = 0;
  std::string topic;
  std::int64_t create = 0;
  std::int64_t connections = 1;
  std::int64_t threads = 1;
  std::int64_t in_flight = kMaxInFlight;
  std::int64_t partitions_per_request = 1;
  std::int64_t record_bytes = 100;
  std::int64_t records_per_batch = 1;
  std::int64_t fetch_bytes = 1 << 20;
  std::int64_t rate = 0;
  double seconds = 0;
  std::int64_t requests = 0;
  std::int64_t megabytes = 0;
  bool pause = false;
};

// `arguments` excludes the program's name. Errors: invalid, naming the option.
Result<Options> parse_options(std::span<const std::string_view> arguments);

}  // namespace cordwood::bench
