#include "broker/metadata/image_delta.h"

#include "broker/metadata/delta_operations.h"

namespace cordwood::broker::metadata {
namespace {

template <class Key, class Value>
Changed<Key, Value> compare_maps(const std::map<Key, Value>& before, const std::map<Key, Value>& after) {
  Changed<Key, Value> changed;
  for (const auto& [key, value] : before) {
    if (!after.contains(key)) changed.emplace(key, std::nullopt);
  }
  for (const auto& [key, value] : after) {
    const auto old = before.find(key);
    if (old == before.end() || old->second != value) changed.emplace(key, value);
  }
  return changed;
}

}  // namespace

bool ImageDelta::has_configs_of(ResourceType type) const {
  const auto first = configs.lower_bound({type, ""});
  return first != configs.end() && first->first.type == type;
}

std::vector<std::shared_ptr<const TopicState>> ImageDelta::reconfigured_topics(const Image& after) const {
  std::vector<std::shared_ptr<const TopicState>> found;
  for (const auto& [resource, values] : configs) {
    if (resource.type != ResourceType::topic) continue;
    if (auto topic = after.topic(resource.name)) found.push_back(std::move(topic));
  }
  return found;
}

ImageDelta compare_images(const Image& before, const Image& after) {
  ImageDelta delta;
  for (const auto& [name, old] : before.topics) {
    const auto topic = after.topic(name);
    if (!topic || topic->id != old->id) delta.deleted_topics.emplace(name, old->id);
  }
  for (const auto& [name, topic] : after.topics) {
    const auto old = before.topic(name);
    if (old == topic) continue;
    if (!old || old->id != topic->id) {
      delta.created_topics.emplace(name, topic->id);
      delta.topics[topic->id] = {name, compare_maps({}, topic->partitions)};
    } else if (auto partitions = compare_maps(old->partitions, topic->partitions); !partitions.empty()) {
      delta.topics[topic->id] = {name, std::move(partitions)};
    }
  }
  for_each_map([&](auto map, auto changed) { delta.*changed = compare_maps(before.*map, after.*map); });
  for_each_scalar([&](auto field, auto changed) {
    if (before.*field != after.*field) delta.*changed = after.*field;
  });
  return delta;
}

}  // namespace cordwood::broker::metadata
