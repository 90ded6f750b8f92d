#include "broker/preflight/settings_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/configs/broker_configs.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/security/acl/standard_authorizer.h"

namespace cordwood::broker::preflight {
namespace {

using configs::Effect;

constexpr std::string_view kDeletionKeys[] = {"cleanup.policy", "retention.ms", "retention.bytes",
                                              "delete.retention.ms", "min.compaction.lag.ms"};

bool is_deletion_key_of_topic(std::string_view name) {
  return std::ranges::count(kDeletionKeys, name) > 0 || name == "remote.storage.enable";
}

bool is_deletion_key_of_broker(std::string_view name) {
  return std::ranges::any_of(kDeletionKeys, [&](std::string_view topic_key) {
    return std::ranges::count(configs::broker_synonym_names(configs::find_topic_key(topic_key)->broker_key), name) > 0;
  });
}

// Each entry reads "topic orders: retention.ms=x".
struct StoredSettings {
  std::vector<std::string> unsafe;
  std::vector<std::string> unparsable;
  std::set<std::string> ignored_keys;
  std::size_t topics_with_ignored_keys = 0;

  void check_value(const std::string& owner, const configs::KeyDefinition& key, const std::string& value,
                   bool (*is_deletion_key)(std::string_view)) {
    if (configs::read_config_value(key, value)) return;
    (is_deletion_key(key.name) ? unsafe : unparsable).push_back(fmt::format("{}: {}={}", owner, key.name, value));
  }

  void add_topic(const std::string& topic, const metadata::ConfigValues& values) {
    bool has_ignored_key = false;
    for (const auto& [name, value] : values) {
      const configs::TopicKey* key = configs::find_topic_key(name);
      if (key == nullptr || key->effect == Effect::ignored) {
        ignored_keys.insert(name);
        has_ignored_key = true;
      } else if (key->effect == Effect::acted) {
        check_value("topic " + topic, *key, value, is_deletion_key_of_topic);
      }
    }
    if (has_ignored_key) ++topics_with_ignored_keys;
  }

  // Only invalid values are printed, and every password is valid.
  void add_broker(const std::string& owner, const metadata::ConfigValues& values) {
    for (const auto& [name, value] : values) {
      const configs::BrokerKey* key = configs::find_broker_key(name);
      if (key != nullptr && key->effect == Effect::acted) check_value(owner, *key, value, is_deletion_key_of_broker);
    }
  }
};

}  // namespace

void check_broker_settings(const std::map<std::string, std::string>& given, Findings& findings) {
  for (const auto& [name, value] : given) {
    const configs::BrokerKey* key = configs::find_broker_key(name);
    if (key == nullptr || configs::trim(value).empty()) continue;
    const bool is_authorizer = name == "authorizer.class.name";
    if (is_authorizer ? configs::trim(value) == kStandardAuthorizerClass : key->effect != Effect::rejected) continue;
    findings.push_back(
        {Impact::stops_broker,
         is_authorizer ? "authorizer" : "policy",
         {},
         fmt::format("{}={}: {}", name, configs::trim(value),
                     is_authorizer ? fmt::format("Cordwood cannot run Java classes, and its only authorizer is {}",
                                                 kStandardAuthorizerClass)
                                   : "Cordwood cannot run Java policy classes, so it would accept requests that the "
                                     "policy forbids"),
         fmt::format("Keep running Kafka if you need this protection. To run without it, remove the setting or pass "
                     "`--override {}=`.",
                     name)});
  }
}

void check_stored_settings(const Config& config, const metadata::Image& image, const io::Path& metadata_log,
                           Findings& findings) {
  StoredSettings stored;
  for (const auto& [resource, values] : image.configs) {
    if (resource.type == metadata::ResourceType::topic) {
      stored.add_topic(resource.name, values);
    } else if (resource.type == metadata::ResourceType::broker && resource.name.empty()) {
      stored.add_broker("cluster default", values);
    } else if (resource.type == metadata::ResourceType::broker && resource.name == fmt::format("{}", config.node_id)) {
      stored.add_broker("broker " + resource.name, values);
    }
  }
  if (!stored.unsafe.empty()) {
    findings.push_back(
        {Impact::stops_all, "unusable_setting", metadata_log,
         fmt::format("{}: Cordwood cannot use {} ({}), and the default could delete records that "
                     "should be kept",
                     metadata_log, count_of(stored.unsafe.size(), "stored retention setting"), list_of(stored.unsafe)),
         "Start Kafka and set a plain, valid value with kafka-configs. Cordwood does not resolve "
         "placeholders in stored settings."});
  }
  if (!stored.unparsable.empty()) {
    findings.push_back({Impact::warning, "invalid_setting", metadata_log,
                        fmt::format("the default is used instead of the invalid value of {} ({})",
                                    count_of(stored.unparsable.size(), "stored setting"), list_of(stored.unparsable)),
                        "Set a valid value with kafka-configs."});
  }
  if (!stored.ignored_keys.empty()) {
    const std::vector<std::string> keys(stored.ignored_keys.begin(), stored.ignored_keys.end());
    findings.push_back({Impact::warning, "topic_settings", metadata_log,
                        fmt::format("settings of {} are preserved but have no effect: {}",
                                    count_of(stored.topics_with_ignored_keys, "topic"), list_of(keys))});
  }
}

}  // namespace cordwood::broker::preflight
