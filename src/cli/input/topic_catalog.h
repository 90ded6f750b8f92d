// The topics of a cluster, for checking the partitions that a file names before anything is changed.
//
// Kafka's admin client retries an unknown partition until its timeout, and does not say which entry was wrong.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "client/cluster.h"

namespace cordwood::cli {

struct TopicCatalog {
  // The count is 0 if the broker listed the topic without its partitions, for example while it is being created.
  std::map<std::string, std::size_t, std::less<>> partition_counts;

  bool has_topic(std::string_view topic) const { return partition_counts.contains(topic); }

  // Returns a sentence that explains why the partition does not exist, or nothing if it may exist.
  std::optional<std::string> why_unknown(std::string_view topic, std::int64_t partition) const;
};

// Sends one Metadata request. `call` names the operation in a timeout message.
client::Outcome<TopicCatalog> fetch_topic_catalog(client::Cluster& cluster, std::string_view call);

// Whether the client may not see the topic. The catalog lacks such a topic even if it exists.
bool is_topic_denied(client::Cluster& cluster, const std::string& topic, std::string_view call);

}  // namespace cordwood::cli
