#include "broker/groups/consumer/descriptions.h"

#include <cstdint>

namespace cordwood::broker::groups::consumer {
namespace {

constexpr std::int8_t kClassicMemberType = 0;
constexpr std::int8_t kConsumerMemberType = 1;

using DescribedAssignment = protocol::ConsumerGroupDescribeResponse::Assignment;

DescribedAssignment describe_assignment(const Assignment& assignment, const metadata::Image& image) {
  DescribedAssignment described;
  for (const auto& [topic_id, partitions] : assignment) {
    if (const auto topic = image.topic(topic_id))
      described.topic_partitions.push_back({topic_id, topic->name, partitions});
  }
  return described;
}

}  // namespace

DescribedGroup describe(const std::string& group_id, const Group& group, const metadata::Image& image,
                        std::string_view default_assignor) {
  DescribedGroup described;
  described.group_id = group_id;
  described.group_state = group.state_name();
  described.group_epoch = group.epoch();
  described.assignment_epoch = group.assignment_epoch();
  described.assignor_name = group.preferred_assignor().value_or(default_assignor);
  for (const auto& [id, member] : group.members()) {
    auto& entry = described.members.emplace_back();
    entry.member_id = id;
    entry.instance_id = member.subscription.instance_id;
    entry.rack_id = member.subscription.rack_id;
    entry.member_epoch = member.current.epoch;
    entry.client_id = member.subscription.client_id;
    entry.client_host = member.subscription.client_host;
    entry.subscribed_topic_names = member.subscription.subscribed_topic_names;
    entry.subscribed_topic_regex = member.subscription.subscribed_topic_regex;
    entry.assignment = describe_assignment(to_assignment(member.current.held()), image);
    entry.target_assignment = describe_assignment(member.target, image);
    entry.member_type = member.uses_classic_protocol() ? kClassicMemberType : kConsumerMemberType;
  }
  return described;
}

}  // namespace cordwood::broker::groups::consumer
