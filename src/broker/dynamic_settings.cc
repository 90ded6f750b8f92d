#include "broker/dynamic_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "broker/configs/broker_configs.h"
#include "broker/configs/cleaner_options.h"
#include "broker/configs/config_bindings.h"
#include "broker/configs/config_value.h"
#include "broker/configs/hints/key_suggestion.h"
#include "broker/configs/listeners.h"
#include "broker/configs/log/cordoned_dirs.h"
#include "broker/configs/security/dynamic_placeholders.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/configs/security/security_settings.h"
#include "broker/configs/setting_messages.h"
#include "broker/configs/tiering/plugin_settings.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/metadata/features.h"
#include "storage/text_number.h"

namespace cordwood::broker {
namespace {

constexpr const char* kMaxConnectionsKey = "max.connections";
constexpr const char* kMaxConnectionsPerIpKey = "max.connections.per.ip";
constexpr const char* kConnectionOverridesKey = "max.connections.per.ip.overrides";
constexpr const char* kConnectionRateSetting = "max.connection.creation.rate";
constexpr const char* kProducerIdExpirationKey = "producer.id.expiration.ms";
constexpr const char* kPartitionVerificationKey = "transaction.partition.verification.enable";
constexpr const char* kMinIsrKey = "min.insync.replicas";
constexpr const char* kReplicaFetchersKey = "num.replica.fetchers";
constexpr const char* kLogMoveRateKey = "replica.alter.log.dirs.io.max.bytes.per.second";

// In order of precedence.
std::array<metadata::ConfigResource, 2> dynamic_resources_of(const Config& config) {
  return {
      {{metadata::ResourceType::broker, std::to_string(config.node_id.value)}, {metadata::ResourceType::broker, ""}}};
}

std::string connection_overrides_of(const Config& config, const metadata::Image& image) {
  const auto value = configs::effective_broker_value(config, image, kConnectionOverridesKey);
  return value ? value->text : std::string();
}

bool admits_no_connection(const Config& config, const metadata::Image& image, const std::string& name) {
  const std::string_view base = configs::without_listener_prefix(name).value_or(name);
  if (base == kConnectionRateSetting || (base == kMaxConnectionsKey && base != name)) {
    for (const metadata::ConfigResource& resource : dynamic_resources_of(config)) {
      const auto found = image.config(resource).find(name);
      if (found == image.config(resource).end()) continue;
      return storage::parse_number<std::int64_t>(configs::trim(found->second)) == 0;
    }
  }
  const bool is_final_limit =
      name == kMaxConnectionsKey || (name == kMaxConnectionsPerIpKey && connection_overrides_of(config, image).empty());
  if (!is_final_limit) return false;
  const auto value = configs::dynamic_broker_value(config, image, name);
  return value && value->integer == 0;
}

bool is_dynamic_remote_log_key(std::string_view name) {
  return std::ranges::count(configs::remote_log_bindings(), name, &configs::Binding::key) > 0 &&
         configs::find_broker_key(name)->scope != configs::Scope::read_only;
}

// The Authenticator reads dynamic values too, but only once.
bool is_read_at_startup(std::string_view name) {
  const configs::BrokerKey* key = configs::find_prefixed_key(name);
  return key != nullptr && key->effect == configs::Effect::acted && configs::needs_secured_listener(*key) &&
         !key->name.starts_with("ssl.") && (key->name != name || key->scope != configs::Scope::read_only);
}

bool is_for_listener_without_tls(const Config& config, std::string_view name) {
  if (!configs::without_listener_prefix(name).value_or("").starts_with("ssl.")) return false;
  const auto reads_it = [&](const ListenerAddress& listener) {
    return uses_tls(configs::security_protocol_of(listener)) && name.starts_with(listener_prefix(listener.name));
  };
  return !reads_it(config.controller_listener) && std::ranges::none_of(config.listeners, reads_it);
}

std::optional<std::string_view> reason_for_no_effect(const Config& config, const metadata::Image& image,
                                                     const std::string& name) {
  if (admits_no_connection(config, image, name)) return "it would lock out every client permanently; set it above 0";
  if (is_for_listener_without_tls(config, name)) return "the broker has no such listener that uses TLS";
  for (const metadata::ConfigResource& resource : dynamic_resources_of(config)) {
    const auto found = image.config(resource).find(name);
    if (found != image.config(resource).end() && !configs::reject_dynamic_placeholder(name, found->second)) {
      return "Cordwood resolves placeholders only in static settings";
    }
  }
  if (is_applied_dynamically(name)) return std::nullopt;
  if (is_read_at_startup(name)) return "it is read when the broker starts; restart the broker to apply it";
  const configs::BrokerKey* key = configs::find_broker_key(name);
  if (key != nullptr && key->effect == configs::Effect::quiet) return std::nullopt;
  if (key != nullptr ? key->effect == configs::Effect::acted : configs::is_tiering_plugin_key(config.given, name)) {
    return "Cordwood reads it only from server.properties; set it there and restart";
  }
  return "Cordwood does not implement it";
}

std::optional<std::string> misspelling_hint(const std::string& name, const std::string& value) {
  if (configs::find_broker_key(name) != nullptr || configs::has_free_name(name)) return std::nullopt;
  const auto suggestion = configs::suggest_broker_key(name, value, configs::SettingTime::while_running);
  if (!suggestion) return std::nullopt;
  return "the key is unknown; " + suggestion->question();
}

// With eligible leader replicas, the controller stores a cluster-wide value when the cluster is created. It takes
// precedence over the brokers' files, although no operator has set it. A single node caps the value at one replica.
std::optional<std::string> overridden_min_isr_warning(const Config& config, const metadata::Image& before,
                                                      const metadata::Image& after) {
  const metadata::ConfigResource cluster{metadata::ResourceType::broker, ""};
  const auto given = config.given.find(kMinIsrKey);
  const metadata::ConfigValues& values = after.config(cluster);
  const auto stored = values.find(kMinIsrKey);
  if (!config.is_cluster_member || given == config.given.end() || stored == values.end() ||
      before.config(cluster).contains(kMinIsrKey)) {
    return std::nullopt;
  }
  const auto wanted = storage::parse_number<std::int64_t>(configs::trim(given->second));
  const auto actual = storage::parse_number<std::int64_t>(configs::trim(stored->second));
  if (!wanted || !actual || *wanted == *actual) return std::nullopt;
  return fmt::format(
      "{0}={1} has no effect, because the cluster-wide value {2} takes precedence. To change that value, run "
      "`cordwood configs --bootstrap-server HOST:PORT --alter --entity-type brokers --entity-default --add-config "
      "{0}={1}`",
      kMinIsrKey, *wanted, *actual);
}

std::optional<std::string> unreported_cordon_warning(const Config& config, const metadata::Image& before,
                                                     const metadata::Image& after) {
  if (before.next_offset != Offset{0} || after.metadata_version() >= metadata::kCordonedDirectoriesFrom ||
      configs::cordoned_log_dirs(config, after) != config.log_dirs) {
    return std::nullopt;
  }
  return "cordoned.log.dirs covers every log directory, but the controller keeps placing replicas on this broker below "
         "metadata.version 4.3-IV0. Raise that level with `cordwood features upgrade`";
}

}  // namespace

ConnectionLimitSettings connection_limit_settings(const Config& config, const metadata::Image& image) {
  const auto limit = [&](const std::string& name, std::int64_t from_file) {
    const auto value = configs::dynamic_broker_value(config, image, name);
    return value && !admits_no_connection(config, image, name) ? value->integer : from_file;
  };
  return {limit(kMaxConnectionsKey, config.max_connections),
          limit(kMaxConnectionsPerIpKey, config.max_connections_per_ip), connection_overrides_of(config, image)};
}

DurationMs producer_id_expiration(const Config& config, const metadata::Image& image) {
  const auto value = configs::dynamic_broker_value(config, image, kProducerIdExpirationKey);
  return value ? DurationMs{value->integer} : config.producer_id_expiration_ms;
}

bool is_partition_verification_enabled(const Config& config, const metadata::Image& image) {
  static const std::string kKey = kPartitionVerificationKey;
  const auto value = configs::dynamic_broker_value(config, image, kKey);
  return value ? value->integer != 0 : config.transaction_partition_verification_enable;
}

std::optional<std::int64_t> log_move_rate(const Config& config, const metadata::Image& image) {
  const auto value = configs::dynamic_broker_value(config, image, kLogMoveRateKey);
  return value ? std::optional(value->integer) : std::nullopt;
}

std::int32_t replica_fetcher_count(const Config& config, const metadata::Image& image) {
  const auto value = configs::dynamic_broker_value(config, image, kReplicaFetchersKey);
  return std::max(value ? static_cast<std::int32_t>(value->integer) : config.num_replica_fetchers, 1);
}

RemoteLogConfig remote_log_settings(const Config& config, const metadata::Image& image) {
  Config applied;
  applied.remote_log = config.remote_log;
  for (const configs::Binding& binding : configs::remote_log_bindings()) {
    if (!is_dynamic_remote_log_key(binding.key)) continue;
    const auto value = configs::dynamic_broker_value(config, image, std::string(binding.key));
    if (value) binding.assign(applied, *value);
  }
  return std::move(applied.remote_log);
}

bool is_applied_dynamically(std::string_view key) {
  if (key == kReplicaFetchersKey || is_dynamic_remote_log_key(key)) return true;
  for (const char* own : {kMaxConnectionsKey, kMaxConnectionsPerIpKey, kConnectionOverridesKey,
                          kProducerIdExpirationKey, kPartitionVerificationKey, "group.consumer.assignment.interval.ms",
                          "group.consumer.assignor.offload.enable", "group.share.assignment.interval.ms",
                          "group.share.assignor.offload.enable", "group.streams.assignment.interval.ms",
                          "group.streams.assignor.offload.enable", "errors.deadletterqueue.auto.create.topics.enable",
                          "errors.deadletterqueue.topic.name.prefix", "leader.replication.throttled.rate",
                          "follower.replication.throttled.rate", kLogMoveRateKey, configs::kCordonedLogDirsKey}) {
    if (key == own) return true;
  }
  if (std::ranges::count(configs::cleaner_keys(), key) > 0) return true;
  if (const configs::BrokerKey* of_listener = configs::find_prefixed_key(key);
      of_listener != nullptr && configs::is_read_per_listener(*of_listener) && !is_read_at_startup(key) &&
      (of_listener->name != key || of_listener->scope != configs::Scope::read_only)) {
    return true;
  }
  const configs::BrokerKey* definition = configs::find_broker_key(key);
  if (definition == nullptr || definition->effect != configs::Effect::acted) return false;
  return std::ranges::any_of(configs::topic_keys(), [&](const configs::TopicKey& topic_key) {
    return topic_key.broker_key != nullptr && key == topic_key.broker_key;
  });
}

std::vector<std::string> dynamic_setting_warnings(const Config& config, const metadata::Image& before,
                                                  const metadata::Image& after) {
  std::vector<std::string> warnings;
  for (const metadata::ConfigResource& resource : dynamic_resources_of(config)) {
    const metadata::ConfigValues& old_values = before.config(resource);
    for (const auto& [name, value] : after.config(resource)) {
      const std::optional<std::string_view> reason = reason_for_no_effect(config, after, name);
      const bool is_start = before.next_offset == Offset{0};
      if (!reason || (is_start && is_read_at_startup(name))) continue;
      const auto old = old_values.find(name);
      if (old != old_values.end() && old->second == value && reason_for_no_effect(config, before, name)) continue;
      const std::string scope = resource.name.empty() ? "all brokers" : "broker " + resource.name;
      constexpr std::size_t kMaxHints = 100;  // each one searches all keys
      const auto hint = warnings.size() < kMaxHints ? misspelling_hint(name, value) : std::nullopt;
      warnings.push_back(fmt::format("dynamic setting '{}' of {} has no effect: {}", name, scope,
                                     hint.value_or(std::string(*reason))));
    }
  }
  if (auto warning = overridden_min_isr_warning(config, before, after)) warnings.push_back(*std::move(warning));
  if (auto warning = unreported_cordon_warning(config, before, after)) warnings.push_back(*std::move(warning));
  return warnings;
}

}  // namespace cordwood::broker
