// A SASL login that exists only in the memory of this process. It keeps other processes off a loopback port.
//
// Both the name and the password are random. The user is a super user, so nobody must be able to claim its name on
// another listener. Thread safety: a value.
#pragma once

#include <string>

#include "broker/config.h"

namespace cordwood::node {

// Whether a listener uses TLS or SASL, or authorizer.class.name is set.
bool is_security_configured(const broker::Config& config);

class InternalLogin {
 public:
  // Takes the name and the password from OpenSSL's generator.
  static InternalLogin generate();

  // Returns a SASL_PLAINTEXT listener on a free loopback port, and adds the settings with which a node admits only this
  // login there and uses it for its own connections. The caller puts the listener into `config`.
  broker::ListenerAddress configure_listener(const std::string& name, broker::Config& config) const;

  // Adds the user to super.users.
  void make_super_user(broker::Config& config) const;

 private:
  InternalLogin(std::string user, std::string password);

  std::string user_;
  std::string password_;
};

}  // namespace cordwood::node
