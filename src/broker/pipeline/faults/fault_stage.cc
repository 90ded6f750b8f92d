#include "broker/pipeline/faults/fault_stage.h"

#include <fmt/format.h>

#include <string>

#include "base/text/log_escape.h"
#include "broker/api/served_apis.h"
#include "broker/broker.h"
#include "broker/metadata/image.h"
#include "broker/pipeline/faults/held_request.h"
#include "broker/pipeline/faults/injected_error.h"
#include "broker/pipeline/faults/request_contents.h"
#include "broker/pipeline/faults/response_filters.h"

namespace cordwood::broker {
namespace {

PartitionSelector selector_of_fault(const FaultSpec& spec, const Broker& broker) {
  const auto topic = spec.topic ? broker.image()->topic(*spec.topic) : nullptr;
  return {.topic = spec.topic, .topic_id = topic ? topic->id : Uuid{}, .partition = spec.partition};
}

bool fault_matches_body(const FaultSpec& spec, const PartitionSelector& selector, RequestContents& request) {
  if (spec.error) return can_carry_error(request, {*spec.error, selector});
  return selector.selects_all() || request.has_any(selector);
}

// The first ten, and then 100, 1000 and so on.
bool is_logged_fault_hit(std::int64_t number) {
  if (number <= 10) return true;
  while (number % 10 == 0) number /= 10;
  return number == 1;
}

}  // namespace

void FaultStage::handle(Exchange exchange) {
  const std::optional<Hit> hit = count_hit(exchange);
  if (!hit) return next_(std::move(exchange));
  log_hit(*hit, exchange);
  const FaultSpec& spec = hit->rule->spec();
  const std::string reason = fmt::format("injected by fault rule {}", hit->rule->id());
  switch (spec.action) {
    case FaultAction::error:
      inject_error(exchange, {*spec.error, hit->selector}, "This error was " + reason + ".");
      if (exchange.pending()) next_(std::move(exchange));
      return;
    case FaultAction::delay:
      return hold_request(broker_, std::move(exchange), hit->rule, std::bind_front(&FaultStage::resume, this));
    case FaultAction::disconnect:
      return exchange.close("a disconnect was " + reason);
    case FaultAction::drop_response:
      drop_response(exchange, "the loss of a response was " + reason);
      return next_(std::move(exchange));
  }
}

std::optional<FaultStage::Hit> FaultStage::count_hit(Exchange& exchange) {
  // ApiVersions gets here with every version, and a client must be able to learn the served ones.
  const ApiEntry& api = *find_api(exchange.api_key());
  if (exchange.version() < api.min_version || exchange.version() > api.max_version) return std::nullopt;
  RequestContents request(broker_, exchange);
  for (const std::shared_ptr<FaultRule>& rule : rules_->active()) {
    if (!matches_header(rule->spec(), broker_.config().node_id, api.key, exchange.client_id())) continue;
    PartitionSelector selector = selector_of_fault(rule->spec(), broker_);
    if (!fault_matches_body(rule->spec(), selector, request)) continue;
    // Another event loop may have used the rule up meanwhile.
    if (const std::optional<std::int64_t> number = rule->try_hit()) return Hit{rule, *number, std::move(selector)};
  }
  return std::nullopt;
}

void FaultStage::log_hit(const Hit& hit, const Exchange& exchange) const {
  constexpr std::size_t kMaxLoggedIdBytes = 200;
  if (!is_logged_fault_hit(hit.number)) return;
  const FaultSpec& spec = hit.rule->spec();
  broker_.logger().info("Fault rule {}, hit {}: {} for a {} request of client '{}'{}{}", hit.rule->id(), hit.number,
                        describe_action(spec), find_api(exchange.api_key())->name,
                        escape_for_log(exchange.client_id().substr(0, kMaxLoggedIdBytes)),
                        spec.topic ? ", topic " + *spec.topic : "",
                        spec.partition ? fmt::format(", partition {}", *spec.partition) : "");
}

void FaultStage::resume(Exchange exchange) {
  const MutexLock lock(resuming_mu_);
  if (is_stopped_) return exchange.close("the broker is shutting down");
  next_(std::move(exchange));
}

void FaultStage::stop() {
  const MutexLock lock(resuming_mu_);
  is_stopped_ = true;
}

}  // namespace cordwood::broker
