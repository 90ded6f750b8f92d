// Admits only the brokers of this process to the port of a ControllerServer, through an InternalLogin.
//
// Thread safety: safe for all threads.
#pragma once

#include <memory>

#include "base/metrics/registry.h"
#include "base/result.h"
#include "broker/config.h"
#include "broker/security/authentication/authenticator.h"
#include "node/cluster/internal_login.h"
#include "protocol/exchange.h"
#include "security/settings.h"

namespace cordwood::node {

class ControllerGate {
 public:
  // Replaces the controller listener of `controller`, keeping its port, and makes the login a super user there. The
  // parts of `environment` must outlive the gate, and the gate must outlive the event loops of the port.
  static Result<std::unique_ptr<ControllerGate>> open(broker::Config& controller,
                                                      const security::Environment& environment);

  // Makes a broker log in when it connects to the controller.
  void give_login_to(broker::Config& broker) const;

  // See broker::Authenticator::admit().
  [[nodiscard]] bool admit(protocol::Request& request) const;

 private:
  ControllerGate() = default;

  const InternalLogin login_ = InternalLogin::generate();
  metrics::Registry registry_;  // not exported
  std::unique_ptr<broker::Authenticator> authenticator_;
};

}  // namespace cordwood::node
