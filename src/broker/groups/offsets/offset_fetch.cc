#include "broker/groups/offsets/offset_fetch.h"

#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/groups/common/offset_rules.h"
#include "broker/groups/group_store.h"
#include "broker/groups/offsets/deletion.h"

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

// Fills in the topics of one group. The topics of versions 8 and later have another type than those of earlier ones.
class GroupOffsetReader {
 public:
  GroupOffsetReader(const OffsetStore& store, const std::string& group_id, const OffsetFetchRequest& request,
                    const Caller& caller, const metadata::Image& image)
      : view_(store, group_id),
        require_stable_(request.require_stable),
        by_id_(caller.version >= 10),
        caller_(caller),
        image_(image) {}

  template <class Asked, class Topic>
  void read(const std::optional<std::vector<Asked>>& asked, std::vector<Topic>& topics) const {
    if (!asked) return read_all(topics);
    std::vector<Topic> rejected;  // As in Kafka, these come last.
    for (const Asked& topic : *asked) {
      Uuid id;
      if constexpr (requires { topic.topic_id; }) id = topic.topic_id;
      const auto known = by_id_ ? image_.topic(id) : image_.topic(topic.name);
      const std::string& name = known ? known->name : topic.name;
      const ErrorCode error = by_id_ && !known                          ? ErrorCode::UNKNOWN_TOPIC_ID
                              : is_allowed(caller_.may_use_topic, name) ? ErrorCode::NONE
                                                                        : ErrorCode::TOPIC_AUTHORIZATION_FAILED;
      Topic& result = add_topic(error == ErrorCode::NONE ? topics : rejected, topic.name, id);
      TopicPartition partition{name, {}};
      for (const std::int32_t index : topic.partition_indexes) {
        partition.partition = PartitionId{index};
        if (error == ErrorCode::NONE) {
          add_partition(result, partition, find(partition, known.get()));
        } else {
          add_fetched_partition(result, index, nullptr, error);
        }
      }
    }
    topics.insert(topics.end(), std::make_move_iterator(rejected.begin()), std::make_move_iterator(rejected.end()));
  }

 private:
  // A partition that has only a pending offset is left out, as in Kafka.
  template <class Topic>
  void read_all(std::vector<Topic>& topics) const {
    const std::string* name = nullptr;
    std::shared_ptr<const metadata::TopicState> known;
    bool is_shown = false;
    for (const auto& [partition, offset] : view_.offsets()) {
      if (name == nullptr || *name != partition.topic) {
        name = &partition.topic;
        known = image_.topic(*name);
        is_shown = (known || !by_id_) && is_allowed(caller_.may_use_topic, *name);
      }
      if (!is_shown || is_outdated(offset, known.get())) continue;
      if (topics.empty() || topics.back().name != *name) add_topic(topics, *name, known ? known->id : Uuid());
      add_partition(topics.back(), partition, &offset);
    }
  }

  const CommittedOffset* find(const TopicPartition& partition, const metadata::TopicState* topic) const {
    const auto found = view_.offsets().find(partition);
    return found == view_.offsets().end() || is_outdated(found->second, topic) ? nullptr : &found->second;
  }

  template <class Topic>
  static Topic& add_topic(std::vector<Topic>& topics, const std::string& name, [[maybe_unused]] Uuid id) {
    Topic& topic = topics.emplace_back();
    topic.name = name;
    if constexpr (requires { topic.topic_id; }) topic.topic_id = id;
    return topic;
  }

  template <class Topic>
  void add_partition(Topic& topic, const TopicPartition& partition, const CommittedOffset* offset) const {
    if (require_stable_ && view_.is_unstable(partition)) {
      add_fetched_partition(topic, partition.partition.value, nullptr, ErrorCode::UNSTABLE_OFFSET_COMMIT);
    } else {
      add_fetched_partition(topic, partition.partition.value, offset);
    }
  }

  const OffsetStore::DurableView view_;
  const bool require_stable_;
  const bool by_id_;
  const Caller& caller_;
  const metadata::Image& image_;
};

// An unreadable record may be a commit. An older offset, or none, would make the consumer repeat or skip records.
bool has_unreadable_records(const GroupStore& store, const std::string& group_id) {
  return store.set_aside().contains(group_id);
}

ErrorCode check_fetcher(const GroupStore& store, const std::string& group_id,
                        const std::optional<std::string>& member_id, std::int32_t member_epoch) {
  if (has_unreadable_records(store, group_id)) return ErrorCode::UNSUPPORTED_VERSION;
  if (const streams::Group* group = store.streams_groups().find(group_id)) {
    return streams::check_offset_fetch(*group, member_id, member_epoch);
  }
  const consumer::Group* group = store.consumer_groups().find(group_id);
  return group == nullptr ? ErrorCode::NONE : consumer::check_offset_fetch(*group, member_id, member_epoch);
}

}  // namespace

OffsetFetchResponse fetch_single_group(const GroupStore& store, const OffsetFetchRequest& request, const Caller& caller,
                                       const metadata::Image& image) {
  if (has_unreadable_records(store, request.group_id)) {
    return single_group_error(request, caller.version, ErrorCode::UNSUPPORTED_VERSION);
  }
  OffsetFetchResponse response;
  GroupOffsetReader(store.offsets(), request.group_id, request, caller, image).read(request.topics, response.topics);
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

OffsetFetchResponse::Group fetch_listed_group(const GroupStore& store, const OffsetFetchRequest& request,
                                              const OffsetFetchRequest::Group& group, const Caller& caller,
                                              const metadata::Image& image) {
  OffsetFetchResponse::Group result;
  result.group_id = group.group_id;
  result.error_code = check_fetcher(store, group.group_id, group.member_id, group.member_epoch);
  if (result.error_code == ErrorCode::NONE) {
    GroupOffsetReader(store.offsets(), group.group_id, request, caller, image).read(group.topics, result.topics);
  }
  return result;
}

}  // namespace cordwood::broker::groups
