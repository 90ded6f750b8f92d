// Changes images by deltas. Each function costs time in proportion to the delta, except where it says otherwise.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>

#include "broker/metadata/image_delta.h"

namespace cordwood::broker::metadata {

// These two call `visit` with a member of Image and the member of ImageDelta that has its changes. Together they cover
// everything but the topics.
template <class Visit>
void for_each_map(const Visit& visit) {
  visit(&Image::configs, &ImageDelta::configs);
  visit(&Image::features, &ImageDelta::features);
  visit(&Image::brokers, &ImageDelta::brokers);
  visit(&Image::controllers, &ImageDelta::controllers);
  visit(&Image::quotas, &ImageDelta::quotas);
  visit(&Image::scram, &ImageDelta::scram);
  visit(&Image::acls, &ImageDelta::acls);
  visit(&Image::tokens, &ImageDelta::tokens);
}

template <class Visit>
void for_each_scalar(const Visit& visit) {
  visit(&Image::next_offset, &ImageDelta::next_offset);
  visit(&Image::epoch, &ImageDelta::epoch);
  visit(&Image::kraft_version, &ImageDelta::kraft_version);
  visit(&Image::voters, &ImageDelta::voters);
  visit(&Image::next_producer_id, &ImageDelta::next_producer_id);
}

template <class Key, class Value>
void apply_changes(std::map<Key, Value>& map, const Changed<Key, Value>& changed) {
  for (const auto& [key, value] : changed) {
    if (value) {
      map.insert_or_assign(key, *value);
    } else {
      map.erase(key);
    }
  }
}

// Returns a topic that equals `topic` and that nobody else holds.
using TopicCopier = std::function<std::shared_ptr<TopicState>(const TopicState& topic)>;

// `image` must be the one that the delta starts from. Topics are shared, so a changed one is replaced by a copy.
// Without a `copier`, that costs time in proportion to the topic's partitions.
void apply_delta(Image& image, const ImageDelta& delta, const TopicCopier& copier = nullptr);

// These make `target` equal to `source` in the entries that `delta` names. The delta's values are not used.
void copy_entries(Image& target, const Image& source, const ImageDelta& delta);
void copy_entries(TopicState& target, const TopicState& source, const ImageDelta& delta);

// The number of entries in all maps. A delta's partitions count, and an image's do not.
std::size_t entry_count(const Image& image);
std::size_t entry_count(const ImageDelta& delta);

}  // namespace cordwood::broker::metadata
