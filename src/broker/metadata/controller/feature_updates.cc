#include "broker/metadata/controller/feature_updates.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/configs/config_value.h"
#include "broker/metadata/features.h"

namespace cordwood::broker::metadata {
namespace {

using FeatureUpdate = protocol::UpdateFeaturesRequest::FeatureUpdate;
using FeatureUpdates = std::map<std::string, FeatureUpdate>;  // by name

enum class UpgradeType : std::int8_t { upgrade = 1, safe_downgrade = 2, unsafe_downgrade = 3 };

// The levels of metadata.version that changed a record format. No downgrade can go below one of them.
constexpr std::array<std::int16_t, 11> kLevelsWithNewMetadata = {7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33};

std::int16_t finalized_level(const Image& image, const std::string& feature) {
  return feature == kKRaftVersion ? image.kraft_version : image.feature(feature);
}

std::optional<std::string> check_feature_range(std::string_view node, NodeId id, FeatureRange range,
                                               std::int16_t level) {
  if (level >= range.min && level <= range.max) return std::nullopt;
  if (range.max == 0) return fmt::format("{} {} does not support this feature.", node, id);
  if (range.min == range.max) return fmt::format("{} {} only supports versions {}", node, id, range.min);
  return fmt::format("{} {} only supports versions {}-{}", node, id, range.min, range.max);
}

template <class Registration>
std::optional<std::string> check_other_nodes(std::string_view role, const std::map<NodeId, Registration>& nodes,
                                             NodeId us, const FeatureUpdate& update) {
  for (const auto& [id, node] : nodes) {
    if (id == us) continue;
    const auto known = node.features.find(update.feature);
    const FeatureRange range = known == node.features.end() ? FeatureRange{} : known->second;
    if (auto reason = check_feature_range(role, id, range, update.max_version_level)) return reason;
  }
  return std::nullopt;
}

std::optional<FeatureRange> local_feature_range(std::string_view feature) {
  const auto known = std::ranges::find(supported_features(), feature, &SupportedFeature::name);
  if (known == supported_features().end()) return std::nullopt;
  return FeatureRange{known->min, known->max};
}

// Every registered node must support the level, even a fenced one, because it could not start again otherwise.
std::optional<std::string> check_feature_support(const Image& image, NodeId us, const FeatureUpdate& update) {
  const FeatureRange local = local_feature_range(update.feature).value_or(FeatureRange{});
  if (auto reason = check_feature_range("Local controller", us, local, update.max_version_level)) return reason;
  if (auto reason = check_other_nodes("Broker", image.brokers, us, update)) return reason;
  return check_other_nodes("Controller", image.controllers, us, update);
}

std::optional<std::string> check_update_direction(const FeatureUpdate& update, std::int16_t current) {
  const bool is_upgrade = UpgradeType{update.upgrade_type} == UpgradeType::upgrade;
  if (update.max_version_level < current && is_upgrade) {
    return "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe "
           "downgrade.";
  }
  if (update.max_version_level > current && !is_upgrade) return "Can't downgrade to a newer version.";
  if (update.max_version_level < current && update.feature == kKRaftVersion) {
    return "Can't downgrade the version of this feature.";
  }
  return std::nullopt;
}

std::optional<std::string> check_feature_dependencies(const Image& image, const FeatureUpdates& updates,
                                                      const FeatureUpdate& update) {
  const auto named = updates.find(std::string(kMetadataVersion));
  const std::int16_t metadata_version =
      named == updates.end() ? image.metadata_version() : named->second.max_version_level;
  const std::int16_t level = update.max_version_level;
  if (update.feature == kElrVersion && level >= 1 && metadata_version < kElrRecordsFrom) {
    return fmt::format("{} could not be set to {} because it depends on metadata.version level {}", update.feature,
                       level, kElrRecordsFrom);
  }
  return std::nullopt;
}

std::optional<std::string> check_feature_update(const Image& image, NodeId us, const FeatureUpdates& updates,
                                                const FeatureUpdate& update) {
  // Kafka's controller ignores allow_downgrade, so every update of a v0 request is an upgrade.
  const UpgradeType type{update.upgrade_type};
  if (type < UpgradeType::upgrade || type > UpgradeType::unsafe_downgrade) {
    return "The controller does not support the given upgrade type.";
  }
  if (update.max_version_level < 0) return "A feature version cannot be less than 0.";
  if (auto reason = check_feature_support(image, us, update)) return reason;
  if (auto reason = check_update_direction(update, finalized_level(image, update.feature))) return reason;
  if (!local_feature_range(update.feature)) return fmt::format("Feature {} not found.", update.feature);
  return check_feature_dependencies(image, updates, update);
}

std::optional<std::string> check_metadata_downgrade(const Image& image, const FeatureUpdate& update) {
  const std::int16_t current = image.metadata_version();
  const auto is_undone = [&](std::int16_t level) { return level > update.max_version_level && level <= current; };
  if (update.feature != kMetadataVersion || std::ranges::none_of(kLevelsWithNewMetadata, is_undone)) {
    return std::nullopt;
  }
  return fmt::format("Unsupported metadata.version downgrade from {} to {}. {}", current, update.max_version_level,
                     UpgradeType{update.upgrade_type} == UpgradeType::unsafe_downgrade
                         ? "Unsafe metadata downgrade is not supported in this version."
                         : "Refusing to perform the requested downgrade because it might delete metadata information.");
}

// Eligible leader replicas (KIP-966) need a single min.insync.replicas for all brokers.
std::vector<MetadataRecord> elr_safety_records(const Config& config, const Image& image) {
  const std::string key = "min.insync.replicas";
  constexpr auto kBrokerType = static_cast<std::int8_t>(ResourceType::broker);
  std::vector<MetadataRecord> records;
  if (!image.config({ResourceType::broker, ""}).contains(key)) {
    const auto given = config.given.find(key);
    const std::string value(given == config.given.end() ? "1" : configs::trim(given->second));
    records.push_back({ConfigRecord{kBrokerType, "", key, value}, 0});
  }
  for (const auto& [resource, values] : image.configs) {
    if (resource.type != ResourceType::broker || resource.name.empty() || !values.contains(key)) continue;
    records.push_back({ConfigRecord{kBrokerType, resource.name, key, std::nullopt}, 0});
  }
  return records;
}

FeatureUpdateDecision invalid_feature_update(const std::string& message) {
  return {{},
          {protocol::ErrorCode::INVALID_UPDATE_VERSION,
           "The update failed for all features since the following feature had an error: " + message}};
}

}  // namespace

FeatureUpdateDecision decide_feature_updates(const Config& config, const Image& image,
                                             const protocol::UpdateFeaturesRequest& request) {
  FeatureUpdates updates;
  std::vector<std::string> names;
  for (const FeatureUpdate& update : request.feature_updates) {
    if (updates.insert_or_assign(update.feature, update).second) names.push_back(update.feature);
  }
  FeatureUpdateDecision decision;
  // Kafka's order decides which of several errors is reported.
  for (const std::string& name : configs::in_hash_order(std::move(names))) {
    const FeatureUpdate& update = updates.at(name);
    const std::int16_t level = update.max_version_level;
    if (const auto reason = check_feature_update(image, config.node_id, updates, update)) {
      return invalid_feature_update(fmt::format("Invalid update version {} for feature {}. {}", level, name, *reason));
    }
    if (const auto message = check_metadata_downgrade(image, update)) return invalid_feature_update(*message);
    if (name == kKRaftVersion && level == image.kraft_version) continue;
    decision.records.push_back({FeatureLevelRecord{name, level}, 0});
    if (name == kElrVersion && level >= 1) {
      const std::vector<MetadataRecord> first = elr_safety_records(config, image);
      decision.records.insert(decision.records.begin(), first.begin(), first.end());
    }
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace cordwood::broker::metadata
