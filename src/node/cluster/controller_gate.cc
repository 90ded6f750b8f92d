#include "node/cluster/controller_gate.h"

#include <cstdint>
#include <utility>

#include "broker/configs/security/listener_settings.h"
#include "broker/exchange.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace cordwood::node {
namespace {

constexpr const char* kGatedControllerListener = "CORDWOOD_CONTROLLER";

template <class Request>
protocol::ApiVersionsResponse::ApiKey all_versions_of() {
  return {Request::kApiKey, Request::kMinVersion, Request::kMaxVersion};
}

// A peer that has not logged in learns only how to do so. A broker asks again after its login.
void list_login_apis(broker::Exchange exchange) {
  using protocol::ApiVersionsRequest;
  protocol::ApiVersionsResponse response;
  response.api_keys = {all_versions_of<protocol::SaslHandshakeRequest>(), all_versions_of<ApiVersionsRequest>(),
                       all_versions_of<protocol::SaslAuthenticateRequest>()};
  if (exchange.version() >= ApiVersionsRequest::kMinVersion && exchange.version() <= ApiVersionsRequest::kMaxVersion) {
    return exchange.answer(response);
  }
  response.error_code = protocol::ErrorCode::UNSUPPORTED_VERSION;
  exchange.answer_as(response, 0);
}

}  // namespace

Result<std::unique_ptr<ControllerGate>> ControllerGate::open(broker::Config& controller,
                                                             const security::Environment& environment) {
  std::unique_ptr<ControllerGate> gate(new ControllerGate());
  const std::uint16_t port = controller.controller_listener.port;
  gate->give_login_to(controller);
  controller.controller_listener.port = port;
  gate->login_.make_super_user(controller);
  broker::Authenticator::Options options;
  options.listeners.push_back(
      {kGatedControllerListener, broker::listener_settings(controller, nullptr, kGatedControllerListener)});
  gate->authenticator_ = TRY(broker::Authenticator::open(std::move(options), environment, gate->registry_));
  return gate;
}

void ControllerGate::give_login_to(broker::Config& broker) const {
  broker.controller_listener = login_.configure_listener(kGatedControllerListener, broker);
}

bool ControllerGate::admit(protocol::Request& request) const {
  return authenticator_->admit(request, list_login_apis);
}

}  // namespace cordwood::node
