#include "broker/pipeline/faults/api_shapes.h"

#include <algorithm>
#include <array>

#include "broker/api/served_apis.h"
#include "broker/authorizer.h"

namespace cordwood::broker {
namespace api_shapes {
namespace {

constexpr ApiShape kPartitionResults{.result_depth = 2, .scope = TopicScope::partitions};
constexpr ApiShape kPartitions{.scope = TopicScope::partitions};
constexpr ApiShape kTopicResults{.result_depth = 1, .scope = TopicScope::topics};
constexpr ApiShape kConfigResults{.result_depth = 1, .scope = TopicScope::topics, .has_resource_types = true};
constexpr ApiShape kSingleResult{.result_depth = 0};
constexpr ApiShape kResults{.result_depth = 1};
constexpr ApiShape kNestedResults{.result_depth = 2};

struct Row {
  std::string_view api;
  ApiShape shape;
  std::int16_t last_version = INT16_MAX;
};

// The first row that covers a version applies. Without one, a response needs only its top-level error.
constexpr std::array kRows = {
    Row{"Produce", kPartitionResults},
    Row{"Fetch", kPartitions},
    Row{"ListOffsets", kPartitionResults},
    Row{"Metadata", kPartitions},
    Row{"OffsetCommit", kPartitionResults},
    Row{"OffsetFetch", kPartitionResults, 1},
    Row{"OffsetFetch", kPartitions, 7},
    Row{"OffsetFetch", {.result_depth = 1, .scope = TopicScope::partitions, .topic_depth = 2}},
    Row{"FindCoordinator", kSingleResult, 3},
    Row{"FindCoordinator", kResults},
    Row{"DescribeGroups", kResults},
    Row{"CreateTopics", kTopicResults},
    Row{"DeleteTopics", kTopicResults},
    Row{"DeleteRecords", kPartitionResults},
    Row{"OffsetForLeaderEpoch", kPartitionResults},
    Row{"AddPartitionsToTxn", kPartitionResults, 3},
    Row{"WriteTxnMarkers", {.result_depth = 3}},
    Row{"TxnOffsetCommit", kPartitionResults},
    Row{"CreateAcls", kResults},
    Row{"DeleteAcls", kResults},
    Row{"DescribeConfigs", kConfigResults},
    Row{"AlterConfigs", kConfigResults},
    Row{"AlterReplicaLogDirs", {.result_depth = 3, .scope = TopicScope::partitions, .topic_depth = 2}},
    Row{"DescribeLogDirs", kSingleResult, 2},
    Row{"CreatePartitions", kTopicResults},
    Row{"DeleteGroups", kResults},
    Row{"ElectLeaders", kPartitionResults, 0},
    Row{"ElectLeaders", kPartitions},
    Row{"IncrementalAlterConfigs", kConfigResults},
    Row{"AlterPartitionReassignments", kPartitions},
    Row{"OffsetDelete", kPartitions},
    Row{"DescribeProducers", kPartitionResults},
    Row{"DescribeTransactions", kResults},
    Row{"ConsumerGroupDescribe", kResults},
    Row{"DescribeTopicPartitions", kTopicResults},
    Row{"ShareGroupDescribe", kResults},
    Row{"ShareFetch", kPartitions},
    Row{"ShareAcknowledge", kPartitions},
    Row{"InitializeShareGroupState", kNestedResults},
    Row{"ReadShareGroupState", kNestedResults},
    Row{"WriteShareGroupState", kNestedResults},
    Row{"DeleteShareGroupState", kNestedResults},
    Row{"ReadShareGroupStateSummary", kNestedResults},
    Row{"StreamsGroupDescribe", kResults},
    Row{"DescribeShareGroupOffsets", kResults},
};

}  // namespace
}  // namespace api_shapes

std::optional<TopicEntry> ApiShape::topic_of(const protocol::EntryPath& entry) const {
  const protocol::EntryKey& topic = entry[topic_depth];
  if (has_resource_types && topic.number != static_cast<std::int32_t>(Resource::topic)) return std::nullopt;
  return TopicEntry{.name = topic.name.value_or(""),
                    .id = topic.id.value_or(Uuid{}),
                    .partition = scope == TopicScope::partitions ? entry[topic_depth + 1].number : std::nullopt};
}

ApiShape shape_of(std::int16_t api_key, std::int16_t version) {
  const std::string_view name = find_api(api_key)->name;
  const auto* const found = std::ranges::find_if(
      api_shapes::kRows, [&](const api_shapes::Row& row) { return row.api == name && version <= row.last_version; });
  return found == api_shapes::kRows.end() ? ApiShape() : found->shape;
}

TopicScope topic_scope_of(std::int16_t api_key) {
  const ApiEntry& api = *find_api(api_key);
  return std::max(shape_of(api_key, api.min_version).scope, shape_of(api_key, api.max_version).scope);
}

}  // namespace cordwood::broker
