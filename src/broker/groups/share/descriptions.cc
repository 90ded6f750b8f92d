#include "broker/groups/share/descriptions.h"

#include "broker/groups/share/simple_assignor.h"

namespace cordwood::broker::groups::share {

DescribedGroup describe(const std::string& group_id, const Group& group, const metadata::Image& image) {
  DescribedGroup described;
  described.group_id = group_id;
  described.group_state = group.state_name();
  described.group_epoch = group.epoch();
  described.assignment_epoch = group.assignment_epoch();
  described.assignor_name = kAssignorName;
  for (const auto& [id, member] : group.members()) {
    auto& entry = described.members.emplace_back();
    entry.member_id = id;
    entry.rack_id = member.subscription.rack_id;
    entry.member_epoch = member.current.epoch;
    entry.client_id = member.subscription.client_id;
    entry.client_host = member.subscription.client_host;
    entry.subscribed_topic_names = member.subscription.subscribed_topic_names;
    for (const auto& [topic_id, partitions] : member.current.assigned) {
      if (const auto topic = image.topic(topic_id)) {
        entry.assignment.topic_partitions.push_back({topic_id, topic->name, partitions});
      }
    }
  }
  return described;
}

}  // namespace cordwood::broker::groups::share
