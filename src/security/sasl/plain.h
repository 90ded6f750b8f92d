// The SASL mechanism PLAIN (RFC 4616). It sends the password as it is, so it needs TLS on an untrusted network.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "security/sasl/jaas.h"
#include "security/sasl/mechanism.h"

namespace cordwood::security {

// The users are the options user_NAME="PASSWORD" of the PlainLoginModule entries. The first entry with a user counts.
std::shared_ptr<const SaslServerFactory> make_plain_server(const std::vector<JaasEntry>& entries);

std::shared_ptr<SaslLogin> make_plain_login(const std::string& user, const std::string& password);

}  // namespace cordwood::security
