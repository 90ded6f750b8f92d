#include "broker/groups/share/offset_reader.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/runtime.h"
#include "broker/groups/committed_group.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/share/admin_dependencies.h"
#include "broker/groups/share/end_offsets.h"
#include "broker/groups/share/state_requests.h"
#include "broker/metadata/topic_name.h"
#include "broker/share_state/coordinator.h"
#include "protocol/error_text.h"

namespace cordwood::broker::groups::share {
namespace {

using protocol::ErrorCode;
using DescribedPartition = protocol::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponsePartition;

DescribedOffsets undescribed_offsets(const std::string& group_id, ErrorCode error) {
  return {group_id, {}, error, std::string(protocol::default_message(error))};
}

DescribedTopicOffsets topic_without_offsets(const std::string& name, Uuid id, const auto& indexes) {
  DescribedTopicOffsets topic{name, id, {}};
  for (const std::int32_t index : indexes) {
    topic.partitions.push_back({.partition_index = index, .start_offset = share_state::kUninitializedOffset.value});
  }
  return topic;
}

ErrorCode list_initialized_partitions(const AdminDependencies& deps, const metadata::Image& image,
                                      DescribedOffsets& described) {
  return deps.groups.read(described.group_id, [&](const GroupShard& shard) {
    const CommittedGroup committed(shard.store, described.group_id);
    if (committed.share() == nullptr) return;
    for (const auto& [id, topic] : committed.share()->state_partitions().initialized) {
      if (image.topic(id)) described.topics.push_back(topic_without_offsets(topic.topic_name, id, topic.partitions));
    }
  });
}

// Unknown topics come last, and have no id.
ErrorCode list_requested_partitions(const OffsetsQuery& query, const metadata::Image& image,
                                    DescribedOffsets& described) {
  for (const auto& [name, indexes] : *query.topics) {
    const auto topic = image.topic(name);
    // Kafka's persister rejects these requests as a whole.
    const bool has_negative_index = std::ranges::any_of(indexes, [](std::int32_t index) { return index < 0; });
    if (topic && (query.group_id.empty() || indexes.empty() || has_negative_index)) {
      return ErrorCode::UNKNOWN_SERVER_ERROR;
    }
    described.topics.push_back(topic_without_offsets(name, topic ? topic->id : Uuid{}, indexes));
  }
  std::ranges::stable_partition(described.topics, [](const auto& topic) { return topic.topic_id != Uuid{}; });
  return ErrorCode::NONE;
}

// Calls `visit(topic, partition)` for the partitions of the topics that exist.
template <class Visitor>
void for_each_known_partition(DescribedOffsets& described, Visitor visit) {
  for (DescribedTopicOffsets& topic : described.topics) {
    if (topic.topic_id == Uuid{}) continue;
    for (DescribedPartition& partition : topic.partitions) visit(topic, partition);
  }
}

bool has_lag(const StateRequest& summary) {
  return summary.status.is_ok() && summary.state.start_offset != share_state::kUninitializedOffset &&
         summary.state.delivery_complete_count != -1;
}

// As in Kafka, a summary that could not be read looks like a partition without state.
void fill_partition(const StateRequest& summary, const EndOffset* end, DescribedPartition& partition) {
  if (!summary.status.is_ok()) return;
  if (end != nullptr && end->error != ErrorCode::NONE) {
    partition = {.partition_index = partition.partition_index,
                 .error_code = end->error,
                 .error_message = std::string(protocol::default_message(end->error))};
    return;
  }
  partition.start_offset = summary.state.start_offset.value;
  partition.leader_epoch = summary.state.leader_epoch;
  if (end == nullptr) return;
  // A start offset from AlterShareGroupOffsets can be any number, so this wraps around as it does in Java.
  partition.lag = static_cast<std::int64_t>(static_cast<std::uint64_t>(end->offset.value) -
                                            static_cast<std::uint64_t>(partition.start_offset) -
                                            static_cast<std::uint64_t>(summary.state.delivery_complete_count));
}

// `summaries` are in the order of for_each_known_partition().
void add_offsets_and_lag(const AdminDependencies& deps, DescribedOffsets described, StateRequests summaries,
                         std::function<void(DescribedOffsets)> done) {
  std::set<TopicPartition> lagging;
  auto next = summaries.cbegin();
  for_each_known_partition(described, [&](const DescribedTopicOffsets& topic, const DescribedPartition& partition) {
    if (has_lag(*next++)) lagging.insert({topic.topic_name, PartitionId{partition.partition_index}});
  });
  auto finish = [described = std::move(described), summaries = std::move(summaries),
                 done = std::move(done)](const EndOffsets& ends) mutable {
    auto summary = summaries.cbegin();
    for_each_known_partition(described, [&](const DescribedTopicOffsets& topic, DescribedPartition& partition) {
      const TopicPartition name{topic.topic_name, PartitionId{partition.partition_index}};
      fill_partition(*summary, has_lag(*summary) ? &ends.at(name) : nullptr, partition);
      ++summary;
    });
    done(std::move(described));
  };
  query_end_offsets(deps, lagging, std::move(finish));
}

}  // namespace

void describe_start_offsets(const AdminDependencies& deps, const OffsetsQuery& query,
                            std::function<void(DescribedOffsets)> done) {
  const auto image = deps.env.image();
  DescribedOffsets described{.group_id = query.group_id};
  const ErrorCode error = query.topics ? list_requested_partitions(query, *image, described)
                                       : list_initialized_partitions(deps, *image, described);
  if (error != ErrorCode::NONE) return done(undescribed_offsets(query.group_id, error));

  StateRequests requests;
  for_each_known_partition(described, [&](const DescribedTopicOffsets& topic, const DescribedPartition& partition) {
    requests.push_back({topic.topic_id, partition.partition_index});
  });
  // Before the first use of share groups there is no state, and asking for it would create __share_group_state.
  // A directory into which groups were restored has their state already at level 0.
  if (!is_feature_enabled(deps.env.config, *image, GroupFeature::share) &&
      !image->topic(std::string(metadata::kShareGroupState))) {
    return done(std::move(described));
  }
  read_state_summaries(
      deps.share_coordinator.persister(), query.group_id, std::move(requests),
      [&deps, described = std::move(described), done = std::move(done)](StateRequests summaries) mutable {
        add_offsets_and_lag(deps, std::move(described), std::move(summaries), std::move(done));
      });
}

}  // namespace cordwood::broker::groups::share
