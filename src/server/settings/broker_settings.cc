#include "server/settings/broker_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <set>
#include <utility>

#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/config_providers.h"
#include "broker/configs/hints/key_suggestion.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/security_settings.h"
#include "broker/configs/setting_messages.h"
#include "broker/configs/tiering/remote_store_settings.h"
#include "security/java_options.h"
#include "server/prepared/prepared_data.h"
#include "server/settings/container_defaults.h"
#include "server/settings/kafka_variables.h"
#include "server/settings/secret_files.h"
#include "server/settings/setting_list.h"
#include "server/settings/shell_syntax.h"
#include "server/settings/unread_settings.h"
#include "storage/directory_files.h"

namespace cordwood::server {
namespace {

using broker::Setting;

constexpr const char* kDefaultClusterDirectory = "./cordwood-cluster";

bool is_from_variable(const Setting& setting) {
  return setting.origin.starts_with("KAFKA_");
}

io::Path locate_file(const SettingSources& sources, const io::Path& path) {
  return sources.locate ? sources.locate(path) : path;
}

Result<SettingList> read_settings_file(const SettingSources& sources, const io::Path& path) {
  const Result<ByteVector> text = io::read_file(sources.files, locate_file(sources, path), kMaxPropertiesFileSize);
  if (!text) {
    return Error{
        text.error().code,
        fmt::format("cannot read the properties file: {}; check the path and its permissions", text.error().message())};
  }
  return broker::read_settings(as_text(*text), path);
}

Result<SettingList> read_settings_file_if_present(const SettingSources& sources, const io::Path& path, Logger& logger) {
  const Result<bool> exists = sources.files.exists(locate_file(sources, path));
  if (exists && !*exists) return SettingList();
  logger.info("using settings from {}", path);
  return read_settings_file(sources, path);
}

Result<SettingList> read_environment(const SettingSources& sources, Logger& logger) {
  const bool in_container = is_in_container(sources.variables);
  SettingList settings;
  if (in_container) settings = TRY(read_settings_file_if_present(sources, kMountedPropertiesFile, logger));
  for (Setting& setting : TRY(settings_from_variables(sources.variables, logger))) {
    // The image's scripts treat these two as unset if they are empty.
    const bool is_address = setting.key == "listeners" || setting.key == "advertised.listeners";
    if (!is_address || !setting.value.empty()) settings.push_back(std::move(setting));
  }
  if (in_container && settings.empty()) return read_settings_file_if_present(sources, kFallbackPropertiesFile, logger);
  return settings;
}

// The keys of one group set the same thing.
std::vector<std::vector<std::string_view>> synonym_groups() {
  return {{"log.dirs", "log.dir"},
          {"node.id", "broker.id"},
          {"log.retention.ms", "log.retention.minutes", "log.retention.hours"},
          {"log.roll.ms", "log.roll.hours"},
          {"log.roll.jitter.ms", "log.roll.jitter.hours"}};
}

// An override also replaces the variables that give the same thing under another key, which might otherwise win.
void drop_overridden_variables(const RunBroker& command, const Variables& variables, SettingList& settings,
                               Logger& logger) {
  const auto is_overridden = [&](std::string_view key) {
    return std::ranges::any_of(command.overrides, [&](const auto& each) { return each.first == key; });
  };
  const auto drop = [&](std::string_view key) {
    std::erase_if(settings, [&](const Setting& each) { return is_from_variable(each) && each.key == key; });
  };
  const auto drop_synonym = [&](std::string_view key, std::string_view winner) {
    const Setting* setting = find_setting(settings, key);
    if (setting != nullptr && is_from_variable(*setting) && !is_overridden(key)) {
      logger.warn("{} is ignored, because the command line sets {}", setting->origin, winner);
    }
    drop(key);
  };
  for (const auto& keys : synonym_groups()) {
    const auto winner = std::ranges::find_if(keys, is_overridden);
    if (winner == keys.end()) continue;
    for (const std::string_view key : keys) drop_synonym(key, *winner);
    // log.segment.ms is only a fallback, so it is replaced but replaces nothing.
    if (keys.front() == "log.roll.ms") drop_synonym(broker::configs::kSegmentMsAlias, *winner);
  }
  // Outside a container, the variable probably describes another broker.
  if (is_overridden("listeners") && !is_in_container(variables)) drop("advertised.listeners");
}

// A variable that was meant for another program can hide the data of earlier starts.
void warn_if_default_directory_is_hidden(io::FileSystem& files, const SettingList& settings,
                                         const broker::Config& config, Logger& logger) {
  const auto chosen = std::ranges::find_if(settings.rbegin(), settings.rend(), [](const Setting& each) {
    return each.key == "log.dirs" || each.key == "log.dir";
  });
  if (chosen == settings.rend() || !is_from_variable(*chosen)) return;
  const io::Path usual = broker::Config().log_dirs.front();
  const auto meta = storage::read_meta_properties(files, usual);
  if (!meta || !meta->has_value()) return;
  const auto is_usual = [&](const io::Path& each) {
    const Result<io::Path> left = files.canonical(each);
    const Result<io::Path> right = files.canonical(usual);
    return left && right && *left == *right;
  };
  if (std::ranges::any_of(config.log_dirs, is_usual)) return;
  logger.warn("{} selects {}, so the data in {} is not served; unset the variable to use that data", chosen->origin,
              fmt::join(config.log_dirs, ","), usual);
}

// A file or a variable that was meant for a permanent broker must not make a test use its data or its ports.
void apply_ephemeral(const RunBroker& command, const Variables& variables, SettingList& settings) {
  const auto drop = [&](std::initializer_list<std::string_view> keys) {
    std::erase_if(settings, [&](const Setting& each) {
      return each.origin != kOverrideOrigin && std::ranges::count(keys, each.key) > 0;
    });
  };
  drop({"log.dirs", "log.dir", "metadata.log.dir"});
  // A container has its own ports, and a loopback listener could not be reached from outside.
  if (!is_in_container(variables)) {
    drop({"listeners", "advertised.listeners", "cordwood.inspector.listener"});
    if (find_setting(settings, "listeners") == nullptr) drop({"listener.security.protocol.map"});
    set_default(settings, "listeners", "PLAINTEXT://127.0.0.1:0");
    set_default(settings, "cordwood.inspector.listener", "127.0.0.1:0");
  }
  set_default(settings, "group.initial.rebalance.delay.ms", "0");
  if (needs_temporary_directory(command)) {
    set_default(settings, "offsets.topic.num.partitions", "1");
    set_default(settings, "transaction.state.log.num.partitions", "1");
    if (command.remote_storage) set_default(settings, "rlmm.config.remote.log.metadata.topic.num.partitions", "1");
  }
}

void derive_listeners(const Variables& variables, SettingList& settings, Logger& logger) {
  const Setting* advertised = find_setting(settings, "advertised.listeners");
  if (advertised == nullptr || advertised->origin != "KAFKA_ADVERTISED_LISTENERS") return;
  if (find_setting(settings, "listeners") != nullptr) return;
  Setting listeners = *advertised;
  listeners.key = "listeners";
  listeners.value = listeners_from_advertised(
      advertised->value, is_in_container(variables) ? LoopbackHosts::replace : LoopbackHosts::keep);
  logger.info("KAFKA_LISTENERS is not set, so the broker listens on the ports of KAFKA_ADVERTISED_LISTENERS");
  settings.push_back(std::move(listeners));
}

// Changes the first client listener, and its advertised address if that had the same port.
void apply_port(std::uint16_t port, SettingList& settings) {
  set_default(settings, "listeners", "PLAINTEXT://127.0.0.1:9092");
  const Setting* controller_names = find_setting(settings, "controller.listener.names");
  const std::vector<std::string> controllers =
      broker::configs::split_list(controller_names == nullptr ? "" : to_ascii_upper(controller_names->value));
  const auto name_of = [](const std::string& address) {
    return to_ascii_upper(address.substr(0, address.find("://")));
  };
  const auto port_of = [](const std::string& address) { return address.substr(address.rfind(':') + 1); };

  std::optional<std::string> changed;
  for (const std::string_view key : {"listeners", "advertised.listeners"}) {
    Setting* setting = find_setting(settings, key);
    if (setting == nullptr) return;
    std::vector<std::string> addresses = broker::configs::split_list(setting->value);
    const auto address = std::ranges::find_if(addresses, [&](const std::string& each) {
      if (changed) return name_of(each) == name_of(*changed) && port_of(each) == port_of(*changed);
      return each.contains("://") && std::ranges::count(controllers, name_of(each)) == 0;
    });
    if (address == addresses.end()) return;
    changed = *address;
    *address = fmt::format("{}{}", address->substr(0, address->rfind(':') + 1), port);
    setting->value = fmt::format("{}", fmt::join(addresses, ","));
  }
}

bool has_effect(const Setting& setting) {
  // Clients have this setting too, and it acts only together with the other settings of a cluster member.
  if (setting.key == "request.timeout.ms") return false;
  const broker::configs::BrokerKey* key = broker::configs::find_broker_key(setting.key);
  // Clients have the TLS and SASL settings too, and those act only together with `listeners`.
  return key != nullptr && key->effect != broker::configs::Effect::ignored &&
         !broker::configs::needs_secured_listener(*key);
}

Result<void> choose_cluster_id(const SettingSources& sources, const SettingList& settings, broker::Config& config,
                               Logger& logger) {
  const std::string wanted(java_trimmed(find_variable(sources.variables, "CLUSTER_ID").value_or("")));
  bool is_formatted = false;
  for (const io::Path& directory : config.log_dirs) {
    // The start reports a directory that cannot be read.
    const auto meta = storage::read_meta_properties(sources.files, directory);
    if (meta && !meta->has_value()) continue;
    is_formatted = true;
    if (!meta || wanted.empty() || (*meta)->cluster_id == wanted) continue;
    // Many programs use this name, so it stops only a broker that is configured through the environment.
    if (!is_in_container(sources.variables) && std::ranges::none_of(settings, is_from_variable)) {
      logger.warn("CLUSTER_ID is ignored, because the data in {} belongs to cluster {}", directory,
                  (*meta)->cluster_id);
      return {};
    }
    return Error{Errc::invalid, fmt::format("CLUSTER_ID is {0}, but the data in {1} belongs to cluster {2}; set "
                                            "CLUSTER_ID={2}, unset it, or use another data directory",
                                            wanted, directory, (*meta)->cluster_id)};
  }
  if (!wanted.empty()) {
    logger.info("using the cluster id from CLUSTER_ID");
    config.cluster_id = wanted;
  } else if (!is_formatted && is_in_container(sources.variables)) {
    config.cluster_id = kImageClusterId;
  }
  return {};
}

bool uses_container_defaults(const RunBroker& command, const Variables& variables) {
  return command.properties_file.empty() && is_in_container(variables);
}

// Applies the flags, the placeholders and the defaults to the user's settings.
Result<void> complete_settings(const RunBroker& command, const SettingSources& sources, SettingList& settings,
                               Logger& logger) {
  if (command.remote_storage) {
    settings.push_back({std::string(remote_log::kRemoteStorageKey), *command.remote_storage, "--remote-storage"});
  }
  if (sources.prepared != nullptr) sources.prepared->add_defaults(settings);
  if (command.ephemeral) apply_ephemeral(command, sources.variables, settings);
  if (command.data_dir) settings.push_back({"log.dirs", *command.data_dir, "--data-dir"});
  const auto variable = [&](std::string_view name) { return find_variable(sources.variables, name); };
  TRY(broker::configs::resolve_placeholders(settings, {sources.files, variable, sources.locate}));
  derive_listeners(sources.variables, settings, logger);
  if (uses_container_defaults(command, sources.variables)) add_container_defaults(sources.files, settings);
  if (command.brokers && find_setting(settings, "log.dir") == nullptr) {
    set_default(settings, "log.dirs", kDefaultClusterDirectory);
  }
  if (command.port) apply_port(*command.port, settings);
  return {};
}

// They also replace the common settings that give the same thing under another key, which might otherwise win.
void add_broker_overrides(const RunBroker& command, NodeId id, SettingList& settings) {
  const std::string origin = fmt::format("{} {}", kBrokerOverrideOrigin, id);
  for (const BrokerOverride& own : command.broker_overrides) {
    if (own.broker != id.value) continue;
    for (const auto& keys : synonym_groups()) {
      if (std::ranges::count(keys, own.key) == 0) continue;
      std::erase_if(settings, [&](const Setting& each) {
        return each.origin != origin && std::ranges::count(keys, each.key) > 0;
      });
    }
    settings.push_back({own.key, own.value, origin});
  }
}

// Passes each line on only once, because the settings are read again for every broker that has its own.
class OnceLogger final : public Logger {
 public:
  explicit OnceLogger(Logger& target) : target_(target) { set_minimum(target.minimum()); }
  void write(Severity severity, std::string_view line) override {
    if (written_.emplace(line).second) target_.write(severity, line);
  }

 private:
  Logger& target_;
  std::set<std::string> written_;
};

// Without `id`, it returns the common settings.
Result<BrokerSettings> load_settings_of(std::optional<NodeId> id, const RunBroker& command,
                                        const SettingSources& sources,
                                        const std::optional<io::Path>& temporary_directory, Logger& logger) {
  const bool reads_environment = command.properties_file.empty();
  const bool has_container_defaults = uses_container_defaults(command, sources.variables);
  SettingList settings = TRY(read_user_settings(command, sources, logger));
  const bool has_no_settings =
      reads_environment && command.overrides.empty() && std::ranges::none_of(settings, has_effect);
  const bool chooses_inspector = find_setting(settings, "cordwood.inspector.listener") != nullptr;

  if (id) add_broker_overrides(command, *id, settings);
  TRY(complete_settings(command, sources, settings, logger));
  warn_about_shell_syntax(settings, logger);
  if (reads_environment) TRY(add_secret_files(sources.files, sources.variables, settings));
  if (temporary_directory) settings.push_back({"log.dirs", *temporary_directory, "--ephemeral"});
  if (sources.prepared != nullptr) sources.prepared->add_directories(settings);

  BrokerSettings result{TRY(broker::Config::from_settings(settings, logger)),
                        has_container_defaults && !chooses_inspector};
  result.config.java_options = find_variable(sources.variables, kJavaOptionsVariable).value_or("");
  const auto variable = [&](std::string_view name) { return find_variable(sources.variables, name); };
  result.config.java_variables = security::find_java_variables(security::JavaProgram::broker, variable);
  broker::configs::read_store_variables(result.config, variable);
  if (!id) TRY(check_unread_settings(command, sources, result.config));
  // The everyday flags keep the broker on loopback, so the inspector behaves as it does without them.
  if (has_no_settings && !has_container_defaults) result.config.inspector_actions = true;
  if (reads_environment) TRY(choose_cluster_id(sources, settings, result.config, logger));
  if (reads_environment) warn_if_default_directory_is_hidden(sources.files, settings, result.config, logger);
  return result;
}

}  // namespace

bool is_in_container(const Variables& variables) {
  const std::string value = find_variable(variables, "CORDWOOD_CONTAINER").value_or("");
  return !value.empty() && value != "0" && value != "false";
}

bool needs_temporary_directory(const RunBroker& command) {
  return command.ephemeral && !command.data_dir && std::ranges::none_of(command.overrides, [](const auto& each) {
           return each.first == "log.dirs" || each.first == "log.dir";
         });
}

Result<std::vector<Setting>> read_user_settings(const RunBroker& command, const SettingSources& sources,
                                                Logger& logger) {
  SettingList settings = TRY(command.properties_file.empty() ? read_environment(sources, logger)
                                                             : read_settings_file(sources, command.properties_file));
  if (command.properties_file.empty()) drop_overridden_variables(command, sources.variables, settings, logger);
  for (const auto& [key, value] : command.overrides) settings.push_back({key, value, std::string(kOverrideOrigin)});
  return settings;
}

Result<BrokerSettings> load_broker_settings(const RunBroker& command, const SettingSources& sources,
                                            const std::optional<io::Path>& temporary_directory, Logger& logger) {
  OnceLogger once(logger);
  BrokerSettings settings = TRY(load_settings_of(std::nullopt, command, sources, temporary_directory, once));
  for (const BrokerOverride& own : command.broker_overrides) {
    const NodeId id{own.broker};
    if (settings.own_configs.contains(id)) continue;
    BrokerSettings loaded = TRY(load_settings_of(id, command, sources, temporary_directory, once));
    settings.own_configs.emplace(id, std::move(loaded.config));
  }
  return settings;
}

Result<broker::ListenerAddress> first_client_listener(const RunBroker& command, const SettingSources& sources) {
  MemoryLogger quiet;
  SettingList settings = TRY(read_user_settings(command, sources, quiet));
  std::erase_if(settings, [](const Setting& each) {
    const bool is_needed = each.key.contains("listener") || each.key.starts_with("config.providers");
    return !is_needed || each.key.starts_with("cordwood.") || each.key.starts_with("listener.name.");
  });
  TRY(complete_settings(command, sources, settings, quiet));
  std::map<std::string, std::string> given;
  for (const Setting& setting : settings) given[setting.key] = setting.value;
  broker::Config config;
  if (const Result<void> read = broker::configs::read_listeners(given, config); !read) {
    return Error{read.error().code, broker::configs::explain_setting_error(read.error().what, settings)};
  }
  return config.listeners.front();
}

std::string local_host_of(const broker::ListenerAddress& listener) {
  const bool is_wildcard = listener.host.find_first_not_of("0.:") == std::string::npos;
  if (!is_wildcard) return listener.host;
  return listener.host.contains(':') ? "::1" : "127.0.0.1";
}

}  // namespace cordwood::server
