#include "broker/pipeline/request_pipeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "broker/api/request_limiter.h"
#include "broker/api/request_worker.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/pipeline/faults/fault_stage.h"
#include "broker/pipeline/forwarding/forwarded_apis.h"
#include "broker/produce/context.h"
#include "broker/request_meter.h"
#include "broker/role/cluster_role.h"
#include "broker/security/authentication/authenticator.h"
#include "broker/security/security.h"
#include "protocol/header.h"
#include "protocol/messages/api_versions.h"

namespace cordwood::broker {
namespace {

std::size_t index_in_api_table(const ApiEntry& api) {
  return static_cast<std::size_t>(&api - api_table().data());
}

// ApiVersions responds to every version, so that a newer client can learn the supported ones.
bool handler_accepts_version(const ApiEntry& api, std::int16_t version) {
  return (version >= api.min_version && version <= api.max_version) || api.key == protocol::ApiVersionsRequest::kApiKey;
}

// Returns false if the request has been taken, because it is part of a login or its connection has no valid session.
bool passes_authentication(Broker& broker, protocol::Request& request) {
  const Authenticator* authenticator = broker.security().authenticator();
  if (authenticator == nullptr) {
    request.responder.close("the broker has no SASL listener");
    return false;
  }
  return authenticator->admit(request,
                              [&broker](Exchange exchange) { handle_api_versions(broker, std::move(exchange)); });
}

// Applies the limits, and runs the handler on the event loop or the request worker.
void dispatch(const ApiEntry& api, Broker& broker, Exchange exchange) {
  using Placement = RequestLimiter::Placement;
  const Placement placement = broker.request_limiter().admit(api, exchange);
  if (placement == Placement::rejected) return;
  // The batches that were gathered earlier in this loop iteration must reach the log first.
  if (api.key != protocol::ProduceRequest::kApiKey || placement == Placement::request_worker) {
    broker.produce_context().gatherer.append_now(exchange.loop());
  }
  const Handler forward = broker.cluster_role().is_own_controller() ? nullptr : forwarding_handler(api.key);
  const Handler handler = forward != nullptr ? forward : handler_of(api);
  if (placement == Placement::event_loop) return handler(broker, std::move(exchange));
  broker.request_worker().post(std::move(exchange), std::bind_front(handler, std::ref(broker)));
}

}  // namespace

RequestPipeline::RequestPipeline(const Clock& clock, metrics::Registry& registry,
                                 std::shared_ptr<const Authorizer> authorizer, std::shared_ptr<Throttle> throttle)
    : clock_(clock), authorizer_(std::move(authorizer)), throttle_(std::move(throttle)), metrics_(registry, clock) {}

void RequestPipeline::enable_faults(Broker& broker, std::shared_ptr<FaultRules> rules) {
  faults_ = std::make_shared<FaultStage>(broker, std::move(rules), [&broker](Exchange exchange) {
    const ApiEntry& api = *find_api(exchange.api_key());
    const MeteredWork work(exchange.meter());
    dispatch(api, broker, std::move(exchange));
  });
}

void RequestPipeline::stop_faults() {
  if (faults_) faults_->stop();
}

void RequestPipeline::handle(Broker& broker, protocol::Request request) {
  if (uses_sasl(request.peer->security_protocol) && !passes_authentication(broker, request)) return;
  protocol::RequestHeader header{.client_id = take_spare<std::string, Exchange>()};
  if (const Result<void> decoded = protocol::decode_request_header(request.frame->bytes(), header); !decoded) {
    return close_unserved(request, UnservedReason::malformed_header, decoded.error().what);
  }
  const ApiEntry* api = find_api(header.api_key);
  if (api == nullptr) {
    return close_unserved(request, UnservedReason::unknown_api,
                          fmt::format("API key {} is not supported", header.api_key));
  }
  if (!handler_accepts_version(*api, header.version)) {
    return close_unserved(request, UnservedReason::unsupported_version,
                          fmt::format("{} version {} is not supported", api->name, header.version));
  }
  const Exchange::Admission admission{this, authorizer_.get(), index_in_api_table(*api)};
  metrics_.record_received(admission.api_index);
  Exchange exchange(std::move(request), std::move(header), admission);
  if (throttle_ && throttle_->needs_meter()) exchange.set_meter(std::make_shared<RequestMeter>(clock_));
  if (faults_) [[unlikely]] {
    return faults_->handle(std::move(exchange));
  }
  const MeteredWork work(exchange.meter());
  dispatch(*api, broker, std::move(exchange));
}

void RequestPipeline::close_unserved(protocol::Request& request, UnservedReason reason, std::string why) {
  metrics_.record_unserved(reason);
  request.responder.close(std::move(why));
}

DurationMs RequestPipeline::complete(const Exchange& exchange, Exchange::Ending ending,
                                     const protocol::ErrorCounts& errors, ByteCount response_bytes) {
  const std::size_t api = exchange.admission().api_index;
  const MonotonicNs now = clock_.monotonic();
  DurationMs pause = exchange.min_pause();
  if (throttle_) pause = std::max(pause, throttle_->record(exchange, {exchange.request_bytes(), response_bytes, now}));
  pause.value = std::clamp<std::int64_t>(pause.value, 0, INT32_MAX);
  metrics_.record_completed(api, now - exchange.received(), errors);
  if (const std::optional<FetchKind> kind = exchange.fetch_kind()) {
    const DurationMs applied_pause = ending == Exchange::Ending::closed ? DurationMs{0} : pause;
    metrics_.record_fetch_completed(*kind, now - exchange.received(), applied_pause);
  }
  if (ending == Exchange::Ending::closed) {
    metrics_.record_closed(api);
    return DurationMs{0};
  }
  if (pause.value > 0) metrics_.record_throttled(api, pause);
  return pause;
}

std::uint64_t RequestPipeline::received(std::int16_t api_key) const {
  const ApiEntry* api = find_api(api_key);
  return api == nullptr ? 0 : metrics_.received(index_in_api_table(*api));
}

}  // namespace cordwood::broker
