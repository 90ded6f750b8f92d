#include "broker/config.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include "base/text/properties.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/config_bindings.h"
#include "broker/configs/consumer_group_settings.h"
#include "broker/configs/groups/share_group_settings.h"
#include "broker/configs/groups/streams_group_settings.h"
#include "broker/configs/hints/key_suggestion.h"
#include "broker/configs/listeners.h"
#include "broker/configs/log/cordoned_dirs.h"
#include "broker/configs/log/roll_limits.h"
#include "broker/configs/placeholders.h"
#include "broker/configs/security/provided_values.h"
#include "broker/configs/security/security_settings.h"
#include "broker/configs/setting_messages.h"
#include "broker/configs/tiering/plugin_settings.h"
#include "broker/configs/tiering/tiering_rules.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {
namespace {

using configs::BrokerKey;
using configs::ConfigValue;
using configs::Effect;
using Given = std::map<std::string, std::string>;

Given last_values(const std::vector<Setting>& settings) {
  Given given;
  for (const Setting& setting : settings) given[setting.key] = setting.value;
  return given;
}

bool is_read_from_file(const BrokerKey& key) {
  return key.effect != Effect::ignored && key.scope != configs::Scope::dynamic_only;
}

Result<void> check_names(const std::vector<Setting>& settings, Logger& logger) {
  const Given given = last_values(settings);
  std::set<std::string> told;
  for (const Setting& setting : settings) {
    const BrokerKey* key = configs::find_broker_key(setting.key);
    if (key != nullptr && is_read_from_file(*key)) continue;
    // check_security_settings() checks the keys of listeners.
    if (setting.key.starts_with("config.providers") || setting.key.starts_with("listener.name.")) continue;
    if (configs::is_tiering_plugin_key(given, setting.key)) continue;  // for finish_remote_log_config()
    std::string place = setting.origin.empty() ? "" : " in " + setting.origin;
    std::string hint;
    if (key == nullptr && !configs::has_free_name(setting.key)) {
      const std::string value = setting.substitutions.empty() ? setting.value : "";
      if (const auto suggestion = configs::suggest_broker_key(setting.key, value)) hint = "; " + suggestion->question();
      if (configs::nearest_broker_key(setting.key) != nullptr) {
        return Error{Errc::invalid, fmt::format("unknown key '{}'{}{}", setting.key, place, hint)};
      }
    }
    if (!told.insert(setting.key).second) continue;
    if (key == nullptr) {
      logger.warn("unknown key '{}'{} is ignored{}", setting.key, place, hint);
    } else if (key->scope == configs::Scope::dynamic_only) {
      logger.warn("key '{}'{} has no effect, because it is only a dynamic setting; set it with `cordwood configs`",
                  setting.key, place);
    } else {
      logger.warn("key '{}'{} has no effect in Cordwood", setting.key, place);
    }
  }
  return {};
}

// If a line of a private key or a JAAS configuration lacks its backslash, the next lines are read as keys. Those must
// appear neither in a warning nor in DescribeConfigs. Real keys have dots, and such lines do not.
std::vector<Setting> without_spilled_secrets(const std::vector<Setting>& settings, Logger& logger) {
  std::vector<Setting> kept;
  bool has_warned = false;
  for (const Setting& setting : settings) {
    const BrokerKey* previous = kept.empty() ? nullptr : configs::find_prefixed_key(kept.back().key);
    const bool is_spilled = previous != nullptr && previous->type == configs::ConfigType::password &&
                            !setting.key.contains('.') && configs::find_broker_key(setting.key) == nullptr;
    if (!is_spilled) {
      kept.push_back(setting);
      has_warned = false;
    } else if (!std::exchange(has_warned, true)) {
      logger.warn("{} is ignored; if it continues the value of {}, end each earlier line with a backslash",
                  setting.origin.empty() ? "an unknown key" : setting.origin, kept.back().key);
    }
  }
  return kept;
}

std::vector<Setting> with_segment_ms_renamed(std::vector<Setting> settings, Logger& logger) {
  constexpr std::string_view kKafkaKey = "log.roll.ms";
  const auto last = std::ranges::find(settings.rbegin(), settings.rend(), configs::kSegmentMsAlias, &Setting::key);
  if (last == settings.rend()) return settings;
  const std::string place = last->origin.empty() ? "" : " in " + last->origin;
  if (std::ranges::count(settings, kKafkaKey, &Setting::key) > 0) {
    logger.warn("key '{}'{} is ignored, because Kafka's key '{}' is set", last->key, place, kKafkaKey);
  } else if (const auto time = configs::read_config_value(*configs::find_broker_key(kKafkaKey), last->value);
             !time || time->integer < 1) {
    // Kafka starts whatever the value is.
    logger.warn("key '{}'{} is ignored, because its value is not a positive number of milliseconds; Kafka's key is '{}'",
                last->key, place, kKafkaKey);
  } else {
    logger.warn("key '{}'{} is used as '{}'; rename it, because Kafka knows only that name", last->key, place, kKafkaKey);
    last->key = kKafkaKey;
  }
  std::erase_if(settings, [](const Setting& setting) { return setting.key == configs::kSegmentMsAlias; });
  return settings;
}

// node.id and broker.id are one setting with two names.
Result<void> join_node_id_and_broker_id(Given& given) {
  auto node = given.find("node.id");
  auto broker = given.find("broker.id");
  if (node != given.end() && broker != given.end()) {
    if (configs::trim(node->second) == configs::trim(broker->second)) return {};
    return Error{Errc::invalid, fmt::format("You must set `node.id` to the same value as `broker.id`, not to {} and {}.",
                                            node->second, broker->second)};
  }
  if (node != given.end()) given.emplace("broker.id", node->second);
  if (broker != given.end()) given.emplace("node.id", broker->second);
  return {};
}

// Kafka calls a number that is too large for its type "not a number".
std::string maximum_if_exceeded(const BrokerKey& key, std::string_view text) {
  using enum configs::ConfigType;
  text = configs::trim(text);
  if (key.type != int16 && key.type != int32 && key.type != int64) return "";
  if (text.empty() || text.find_first_not_of("0123456789") != std::string_view::npos) return "";
  if (configs::read_config_value({.name = key.name, .type = key.type}, text)) return "";
  std::int64_t maximum = key.type == int16 ? INT16_MAX : key.type == int32 ? INT32_MAX : INT64_MAX;
  const bool has_upper_bound = key.rule.rule == configs::Rule::between || key.rule.rule == configs::Rule::between_or;
  if (has_upper_bound && key.rule.high < static_cast<double>(maximum)) maximum = static_cast<std::int64_t>(key.rule.high);
  return fmt::format(" (the maximum is {})", maximum);
}

Result<void> check_values(const Given& given) {
  for (const BrokerKey& key : configs::broker_keys()) {
    auto at = given.find(std::string(key.name));
    if (at == given.end() || key.scope == configs::Scope::dynamic_only) continue;
    // A key without effect keeps a placeholder that could not be resolved, and Kafka checks only resolved values.
    if (configs::has_placeholder(given, at->second) &&
        (key.effect == Effect::ignored || (configs::needs_secured_listener(key) && !configs::has_secured_listener(given)))) {
      continue;
    }
    if (const auto value = configs::read_config_value(key, at->second); !value) {
      return Error{value.error().code, value.error().what + maximum_if_exceeded(key, at->second)};
    }
    if (const auto error = configs::check_roll_limit(key.name, at->second)) return Error{Errc::invalid, *error};
  }
  return {};
}

// The value of a given key that has passed check_values; nothing when it was not given.
std::optional<ConfigValue> value_of(const Given& given, const std::string& name) {
  auto at = given.find(name);
  if (at == given.end()) return {};
  auto value = configs::read_config_value(*configs::find_broker_key(name), at->second);
  CHECK(value.has_value(), "{} was checked", name);
  return std::move(*value);
}

// Rules that look at more than one key, with Kafka's texts.
Result<void> check_together(const Config& config) {
  metadata::Image nothing_dynamic;
  auto integer = [&](std::string_view key) {
    auto value = configs::effective_broker_value(config, nothing_dynamic, key);
    return value ? value->integer : 0;
  };
  for (const char* key : {"log.retention.ms", "log.retention.minutes", "log.retention.hours"}) {
    auto retention = configs::effective_broker_value(config, nothing_dynamic, key);
    if (!retention) continue;
    if (retention->integer == 0) {
      const std::string synonym = key == std::string_view("log.retention.ms") ? "" : fmt::format(", but {} is 0", key);
      return Error{Errc::invalid, "log.retention.ms must be unlimited (-1) or, equal or greater than 1" + synonym};
    }
    break;
  }
  if (integer("log.cleaner.min.compaction.lag.ms") > integer("log.cleaner.max.compaction.lag.ms")) {
    return Error{Errc::invalid,
                 fmt::format("conflict topic config setting min.compaction.lag.ms ({}) > max.compaction.lag.ms ({})",
                             integer("log.cleaner.min.compaction.lag.ms"), integer("log.cleaner.max.compaction.lag.ms"))};
  }
  if (config.remote_log.is_enabled) {
    const auto error = configs::check_tiering_defaults(config, nothing_dynamic, configs::DefaultsChecked::at_startup);
    if (error) return Error{Errc::invalid, *error};
  }
  if (const auto cordoned = value_of(config.given, configs::kCordonedLogDirsKey)) {
    if (const auto error = configs::check_cordoned_log_dirs(config, cordoned->text)) return Error{Errc::invalid, *error};
  }
  if (config.group_min_session_timeout_ms > config.group_max_session_timeout_ms) {
    return Error{Errc::invalid,
                 fmt::format("group.min.session.timeout.ms ({}) must not exceed group.max.session.timeout.ms ({})",
                             config.group_min_session_timeout_ms, config.group_max_session_timeout_ms)};
  }
  return {};
}

Result<Config> make_config(const std::vector<Setting>& settings, Logger& logger) {
  Config config;
  config.given = last_values(settings);
  for (const Setting& setting : settings) config.origins[setting.key] = setting.origin;
  std::erase_if(config.origins, [](const auto& origin) { return origin.second.empty(); });
  configs::record_provided_values(settings, config);
  TRY(join_node_id_and_broker_id(config.given));
  TRY(check_values(config.given));
  TRY(configs::read_process_roles(config));
  for (const auto bindings : {configs::config_bindings(), configs::remote_log_bindings()}) {
    for (const configs::Binding& binding : bindings) {
      if (auto value = value_of(config.given, std::string(binding.key))) binding.assign(config, *value);
    }
  }
  if (auto dirs = value_of(config.given, "log.dirs")) {
    config.log_dirs = dirs->items;
  } else if (auto dir = value_of(config.given, "log.dir")) {
    config.log_dirs = dir->items;
  }
  for (const std::string& directory : config.log_dirs) {
    if (!directory.starts_with('~')) continue;
    logger.warn("log directory {}: '~' is not expanded to the home directory; use an absolute path", directory);
  }
  for (const char* key : {"log.dirs", "log.dir", "metadata.log.dir"}) {
    const auto value = value_of(config.given, key);
    if (!value || !(value->text.starts_with('"') || value->text.starts_with('\''))) continue;
    logger.warn("{}={}: properties files do not use quotes, so they become part of the directory name; remove them", key,
                value->text);
  }
  TRY(configs::read_listeners(config.given, config));
  TRY(configs::finish_remote_log_config(config, logger));
  TRY(configs::finish_cluster_config(config, logger));
  TRY(configs::check_security_settings(config, logger));
  TRY(check_together(config));
  TRY(configs::finish_consumer_group_config(config));
  // Kafka does not start after these errors. A file that an earlier release of Cordwood accepted has to keep working.
  if (const Result<void> checked = configs::check_share_group_config(config); !checked) {
    logger.warn("share groups may not work as configured: {}", checked.error().what);
  }
  if (const Result<void> checked = configs::check_streams_group_config(config); !checked) {
    logger.warn("streams groups may not work as configured: {}", checked.error().what);
  }
  return config;
}

// For callers that give no access to files and variables.
Result<Config> make_config_without_providers(std::vector<Setting> settings,
                                             const std::vector<std::pair<std::string, std::string>>& overrides,
                                             Logger& logger) {
  for (const auto& [key, value] : overrides) settings.push_back({key, value});
  TRY(configs::reject_placeholders(last_values(settings)));
  return Config::from_settings(settings, logger);
}

}  // namespace

Result<std::vector<Setting>> read_settings(std::string_view text, std::string_view file_name) {
  auto properties = read_properties(text);
  if (!properties) return Error{Errc::invalid, fmt::format("{} {}", file_name, properties.error().what)};
  std::vector<Setting> settings;
  for (Property& property : *properties) {
    settings.push_back({std::move(property.key), std::move(property.value), fmt::format("{} line {}", file_name, property.line)});
  }
  return settings;
}

Result<Config> Config::from_settings(const std::vector<Setting>& written, Logger& logger) {
  const std::vector<Setting> settings = with_segment_ms_renamed(without_spilled_secrets(written, logger), logger);
  TRY(check_names(settings, logger));
  configs::RedactingLogger redacting(settings, logger);
  Result<Config> config = make_config(settings, redacting);
  if (config) return config;
  return Error{config.error().code, configs::explain_setting_error(config.error().what, settings)};
}

Result<Config> Config::from_properties(const std::vector<std::pair<std::string, std::string>>& properties,
                                       Logger& logger) {
  return make_config_without_providers({}, properties, logger);
}

Result<Config> Config::from_file(std::string_view text, std::string_view file_name,
                                 const std::vector<std::pair<std::string, std::string>>& overrides, Logger& logger) {
  return make_config_without_providers(TRY(read_settings(text, file_name)), overrides, logger);
}

void Config::set_bound_port(const std::string& listener_name, std::uint16_t port) {
  const auto settle = [&](std::vector<ListenerAddress>& addresses) {
    for (ListenerAddress& address : addresses) {
      if (address.name == listener_name && address.port == 0) address.port = port;
    }
  };
  settle(listeners);
  if (advertised_listeners) settle(*advertised_listeners);
}

}  // namespace cordwood::broker
