// The per-API metrics of the request pipeline. Their names follow Kafka's RequestMetrics.
//
// Thread safety: safe for all threads, without locks or allocations.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/types.h"
#include "protocol/response_summary.h"

namespace cordwood {
class Clock;
}

namespace cordwood::metrics {
class Counter;
class Histogram;
class Registry;
}  // namespace cordwood::metrics

namespace cordwood::broker {

// Why a request reached no handler.
enum class UnservedReason { malformed_header, unknown_api, unsupported_version };

enum class FetchKind : std::uint8_t;  // broker/exchange.h

// Every `api` parameter is an index into api_table().
class RequestMetrics {
 public:
  // `registry` must outlive this object.
  explicit RequestMetrics(metrics::Registry& registry);
  // The same with Kafka's quantiles of the times. `clock` must outlive `registry`.
  RequestMetrics(metrics::Registry& registry, const Clock& clock);

  void record_received(std::size_t api, std::size_t requests = 1);
  // `errors` are those of all `requests`, which ended together.
  void record_completed(std::size_t api, DurationNs total_time, const protocol::ErrorCounts& errors,
                        std::size_t requests = 1);
  void record_throttled(std::size_t api, DurationMs pause);
  void record_closed(std::size_t api);
  void record_unserved(UnservedReason reason);
  // Call these in addition to the others.
  void record_fetch_received(FetchKind kind);
  void record_fetch_completed(FetchKind kind, DurationNs total_time, DurationMs pause);

  std::uint64_t received(std::size_t api) const;

 private:
  metrics::Counter& requests_;
  metrics::Counter& errors_;
  metrics::Histogram& total_time_;
  metrics::Histogram& throttle_time_;
  metrics::Counter& closed_;
  metrics::Counter& unserved_;
};

}  // namespace cordwood::broker
