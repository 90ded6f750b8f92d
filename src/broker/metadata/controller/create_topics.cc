#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "base/text/strings.h"
#include "broker/configs/topic_configs.h"
#include "broker/metadata/features.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "broker/metadata/topic_name.h"
#include "storage/directory_files.h"

namespace cordwood::broker::metadata {
namespace {

using protocol::ErrorCode;
using RequestedTopic = protocol::CreateTopicsRequest::Topic;

constexpr std::int32_t kDefault = -1;  // partition count or replication factor left to the broker
constexpr const char* kMinInsyncReplicas = "min.insync.replicas";

// The characters that count as the same as `c`, in ascending order.
std::string same_in_metrics(char c) { return c == '.' || c == '_' ? "._" : std::string(1, c); }
std::string same_ignoring_case(char c) {
  const char lower = ascii_lower(c);
  return lower >= 'a' && lower <= 'z' ? std::string{static_cast<char>(lower - 'a' + 'A'), lower} : std::string(1, c);
}

// Returns the first topic whose name is a spelling of `name` that starts with `prefix`. The sorted names serve as a
// trie: a spelling is pursued only as long as some topic starts with it.
std::optional<std::string> find_spelling(const Image& image, const std::string& name, std::string (*alternatives)(char),
                                         std::string prefix = "") {
  while (prefix.size() < name.size()) {
    const std::string choices = alternatives(name[prefix.size()]);
    if (choices.size() == 1) {
      prefix += choices;
      continue;
    }
    const auto first = image.topics.lower_bound(prefix);
    if (first == image.topics.end() || !first->first.starts_with(prefix)) return std::nullopt;
    if (auto found = find_spelling(image, name, alternatives, prefix + choices.front())) return found;
    prefix += choices.back();
  }
  return image.topics.contains(prefix) ? std::optional(prefix) : std::nullopt;
}

// Names of one request do not collide with each other (seen on Kafka 4.4.0).
std::optional<Refusal> check_name(const Image& image, const std::string& name) {
  if (name == kClusterMetadata) {
    return Refusal{ErrorCode::INVALID_REQUEST,
                   fmt::format("Creation of internal topic {} is prohibited.", kClusterMetadata)};
  }
  if (auto fault = topic_name_fault(name)) return Refusal{ErrorCode::INVALID_TOPIC_EXCEPTION, *fault};
  if (image.topics.contains(name)) {
    return Refusal{ErrorCode::TOPIC_ALREADY_EXISTS, fmt::format("Topic '{}' already exists.", name)};
  }
  if (const std::optional<std::string> other = find_spelling(image, name, same_in_metrics)) {
    return Refusal{ErrorCode::INVALID_TOPIC_EXCEPTION,
                   fmt::format("Topic '{}' collides with existing topic: {}", name, *other)};
  }
  return std::nullopt;
}

// Whether a new topic `name` would get the partition directories of a topic whose name differs only in case.
bool would_share_directories(io::FileSystem& files, const io::Path& log_dir, const std::string& name,
                             const Image& image) {
  const Result<bool> ignores_case = files.exists(io::join(log_dir, to_ascii_upper(storage::kMetaProperties)));
  if (ignores_case && *ignores_case) return true;
  const auto owner = storage::read_partition_metadata(files, io::join(log_dir, name + "-0"));
  return owner && owner->has_value() && image.topic(**owner) != nullptr;
}

// The names of the existing topics and of those that a request has created so far.
class NamesIgnoringCase {
 public:
  NamesIgnoringCase(const Image& image, const TopicRules& rules) : image_(image), rules_(rules) {}

  // `name` must outlive this object.
  void add(std::string_view name) { created_.insert(name); }

  std::optional<Refusal> check(const std::string& name) const {
    if (rules_.files == nullptr) return std::nullopt;
    std::optional<std::string> other = find_spelling(image_, name, same_ignoring_case);
    if (const auto created = created_.find(name); !other && created != created_.end()) other = std::string(*created);
    if (!other) return std::nullopt;
    const auto is_shared = [&](const io::Path& log_dir) {
      return would_share_directories(*rules_.files, log_dir, name, image_);
    };
    if (std::ranges::none_of(rules_.config->log_dirs, is_shared)) return std::nullopt;
    return Refusal{ErrorCode::INVALID_TOPIC_EXCEPTION,
                   fmt::format("Topic '{}' collides with existing topic: {}. The broker's file system does not "
                               "distinguish upper and lower case, so choose another name.",
                               name, *other)};
  }

 private:
  struct LessIgnoringCase {
    bool operator()(std::string_view left, std::string_view right) const {
      return std::ranges::lexicographical_compare(left, right, {}, ascii_lower, ascii_lower);
    }
  };
  using Names = std::set<std::string_view, LessIgnoringCase>;

  const Image& image_;
  const TopicRules& rules_;
  Names created_;
};

// Creates one topic; `records` grows by its records when it is not refused.
class Creation {
 public:
  Creation(const Image& image, const RequestedTopic& topic, const TopicRules& rules, Placement& placement)
      : image_(image), topic_(topic), rules_(rules), placement_(placement) {
    result_.name = topic.name;
  }

  CreatedTopic run(std::vector<MetadataRecord>& records) {
    if (auto refusal = decide()) {
      result_.refusal = *refusal;
      result_.overrides.clear();
      result_.partitions = kDefault;
      result_.replication_factor = kDefault;
      return std::move(result_);
    }
    result_.id = id_;
    std::ranges::move(records_, std::back_inserter(records));
    return std::move(result_);
  }

 private:
  std::optional<Refusal> decide() {
    std::vector<std::pair<std::string, std::optional<std::string>>> given;
    for (const auto& config : topic_.configs) given.emplace_back(config.name, config.value);
    if (auto fault = configs::validate_new_topic_configs(*rules_.config, image_, given)) {
      return Refusal{ErrorCode::INVALID_CONFIG, *fault};
    }
    id_ = Uuid::random(*rules_.random);
    add(TopicRecord{topic_.name, id_});
    for (const auto& config : topic_.configs) {
      result_.overrides[config.name] = *config.value;
      add(ConfigRecord{static_cast<std::int8_t>(ResourceType::topic), topic_.name, config.name, config.value});
    }
    // What was eligible under another minimum says nothing any more.
    if (image_.feature(std::string(kElrVersion)) >= 1 && result_.overrides.contains(kMinInsyncReplicas)) {
      add(ClearElrRecord{topic_.name});
    }
    if (auto refusal = topic_.assignments.empty() ? place_automatically() : place_as_told()) return refusal;
    return pass_gate(rules_.gate, result_.partitions);
  }

  std::optional<Refusal> place_automatically() {
    if (topic_.replication_factor < kDefault || topic_.replication_factor == 0) {
      return Refusal{ErrorCode::INVALID_REPLICATION_FACTOR,
                     "Replication factor must be larger than 0, or -1 to use the default value."};
    }
    if (topic_.num_partitions < kDefault || topic_.num_partitions == 0) {
      return Refusal{ErrorCode::INVALID_PARTITIONS, "Number of partitions was set to an invalid non-positive value."};
    }
    std::int32_t partitions = topic_.num_partitions == kDefault ? rules_.config->num_partitions : topic_.num_partitions;
    std::int16_t factor =
        topic_.replication_factor == kDefault ? rules_.config->default_replication_factor : topic_.replication_factor;
    std::vector<std::vector<NodeId>> lists;
    if (auto refusal = placement_.choose(factor, partitions, lists)) {
      return with_cluster_advice(*refusal, static_cast<std::size_t>(factor));
    }
    for (std::int32_t index = 0; index < partitions; ++index) {
      const std::vector<NodeId>& replicas = lists[static_cast<std::size_t>(index)];
      if (auto refusal = placement_.place(id_, PartitionId{index}, replicas, records_)) return refusal;
    }
    result_.partitions = partitions;
    result_.replication_factor = factor;
    return std::nullopt;
  }

  std::optional<Refusal> place_as_told() {
    if (topic_.replication_factor != kDefault) {
      return Refusal{ErrorCode::INVALID_REQUEST,
                     "A manual partition assignment was specified, but replication factor was not set to -1."};
    }
    if (topic_.num_partitions != kDefault) {
      return Refusal{ErrorCode::INVALID_REQUEST,
                     "A manual partition assignment was specified, but numPartitions was not set to -1."};
    }
    std::map<std::int32_t, std::vector<NodeId>> assigned;
    std::optional<std::size_t> factor;
    for (const auto& assignment : topic_.assignments) {
      if (assigned.contains(assignment.partition_index)) {
        return Refusal{ErrorCode::INVALID_REPLICA_ASSIGNMENT,
                       fmt::format("Found multiple manual partition assignments for partition {}",
                                   assignment.partition_index)};
      }
      if (auto refusal = placement_.check_manual(assignment.broker_ids, factor)) {
        return with_cluster_advice(*refusal, std::set(assignment.broker_ids.begin(), assignment.broker_ids.end()).size());
      }
      factor = assignment.broker_ids.size();
      std::vector<NodeId>& replicas = assigned[assignment.partition_index];
      for (std::int32_t broker : assignment.broker_ids) replicas.push_back(NodeId{broker});
    }
    std::int32_t expected = 0;
    for (const auto& [index, replicas] : assigned) {
      if (index != expected++) {
        return Refusal{ErrorCode::INVALID_REPLICA_ASSIGNMENT,
                       "partitions should be a consecutive 0-based integer sequence"};
      }
      if (auto refusal = placement_.place(id_, PartitionId{index}, replicas, records_)) return refusal;
    }
    result_.partitions = static_cast<std::int32_t>(assigned.size());
    result_.replication_factor = static_cast<std::int16_t>(*factor);
    return std::nullopt;
  }

  // Kafka's text comes first and unchanged, because clients search it.
  Refusal with_cluster_advice(Refusal refusal, std::size_t replicas) const {
    if (rules_.has_several_brokers || replicas <= std::max<std::size_t>(image_.brokers.size(), 1)) return refusal;
    refusal.message = fmt::format("{} Cordwood is running as a single node: use one replica, or start a cluster with "
                                  "`cordwood --brokers {}`.",
                                  refusal.message.value_or(""), replicas);
    return refusal;
  }

  template <class Record>
  void add(Record record) {
    records_.push_back(record_for(image_.metadata_version(), std::move(record)));
  }

  const Image& image_;
  const RequestedTopic& topic_;
  const TopicRules& rules_;
  Placement& placement_;
  CreatedTopic result_;
  Uuid id_;
  std::vector<MetadataRecord> records_;
};

std::int64_t wanted_partitions(const RequestedTopic& topic, const Config& config) {
  if (!topic.assignments.empty()) return static_cast<std::int64_t>(topic.assignments.size());
  return topic.num_partitions == kDefault ? config.num_partitions : std::max(topic.num_partitions, 0);
}

}  // namespace

CreateTopicsDecision decide_create_topics(const Image& image, const std::vector<RequestedTopic>& topics,
                                          const TopicRules& rules) {
  CreateTopicsDecision decision;
  std::map<std::string, int> times;
  std::int64_t wanted = 0;
  for (const RequestedTopic& topic : topics) {
    ++times[topic.name];
    wanted += wanted_partitions(topic, *rules.config);
  }
  bool too_many = wanted > kMostPartitionsPerRequest;

  Placement placement = rules.placement(image);
  NamesIgnoringCase names(image, rules);
  std::set<std::string> answered;
  for (const RequestedTopic& topic : topics) {
    if (!answered.insert(topic.name).second) continue;
    std::optional<Refusal> refusal;
    if (times[topic.name] > 1) {
      refusal = Refusal{ErrorCode::INVALID_REQUEST, "Duplicate topic name."};
    } else if (too_many) {
      refusal = Refusal{ErrorCode::POLICY_VIOLATION, "Excessively large number of partitions per request."};
    } else {
      refusal = check_name(image, topic.name);
      if (!refusal) refusal = names.check(topic.name);
    }
    if (refusal) {
      CreatedTopic refused;
      refused.name = topic.name;
      refused.refusal = *refusal;
      decision.topics.push_back(std::move(refused));
      continue;
    }
    decision.topics.push_back(Creation(image, topic, rules, placement).run(decision.records));
    if (decision.topics.back().refusal.code == ErrorCode::NONE) names.add(topic.name);
  }
  return decision;
}

}  // namespace cordwood::broker::metadata
