// The server-side assignors of consumer groups (KIP-848). They compute a group's target assignment.
//
// They give the same result as Kafka 4.4.0, which visits members, topics and partitions in the order of Java's hash
// tables. Where two ids share a bucket, Kafka's order depends on the group's history, and the order of the input is
// used here. Both assignors ignore racks, as Kafka's do.
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "broker/groups/assignors/assignment.h"

namespace cordwood::broker::groups::assignors {

enum class Assignor : std::uint8_t {
  uniform,  // balances the number of partitions over all topics, and moves as few as it can
  range,    // gives each subscriber one contiguous range per topic, so that co-partitioned topics stay together
};

// Returns the assignor that has this name in ConsumerGroupHeartbeat and `group.consumer.assignors`.
std::optional<Assignor> find_assignor(std::string_view name);
std::string_view name_of(Assignor assignor);

// Whether all members subscribe to the same topic names, by Kafka's rule (ConsumerGroup.subscriptionType). That rule
// also counts regular expressions and topics that do not exist, so the caller applies it.
enum class SubscriptionType : std::uint8_t { homogeneous, heterogeneous };

struct TopicSpec {
  Uuid id;
  std::int32_t partition_count = 0;
};

// The views must stay valid during assign().
struct MemberSpec {
  std::string_view member_id;
  std::optional<std::string_view> instance_id;
  // The subscribed topics as indexes into GroupSpec::topics, in any order and without duplicates. Members may share
  // one list. It is not read for a homogeneous group, where every member subscribes to all of GroupSpec::topics.
  std::span<const std::uint32_t> topics;
  // The member's present target assignment, or null. It may hold deleted or unsubscribed topics.
  const Assignment* target = nullptr;
};

struct GroupSpec {
  SubscriptionType subscription_type = SubscriptionType::homogeneous;
  std::vector<TopicSpec> topics;  // each subscribed topic that exists, once
  std::vector<MemberSpec> members;
};

// Returns the new target assignment of each member, in the order of `group.members`. Every partition of a subscribed
// topic is assigned to exactly one subscriber. This also holds if the present targets overlap or name partitions that
// do not exist.
std::vector<Assignment> assign(Assignor assignor, const GroupSpec& group);

}  // namespace cordwood::broker::groups::assignors
