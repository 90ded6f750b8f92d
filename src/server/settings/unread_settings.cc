#include "server/settings/unread_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/security/protection_requests.h"
#include "broker/configs/security/security_settings.h"
#include "server/settings/container_defaults.h"
#include "server/settings/kafka_variables.h"
#include "server/settings/setting_list.h"

namespace cordwood::server {
namespace {

using broker::configs::find_unmet_protection;
using broker::configs::variable_of_key;

constexpr std::string_view kBitnamiPrefix = "KAFKA_CFG_";

// Bitnami's variables for logins and stores. They stand for no single setting. Each also exists with _FILE at its end.
struct BitnamiVariable {
  std::string_view name;
  bool (*needs)(protocol::SecurityProtocol);
};
constexpr BitnamiVariable kBitnamiVariables[] = {
    {"KAFKA_CLIENT_USERS", protocol::uses_sasl},
    {"KAFKA_CLIENT_PASSWORDS", protocol::uses_sasl},
    {"KAFKA_BROKER_USER", protocol::uses_sasl},
    {"KAFKA_BROKER_PASSWORD", protocol::uses_sasl},
    {"KAFKA_INTER_BROKER_USER", protocol::uses_sasl},
    {"KAFKA_INTER_BROKER_PASSWORD", protocol::uses_sasl},
    {"KAFKA_CONTROLLER_USER", protocol::uses_sasl},
    {"KAFKA_CONTROLLER_PASSWORD", protocol::uses_sasl},
    {"KAFKA_CERTIFICATE_PASSWORD", protocol::uses_tls},
    {"KAFKA_TLS_TRUSTSTORE_FILE", protocol::uses_tls},
    {"KAFKA_TLS_TYPE", protocol::uses_tls},
};

// Where compose files for the images of Apache, Bitnami and Confluent mount a broker's settings.
constexpr const char* kUsualPropertiesFiles[] = {
    kMountedPropertiesFile,
    kFallbackPropertiesFile,
    "/opt/kafka/config/server.properties",
    "/opt/kafka/config/kraft/server.properties",
    "/bitnami/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/server.properties",
    "/etc/kafka/server.properties",
    "/etc/kafka/kafka.properties",
};

std::string_view origin_of_key(const broker::Config& config, const std::string& key) {
  const auto origin = config.origins.find(key);
  return origin == config.origins.end() ? std::string_view() : origin->second;
}

bool has_given_text(const broker::Config& config, const std::string& key) {
  const auto given = config.given.find(key);
  return given != config.given.end() && !java_trimmed(given->second).empty();
}

// Ignoring any of these could put the data outside the user's volume, or delete it early.
Result<void> reject_bitnami_settings(const Variables& variables, const broker::Config& config) {
  std::vector<std::string> renamings;
  for (const auto& [name, value] : variables) {
    if (!name.starts_with(kBitnamiPrefix) || java_trimmed(value).empty()) continue;
    const std::string right_name = "KAFKA_" + name.substr(kBitnamiPrefix.size());
    const std::string key = key_of_variable(right_name);
    const bool is_known = broker::configs::find_broker_key(key) != nullptr || key.starts_with("listener.name.");
    // A compose file may have both names, so that it works with both images.
    if (!is_known || variables.contains(right_name) || origin_of_key(config, key) == kOverrideOrigin) continue;
    renamings.push_back(fmt::format("{} to {}", name, right_name));
  }
  if (renamings.empty()) return {};
  return Error{Errc::invalid, fmt::format("Cordwood does not read the KAFKA_CFG_* variables of Bitnami's image; mount "
                                          "the data volume at /var/lib/kafka/data, and rename {}",
                                          fmt::join(renamings, ", "))};
}

Result<void> check_bitnami_security(const Variables& variables, const broker::Config& config) {
  const std::string plaintext = to_ascii_lower(find_variable(variables, "ALLOW_PLAINTEXT_LISTENER").value_or(""));
  const auto is_plaintext = [](protocol::SecurityProtocol each) {
    return each == protocol::SecurityProtocol::plaintext;
  };
  if ((plaintext == "no" || plaintext == "false") && broker::configs::has_listener_that(config, is_plaintext)) {
    return Error{Errc::invalid,
                 "ALLOW_PLAINTEXT_LISTENER forbids a listener without TLS or SASL; secure every listener in "
                 "KAFKA_LISTENERS, or unset the variable"};
  }
  for (const auto& [base, needs] : kBitnamiVariables) {
    if (broker::configs::has_listener_that(config, needs)) continue;
    for (const std::string& name : {std::string(base), std::string(base) + "_FILE"}) {
      if (java_trimmed(find_variable(variables, name).value_or("")).empty()) continue;
      return Error{Errc::invalid,
                   fmt::format("{} is a variable of Bitnami's image, which Cordwood does not read, and no listener "
                               "uses {}; secure a listener in KAFKA_LISTENERS, or unset the variable",
                               name, needs == protocol::uses_tls ? "TLS" : "SASL")};
    }
  }
  return {};
}

// Kubernetes and Docker's links describe each service in variables that begin with its name.
bool describes_a_service(std::string_view name) {
  return name.ends_with("_PORT") || name.ends_with("_SERVICE_HOST") || name.contains("_PORT_");
}

bool is_in_force(const broker::Config& config, const std::string& variable) {
  if (!variable.starts_with("KAFKA_")) return false;
  const std::string key = key_of_variable(variable);
  return origin_of_key(config, key) == variable && has_given_text(config, key);
}

Result<void> check_variable(const RunBroker& command, const broker::Config& config, const std::string& name,
                            const std::string& value) {
  if (is_in_force(config, name)) return {};
  const std::optional<std::string> key = find_unmet_protection(config, name, value);
  if (!key) return {};
  const std::string_view origin = origin_of_key(config, *key);
  const bool follows_listeners = key == "advertised.listeners" || key == "listener.security.protocol.map";
  if (origin == kOverrideOrigin || (follows_listeners && origin_of_key(config, "listeners") == kOverrideOrigin)) {
    return {};
  }
  std::string advice;
  if (!command.properties_file.empty()) {
    advice = fmt::format("a broker with a properties file reads no variables, so set {} in {}", *key,
                         command.properties_file);
  } else if (origin == name) {
    advice = "write its value on one line";
  } else if (origin.starts_with("KAFKA_")) {
    advice = fmt::format("{} takes precedence, so give that variable the value", origin);
  } else {
    advice = fmt::format("rename it to {}", variable_of_key(*key));
  }
  return Error{Errc::invalid,
               fmt::format("{} asks for protection that the broker would not give; {}, or unset it", name, advice)};
}

Result<void> check_properties_file(io::FileSystem& files, const io::Path& path, const broker::Config& config) {
  const Result<ByteVector> text = io::read_file(files, path, kMaxPropertiesFileSize);
  if (!text) return {};
  const Result<SettingList> settings = broker::read_settings(as_text(*text), path);
  if (!settings) return {};
  for (const broker::Setting& setting : *settings) {
    if (origin_of_key(config, setting.key).starts_with(path)) continue;
    const std::optional<std::string> key = find_unmet_protection(config, setting.key, setting.value);
    if (!key) continue;
    const std::string_view origin = origin_of_key(config, *key);
    if (origin == kOverrideOrigin || origin.starts_with(path)) continue;
    // A variable may replace a setting on purpose. An empty one is more often a compose variable that is not set.
    if (origin.starts_with("KAFKA_")) {
      if (has_given_text(config, *key)) continue;
      return Error{Errc::invalid, fmt::format("{} is empty, which turns off {} of {}; unset the variable, or remove "
                                              "that line",
                                              origin, *key, setting.origin)};
    }
    if (path == kMountedPropertiesFile) continue;
    return Error{Errc::invalid, fmt::format("{} asks for protection with {}, but the broker does not read that file; "
                                            "mount it at {}",
                                            setting.origin, *key, kMountedPropertiesFile)};
  }
  return {};
}

}  // namespace

Result<void> check_unread_settings(const RunBroker& command, const SettingSources& sources,
                                   const broker::Config& config) {
  const bool in_container = is_in_container(sources.variables);
  const bool reads_environment = command.properties_file.empty();
  if (!in_container && (!reads_environment || command.ephemeral)) return {};
  if (in_container && reads_environment) TRY(reject_bitnami_settings(sources.variables, config));
  if (in_container) TRY(check_bitnami_security(sources.variables, config));
  for (const auto& [name, value] : sources.variables) {
    if (describes_a_service(name) || (!in_container && !to_ascii_upper(name).starts_with("KAFKA"))) continue;
    TRY(check_variable(command, config, name, value));
  }
  if (!in_container || !reads_environment) return {};
  for (const char* path : kUsualPropertiesFiles) TRY(check_properties_file(sources.files, path, config));
  return {};
}

}  // namespace cordwood::server
