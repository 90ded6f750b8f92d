#include "broker/api/request_limiter.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "broker/api/generic_error.h"
#include "protocol/request_scan.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kRejectionWarningInterval{60'000};

// An entry takes at least one byte, and n bytes hold less than n * n bytes of text, so short requests need no scan.
constexpr std::int64_t kMaxUnscannedBytes = 1024;
static_assert(kMaxUnscannedBytes * kMaxUnscannedBytes <= kMaxLoopTextBytes);

bool needs_scan(const ApiEntry& api, Exchange& exchange) {
  // ApiVersions responds to an unknown version without reading the body.
  if (exchange.version() < api.min_version || exchange.version() > api.max_version) return false;
  return static_cast<std::int64_t>(exchange.body().size()) >
         std::min({kMaxUnscannedBytes, api.limits.max_entries, api.limits.max_loop_entries});
}

}  // namespace

RequestLimiter::Placement RequestLimiter::admit(const ApiEntry& api, Exchange& exchange) {
  if (!needs_scan(api, exchange)) return Placement::event_loop;
  const std::int64_t entries = api.limits.max_entries;
  const protocol::RequestSize limit{entries >= kMinDividedEntries ? entries / divisor_ : entries,
                                    kMaxRequestTextBytes / divisor_};
  const protocol::RequestSize size = protocol::scan_request(api.key, exchange.version(), exchange.body(), limit).size;
  if (size.entries > limit.entries) {
    reject(exchange, fmt::format("it has more than {} entries", limit.entries));
    return Placement::rejected;
  }
  if (size.text_bytes > limit.text_bytes) {
    reject(exchange, fmt::format("its names and values add up to more than {} MiB", limit.text_bytes / MiB));
    return Placement::rejected;
  }
  return api.limits.runs_on_loop(size) ? Placement::event_loop : Placement::request_worker;
}

void RequestLimiter::reject_large_response(Exchange& exchange) {
  reject(exchange, fmt::format("its response would be larger than {} MiB", max_response_bytes() / MiB));
}

void RequestLimiter::reject(Exchange& exchange, std::string_view reason) {
  const std::string message = fmt::format("The {} request was rejected because {}. Split it into smaller requests{}.",
                                          find_api(exchange.api_key())->name, reason,
                                          divisor_ > 1 ? ", or raise the broker's cordwood.max.memory.bytes" : "");
  const MonotonicNs now = env_.clock.monotonic();
  std::int64_t due = next_warning_ns_.load();
  if (now.value >= due &&
      next_warning_ns_.compare_exchange_strong(due, (now + to_ns(kRejectionWarningInterval)).value)) {
    env_.logger.warn("Client {}:{}: {}", exchange.peer().remote_host, exchange.peer().remote_port, message);
  }
  respond_with_error(exchange, protocol::ErrorCode::INVALID_REQUEST, message, ErrorEntry::always);
}

}  // namespace cordwood::broker
