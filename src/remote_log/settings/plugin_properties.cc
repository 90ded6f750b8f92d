#include "remote_log/settings/plugin_properties.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text/edit_distance.h"
#include "remote_log/s3/s3_settings.h"
#include "security/java_options.h"

namespace cordwood::remote_log {
namespace {

constexpr std::size_t kMaxMisspeltLetters = 3;

// The starts of the plugins' keys that are valid and do nothing here, each with the reason.
constexpr std::pair<std::string_view, std::string_view> kIdlePluginKeys[] = {
    {"fetch.chunk.cache.", "the caches are sized by the memory budget"},
    {"fetch.indexes.cache.", "the caches are sized by the memory budget"},
    {"fetch.manifest.cache.", "the caches are sized by the memory budget"},
    {"segment.manifest.cache.", "the caches are sized by the memory budget"},
    {"metrics.", "the plugin's JMX metrics do not exist"},
    {"upload.rate.limit.bytes.per.second", "set remote.log.manager.copy.max.bytes.per.second instead"},
    {"key.prefix.mask", "messages show the prefix"},
    {"storage.overwrite.enabled", "no object is written twice"},
    {"storage.s3.legacy.md5.plugin.enabled", "the AWS SDK is not used"},
    {"delete.on.close", "a stop deletes no remote data"},
    {"iceberg.", "segments are stored in Kafka's format"},
    {"structure.provider.", "segments are stored in Kafka's format"},
};

// The names that are suggested for a misspelt key of the S3 store.
constexpr std::string_view kCommonS3Names[] = {
    "storage.s3.region",         "storage.s3.endpoint.url",       "storage.s3.path.style.access.enabled",
    "storage.aws.access.key.id", "storage.aws.secret.access.key", "storage.aws.credentials.file"};

}  // namespace

PluginProperties::PluginProperties(const security::Settings& properties, std::string prefix)
    : properties_(properties), prefix_(std::move(prefix)) {}

Result<std::string> PluginProperties::required_text(std::string_view name, std::string_view purpose) {
  std::string value = text(name);
  if (!value.empty()) return value;
  std::string why = fmt::format("the setting is required. Set it to {}", purpose);
  for (const std::string& other : names()) {
    if (!used_.contains(other) && edit_distance(other, name) <= kMaxMisspeltLetters) {
      why += fmt::format(". Is {} misspelt?", describe(other));
      break;
    }
  }
  return error(name, why);
}

security::Settings PluginProperties::take_s3_properties() {
  const bool has_default_prefix = prefix_ == kDefaultPluginPrefix;
  security::Settings s3 = properties_;
  for (const std::string& key : properties_.keys()) {
    if (!key.starts_with(security::kJavaOptionPrefix) && !(has_default_prefix && is_s3_setting(key))) s3.erase(key);
  }
  for (const std::string& name : names()) {
    const std::string key = std::string(kDefaultPluginPrefix) + name;
    if (!is_s3_setting(key)) continue;
    use(name);
    if (!has_default_prefix) s3.set(key, text(name), "written as " + describe(name));
  }
  for (const std::string_view name : kCommonS3Names) use(name);
  return s3;
}

std::vector<std::string> PluginProperties::warnings() const {
  std::vector<std::string> warnings;
  for (const std::string& name : names()) {
    if (used_.contains(name)) continue;
    const auto* const idle =
        std::ranges::find_if(kIdlePluginKeys, [&](const auto& entry) { return name.starts_with(entry.first); });
    if (idle != std::end(kIdlePluginKeys)) {
      warnings.push_back(fmt::format("{} has no effect: {}", describe(name), idle->second));
      continue;
    }
    const std::string similar = similar_name(name);
    warnings.push_back(fmt::format("{} is ignored, because this remote storage does not use it{}", describe(name),
                                   similar.empty() ? "" : fmt::format(". Did you mean {}?", key_of(similar))));
  }
  return warnings;
}

std::string PluginProperties::use(std::string_view name) {
  used_.emplace(name);
  return key_of(name);
}

std::vector<std::string> PluginProperties::names() const {
  std::vector<std::string> names;
  for (const std::string& key : properties_.keys()) {
    if (key.starts_with(prefix_)) names.push_back(key.substr(prefix_.size()));
  }
  return names;
}

std::string PluginProperties::similar_name(std::string_view name) const {
  std::string best;
  std::size_t best_distance = kMaxMisspeltLetters + 1;
  for (const std::string& known : used_) {
    // A forgotten "storage." is as likely as a wrong letter.
    const std::size_t distance = known == fmt::format("storage.{}", name) ? 1 : edit_distance(name, known);
    if (distance < best_distance) {
      best = known;
      best_distance = distance;
    }
  }
  return best;
}

}  // namespace cordwood::remote_log
