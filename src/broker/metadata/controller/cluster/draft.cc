#include "broker/metadata/controller/cluster/draft.h"

#include "base/check.h"
#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/topic_configs.h"

namespace cordwood::broker::metadata::cluster {
namespace {

bool allows_unclean_elections(const Config& config, const Image& image, const std::string& topic) {
  const std::string key = "unclean.leader.election.enable";
  const ConfigValues& overrides = image.config({ResourceType::topic, topic});
  if (const auto own = overrides.find(key); own != overrides.end()) {
    return equals_ignoring_case(java_trimmed(own->second), "true");
  }
  const std::optional<configs::ConfigValue> value = configs::effective_broker_value(config, image, key);
  return value && value->integer != 0;
}

}  // namespace

PartitionState Draft::partition(const TopicState& topic, PartitionId index) const {
  return image().topics_by_id.at(topic.id)->partitions.at(index);
}

const ElectionSettings& Draft::settings(const TopicState& topic) {
  const auto [at, is_new] = settings_.try_emplace(topic.id);
  if (is_new) {
    at->second = {configs::make_log_config(config_, base_, topic.name).min_insync_replicas,
                  allows_unclean_elections(config_, base_, topic.name)};
  }
  return at->second;
}

void Draft::add(MetadataRecord record) {
  if (!builder_) builder_.emplace(base_);
  const Result<void> applied = builder_->apply(record);
  CHECK(applied.has_value(), "a decision contradicts its image: {}", applied.error().message());
  changes_.records.push_back(std::move(record));
}

}  // namespace cordwood::broker::metadata::cluster
