#include "broker/groups/offsets/offset_fetch.h"

#include <string>

namespace cordwood::broker::groups {

using protocol::ErrorCode;
using protocol::OffsetFetchRequest;
using protocol::OffsetFetchResponse;

namespace {

template <class Topic>
void add_fetched_partition(Topic& topic, std::int32_t index, const CommittedOffset* offset,
                           ErrorCode error = ErrorCode::NONE) {
  auto& partition = topic.partitions.emplace_back();
  partition.partition_index = index;
  partition.committed_offset = offset != nullptr ? offset->offset.value : -1;
  partition.committed_leader_epoch = offset != nullptr ? offset->leader_epoch : -1;
  partition.metadata = offset != nullptr ? offset->metadata : "";
  partition.error_code = error;
}

const CommittedOffset* find_committed(const OffsetStore::GroupOffsets& offsets, const std::string& topic,
                                      std::int32_t index) {
  const auto found = offsets.find({topic, PartitionId{index}});
  return found == offsets.end() ? nullptr : &found->second;
}

}  // namespace

OffsetFetchResponse fetch_single_group(const OffsetStore& store, const OffsetFetchRequest& request) {
  OffsetFetchResponse response;
  const OffsetStore::GroupOffsets& offsets = store.of_group(request.group_id);
  if (!request.topics) {
    for (const auto& [partition, offset] : offsets) {
      if (response.topics.empty() || response.topics.back().name != partition.topic) {
        response.topics.emplace_back().name = partition.topic;
      }
      add_fetched_partition(response.topics.back(), partition.partition.value, &offset);
    }
    return response;
  }
  for (const auto& topic : *request.topics) {
    auto& result = response.topics.emplace_back();
    result.name = topic.name;
    for (const std::int32_t index : topic.partition_indexes) {
      add_fetched_partition(result, index, find_committed(offsets, topic.name, index));
    }
  }
  return response;
}

OffsetFetchResponse single_group_error(const OffsetFetchRequest& request, std::int16_t version, ErrorCode error) {
  OffsetFetchResponse response;
  if (version >= 2) {
    response.error_code = error;
  } else if (request.topics) {
    // Version 1 has error codes only for partitions.
    for (const auto& topic : *request.topics) {
      auto& result = response.topics.emplace_back();
      result.name = topic.name;
      for (const std::int32_t index : topic.partition_indexes) add_fetched_partition(result, index, nullptr, error);
    }
  }
  return response;
}

// Kafka checks the member id and epoch of the request only for KIP-848 groups, which Cordwood does not serve.
OffsetFetchResponse::Group fetch_listed_group(const OffsetStore& store, const OffsetFetchRequest::Group& request,
                                              std::int16_t version, const metadata::Image& image) {
  const bool by_id = version >= 10;
  OffsetFetchResponse::Group group;
  group.group_id = request.group_id;
  const OffsetStore::GroupOffsets& offsets = store.of_group(request.group_id);
  if (!request.topics) {
    for (const auto& [partition, offset] : offsets) {
      if (group.topics.empty() || group.topics.back().name != partition.topic) {
        const auto known = image.topic(partition.topic);
        if (by_id && !known) continue;
        auto& result = group.topics.emplace_back();
        result.name = partition.topic;
        if (known) result.topic_id = known->id;
      }
      add_fetched_partition(group.topics.back(), partition.partition.value, &offset);
    }
    return group;
  }
  for (const auto& topic : *request.topics) {
    auto& result = group.topics.emplace_back();
    result.name = topic.name;
    result.topic_id = topic.topic_id;
    const auto known = by_id ? image.topic(topic.topic_id) : nullptr;
    for (const std::int32_t index : topic.partition_indexes) {
      if (by_id && !known) {
        add_fetched_partition(result, index, nullptr, ErrorCode::UNKNOWN_TOPIC_ID);
      } else {
        add_fetched_partition(result, index, find_committed(offsets, by_id ? known->name : topic.name, index));
      }
    }
  }
  return group;
}

}  // namespace cordwood::broker::groups
