#include "broker/configs/tiering/tiering_rules.h"

#include <fmt/format.h>

#include <cstdint>

#include "broker/configs/config_value.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/configs/topic_configs.h"

namespace cordwood::broker::configs {
namespace {

// The three limits of one unit. A broker's keys are those of a topic after "log.".
struct TierLimits {
  std::string_view prefix;
  std::string_view unit;
  std::int64_t total = -1;
  std::int64_t local = storage::LogConfig::kSameAsTotal;
  std::int64_t lag = 0;

  bool has_own_local() const { return local != storage::LogConfig::kSameAsTotal; }
  std::string key(std::string_view name) const { return fmt::format("{}{}.{}", prefix, name, unit); }
};

TierLimits time_limits_of(const storage::LogConfig& log, std::string_view prefix) {
  return {prefix, "ms", log.retention_ms.value, log.local_retention_ms.value, log.remote_copy_lag_ms.value};
}

TierLimits size_limits_of(const storage::LogConfig& log, std::string_view prefix) {
  return {prefix, "bytes", log.retention_bytes.value, log.local_retention_bytes.value, log.remote_copy_lag_bytes.value};
}

std::optional<std::string> check_local_limit(const TierLimits& limits) {
  if (limits.total < 0 || !limits.has_own_local() || (limits.local >= 0 && limits.local <= limits.total)) return {};
  const std::string total_key = limits.key("retention");
  return fmt::format("Invalid value {} for configuration {}: {}", limits.local, limits.key("local.retention"),
                     limits.local < 0
                         ? fmt::format("Value must not be -1 as {} value is set as {}.", total_key, limits.total)
                         : fmt::format("Value must not be more than {} property value: {}", total_key, limits.total));
}

std::optional<std::string> check_copy_lag(const TierLimits& limits) {
  const std::int64_t local = limits.has_own_local() ? limits.local : limits.total;
  if (local < 0 || limits.lag <= local) return {};
  return fmt::format("Invalid value {} for configuration {}: Value must not exceed {} (effective value: {})",
                     limits.lag, limits.key("remote.copy.lag"), limits.key("local.retention"), local);
}

std::optional<std::string> check_limit_without_copies(const TierLimits& limits) {
  if (!limits.has_own_local() || limits.local == limits.total) return {};
  return fmt::format(
      "When `remote.log.copy.disable` is set to true, the `{}` and `{}` must be set to the identical value because "
      "there will be no more logs copied to the remote storage.",
      limits.key("local.retention"), limits.key("retention"));
}

bool is_topic_flag_set(const metadata::ConfigValues& values, const std::string& name) {
  const auto text = values.find(name);
  if (text == values.end()) return false;
  const Result<ConfigValue> value = read_config_value(*find_topic_key(name), text->second);
  return value && value->integer != 0;
}

}  // namespace

std::optional<std::string> check_tiered_topic(const Config& config, const storage::LogConfig& log) {
  if (!config.remote_log.is_enabled) {
    return "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log "
           "storage.";
  }
  if (log.cleanup_compact) {
    return "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.";
  }
  for (const auto check : {check_local_limit, check_copy_lag, check_limit_without_copies}) {
    if (check == check_limit_without_copies && !log.remote_log_copy_disable) continue;
    if (auto error = check(size_limits_of(log, ""))) return error;
    if (auto error = check(time_limits_of(log, ""))) return error;
  }
  return {};
}

std::optional<std::string> check_end_of_tiering(const metadata::ConfigValues& before,
                                                const metadata::ConfigValues& after) {
  const bool ends =
      is_topic_flag_set(before, "remote.storage.enable") && !is_topic_flag_set(after, "remote.storage.enable");
  if (!ends || is_topic_flag_set(after, "remote.log.delete.on.disable")) return {};
  return "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data "
         "and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to "
         "disable remote storage and delete all remote data, please set "
         "`remote.storage.enable=false,remote.log.delete.on.disable=true`.";
}

std::optional<std::string> check_tiering_defaults(const Config& config, const metadata::Image& image,
                                                  DefaultsChecked when) {
  const storage::LogConfig log = make_log_config(config, image, metadata::ConfigValues());
  for (const auto check : {check_local_limit, check_copy_lag}) {
    if (check == check_copy_lag && when == DefaultsChecked::at_startup) continue;
    if (auto error = check(time_limits_of(log, "log."))) return error;
    if (auto error = check(size_limits_of(log, "log."))) return error;
  }
  return {};
}

}  // namespace cordwood::broker::configs
