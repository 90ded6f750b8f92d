#include "broker/groups/consumer/migration.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/groups/consumer/metadata_hash.h"
#include "protocol/consumer/codec.h"

namespace cordwood::broker::groups::consumer {

using protocol::ErrorCode;
using protocol::consumer::ConsumerProtocolAssignment;

namespace {

using ClassicMember = groups::Member;

Rejection cannot_upgrade(const ClassicGroup& classic, std::string_view reason) {
  return {ErrorCode::GROUP_ID_NOT_FOUND,
          fmt::format("Cannot upgrade classic group {} to consumer group because {}.", classic.id(), reason)};
}

Rejection malformed_member(const ClassicGroup& classic) {
  return cannot_upgrade(classic, "the embedded consumer protocol is malformed");
}

OrRejection<void> check_upgrade(const ClassicGroup& classic, const Config& config) {
  const MigrationPolicy policy = config.group_consumer_migration_policy;
  if (policy != MigrationPolicy::upgrade && policy != MigrationPolicy::bidirectional) {
    return cannot_upgrade(classic, "online upgrade is disabled");
  }
  if (classic.protocol_type() != kConsumerProtocolType) {
    return cannot_upgrade(classic, "the group does not use the consumer embedded protocol");
  }
  if (std::cmp_greater(classic.members().size(), config.group_consumer_max_size)) {
    return cannot_upgrade(classic, "the group size exceeds the consumer group maximum size");
  }
  return {};
}

OrRejection<HeldPartitions> upgrade_assignment(const ClassicGroup& classic, const ClassicMember& member,
                                               const metadata::Image& image) {
  HeldPartitions held;
  if (member.assignment.empty()) return held;
  protocol::Decoder decoder(member.assignment, protocol::Form::classic);
  const std::int16_t version = decoder.i16();
  if (version < 0) return malformed_member(classic);
  ConsumerProtocolAssignment assignment;
  decode(assignment, decoder, std::min(version, ConsumerProtocolAssignment::kMaxVersion));
  if (!decoder.ok()) return malformed_member(classic);
  if (assignment.user_data && !assignment.user_data->empty()) {
    return cannot_upgrade(classic,
                          "an unsupported custom assignor is in use. Please refer to the documentation or switch to a "
                          "default assignor before re-attempting the upgrade");
  }
  for (const auto& [name, partitions] : assignment.assigned_partitions) {
    const auto topic = image.topic(name);
    if (!topic) continue;
    for (const std::int32_t partition : partitions) held.push_back({topic->id, partition, classic.generation()});
  }
  normalize(held);
  return held;
}

OrRejection<Subscription> upgrade_subscription(const ClassicGroup& classic, const ClassicMember& member) {
  // During a join phase the group may have no protocol yet, or one that a new member lacks.
  const ByteVector* metadata = classic.protocol() ? member.metadata_of(*classic.protocol()) : nullptr;
  if (metadata == nullptr && !member.protocols.empty()) metadata = &member.protocols.front().metadata;
  auto embedded = metadata != nullptr ? protocol::consumer::read_subscription(*metadata) : std::nullopt;
  if (!embedded) return malformed_member(classic);

  Subscription subscription = blank_subscription();
  subscription.instance_id = member.instance_id;
  if (embedded->rack_id && !embedded->rack_id->empty()) subscription.rack_id = embedded->rack_id;
  subscription.client_id = member.client_id;
  subscription.client_host = member.client_host;
  subscription.subscribed_topic_names = std::move(embedded->topics);
  normalize(subscription.subscribed_topic_names);
  subscription.rebalance_timeout_ms = static_cast<std::int32_t>(member.rebalance_timeout.value);
  subscription.classic_member_metadata = {static_cast<std::int32_t>(member.session_timeout.value), {}};
  for (const MemberProtocol& supported : member.protocols) {
    subscription.classic_member_metadata->supported_protocols.push_back({supported.name, supported.metadata});
  }
  return subscription;
}

ClassicMember downgrade_member(const std::string& id, const Subscription& subscription) {
  ClassicMember member;
  member.id = id;
  member.instance_id = subscription.instance_id;
  member.client_id = subscription.client_id;
  member.client_host = subscription.client_host;
  member.rebalance_timeout = {subscription.rebalance_timeout_ms};
  member.session_timeout = {subscription.classic_member_metadata->session_timeout_ms};
  for (const auto& [name, metadata] : subscription.classic_member_metadata->supported_protocols) {
    member.protocols.push_back({name, metadata});
  }
  return member;
}

}  // namespace

OrRejection<Upgrade> decide_upgrade(const ClassicGroup& classic, const metadata::Image& image, const Config& config) {
  TRY(check_upgrade(classic, config));
  Upgrade upgrade;
  const auto add = [&](Change change) {
    upgrade.group.apply(change);
    upgrade.changes.push_back(std::move(change));
  };
  const std::int32_t epoch = classic.generation();
  std::vector<std::pair<std::string, HeldPartitions>> assignments;
  for (const auto& [id, member] : classic.members()) {
    HeldPartitions held = TRY(upgrade_assignment(classic, member, image));
    Subscription subscription = TRY(upgrade_subscription(classic, member));
    assignments.emplace_back(id, std::move(held));
    add(SubscriptionChange{id, std::move(subscription)});
  }
  add(GroupEpochChange{GroupEpoch{epoch, compute_metadata_hash(upgrade.group, image)}});
  for (const auto& [id, held] : assignments) add(TargetChange{id, to_assignment(held)});
  add(AssignmentEpochChange{AssignmentEpoch{epoch, 0}});
  for (auto& [id, held] : assignments) {
    const auto is_taken = [&](const HeldPartition& own) { return upgrade.group.is_held(own.topic_id, own.partition); };
    if (std::ranges::any_of(held, is_taken)) return Rejection{ErrorCode::UNKNOWN_SERVER_ERROR, ""};
    add(CurrentChange{id, CurrentAssignment{epoch, epoch, MemberState::stable, std::move(held), {}}});
  }
  return upgrade;
}

bool should_downgrade(const Group& group, const std::set<std::string>& leaving, const Config& config) {
  const MigrationPolicy policy = config.group_consumer_migration_policy;
  if (policy != MigrationPolicy::downgrade && policy != MigrationPolicy::bidirectional) return false;
  std::size_t staying_classic = group.classic_member_count();
  for (const std::string& id : leaving) {
    if (group.find_member(id)->uses_classic_protocol()) --staying_classic;
  }
  const std::size_t staying = group.members().size() - leaving.size();
  return staying > 0 && staying == staying_classic && std::cmp_less_equal(staying, config.group_max_size);
}

ClassicGroup to_classic_group(const std::string& group_id, const Group& group, const std::set<std::string>& leaving,
                              std::int32_t generation, const metadata::Image& image, TimestampMs now) {
  // A classic group gets its generation and protocol only from a record, and the protocol depends on the members.
  ClassicGroup voters(group_id);
  for (const auto& [id, member] : group.members()) {
    if (!leaving.contains(id)) voters.add(downgrade_member(id, member.subscription), kConsumerProtocolType);
  }
  GroupMetadataValue without_members;
  without_members.generation = generation;
  without_members.protocol = voters.select_protocol();
  ClassicGroup classic = ClassicGroup::from_record(group_id, without_members, now);
  for (auto& [id, member] : voters.members()) {
    const ByteVector* subscription = member.metadata_of(*without_members.protocol);
    member.assignment = write_classic_assignment(
        group.find_member(id)->target, subscription != nullptr ? BytesView(*subscription) : BytesView(), image);
    classic.add(std::move(member), kConsumerProtocolType);
  }
  classic.set_state(GroupState::stable, now);
  return classic;
}

ByteVector write_classic_assignment(const Assignment& assignment, BytesView subscription,
                                    const metadata::Image& image) {
  ConsumerProtocolAssignment named;
  for (const auto& [topic_id, partitions] : assignment) {
    if (const auto topic = image.topic(topic_id)) named.assigned_partitions.push_back({topic->name, partitions});
  }
  const auto version =
      std::clamp<std::int16_t>(ByteReader(subscription).i16(), 0, ConsumerProtocolAssignment::kMaxVersion);
  protocol::Encoder encoder(protocol::Form::classic);
  encoder.i16(version);
  encode(named, encoder, version);
  return encoder.take_bytes();
}

}  // namespace cordwood::broker::groups::consumer
