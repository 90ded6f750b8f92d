#include "broker/metadata/controller/cluster/draft.h"

#include <variant>

#include "base/check.h"
#include "broker/configs/log/unclean_elections.h"
#include "broker/configs/topic_configs.h"
#include "broker/metadata/delta_operations.h"

namespace cordwood::broker::metadata::cluster {

PartitionState Draft::partition(const TopicState& topic, PartitionId index) const {
  const std::map<Uuid, TopicDelta>& topics = delta_.changes().topics;
  if (const auto changed = topics.find(topic.id); changed != topics.end()) {
    const auto partition = changed->second.partitions.find(index);
    if (partition != changed->second.partitions.end()) return partition->second.value();
  }
  return base_.topics_by_id.at(topic.id)->partitions.at(index);
}

const ElectionSettings& Draft::settings(const TopicState& topic) {
  const auto [at, is_new] = settings_.try_emplace(topic.id);
  if (is_new) {
    at->second = {configs::make_log_config(config_, base_, topic.name).min_insync_replicas,
                  configs::allows_unclean_elections(config_, base_, topic.name)};
  }
  return at->second;
}

void Draft::add(MetadataRecord record) {
  const Result<void> applied = delta_.add(base_, record);
  CHECK(applied.has_value(), "a decision contradicts its image: {}", applied.error().message());
  const ImageDelta& delta = delta_.changes();
  const bool is_partition_change = std::holds_alternative<PartitionChangeRecord>(record.body);
  if (!is_partition_change && (!delta.brokers.empty() || !delta.features.empty())) {
    with_changed_brokers_ = Image{.features = base_.features, .brokers = base_.brokers};
    apply_changes(with_changed_brokers_->features, delta.features);
    apply_changes(with_changed_brokers_->brokers, delta.brokers);
  }
  if (copy_) CHECK(copy_->apply(record).has_value(), "a copy of the image rejects what the image accepts");
  changes_.records.push_back(std::move(record));
}

}  // namespace cordwood::broker::metadata::cluster
