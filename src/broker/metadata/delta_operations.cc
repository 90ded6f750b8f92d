#include "broker/metadata/delta_operations.h"

#include <utility>

namespace cordwood::broker::metadata {
namespace {

template <class Key, class Value>
void copy_entry(std::map<Key, Value>& target, const std::map<Key, Value>& source, const Key& key) {
  if (const auto entry = source.find(key); entry != source.end()) {
    target.insert_or_assign(key, entry->second);
  } else {
    target.erase(key);
  }
}

}  // namespace

void apply_delta(Image& image, const ImageDelta& delta, const TopicCopier& copier) {
  for (const auto& [name, id] : delta.deleted_topics) {
    image.topics.erase(name);
    image.topics_by_id.erase(id);
  }
  for (const auto& [id, changed] : delta.topics) {
    std::shared_ptr<const TopicState>& entry = image.topics_by_id[id];
    std::shared_ptr<TopicState> topic;
    if (!entry) {
      topic = std::make_shared<TopicState>(TopicState{changed.name, id, {}});
    } else {
      topic = copier ? copier(*entry) : std::make_shared<TopicState>(*entry);
    }
    apply_changes(topic->partitions, changed.partitions);
    image.topics[changed.name] = entry = std::move(topic);
  }
  for_each_map([&](auto map, auto changed) { apply_changes(image.*map, delta.*changed); });
  for_each_scalar([&](auto field, auto changed) {
    if (delta.*changed) image.*field = *(delta.*changed);
  });
}

void copy_entries(Image& target, const Image& source, const ImageDelta& delta) {
  const auto copy_topic = [&](const std::string& name, Uuid id) {
    copy_entry(target.topics, source.topics, name);
    copy_entry(target.topics_by_id, source.topics_by_id, id);
  };
  for (const auto& [name, id] : delta.deleted_topics) copy_topic(name, id);
  for (const auto& [id, topic] : delta.topics) copy_topic(topic.name, id);
  for_each_map([&](auto map, auto changed) {
    for (const auto& [key, value] : delta.*changed) copy_entry(target.*map, source.*map, key);
  });
  for_each_scalar([&](auto field, auto changed) {
    if (delta.*changed) target.*field = source.*field;
  });
}

void copy_entries(TopicState& target, const TopicState& source, const ImageDelta& delta) {
  for (const auto& [id, state] : delta.topics.at(source.id).partitions) {
    copy_entry(target.partitions, source.partitions, id);
  }
}

std::size_t entry_count(const Image& image) {
  std::size_t count = image.topics.size();
  for_each_map([&](auto map, auto /*changed*/) { count += (image.*map).size(); });
  return count;
}

std::size_t entry_count(const ImageDelta& delta) {
  std::size_t count = delta.deleted_topics.size() + delta.topics.size();
  for (const auto& [id, topic] : delta.topics) count += topic.partitions.size();
  for_each_map([&](auto /*map*/, auto changed) { count += (delta.*changed).size(); });
  return count;
}

}  // namespace cordwood::broker::metadata
