// How a client secures its connections. Commands use it, and so does a broker towards other brokers and the controller.
//
// Thread safety: a value whose parts are safe for all threads.
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"
#include "protocol/security_protocol.h"
#include "security/sasl/mechanism.h"
#include "security/settings.h"
#include "security/tls/tls_context.h"

namespace cordwood::security {

struct ClientSecurity {
  std::shared_ptr<const TlsContext> tls;  // null without TLS
  std::shared_ptr<SaslLogin> sasl;        // null without SASL

  // `mechanism` counts only if `protocol` uses SASL. Errors name the setting and contain no secret.
  static Result<ClientSecurity> open(protocol::SecurityProtocol protocol, std::string_view mechanism,
                                     const Settings& settings, const Environment& environment);

  // The same for a broker or controller that connects through `listener`, whose settings these are. As in Kafka, its
  // credentials are those of the listener's JAAS entry (find_server_jaas()), not those of a client.
  static Result<ClientSecurity> open_for_node(protocol::SecurityProtocol protocol, std::string_view listener,
                                              std::string_view mechanism, const Settings& settings,
                                              const Environment& environment);
};

}  // namespace cordwood::security
