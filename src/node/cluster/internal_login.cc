#include "node/cluster/internal_login.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/configs/security/listener_settings.h"
#include "broker/security/acl/standard_authorizer.h"
#include "node/listener_options.h"
#include "security/sasl/scram.h"

namespace cordwood::node {
namespace {

bool has_secure_protocol(const broker::ListenerAddress& listener) {
  const Result<protocol::SecurityProtocol> found = security_protocol_of(listener);
  return !found || *found != protocol::SecurityProtocol::plaintext;
}

}  // namespace

bool is_security_configured(const broker::Config& config) {
  return has_secure_protocol(config.controller_listener) ||
         std::ranges::any_of(config.listeners, has_secure_protocol) || broker::has_authorizer_class(config);
}

InternalLogin::InternalLogin(std::string user, std::string password)
    : user_(std::move(user)), password_(std::move(password)) {}

// The random text is base64url, which needs no escaping in a JAAS line or in super.users.
InternalLogin InternalLogin::generate() {
  return {"cordwood_" + security::random_scram_text(), security::random_scram_text()};
}

broker::ListenerAddress InternalLogin::configure_listener(const std::string& name, broker::Config& config) const {
  const std::string prefix = broker::listener_prefix(name);
  std::erase_if(config.given, [&](const auto& setting) { return setting.first.starts_with(prefix); });
  for (const char* key :
       {"sasl.enabled.mechanisms", "sasl.mechanism.controller.protocol", "sasl.mechanism.inter.broker.protocol"}) {
    config.given[prefix + key] = "PLAIN";
  }
  config.given[prefix + "connections.max.reauth.ms"] = "0";
  config.given[prefix + "plain.sasl.jaas.config"] = fmt::format(
      R"(org.apache.kafka.common.security.plain.PlainLoginModule required username="{0}" password="{1}" user_{0}="{1}";)",
      user_, password_);
  return {.name = name, .protocol = "SASL_PLAINTEXT", .host = "127.0.0.1", .port = 0};
}

void InternalLogin::make_super_user(broker::Config& config) const {
  if (broker::has_authorizer_class(config)) config.given["super.users"] += ";User:" + user_;
}

}  // namespace cordwood::node
