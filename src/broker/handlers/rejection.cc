#include "broker/handlers/rejection.h"

#include <fmt/format.h>

#include <atomic>
#include <string>

#include "broker/api/generic_error.h"
#include "broker/api/served_apis.h"
#include "broker/broker.h"
#include "broker/handlers/scratch.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kRejectionWarningInterval{60'000};

void warn_about_rejection(Broker& broker, const Exchange& exchange, const std::string& message) {
  std::atomic<std::int64_t>& next = broker.scratch().next_rejection_warning_ns;
  const MonotonicNs now = broker.clock().monotonic();
  std::int64_t due = next.load();
  if (now.value < due || !next.compare_exchange_strong(due, (now + to_ns(kRejectionWarningInterval)).value)) return;
  broker.logger().warn("Client {}:{}: {}", exchange.peer().remote_host, exchange.peer().remote_port, message);
}

}  // namespace

void reject_request(Broker& broker, Exchange& exchange, std::string_view reason) {
  const ApiEntry& api = *find_api(exchange.api_key());
  const std::string message =
      fmt::format("The {} request was rejected because {}. Split it into smaller requests{}.", api.name, reason,
                  broker.scratch().limit_divisor > 1 ? ", or raise the broker's cordwood.max.memory.bytes" : "");
  warn_about_rejection(broker, exchange, message);
  respond_with_error(exchange, protocol::ErrorCode::INVALID_REQUEST, message, ErrorEntry::always);
}

std::int64_t max_response_bytes(Broker& broker) {
  return kMaxResponseBytes / MiB / broker.scratch().limit_divisor * MiB;
}

void reject_large_response(Broker& broker, Exchange& exchange) {
  reject_request(broker, exchange,
                 fmt::format("its response would be larger than {} MiB", max_response_bytes(broker) / MiB));
}

}  // namespace cordwood::broker
