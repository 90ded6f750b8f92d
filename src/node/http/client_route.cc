#include "node/http/client_route.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "broker/config.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/security/acl/inspector_principal.h"
#include "broker/security/security.h"
#include "broker/security/tls/listener_tls.h"
#include "net/server.h"
#include "security/client_security.h"

namespace cordwood::node {
namespace {

const broker::ListenerAddress& listener_named_or_first(const std::vector<broker::ListenerAddress>& listeners,
                                                       const std::string& name) {
  const auto found = std::ranges::find(listeners, name, &broker::ListenerAddress::name);
  return found == listeners.end() ? listeners.front() : *found;
}

Result<security::ClientSecurity> own_credentials(broker::Broker& broker, const broker::ListenerAddress& listener,
                                                 const security::Environment& environment) {
  const protocol::SecurityProtocol security_protocol = broker::configs::security_protocol_of(listener);
  security::ClientSecurity credentials;
  if (protocol::uses_sasl(security_protocol)) {
    const security::Settings settings = broker::listener_settings(broker.config(), nullptr, listener.name);
    credentials = TRY(security::ClientSecurity::open_for_node(protocol::SecurityProtocol::sasl_plaintext, listener.name,
                                                              settings.text("sasl.mechanism.inter.broker.protocol"),
                                                              settings, environment));
  }
  if (protocol::uses_tls(security_protocol)) {
    // The broker's context follows certificate reloads.
    credentials.tls = broker.security().tls().client_context(listener.name);
    if (!credentials.tls) return Error{Errc::unsupported, "the broker has no TLS client for " + listener.name};
  }
  return credentials;
}

}  // namespace

Result<ClientRoute> open_client_route(broker::Broker& broker, net::Server& server,
                                      const security::Environment& environment) {
  const broker::Config& config = broker.config();
  if (config.listeners.empty()) return Error{Errc::unsupported, "the broker has no listener"};
  if (!broker::configs::connects_to_other_nodes(config)) {
    return ClientRoute{.host = "127.0.0.1", .port = config.listeners.front().port, .connect = [&server] {
                         return server.connect_in_process(std::string(broker::kInspectorPrincipal));
                       }};
  }
  const broker::ListenerAddress& listener =
      listener_named_or_first(config.listeners, config.inter_broker_listener_name);
  // The certificate is valid for the advertised name, which the other brokers use too.
  const broker::ListenerAddress& advertised =
      config.advertised_listeners ? listener_named_or_first(*config.advertised_listeners, listener.name) : listener;
  security::ClientSecurity credentials = TRY(own_credentials(broker, listener, environment));
  return ClientRoute{.host = advertised.host,
                     .port = advertised.port,
                     .security = std::make_shared<const security::ClientSecurity>(std::move(credentials))};
}

}  // namespace cordwood::node
