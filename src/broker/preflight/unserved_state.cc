#include "broker/preflight/unserved_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/configs/group_configs.h"
#include "broker/preflight/record_types.h"

namespace cordwood::broker::preflight {
namespace {

bool has_authorizer(const Config& config) {
  const auto name = config.given.find("authorizer.class.name");
  return name != config.given.end() && !configs::trim(name->second).empty();
}

std::size_t count_groups_with_ignored_settings(const metadata::Image& image) {
  const auto is_ignored = [](const auto& setting) {
    const auto key = std::ranges::find(configs::group_keys(), setting.first, &configs::GroupKey::name);
    return key == configs::group_keys().end() || key->effect != configs::Effect::acted;
  };
  return static_cast<std::size_t>(std::ranges::count_if(image.configs, [&](const auto& entry) {
    return entry.first.type == metadata::ResourceType::group && std::ranges::any_of(entry.second, is_ignored);
  }));
}

bool is_only_preserved(std::string_view topic) {
  return std::ranges::all_of(record_types(), [&](const RecordType& type) {
    return type.topic != topic || type.treatment == Treatment::preserved;
  });
}

}  // namespace

void report_unserved_state(const metadata::Image& image, const io::Path& metadata_log, Findings& findings) {
  report_unserved_state(Config(), image, metadata_log, findings);
}

void report_unserved_state(const Config& config, const metadata::Image& image, const io::Path& metadata_log,
                           Findings& findings) {
  const auto report = [&](const char* kind, std::size_t count, std::string_view noun, std::string_view consequence) {
    if (count == 0) return;
    findings.push_back(
        {Impact::warning, kind, metadata_log,
         fmt::format("the metadata holds {}, preserved for Kafka but {}", count_of(count, noun), consequence)});
  };
  if (!has_authorizer(config)) {
    report("acls", image.acls.size(), "ACL",
           "not enforced with these settings: every client may read, write and delete everything. To enforce ACLs, "
           "the broker's server.properties needs "
           "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
  }
  report("group_settings", count_groups_with_ignored_settings(image), "group configuration",
         "not fully applied: docs/reference/configuration.md lists the group settings that have no effect");

  std::string_view previous_topic;
  for (const RecordType& type : record_types()) {
    if (std::exchange(previous_topic, type.topic) == type.topic) continue;
    const auto topic = image.topic(std::string(type.topic));
    if (topic == nullptr || !is_only_preserved(type.topic)) continue;
    if (type.topic == kRemoteLogMetadataTopic && config.remote_log.is_enabled) continue;
    report("internal_topic", topic->partitions.size(), fmt::format("{} partition", type.topic),
           fmt::format("not used: {} is not configured", type.feature));
  }
}

}  // namespace cordwood::broker::preflight
