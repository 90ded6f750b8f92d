// The formatters for the records of share groups. Like Kafka's, they omit a tagged field that has its default value.
#include <boost/json.hpp>
#include <vector>

#include "broker/groups/share_group_records.h"
#include "broker/share_state/share_state_records.h"
#include "cli/console/coordinator_formatter.h"

namespace cordwood::cli {
namespace {

using boost::json::array;
using boost::json::object;

template <class Value, class ToJson>
std::optional<std::string> share_value_json(std::int16_t version, BytesView bytes, ToJson to_json) {
  if (version < Value::kMinVersion || version > Value::kMaxVersion) return std::string(CoordinatorFormatter::kUnknown);
  const std::optional<Value> value = CoordinatorFormatter::read<Value>(version, bytes);
  if (!value) return std::nullopt;
  return boost::json::serialize(to_json(*value));
}

template <class Topic>
array share_topics_json(const std::vector<Topic>& topics) {
  array list;
  for (const Topic& topic : topics) {
    object entry{{"topicId", topic.topic_id.to_string()}};
    if constexpr (requires { topic.topic_name; }) entry["topicName"] = topic.topic_name;
    if constexpr (requires { topic.partitions; }) entry["partitions"] = boost::json::value_from(topic.partitions);
    list.push_back(std::move(entry));
  }
  return list;
}

class ShareGroupFormatter final : public CoordinatorFormatter {
  using Member = broker::groups::ShareGroupMemberMetadataValue;
  using Group = broker::groups::ShareGroupMetadataValue;
  using Target = broker::groups::ShareGroupTargetAssignmentMetadataValue;
  using MemberTarget = broker::groups::ShareGroupTargetAssignmentMemberValue;
  using MemberAssignment = broker::groups::ShareGroupCurrentMemberAssignmentValue;
  using Partitions = broker::groups::ShareGroupStatePartitionMetadataValue;

  std::optional<std::string> key_of(std::int16_t type, protocol::Decoder& decoder) const override {
    if (type == Member::kRecordId || type == MemberTarget::kRecordId || type == MemberAssignment::kRecordId) {
      broker::groups::ShareGroupMemberMetadataKey key;
      decode(key, decoder, 0);
      return boost::json::serialize(object{{"groupId", key.group_id}, {"memberId", key.member_id}});
    }
    if (type != Group::kRecordId && type != Target::kRecordId && type != Partitions::kRecordId) return std::nullopt;
    broker::groups::ShareGroupMetadataKey key;
    decode(key, decoder, 0);
    return boost::json::serialize(object{{"groupId", key.group_id}});
  }

  std::optional<std::string> value_of(std::int16_t type, std::int16_t version, BytesView bytes) const override {
    switch (type) {
      case Member::kRecordId:
        return share_value_json<Member>(version, bytes, [](const Member& member) {
          return object{{"rackId", member.rack_id ? boost::json::value(*member.rack_id) : boost::json::value()},
                        {"clientId", member.client_id},
                        {"clientHost", member.client_host},
                        {"subscribedTopicNames", boost::json::value_from(member.subscribed_topic_names)}};
        });
      case Group::kRecordId:
        return share_value_json<Group>(version, bytes, [](const Group& group) {
          return object{{"epoch", group.epoch}, {"metadataHash", group.metadata_hash}};
        });
      case Target::kRecordId:
        return share_value_json<Target>(version, bytes, [](const Target& target) {
          object json{{"assignmentEpoch", target.assignment_epoch}};
          if (target.assignment_timestamp != 0) json["assignmentTimestamp"] = target.assignment_timestamp;
          return json;
        });
      case MemberTarget::kRecordId:
        return share_value_json<MemberTarget>(version, bytes, [](const MemberTarget& target) {
          return object{{"topicPartitions", share_topics_json(target.topic_partitions)}};
        });
      case MemberAssignment::kRecordId:
        return share_value_json<MemberAssignment>(version, bytes, [](const MemberAssignment& member) {
          return object{{"memberEpoch", member.member_epoch},
                        {"previousMemberEpoch", member.previous_member_epoch},
                        {"state", member.state},
                        {"assignedPartitions", share_topics_json(member.assigned_partitions)}};
        });
      default:
        return share_value_json<Partitions>(version, bytes, [](const Partitions& partitions) {
          return object{{"initializingTopics", share_topics_json(partitions.initializing_topics)},
                        {"initializedTopics", share_topics_json(partitions.initialized_topics)},
                        {"deletingTopics", share_topics_json(partitions.deleting_topics)}};
        });
    }
  }
};

// `State` is a snapshot or an update.
template <class State>
object share_state_json(const State& state) {
  constexpr bool kIsSnapshot = requires { state.state_epoch; };
  object json{{"snapshotEpoch", state.snapshot_epoch}};
  if constexpr (kIsSnapshot) json["stateEpoch"] = state.state_epoch;
  json["leaderEpoch"] = state.leader_epoch;
  json["startOffset"] = state.start_offset;
  if (state.delivery_complete_count != -1) json["deliveryCompleteCount"] = state.delivery_complete_count;
  if constexpr (kIsSnapshot) {
    json["createTimestamp"] = state.create_timestamp;
    json["writeTimestamp"] = state.write_timestamp;
  }
  array& batches = json["stateBatches"].emplace_array();
  for (const auto& batch : state.state_batches) {
    batches.push_back(object{{"firstOffset", batch.first_offset},
                             {"lastOffset", batch.last_offset},
                             {"deliveryState", batch.delivery_state},
                             {"deliveryCount", batch.delivery_count}});
  }
  return json;
}

class ShareStateFormatter final : public CoordinatorFormatter {
  using Snapshot = broker::share_state::ShareSnapshotValue;
  using Update = broker::share_state::ShareUpdateValue;

  std::optional<std::string> key_of(std::int16_t type, protocol::Decoder& decoder) const override {
    if (type != Snapshot::kRecordId && type != Update::kRecordId) return std::nullopt;
    broker::share_state::ShareSnapshotKey key;
    decode(key, decoder, 0);
    return boost::json::serialize(
        object{{"groupId", key.group_id}, {"topicId", key.topic_id.to_string()}, {"partition", key.partition}});
  }

  std::optional<std::string> value_of(std::int16_t type, std::int16_t version, BytesView bytes) const override {
    if (type == Snapshot::kRecordId) return share_value_json<Snapshot>(version, bytes, share_state_json<Snapshot>);
    return share_value_json<Update>(version, bytes, share_state_json<Update>);
  }
};

}  // namespace

std::unique_ptr<MessageFormatter> make_share_group_formatter() {
  return std::make_unique<ShareGroupFormatter>();
}
std::unique_ptr<MessageFormatter> make_share_state_formatter() {
  return std::make_unique<ShareStateFormatter>();
}

}  // namespace cordwood::cli
