#include "inspector/sources/group_facts.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "broker/config.h"
#include "broker/groups/consumer/group.h"
#include "broker/groups/share/group.h"
#include "broker/groups/streams/group.h"
#include "client/admin/groups.h"
#include "inspector/sources/streams_facts.h"

namespace cordwood::inspector {
namespace {

namespace kip848 = broker::groups::consumer;

std::vector<TopicPartition> partitions_of_classic_assignment(BytesView assignment) {
  std::vector<TopicPartition> partitions;
  for (client::GroupPartition& one : client::parse_consumer_assignment(assignment)) {
    partitions.push_back({std::move(one.topic), PartitionId{one.partition}});
  }
  return partitions;
}

std::vector<TopicPartition> with_topic_names(const kip848::Assignment& assignment,
                                             const broker::metadata::Image& image) {
  std::vector<TopicPartition> partitions;
  for (const auto& [topic_id, numbers] : assignment) {
    const auto topic = image.topic(topic_id);
    const std::string name = topic != nullptr ? topic->name : topic_id.to_string();
    for (const std::int32_t number : numbers) partitions.push_back({name, PartitionId{number}});
  }
  std::ranges::sort(partitions);
  return partitions;
}

api::MemberState shown_member_state(const kip848::CurrentAssignment& current) {
  if (current.epoch == kip848::kStaticLeaveEpoch) return api::MemberState::away;
  switch (current.state) {
    case kip848::MemberState::stable:
      return api::MemberState::stable;
    case kip848::MemberState::unrevoked_partitions:
      return api::MemberState::revoking;
    case kip848::MemberState::unreleased_partitions:
      return api::MemberState::waiting;
    case kip848::MemberState::unknown:
      break;
  }
  return api::MemberState::unknown;
}

void add_consumer_details(GroupMember& shown, const kip848::Group& group, const broker::metadata::Image& image) {
  const kip848::Member& member = *group.find_member(shown.id);
  shown.assignment = with_topic_names(kip848::to_assignment(member.current.held()), image);
  api::ConsumerMember details;
  details.protocol = member.uses_classic_protocol() ? api::GroupType::classic : api::GroupType::consumer;
  details.epoch = member.current.epoch;
  details.state = shown_member_state(member.current);
  details.reconciled = member.is_reconciled_to(group.assignment_epoch());
  details.rack = member.subscription.rack_id;
  details.topics = member.subscription.subscribed_topic_names;
  if (const std::string_view regex = kip848::regex_of(member.subscription); !regex.empty()) details.regex = regex;
  details.target = group_by_topic(with_topic_names(member.target, image));
  details.revoking = group_by_topic(with_topic_names(kip848::to_assignment(member.current.revoking), image));
  shown.consumer = std::move(details);
}

void add_share_details(GroupMember& shown, const broker::groups::share::Group& group,
                       const broker::metadata::Image& image) {
  const broker::groups::share::Member& member = *group.find_member(shown.id);
  shown.assignment = with_topic_names(member.current.assigned, image);
  api::ShareMember details;
  details.epoch = member.current.epoch;
  details.rack = member.subscription.rack_id;
  details.topics = member.subscription.subscribed_topic_names;
  shown.share = std::move(details);
}

}  // namespace

GroupFacts group_facts(broker::GroupView view, const broker::metadata::Image& image, const broker::Config& config) {
  GroupFacts facts;
  facts.name = std::move(view.id);
  facts.state = std::move(view.state);
  facts.protocol_type = std::move(view.protocol_type);
  facts.assignor = std::move(view.protocol);
  facts.generation = view.generation;
  facts.leader = std::move(view.leader);
  facts.member_count = static_cast<std::int64_t>(view.member_count);
  facts.pending_offsets = std::move(view.pending_offsets);
  if (view.type == broker::GroupType::consumer) {
    facts.type = api::GroupType::consumer;
    const std::vector<std::string>& assignors = config.group_consumer_assignors;
    if (!facts.assignor && !assignors.empty()) facts.assignor = assignors.front();
  }
  if (view.consumer_group) facts.assignment_epoch = view.consumer_group->assignment_epoch();
  if (view.type == broker::GroupType::share) facts.type = api::GroupType::share;
  if (view.share_group) facts.assignment_epoch = view.share_group->assignment_epoch();
  if (view.type == broker::GroupType::streams) facts.type = api::GroupType::streams;
  if (view.streams_group) {
    facts.assignment_epoch = view.streams_group->assignment_epoch();
    facts.topology = view_topology(*view.streams_group, image);
  }
  for (broker::MemberView& member : view.members) {
    GroupMember& shown = facts.members.emplace_back();
    shown.id = std::move(member.id);
    shown.instance_id = std::move(member.instance_id);
    shown.client_id = std::move(member.client_id);
    shown.host = member.client_host.starts_with('/') ? member.client_host.substr(1) : member.client_host;
    if (view.consumer_group) {
      add_consumer_details(shown, *view.consumer_group, image);
    } else if (view.share_group) {
      add_share_details(shown, *view.share_group, image);
    } else if (view.streams_group) {
      add_streams_details(shown, *view.streams_group, image);
    } else if (facts.protocol_type == "consumer") {
      shown.assignment = partitions_of_classic_assignment(member.assignment);
    }
  }
  for (broker::OffsetView& offset : view.offsets) {
    facts.commits.push_back(
        {std::move(offset.partition), offset.committed, std::move(offset.metadata), offset.committed_at});
  }
  return facts;
}

std::vector<api::TopicPartitions> group_by_topic(std::span<const TopicPartition> partitions) {
  std::vector<api::TopicPartitions> topics;
  for (const TopicPartition& partition : partitions) {
    if (topics.empty() || topics.back().topic != partition.topic) topics.emplace_back().topic = partition.topic;
    topics.back().partitions.push_back(partition.partition.value);
  }
  return topics;
}

}  // namespace cordwood::inspector
