#include "cli/cluster/reassignment_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "base/text/text_encoding.h"
#include "cli/input/partition_json.h"
#include "command/java_text.h"
#include "cli/support/kafka_tool.h"

namespace cordwood::cli {
namespace {

using client::PartitionKey;
constexpr std::string_view kAnyDirectory = "any";

// The list under `name` of a file of version 1; empty when the file has none.
Tried<std::vector<JsonValue>> list_of_file(const JsonValue& root, std::string_view name) {
  TRY(check_json_version(root));
  const std::optional<JsonValue> list = TRY(root.optional_field(name));
  if (!list) return std::vector<JsonValue>();
  return list->elements();
}

// What occurs more than once, in order.
template <class T>
std::vector<T> duplicates(std::vector<T> items) {
  std::ranges::sort(items);
  std::vector<T> twice;
  for (std::size_t i = 1; i < items.size(); ++i) {
    if (items[i] == items[i - 1] && (twice.empty() || twice.back() != items[i])) twice.push_back(items[i]);
  }
  return twice;
}

using PlacesOf = const std::set<std::int32_t> PartitionMove::*;

std::map<std::string, std::string> throttles(const PartitionMoves& moves, PlacesOf places) {
  std::map<std::string, std::set<std::string>> by_topic;  // sorted as texts, as Kafka's tool has them
  for (const auto& [key, move] : moves) {
    std::set<std::string>& of_topic = by_topic[key.first];
    for (std::int32_t broker : move.*places) {
      if (places == &PartitionMove::destinations && move.sources.contains(broker)) continue;
      of_topic.insert(fmt::format("{}:{}", key.second, broker));
    }
  }
  std::map<std::string, std::string> texts;
  for (const auto& [topic, replicas] : by_topic) texts[topic] = fmt::format("{}", fmt::join(replicas, ","));
  return texts;
}

// The brokers of one topic, in a ring: one of each rack after the other.
class BrokerRing {
 public:
  BrokerRing(const std::vector<client::Node>& brokers, Random& random) {
    std::map<std::string, std::vector<std::int32_t>> racks;
    for (const client::Node& node : brokers) racks[node.rack.value_or("")].push_back(node.id);
    std::vector<std::vector<std::int32_t>> shuffled;
    for (auto& [rack, ids] : racks) shuffled.push_back(shuffle(std::move(ids), random));
    shuffled = shuffle(std::move(shuffled), random);
    for (std::size_t depth = 0; places_.size() < brokers.size(); ++depth) {
      for (std::size_t rack = 0; rack < shuffled.size(); ++rack) {
        if (depth < shuffled[rack].size()) places_.push_back({shuffled[rack][depth], rack});
      }
    }
    racks_ = shuffled.size();
  }

  // The replicas of the next partition; `count` is at most the number of brokers. Each round over the ring shifts the followers by
  // one, so that those of one leader are not always the same.
  std::vector<std::int32_t> next(std::size_t count) {
    std::size_t leader = turn_ % places_.size();
    std::size_t shift = turn_ / places_.size();
    ++turn_;
    std::vector<std::int32_t> replicas = {places_[leader].broker};
    std::set<std::size_t> used_racks = {places_[leader].rack};
    while (replicas.size() < count) {
      std::size_t before = replicas.size();
      for (std::size_t i = 0; i + 1 < places_.size() && replicas.size() < count; ++i) {
        const Place& place = places_[(leader + 1 + (shift + i) % (places_.size() - 1)) % places_.size()];
        if (used_racks.contains(place.rack) || std::ranges::find(replicas, place.broker) != replicas.end()) continue;
        replicas.push_back(place.broker);
        used_racks.insert(place.rack);
      }
      if (used_racks.size() == racks_ || replicas.size() == before) used_racks.clear();
    }
    return replicas;
  }

 private:
  struct Place {
    std::int32_t broker;
    std::size_t rack;
  };

  template <class T>
  static std::vector<T> shuffle(std::vector<T> items, Random& random) {
    for (std::size_t i = items.size(); i > 1; --i) std::swap(items[i - 1], items[random.below(i)]);
    return items;
  }

  std::vector<Place> places_;
  std::size_t racks_ = 0;
  std::size_t turn_ = 0;
};

}  // namespace

std::string partition_text(const PartitionKey& key) { return fmt::format("{}-{}", key.first, key.second); }

std::string ReplicaKey::to_string() const { return fmt::format("{}-{}", partition_text(partition), broker); }

Tried<ReassignmentPlan> parse_reassignment_plan(const JsonValue& root) {
  ReassignmentPlan plan;
  for (const JsonValue& entry : TRY(list_of_file(root, "partitions"))) {
    PartitionKey key = TRY(json_partition(entry));
    const JsonValue replica_list = TRY(entry.field("replicas"));
    std::vector<std::int32_t> replicas;
    for (const JsonValue& replica : TRY(replica_list.elements())) replicas.push_back(TRY(replica.int32()));
    if (const std::optional<JsonValue> log_dirs = TRY(entry.optional_field("log_dirs"))) {
      const std::vector<JsonValue> directories = TRY(log_dirs->elements());
      if (directories.size() != replicas.size()) {
        return log_dirs->error(
            fmt::format("\"log_dirs\" has size {}, but \"replicas\" has size {}. List one directory per replica.",
                        directories.size(), replicas.size()));
      }
      for (std::size_t i = 0; i < replicas.size(); ++i) {
        std::string directory = TRY(directories[i].string());
        if (directory != kAnyDirectory) plan.directories[{replicas[i], key}] = std::move(directory);
      }
    }
    plan.partitions.emplace_back(std::move(key), std::move(replicas));
    plan.entries.push_back(entry);
  }
  return plan;
}

Tried<std::monostate> check_reassignment_plan(const ReassignmentPlan& plan, const JsonValue& root) {
  if (plan.partitions.empty()) return root.error("\"partitions\" must list at least one partition.");
  std::set<PartitionKey> seen;
  for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
    const auto& [key, replicas] = plan.partitions[i];
    const JsonValue& entry = plan.entries[i];
    if (replicas.empty()) return entry.error("\"replicas\" must list at least one broker.");
    if (!seen.insert(key).second) return repeated_partition_error(entry, key);
    if (const auto twice = duplicates(replicas); !twice.empty()) {
      return 
          entry.error(fmt::format("duplicate broker {} in \"replicas\". List each broker once.", twice.front()));
    }
  }
  return std::monostate{};
}

std::string reassignment_json(const Assignment& assignment, const ReplicaDirectories& directories) {
  boost::json::array partitions;
  for (const auto& [key, replicas] : assignment) {
    boost::json::array paths;
    for (std::int32_t broker : replicas) {
      auto found = directories.find({broker, key});
      paths.emplace_back(found == directories.end() ? kAnyDirectory : found->second);
    }
    partitions.push_back({{"topic", key.first}, {"partition", key.second}, {"replicas", boost::json::value_from(replicas)}, {"log_dirs", std::move(paths)}});
  }
  return boost::json::serialize(boost::json::object{{"version", 1}, {"partitions", std::move(partitions)}});
}

Tried<std::vector<std::string>> parse_topics_to_move(const JsonValue& root) {
  std::vector<std::string> topics;
  std::set<std::string> seen;
  for (const JsonValue& entry : TRY(list_of_file(root, "topics"))) {
    topics.push_back(TRY(json_topic(entry)));
    if (!seen.insert(topics.back()).second) {
      return entry.error(
          fmt::format("duplicate entry for topic {}. List each topic once.", quote_for_message(topics.back())));
    }
  }
  return topics;
}

Tried<std::set<std::int32_t>> parse_broker_list(std::string_view text) {
  std::vector<std::int32_t> brokers;
  for (const std::string& word : split_as_java(text, ',')) {
    auto id = parse_java_int(word);
    if (!id) return number_format(word);
    brokers.push_back(*id);
  }
  if (auto twice = duplicates(brokers); !twice.empty()) {
    return 
        admin_command_failed(fmt::format("Broker list contains duplicate entries: [{}]", fmt::join(twice, ", ")));
  }
  return std::set<std::int32_t>(brokers.begin(), brokers.end());
}

Tried<Assignment> deal_out(const Assignment& current, const std::vector<client::Node>& brokers, Random& random) {
  Assignment dealt;
  std::optional<BrokerRing> ring;
  std::string topic;
  std::size_t factor = 0;
  for (const auto& [key, replicas] : current) {
    if (!ring || key.first != topic) {
      topic = key.first;
      factor = replicas.size();
      auto refuse = [](std::string message) {
        return JavaError{"org.apache.kafka.common.errors.InvalidReplicationFactorException", std::move(message)};
      };
      if (brokers.empty()) return refuse("All brokers are currently fenced, or have all their log directories cordoned.");
      if (factor > brokers.size()) {
        return refuse(fmt::format("The target replication factor of {} cannot be reached because only {} broker(s) are registered or "
                                  "some brokers have all their log directories cordoned.",
                                  factor, brokers.size()));
      }
      ring.emplace(brokers, random);
    }
    dealt[key] = ring->next(factor);
  }
  return dealt;
}

std::map<std::string, std::string> leader_throttles(const PartitionMoves& moves) { return throttles(moves, &PartitionMove::sources); }

std::map<std::string, std::string> follower_throttles(const PartitionMoves& moves) {
  return throttles(moves, &PartitionMove::destinations);
}

}  // namespace cordwood::cli
