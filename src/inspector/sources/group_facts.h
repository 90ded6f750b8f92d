// Converts a group of any type, live or replayed, into what the inspector shows.
#pragma once

#include <span>
#include <vector>

#include "base/types.h"
#include "broker/view.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// `image` supplies the names of assigned topics, and `config` the default assignor.
GroupFacts group_facts(broker::GroupView view, const broker::metadata::Image& image, const broker::Config& config);

// Merges neighbouring partitions of the same topic into one entry.
std::vector<api::TopicPartitions> group_by_topic(std::span<const TopicPartition> partitions);

}  // namespace cordwood::inspector
