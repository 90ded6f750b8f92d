#include "broker/configs/tiering/plugin_settings.h"

#include <algorithm>
#include <optional>

#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/config_value.h"
#include "remote_log/settings/store_settings.h"

namespace cordwood::broker::configs {
namespace {

using PluginProperties = std::map<std::string, std::string>;

constexpr const char* kMetadataPrefixKey = "remote.log.metadata.manager.impl.prefix";
constexpr const char* kMetadataReplicasName = "topic.replication.factor";
constexpr const char* kMetadataMinIsrName = "topic.min.isr";

// The names follow "rlmm.config.remote.log.metadata.".
struct MetadataTopicKey {
  std::string_view name;
  ConfigType type;
  double minimum;
  void (*assign)(RemoteLogConfig&, std::int64_t);
};
constexpr MetadataTopicKey kMetadataTopicKeys[] = {
    {"topic.num.partitions", ConfigType::int32, 1,
     [](RemoteLogConfig& to, std::int64_t n) { to.metadata_topic_num_partitions = static_cast<std::int32_t>(n); }},
    {kMetadataReplicasName, ConfigType::int16, 1,
     [](RemoteLogConfig& to, std::int64_t n) { to.metadata_topic_replication_factor = static_cast<std::int16_t>(n); }},
    {kMetadataMinIsrName, ConfigType::int16, 1,
     [](RemoteLogConfig& to, std::int64_t n) { to.metadata_topic_min_isr = static_cast<std::int32_t>(n); }},
    {"topic.retention.ms", ConfigType::int64, -1,
     [](RemoteLogConfig& to, std::int64_t n) { to.metadata_topic_retention_ms = DurationMs{n}; }},
};

// These configure the clients through which Kafka reaches the topic. Cordwood has none: it reads and writes the topic
// as a broker, with the security of the inter-broker listener.
constexpr std::string_view kMetadataClientPrefixes[] = {"common.client.", "producer.",       "consumer.",
                                                        "admin.",         "consume.wait.ms", "initialization.retry."};

std::string_view plugin_text(const PluginProperties& given, const std::string& key) {
  const auto found = given.find(key);
  return found == given.end() ? std::string_view() : trim(found->second);
}

std::string plugin_prefix(const PluginProperties& given, const char* prefix_key) {
  const std::string_view chosen = plugin_text(given, prefix_key);
  return chosen.empty() ? find_broker_key(prefix_key)->default_value : std::string(chosen);
}

std::string metadata_key(const Config& config, std::string_view name) {
  return plugin_prefix(config.given, kMetadataPrefixKey) + "remote.log.metadata." + std::string(name);
}

std::string place_of_plugin_key(const Config& config, const std::string& key) {
  const auto origin = config.origins.find(key);
  return origin == config.origins.end() ? "" : " in " + origin->second;
}

Result<void> read_metadata_manager_key(Config& config, const std::string& key, const std::string& text,
                                       Logger& logger) {
  for (const MetadataTopicKey& known : kMetadataTopicKeys) {
    if (key != metadata_key(config, known.name)) continue;
    const KeyDefinition definition{.name = key, .type = known.type, .rule = rules::at_least(known.minimum)};
    known.assign(config.remote_log, TRY(read_config_value(definition, text)).integer);
    return {};
  }
  const auto is_its_prefix = [&](std::string_view prefix) { return key.starts_with(metadata_key(config, prefix)); };
  if (std::ranges::any_of(kMetadataClientPrefixes, is_its_prefix)) {
    logger.warn("key '{}'{} has no effect, because Cordwood reaches {} over the inter-broker listener", key,
                place_of_plugin_key(config, key), kRemoteLogMetadataTopic);
  } else {
    logger.warn("unknown key '{}'{} is ignored", key, place_of_plugin_key(config, key));
  }
  return {};
}

}  // namespace

bool is_tiering_plugin_key(const PluginProperties& given, std::string_view key) {
  return find_broker_key(key) == nullptr && (key.starts_with(plugin_prefix(given, remote_log::kPluginPrefixKey)) ||
                                             key.starts_with(plugin_prefix(given, kMetadataPrefixKey)));
}

bool is_used_plugin_key(const PluginProperties& given, std::string_view key) {
  const bool is_wanted = equals_ignoring_case(plugin_text(given, remote_log::kSystemEnableKey), "true") ||
                         !plugin_text(given, std::string(remote_log::kRemoteStorageKey)).empty();
  return is_wanted && is_tiering_plugin_key(given, key);
}

Result<void> finish_remote_log_config(Config& config, Logger& logger) {
  // Without origins, because Config::from_settings() adds the place to every error.
  const std::optional<remote_log::StoreSettings> store = TRY(remote_log::parse_store_settings(config.given));
  const std::string metadata_prefix = plugin_prefix(config.given, kMetadataPrefixKey);
  for (const auto& [key, text] : config.given) {
    if (!is_tiering_plugin_key(config.given, key)) continue;
    if (!store) {
      logger.warn("key '{}'{} has no effect, because remote storage is not enabled", key,
                  place_of_plugin_key(config, key));
    } else if (key.starts_with(metadata_prefix)) {
      TRY(read_metadata_manager_key(config, key, text, logger));
    }
  }
  if (!store) return {};
  for (const std::string& warning : store->warnings) logger.warn("{}", warning);
  config.remote_log.is_enabled = true;
  // Clients learn from this key whether topics can be tiered.
  config.given.try_emplace(remote_log::kSystemEnableKey, "true");
  return {};
}

void set_metadata_topic_defaults(Config& config, std::int32_t replication_factor, std::int32_t min_isr) {
  RemoteLogConfig& remote = config.remote_log;
  if (!config.given.contains(metadata_key(config, kMetadataReplicasName))) {
    remote.metadata_topic_replication_factor = static_cast<std::int16_t>(replication_factor);
  }
  if (!config.given.contains(metadata_key(config, kMetadataMinIsrName))) {
    remote.metadata_topic_min_isr = std::min<std::int32_t>(min_isr, remote.metadata_topic_replication_factor);
  }
}

}  // namespace cordwood::broker::configs
