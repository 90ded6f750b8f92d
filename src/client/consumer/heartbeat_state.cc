#include "client/consumer/heartbeat_state.h"

#include <algorithm>
#include <utility>

namespace cordwood::client {

HeartbeatState::HeartbeatState(GroupOptions options, std::string member_id)
    : options_(std::move(options)), member_id_(std::move(member_id)) {}

void HeartbeatState::subscribe(std::vector<std::string> topics) {
  std::ranges::sort(topics);
  if (topics == topics_) return;
  topics_ = std::move(topics);
  subscription_changed_ = true;
}

void HeartbeatState::learn_topics(const Lookup& metadata) {
  names_.clear();
  ids_.clear();
  for (const auto& [name, topic] : metadata.topics) {
    names_[topic.id] = name;
    ids_[name] = topic.id;
  }
  needs_reconciling_ = true;
}

// An owned topic keeps its name while it is missing from the metadata.
const std::string* HeartbeatState::find_name(Uuid topic_id) const {
  if (const auto known = names_.find(topic_id); known != names_.end()) return &known->second;
  const auto owned = owned_.find(topic_id);
  return owned == owned_.end() ? nullptr : &owned->second.name;
}

bool HeartbeatState::has_unknown_topic() const {
  return std::ranges::any_of(target_, [&](const auto& topic) { return find_name(topic.first) == nullptr; });
}

protocol::ConsumerGroupHeartbeatRequest HeartbeatState::next_request() const {
  protocol::ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group_id;
  request.member_id = member_id_;
  request.member_epoch = epoch_;
  request.instance_id = options_.instance_id;
  if (sends_all_fields_) {
    request.rebalance_timeout_ms = static_cast<std::int32_t>(options_.rebalance_timeout.value);
    request.server_assignor = options_.remote_assignor;
    if (!options_.rack.empty()) request.rack_id = options_.rack;
  }
  if (sends_all_fields_ || subscription_changed_) request.subscribed_topic_names = topics_;
  if (sends_all_fields_ || must_report_owned_) {
    request.topic_partitions.emplace();
    for (const auto& [id, topic] : owned_) request.topic_partitions->push_back({id, topic.partitions});
  }
  return request;
}

protocol::ConsumerGroupHeartbeatRequest HeartbeatState::leave_request() const {
  constexpr std::int32_t kLeaveEpoch = -1;
  constexpr std::int32_t kStaticLeaveEpoch = -2;  // keeps the partitions reserved until the session times out
  protocol::ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group_id;
  request.member_id = member_id_;
  request.member_epoch = options_.instance_id ? kStaticLeaveEpoch : kLeaveEpoch;
  request.instance_id = options_.instance_id;
  return request;
}

void HeartbeatState::on_success(const protocol::ConsumerGroupHeartbeatResponse& response) {
  sends_all_fields_ = subscription_changed_ = must_report_owned_ = false;
  epoch_ = response.member_epoch;
  if (!response.assignment) return;
  target_.clear();
  for (const auto& topic : response.assignment->topic_partitions) {
    if (topic.partitions.empty()) continue;
    std::vector<std::int32_t>& partitions = target_[topic.topic_id] = topic.partitions;
    std::ranges::sort(partitions);
  }
  needs_reconciling_ = has_new_target_ = true;
}

void HeartbeatState::on_removal() {
  epoch_ = 0;
  target_.clear();
  is_removed_ = sends_all_fields_ = true;
}

// Whether the topic was deleted, and another one has its name.
bool HeartbeatState::is_replaced(Uuid topic_id, const std::string& name) const {
  const auto current = ids_.find(name);
  return current != ids_.end() && current->second != topic_id;
}

Membership::Step HeartbeatState::reconcile() {
  if (std::exchange(is_removed_, false)) {
    set_owned({});
    return Membership::Step::lost;
  }
  if (!needs_reconciling_) return Membership::Step::nothing;

  // Positions in a deleted topic must be neither used nor committed for a new topic of the same name.
  Owned next = owned_;
  if (std::erase_if(next, [&](const auto& topic) { return is_replaced(topic.first, topic.second.name); }) > 0) {
    set_owned(std::move(next));
    return Membership::Step::lost;
  }

  needs_reconciling_ = false;
  // The coordinator also waits for a report if it revokes partitions that the member never got to own.
  if (std::exchange(has_new_target_, false)) must_report_owned_ = true;
  next.clear();
  for (const auto& [id, partitions] : target_) {
    if (const std::string* name = find_name(id)) next[id] = {*name, partitions};
  }
  if (next == owned_) return Membership::Step::nothing;
  set_owned(std::move(next));
  return Membership::Step::assigned;
}

void HeartbeatState::set_owned(Owned owned) {
  owned_ = std::move(owned);
  must_report_owned_ = true;
  partitions_.clear();
  for (const auto& [id, topic] : owned_) {
    for (const std::int32_t partition : topic.partitions) partitions_.push_back({topic.name, {partition}});
  }
  std::ranges::sort(partitions_);
}

}  // namespace cordwood::client
