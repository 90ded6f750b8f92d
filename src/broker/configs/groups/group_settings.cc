#include "broker/configs/groups/group_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "broker/configs/broker_configs.h"
#include "broker/configs/group_configs.h"

namespace cordwood::broker::configs {
namespace {

const GroupKey& known_group_key(std::string_view name) {
  const auto key = std::ranges::find(group_keys(), name, &GroupKey::name);
  CHECK(key != group_keys().end(), "the name is a group key");
  return *key;
}

ConfigValue default_value_of(const KeyDefinition& key, const char* text) {
  if (text == nullptr) return {};
  Result<ConfigValue> value = read_config_value(key, text);
  return value ? std::move(*value) : ConfigValue{};
}

Result<void> require_relation(bool holds, std::string_view name, std::string_view relation, std::string_view other) {
  if (holds) return {};
  return Error{Errc::invalid, fmt::format("{} must be {} {}", name, relation, other)};
}

}  // namespace

GroupSettings::GroupSettings(const Config& config, const metadata::Image& image, std::string_view group_id)
    : config_(config), image_(image), own_(image.config({metadata::ResourceType::group, std::string(group_id)})) {}

std::optional<ConfigValue> GroupSettings::own_value(std::string_view name) const {
  if (own_.empty()) return std::nullopt;
  const auto text = own_.find(std::string(name));
  if (text == own_.end()) return std::nullopt;
  Result<ConfigValue> value = read_config_value(known_group_key(name), text->second);
  if (!value) return std::nullopt;
  return std::move(*value);
}

ConfigValue GroupSettings::value(std::string_view name) const {
  if (std::optional<ConfigValue> own = own_value(name)) {
    const GroupKeyBounds bounds = group_key_bounds(config_, image_, name);
    own->integer = std::min(std::max(own->integer, bounds.min), bounds.max);
    return std::move(*own);
  }
  const GroupKey& key = known_group_key(name);
  if (key.broker_key == nullptr) return default_value_of(key, key.default_value);
  return effective_broker_value(config_, image_, key.broker_key).value_or(ConfigValue{});
}

ConfigValue static_broker_value(const Config& config, std::string_view name) {
  const BrokerKey* key = find_broker_key(name);
  CHECK(key != nullptr, "the name is a broker key");
  if (const auto given = config.given.find(std::string(name)); given != config.given.end()) {
    if (Result<ConfigValue> value = read_config_value(*key, given->second)) return std::move(*value);
  }
  return default_value_of(*key, default_of(config, *key));
}

Result<void> require_at_least(const Config& config, std::string_view name, std::string_view other) {
  const bool holds = static_broker_value(config, name).integer >= static_broker_value(config, other).integer;
  return require_relation(holds, name, "greater than or equal to", other);
}

Result<void> require_at_most(const Config& config, std::string_view name, std::string_view other) {
  const bool holds = static_broker_value(config, name).integer <= static_broker_value(config, other).integer;
  return require_relation(holds, name, "less than or equal to", other);
}

Result<void> require_less_than(const Config& config, std::string_view name, std::string_view other) {
  const bool holds = static_broker_value(config, name).integer < static_broker_value(config, other).integer;
  return require_relation(holds, name, "less than", other);
}

Result<void> require_within_bounds(const Config& config, std::string_view prefix, std::string_view name) {
  const std::string value = fmt::format("{}{}", prefix, name);
  const std::string min = fmt::format("{}min.{}", prefix, name);
  const std::string max = fmt::format("{}max.{}", prefix, name);
  TRY(require_at_least(config, max, min));
  TRY(require_at_least(config, value, min));
  return require_at_most(config, value, max);
}

}  // namespace cordwood::broker::configs
