#include "broker/controller_node/first_scram_users.h"

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/text/text_encoding.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/listener_settings.h"
#include "security/sasl/jaas_lookup.h"
#include "security/sasl/scram.h"

namespace cordwood::broker::controller_node {
namespace {

Result<security::JaasEntry> own_jaas_entry(const security::Settings& settings, const std::string& listener,
                                           const std::string& mechanism, const security::Environment& environment) {
  MemoryLogger unused;
  const std::vector<security::JaasEntry> entries =
      TRY(security::find_server_jaas(settings, listener, mechanism, {environment.fs, environment.clock, unused}));
  return security::choose_jaas_entry(entries, mechanism);
}

metadata::UserScramCredentialRecord scram_user_record(const std::string& user, security::ScramMechanism mechanism,
                                                      const std::string& password) {
  security::ScramCredential credential =
      security::derive_scram_credential(mechanism, password, as_bytes(security::random_scram_text()));
  metadata::UserScramCredentialRecord record;
  record.name = user;
  record.mechanism = std::to_underlying(mechanism);
  record.salt = std::move(credential.salt);
  record.stored_key = std::move(credential.stored_key);
  record.server_key = std::move(credential.server_key);
  record.iterations = credential.iterations;
  return record;
}

}  // namespace

std::vector<metadata::MetadataRecord> first_scram_users(const Config& config, const metadata::Image& image,
                                                        const security::Environment& environment) {
  if (!image.scram.empty()) return {};
  std::map<std::pair<std::string, security::ScramMechanism>, std::string> passwords;
  bool uses_scram = false;
  for (const ListenerAddress& listener : config.listeners) {
    if (!uses_sasl(configs::security_protocol_of(listener))) continue;
    const security::Settings settings = listener_settings(config, nullptr, listener.name);
    for (const std::string& name : settings.list("sasl.enabled.mechanisms")) {
      const std::optional<security::ScramMechanism> mechanism = security::scram_mechanism_named(name);
      if (!mechanism) continue;
      const Result<security::JaasEntry> entry = own_jaas_entry(settings, listener.name, name, environment);
      if (!entry) continue;
      uses_scram = true;
      const std::string user(entry->option("username").value_or(""));
      const std::string password(entry->option("password").value_or(""));
      if (!user.empty() && !password.empty()) passwords.try_emplace({user, *mechanism}, password);
    }
  }
  if (uses_scram && passwords.empty()) {
    environment.logger.warn(
        R"(The cluster has no SCRAM user. To create the first one, add username="NAME" password="PASSWORD" to the )"
        "listener's ScramLoginModule and restart");
  }
  std::vector<metadata::MetadataRecord> records;
  for (const auto& [account, password] : passwords) {
    const auto& [user, mechanism] = account;
    environment.logger.info("Creating the first {} user {} from the listener's JAAS entry",
                            security::scram_mechanism_name(mechanism), quote_for_message(user));
    records.push_back(metadata::record_for(image.metadata_version(), scram_user_record(user, mechanism, password)));
  }
  return records;
}

}  // namespace cordwood::broker::controller_node
