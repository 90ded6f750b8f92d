#include "server/settings/kafka_variables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <utility>

#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/hints/key_suggestion.h"
#include "broker/configs/security/protection_requests.h"
#include "broker/configs/security/security_settings.h"
#include "broker/configs/setting_messages.h"
#include "security/java_options.h"
#include "server/settings/secret_files.h"

namespace cordwood::server {
namespace {

using broker::configs::variable_of_key;

constexpr std::string_view kVariablePrefix = "KAFKA_";
constexpr std::string_view kLogLevelVariable = "KAFKA_LOG4J_ROOT_LOGLEVEL";

// These variables are not settings themselves, but load_broker_settings() reads them.
bool is_read_elsewhere(std::string_view name, std::string_view value) {
  return is_secret_file_variable(name) || security::has_security_options(name, value);
}

// A PEM text or a JAAS entry in a YAML block has real line breaks, which would end a properties value.
std::string on_one_line(std::string_view key, std::string value) {
  const broker::configs::BrokerKey* known = broker::configs::find_prefixed_key(key);
  constexpr std::string_view kLongKeys[] = {"ssl.keystore.key", "ssl.keystore.certificate.chain",
                                            "ssl.truststore.certificates", "sasl.jaas.config"};
  if (known == nullptr || std::ranges::count(kLongKeys, known->name) == 0) return value;
  boost::replace_all(value, "\r\n", "\n");
  boost::replace_all(value, "\\\n", "\n");
  boost::replace_all(value, "\n", "\\n");
  return value;
}

bool is_broker_key(std::string_view key) {
  return broker::configs::find_broker_key(key) != nullptr || broker::configs::has_free_name(key) ||
         key == broker::configs::kSegmentMsAlias;
}

// An application's variables can have the names of broker settings, and values that do not suit a broker:
// KAFKA_REQUEST_TIMEOUT_MS=30s, KAFKA_COMPRESSION_TYPE=none. They must not stop the start.
bool is_meant_for_another_program(const broker::Setting& setting) {
  const broker::configs::BrokerKey* key = broker::configs::find_broker_key(setting.key);
  if (key == nullptr || setting.value.contains("${")) return false;
  if (broker::configs::read_config_value(*key, setting.value)) return false;
  constexpr std::string_view kAlsoClientKeys[] = {"compression.type", "connections.max.idle.ms", "fetch.max.bytes",
                                                  "request.timeout.ms"};
  return key->effect == broker::configs::Effect::ignored || key->name.starts_with("sasl.login.") ||
         std::ranges::count(kAlsoClientKeys, setting.key) > 0;
}

}  // namespace

std::string key_of_variable(std::string_view name) {
  std::string key = to_ascii_lower(name.substr(kVariablePrefix.size()));
  std::ranges::replace(key, '_', '.');
  boost::replace_all(key, "...", "-");
  boost::replace_all(key, "..", "_");
  return key;
}

Result<std::vector<broker::Setting>> settings_from_variables(const Variables& variables, Logger& logger) {
  std::vector<broker::Setting> settings;
  std::vector<std::string_view> used;
  std::vector<std::string_view> ignored;
  for (const auto& [name, value] : variables) {
    if (!name.starts_with(kVariablePrefix) || name == kLogLevelVariable) continue;
    if (is_read_elsewhere(name, value)) {
      used.push_back(name);
      continue;
    }
    const std::string key = key_of_variable(name);
    if (!is_broker_key(key)) {
      if (const auto near = broker::configs::suggest_broker_key(key, value)) {
        logger.warn("{} is not a broker setting and is ignored; {}", name,
                    near->question(variable_of_key(near->key), ""));
      } else {
        ignored.push_back(name);
      }
      continue;
    }
    // The image writes KEY=VALUE into a properties file, so escapes apply and a line break ends the value.
    Result<std::vector<broker::Setting>> lines =
        broker::read_settings(fmt::format("{}={}", key, on_one_line(key, value)), name);
    if (!lines || lines->empty()) {
      const broker::configs::BrokerKey* known = broker::configs::find_prefixed_key(key);
      if (known == nullptr || known->effect == broker::configs::Effect::ignored) {
        ignored.push_back(name);
        continue;
      }
      if (!broker::configs::needs_secured_listener(*known)) {
        return Error{Errc::invalid,
                     fmt::format("{} is not a valid properties value; use UTF-8 and double each backslash", name)};
      }
      // It may be a client's, so it must not stop the start. But a secured listener must not run without it.
      lines = std::vector<broker::Setting>{{key, value}};
    }
    broker::Setting& setting = lines->front();
    if (is_meant_for_another_program(setting)) {
      logger.warn("{} is ignored, because its value is not valid for the broker setting {}", name, key);
      continue;
    }
    if (lines->size() > 1)
      logger.warn("{} has several lines, and only the first is used; write the value on one line", name);
    setting.origin = name;
    settings.push_back(std::move(setting));
    used.push_back(name);
  }
  if (!used.empty()) logger.info("using settings from the environment: {}", fmt::join(used, ", "));
  if (!ignored.empty()) logger.info("ignoring variables that are not broker settings: {}", fmt::join(ignored, ", "));
  return settings;
}

std::string listeners_from_advertised(std::string_view advertised, LoopbackHosts loopback) {
  std::vector<std::string> listeners = broker::configs::split_list(advertised);
  for (std::string& listener : listeners) {
    const std::size_t scheme = listener.find("://");
    const std::size_t port = listener.rfind(':');
    if (scheme == std::string::npos || port <= scheme) continue;
    const std::string host = to_ascii_lower(listener.substr(scheme + 3, port - scheme - 3));
    const bool is_loopback = host == "localhost" || host.starts_with("127.") || host == "[::1]";
    if (!is_loopback || loopback == LoopbackHosts::replace) listener.replace(scheme + 3, host.size(), "0.0.0.0");
  }
  return fmt::format("{}", fmt::join(listeners, ","));
}

void apply_log_level(const Variables& variables, Logger& logger) {
  const std::string level = to_ascii_upper(java_trimmed(find_variable(variables, kLogLevelVariable).value_or("")));
  if (level.empty()) return;
  constexpr std::pair<std::string_view, Severity> kLevels[] = {
      {"ALL", Severity::debug}, {"TRACE", Severity::debug}, {"DEBUG", Severity::debug}, {"INFO", Severity::info},
      {"WARN", Severity::warn}, {"ERROR", Severity::error}, {"FATAL", Severity::error}, {"OFF", Severity::error}};
  for (const auto& [name, severity] : kLevels) {
    if (name != level) continue;
    logger.info("using the log level {} from {}", level, kLogLevelVariable);
    logger.set_minimum(severity);
    return;
  }
  logger.warn("{} is ignored; use DEBUG, INFO, WARN or ERROR", kLogLevelVariable);
}

}  // namespace cordwood::server
