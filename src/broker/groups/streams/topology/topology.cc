#include "broker/groups/streams/topology/topology.h"

#include <algorithm>
#include <utility>

#include "base/text/java_order.h"

namespace cordwood::broker::groups::streams {

std::vector<std::string_view> input_topics(const Subtopology& subtopology) {
  std::vector<std::string_view> names(subtopology.source_topics.begin(), subtopology.source_topics.end());
  for (const InternalTopic& topic : subtopology.repartition_source_topics) names.emplace_back(topic.name);
  return names;
}

Topology::Topology(StoredTopology stored) : stored_(std::move(stored)) {
  for (std::size_t index = 0; index < stored_.subtopologies.size(); ++index) visiting_order_.push_back(index);
  order_as_java(visiting_order_,
                [this](std::size_t index) { return java_hash_code(stored_.subtopologies[index].subtopology_id); });
  for (const std::size_t index : visiting_order_) {
    const Subtopology& subtopology = stored_.subtopologies[index];
    by_id_[subtopology.subtopology_id] = index;
    for (const std::string_view topic : input_topics(subtopology)) by_input_topic_[std::string(topic)] = index;
  }
}

std::vector<const Subtopology*> Topology::subtopologies() const {
  std::vector<const Subtopology*> ordered;
  ordered.reserve(visiting_order_.size());
  for (const std::size_t index : visiting_order_) ordered.push_back(&stored_.subtopologies[index]);
  return ordered;
}

const Subtopology* Topology::reader_of(std::string_view topic) const {
  const auto found = by_input_topic_.find(topic);
  return found == by_input_topic_.end() ? nullptr : &stored_.subtopologies[found->second];
}

std::vector<std::string_view> Topology::required_topics() const {
  std::vector<std::string_view> names;
  for (const auto& entry : by_input_topic_) names.emplace_back(entry.first);
  for (const Subtopology& subtopology : stored_.subtopologies) {
    for (const InternalTopic& topic : subtopology.state_changelog_topics) names.emplace_back(topic.name);
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

bool Topology::operator==(const Topology& other) const {
  return epoch() == other.epoch() &&
         std::ranges::equal(by_id_, other.by_id_, [&](const auto& ours, const auto& theirs) {
           return stored_.subtopologies[ours.second] == other.stored_.subtopologies[theirs.second];
         });
}

}  // namespace cordwood::broker::groups::streams
