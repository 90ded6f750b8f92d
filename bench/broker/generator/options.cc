#include "options.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace cordwood::bench {

const std::string_view kUsage = R"(usage: broker_load MODE --port=N --topic=NAME [OPTION]...

Sends load to the broker at 127.0.0.1, checks every response, and prints one line of JSON.

Modes:
  produce   sends keyed records with headers, and measures the time until each response;
            each connection is an idempotent producer with acks=all
  fetch     reads the topic from its start, and starts over at its end
  latency   produces at --rate, and measures the time until a waiting consumer has each batch;
            each connection has a partition and a consumer of its own

Options:
  --create=N                  first create the topic with N partitions, unless it exists
  --connections=N             (1)
  --threads=N                 (1)
  --in-flight=N               produce requests per connection, at most 5 (5)
  --partitions-per-request=N  (1) the connections share or cycle through all partitions of the topic
  --record-bytes=N            of a value on average; sizes vary by up to half of that (100)
  --records-per-batch=N       (1)
  --fetch-bytes=N             per partition and fetch (1048576)
  --rate=N                    requests per second over all connections. Latency counts from the time at
                              which a request was due. With 0, each response triggers a request (0)
  --seconds=N, --requests=N, --megabytes=N
                              the load ends at the first of these limits, or on SIGINT; 0 is no limit
  --pause                     print "ready" and read a line before the load, and read another after the
                              result, so that the caller can measure the broker during the load alone
)";

namespace {

struct IntegerOption {
  std::string_view name;
  std::int64_t Options::* field;
  std::int64_t min;
  std::int64_t max;
};

constexpr std::int64_t kMaxBatchBytes = 64 << 20;
constexpr double kMaxSeconds = 1e6;
constexpr IntegerOption kIntegerOptions[] = {
    {"--port", &Options::port, 1, 65'535},
    {"--create", &Options::create, 0, 100'000},
    {"--connections", &Options::connections, 1, 25'000},
    {"--threads", &Options::threads, 1, 256},
    {"--in-flight", &Options::in_flight, 1, kMaxInFlight},
    {"--partitions-per-request", &Options::partitions_per_request, 1, 100'000},
    {"--record-bytes", &Options::record_bytes, 0, kMaxBatchBytes},
    {"--records-per-batch", &Options::records_per_batch, 1, 1'000'000},
    {"--fetch-bytes", &Options::fetch_bytes, 1, kMaxBatchBytes},
    {"--rate", &Options::rate, 0, 100'000'000},
    {"--requests", &Options::requests, 0, 1'000'000'000'000},
    {"--megabytes", &Options::megabytes, 0, 1'000'000'000},
};

template <class Number>
Result<Number> parse_number(std::string_view name, std::string_view text, Number min, Number max) {
  Number value{};
  const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
  if (error == std::errc() && end == text.end() && value >= min && value <= max) return value;
  return Error{Errc::invalid, fmt::format("{} needs a number from {} to {}, not '{}'", name, min, max, text)};
}

Result<Mode> parse_mode(std::string_view word) {
  if (word == "produce") return Mode::produce;
  if (word == "fetch") return Mode::fetch;
  if (word == "latency") return Mode::latency;
  return Error{Errc::invalid, fmt::format("unknown mode '{}'", word)};
}

Result<void> parse_option(std::string_view word, Options& options) {
  const std::string_view name = word.substr(0, word.find('='));
  const std::string_view value = word.substr(std::min(name.size() + 1, word.size()));
  const auto* integer = std::ranges::find(kIntegerOptions, name, &IntegerOption::name);
  if (integer != std::end(kIntegerOptions)) {
    options.*integer->field = TRY(parse_number(name, value, integer->min, integer->max));
  } else if (name == "--seconds") {
    options.seconds = TRY(parse_number(name, value, 0.0, kMaxSeconds));
  } else if (name == "--topic") {
    options.topic = value;
  } else if (word == "--pause") {
    options.pause = true;
  } else {
    return Error{Errc::invalid, fmt::format("unknown option '{}'", word)};
  }
  return {};
}

}  // namespace

Result<Options> parse_options(std::span<const std::string_view> arguments) {
  Options options;
  options.mode = TRY(parse_mode(arguments.empty() ? "" : arguments[0]));
  for (std::string_view word : arguments.subspan(1)) TRY(parse_option(word, options));
  if (options.port == 0) return Error{Errc::invalid, "--port=N is missing"};
  if (options.topic.empty()) return Error{Errc::invalid, "--topic=NAME is missing"};
  if (options.record_bytes * options.records_per_batch > kMaxBatchBytes) {
    return Error{Errc::invalid, "--record-bytes times --records-per-batch must not exceed 64 MiB"};
  }
  if (options.mode == Mode::latency && (options.rate == 0 || options.partitions_per_request != 1)) {
    return Error{Errc::invalid, "latency needs a --rate, and one partition per request"};
  }
  if (options.mode == Mode::fetch) options.in_flight = 1;  // A fetch needs the offsets from the previous response.
  options.threads = std::min(options.threads, options.connections);
  return options;
}

}  // namespace cordwood::bench
