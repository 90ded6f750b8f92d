#include "broker/pipeline/request_metrics.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/metrics/registry.h"
#include "broker/api/served_apis.h"

namespace cordwood::broker {
namespace {

constexpr auto kAllErrorCodes = std::to_array<protocol::ErrorCode>({
#define CORDWOOD_ERROR(name, number, retriable) protocol::ErrorCode::name,
#include "protocol/error_codes.inc"
#undef CORDWOOD_ERROR
});
static_assert(std::ranges::is_sorted(kAllErrorCodes));
static_assert(kAllErrorCodes.front() == protocol::ErrorCode::UNKNOWN_SERVER_ERROR);

// A number that is not in the table counts as UNKNOWN_SERVER_ERROR, which is how the Java client reads it.
constexpr std::size_t error_label_index(protocol::ErrorCode code) {
  const auto found = std::ranges::lower_bound(kAllErrorCodes, code);
  if (found == kAllErrorCodes.end() || *found != code) return 0;
  return static_cast<std::size_t>(found - kAllErrorCodes.begin());
}

metrics::Label request_label() {
  metrics::Label label{"request", {}};
  for (const ApiEntry& api : api_table()) label.values.emplace_back(api.name);
  return label;
}

metrics::Label request_label_with_fetch_kinds() {
  metrics::Label label = request_label();
  label.values.insert(label.values.end(), {"FetchConsumer", "FetchFollower"});
  return label;
}

std::size_t fetch_kind_series(FetchKind kind) {
  return api_table().size() + static_cast<std::size_t>(kind);
}

// These use no log, or report its failure as an error of the coordinator.
constexpr auto kApisWithoutStorageErrors = std::to_array<std::string_view>(
    {"ApiVersions", "SaslHandshake", "SaslAuthenticate", "JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup"});

metrics::Label error_label() {
  metrics::Label label{"error", {}};
  for (const protocol::ErrorCode code : kAllErrorCodes) label.values.emplace_back(protocol::name_of(code));
  return label;
}

// Times are recorded in microseconds. In nanoseconds, the sum for 10,000 waiting consumers would overflow in 3 weeks.
metrics::Buckets request_time_buckets() {
  return {{100, 250, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 50'000, 100'000, 250'000, 500'000, 1'000'000, 2'500'000,
           5'000'000, 10'000'000, 30'000'000},
          1'000};
}

std::uint64_t rounded_microseconds(DurationNs time) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.value, 0) + 500) / 1'000;
}

}  // namespace

RequestMetrics::RequestMetrics(metrics::Registry& registry)
    : requests_(registry.add_counter({"kafka_network_requestmetrics_requests_total",
                                      "Requests received since the broker started.",
                                      {request_label_with_fetch_kinds()}})),
      errors_(registry.add_counter({"kafka_network_requestmetrics_errors_total",
                                    "Error codes in responses, including NONE. Each partition or other entry counts.",
                                    {request_label(), error_label()}})),
      total_time_(registry.add_histogram({"kafka_network_requestmetrics_totaltimems",
                                          "Milliseconds from reading a request until its response is ready to send.",
                                          {request_label_with_fetch_kinds()}},
                                         request_time_buckets())),
      throttle_time_(registry.add_histogram({"kafka_network_requestmetrics_throttletimems",
                                             "Milliseconds for which throttled requests paused their connection.",
                                             {request_label_with_fetch_kinds()}},
                                            request_time_buckets())),
      closed_(registry.add_counter({"cordwood_requests_closed_total",
                                    "Requests that ended with a closed connection instead of a response.",
                                    {request_label()}})),
      unserved_(registry.add_counter({"cordwood_requests_unserved_total",
                                      "Requests that reached no handler. The broker closed their connection.",
                                      {{"reason", {"malformed_header", "unknown_api", "unsupported_version"}}}})) {
  // An alert must see the first of these errors as an increase.
  constexpr std::size_t kStorageErrorIndex = error_label_index(protocol::ErrorCode::KAFKA_STORAGE_ERROR);
  const auto apis = api_table();
  for (std::size_t api = 0; api < apis.size(); ++api) {
    if (std::ranges::count(kApisWithoutStorageErrors, std::string_view(apis[api].name)) > 0) continue;
    errors_.print_from_zero(api * kAllErrorCodes.size() + kStorageErrorIndex);
  }
}

RequestMetrics::RequestMetrics(metrics::Registry& registry, const Clock& clock) : RequestMetrics(registry) {
  total_time_.print_quantiles(clock);
  throttle_time_.print_quantiles(clock);
}

void RequestMetrics::record_received(std::size_t api, std::size_t requests) {
  requests_.add(api, requests);
}

void RequestMetrics::record_completed(std::size_t api, DurationNs total_time, const protocol::ErrorCounts& errors,
                                      std::size_t requests) {
  constexpr std::size_t kNoneIndex = error_label_index(protocol::ErrorCode::NONE);
  total_time_.record(api, rounded_microseconds(total_time), requests);
  const std::size_t first_series = api * kAllErrorCodes.size();
  errors_.add(first_series + kNoneIndex, errors.none());
  for (const auto& [code, count] : errors.errors()) errors_.add(first_series + error_label_index(code), count);
}

void RequestMetrics::record_throttled(std::size_t api, DurationMs pause) {
  throttle_time_.record(api, static_cast<std::uint64_t>(pause.value) * 1'000);
}

void RequestMetrics::record_closed(std::size_t api) {
  closed_.add(api);
}

void RequestMetrics::record_unserved(UnservedReason reason) {
  unserved_.add(static_cast<std::size_t>(reason));
}

void RequestMetrics::record_fetch_received(FetchKind kind) {
  requests_.add(fetch_kind_series(kind));
}

void RequestMetrics::record_fetch_completed(FetchKind kind, DurationNs total_time, DurationMs pause) {
  total_time_.record(fetch_kind_series(kind), rounded_microseconds(total_time));
  if (pause.value > 0) record_throttled(fetch_kind_series(kind), pause);
}

std::uint64_t RequestMetrics::received(std::size_t api) const {
  return requests_.value(api);
}

}  // namespace cordwood::broker
