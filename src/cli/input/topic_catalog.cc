#include "cli/input/topic_catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "command/command.h"

namespace cordwood::cli {

std::optional<std::string> TopicCatalog::why_unknown(std::string_view topic, std::int64_t partition) const {
  const auto found = partition_counts.find(topic);
  if (found == partition_counts.end()) {
    constexpr std::size_t kMaxTopicNameSize = 249;
    std::vector<std::string_view> names;
    for (const auto& [name, count] : partition_counts) names.push_back(name);
    const std::string typed(topic.substr(0, kMaxTopicNameSize));
    std::vector<std::string> similar = nearest_names(typed, names);
    if (similar.empty()) similar = nearest_names(to_ascii_lower(typed), names);
    return fmt::format("topic {} does not exist. {}", quote_for_message(topic),
                       similar.empty() ? "Correct or remove this entry."
                                       : fmt::format("Did you mean {}?", quote_for_message(similar.front())));
  }
  const std::size_t count = found->second;
  if (partition >= 0 && (count == 0 ? std::in_range<std::int32_t>(partition) : std::cmp_less(partition, count))) {
    return {};
  }
  return fmt::format(
      "topic {} has no partition {}. {}", quote_for_message(topic), partition,
      count == 0 ? "Correct or remove this entry." : fmt::format("Its last partition is {}.", count - 1));
}

client::Outcome<TopicCatalog> fetch_topic_catalog(client::Cluster& cluster, std::string_view call) {
  const auto metadata = cluster.metadata(std::nullopt, call, cluster.deadline());
  if (!metadata) return metadata.error();
  TopicCatalog catalog;
  for (const auto& topic : metadata->topics) {
    catalog.partition_counts[topic.name.value_or("")] = topic.partitions.size();
  }
  return catalog;
}

bool is_topic_denied(client::Cluster& cluster, const std::string& topic, std::string_view call) {
  const auto metadata = cluster.metadata(std::vector{topic}, call, cluster.deadline());
  return metadata && metadata->topics.size() == 1 &&
         metadata->topics.front().error_code == protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED;
}

}  // namespace cordwood::cli
