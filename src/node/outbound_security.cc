#include "node/outbound_security.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/security/security.h"
#include "broker/security/tls/listener_tls.h"
#include "node/listener_options.h"
#include "security/client_security.h"

namespace cordwood::node {
namespace {

using protocol::NodeRole;

bool is_plaintext_listener(const broker::ListenerAddress& listener) {
  const Result<protocol::SecurityProtocol> found = security_protocol_of(listener);
  return found && *found == protocol::SecurityProtocol::plaintext;
}

Result<security::ClientSecurity> open_security_of(const broker::ListenerAddress& listener,
                                                  std::string_view mechanism_key, const broker::Config& config,
                                                  const security::Environment& environment) {
  const protocol::SecurityProtocol security_protocol = TRY(security_protocol_of(listener));
  if (security_protocol == protocol::SecurityProtocol::plaintext) return security::ClientSecurity();
  const security::Settings settings = broker::listener_settings(config, nullptr, listener.name);
  return security::ClientSecurity::open_for_node(security_protocol, listener.name,
                                                 settings.text(mechanism_key, "GSSAPI"), settings, environment);
}

}  // namespace

Result<void> open_outbound_security(const broker::Config& config, const security::Environment& environment,
                                    net::SocketNetwork& network) {
  network.set_security(
      NodeRole::controller,
      TRY(open_security_of(config.controller_listener, "sasl.mechanism.controller.protocol", config, environment)));
  const auto listener =
      std::ranges::find(config.listeners, config.inter_broker_listener_name, &broker::ListenerAddress::name);
  if (listener == config.listeners.end()) {
    if (std::ranges::all_of(config.listeners, is_plaintext_listener)) return {};
    return Error{Errc::invalid, fmt::format("inter.broker.listener.name: {} is not one of the listeners",
                                            config.inter_broker_listener_name)};
  }
  network.set_security(NodeRole::broker,
                       TRY(open_security_of(*listener, "sasl.mechanism.inter.broker.protocol", config, environment)));
  return {};
}

void follow_certificate_reloads(broker::Broker& broker, net::SocketNetwork& network) {
  broker::ListenerTls& tls = broker.security().tls();
  // The lock keeps the first call from overwriting the result of a concurrent reload.
  const auto apply = [&tls, &network, &config = broker.config(),
                      mutex = std::make_shared<Mutex>()](const std::string&) {
    const MutexLock lock(*mutex);
    if (auto context = tls.client_context(config.inter_broker_listener_name)) {
      network.set_tls(NodeRole::broker, std::move(context));
    }
    if (auto context = tls.client_context(config.controller_listener.name)) {
      network.set_tls(NodeRole::controller, std::move(context));
    }
  };
  tls.observe(apply);
  apply({});
}

}  // namespace cordwood::node
