#include "offline/query/absent_partitions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>

#include "datadir/rendering.h"

namespace cordwood::offline {
namespace {

constexpr std::size_t kMaxAbsentTopicsNamed = 20;
constexpr std::size_t kMaxAbsentPartitionsNamed = 100;
// A directory can have any number in its name. Above this one, it is no evidence of lower partitions.
constexpr std::int32_t kMaxInferredPartition = 100'000;

// Returns the partitions that exist according to the metadata log, or else according to the directory names. Sorted.
std::vector<TopicPartition> partitions_known_to_exist(const DataDirectory& data) {
  std::vector<TopicPartition> known;
  if (data.has_metadata) {
    for (const auto& [name, topic] : data.image->topics) {
      for (const auto& [id, state] : topic->partitions) known.push_back({name, id});
    }
    return known;
  }
  for (const PartitionOnDisk& each : data.partitions) {
    const auto& [topic, highest] = each.partition;
    const bool is_served = each.kind == storage::PartitionDirectoryName::Kind::current;
    if (!is_served || !data.log_dirs[each.log_dir].is_whole || highest.value > kMaxInferredPartition) continue;
    const bool continues = !known.empty() && known.back().topic == topic;
    for (std::int32_t id = continues ? known.back().partition.value + 1 : 0; id <= highest.value; ++id) {
      known.push_back({topic, PartitionId{id}});
    }
  }
  return known;
}

std::string name_with_brokers(const DataDirectory& data, const TopicPartition& partition) {
  const broker::metadata::PartitionState* state = data.image->partition(partition);
  if (state == nullptr || state->replicas.empty()) return partition.to_string();
  const bool belongs_here = std::ranges::any_of(data.log_dirs, [&](const LogDirOnDisk& log_dir) {
    return log_dir.meta && std::ranges::count(state->replicas, log_dir.meta->node_id) > 0;
  });
  return fmt::format("{} ({} {}{})", partition.to_string(), state->replicas.size() == 1 ? "broker" : "brokers",
                     fmt::join(state->replicas, ", "), belongs_here ? "; in another log directory, or lost" : "");
}

std::string describe_absent_of_topic(const DataDirectory& data, const std::vector<TopicPartition>& absent) {
  std::vector<std::string> names;
  for (const TopicPartition& partition : absent) {
    if (names.size() == kMaxAbsentPartitionsNamed) break;
    names.push_back(name_with_brokers(data, partition));
  }
  std::string text = fmt::format("{} of topic {} {} not in the directory: {}", counted(std::ssize(absent), "partition"),
                                 absent.front().topic, absent.size() == 1 ? "is" : "are", fmt::join(names, ", "));
  if (absent.size() > names.size()) text += fmt::format(" and {} more", absent.size() - names.size());
  if (!data.has_metadata) text += ". There is no metadata log to show whether the topic has more";
  return text;
}

}  // namespace

std::vector<std::string> describe_absent_partitions(const DataDirectory& data,
                                                    const std::vector<std::string>& choices) {
  const std::vector<TopicPartition> known = partitions_known_to_exist(data);
  std::vector<PartitionChoice> wanted;
  for (const std::string& text : choices) {
    // choose_to_read() reports an argument that is malformed or matches nothing.
    if (const auto parsed = parse_choices({text}, known)) wanted.push_back(parsed->front());
  }
  std::set<TopicPartition> present;
  for (const PartitionOnDisk& each : data.partitions) {
    if (each.kind == storage::PartitionDirectoryName::Kind::current) present.insert(each.partition);
  }
  std::map<std::string, std::vector<TopicPartition>> absent;
  for (const TopicPartition& partition : known) {
    const auto names_it = [&](const PartitionChoice& choice) { return choice.matches(partition); };
    if (present.contains(partition) || (!choices.empty() && std::ranges::none_of(wanted, names_it))) continue;
    absent[partition.topic].push_back(partition);
  }

  std::vector<std::string> warnings;
  for (const auto& [topic, partitions] : absent) {
    if (warnings.size() == kMaxAbsentTopicsNamed) {
      warnings.push_back(
          fmt::format("{} partitions that are not in the directory. Name a topic to list them",
                      counted(std::ssize(absent) - std::ssize(warnings), "more topic has", "more topics have")));
      break;
    }
    warnings.push_back(describe_absent_of_topic(data, partitions));
  }
  return warnings;
}

}  // namespace cordwood::offline
