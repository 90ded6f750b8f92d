#include "protocol/consumer/codec.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

namespace cordwood::protocol::consumer {
namespace {

// Topics are sorted by name; the partitions of a topic keep their order.
template <class Entry>
std::vector<Entry> group_by_topic(const std::vector<TopicPartition>& partitions) {
  std::map<std::string, std::vector<std::int32_t>> by_topic;
  for (const TopicPartition& partition : partitions) by_topic[partition.topic].push_back(partition.partition.value);
  std::vector<Entry> entries;
  for (auto& [topic, indexes] : by_topic) entries.push_back({topic, std::move(indexes)});
  return entries;
}

template <class Message>
ByteVector write_newest_version(const Message& message) {
  Encoder encoder(Message::form(Message::kMaxVersion));
  encoder.i16(Message::kMaxVersion);
  encode(message, encoder, Message::kMaxVersion);
  return encoder.take_bytes();
}

}  // namespace

ByteVector write_subscription(const ConsumerProtocolSubscription& subscription) {
  return write_newest_version(subscription);
}

std::optional<ConsumerProtocolSubscription> read_subscription(BytesView bytes) {
  Decoder decoder(bytes, Form::classic);
  const std::int16_t version = decoder.i16();
  if (version < 0) return std::nullopt;
  ConsumerProtocolSubscription subscription;
  decode(subscription, decoder, std::min(version, ConsumerProtocolSubscription::kMaxVersion));
  if (!decoder.ok()) return std::nullopt;
  return subscription;
}

std::optional<std::vector<std::string>> read_subscribed_topics(BytesView bytes) {
  Decoder decoder(bytes, Form::classic);
  if (decoder.i16() < 0) return std::nullopt;
  std::vector<std::string> topics;
  for (std::int64_t count = decoder.array_count(); count > 0 && decoder.ok(); --count) {
    decoder.string(topics.emplace_back());
  }
  if (!decoder.ok()) return std::nullopt;
  return topics;
}

std::vector<TopicPartition> owned_partitions(const ConsumerProtocolSubscription& subscription) {
  std::vector<TopicPartition> partitions;
  for (const auto& entry : subscription.owned_partitions) {
    for (const std::int32_t index : entry.partitions) partitions.push_back({entry.topic, PartitionId{index}});
  }
  return partitions;
}

void set_owned_partitions(ConsumerProtocolSubscription& subscription, const std::vector<TopicPartition>& partitions) {
  subscription.owned_partitions = group_by_topic<ConsumerProtocolSubscription::TopicPartition>(partitions);
}

ByteVector write_assignment(const std::vector<TopicPartition>& partitions) {
  ConsumerProtocolAssignment assignment;
  assignment.assigned_partitions = group_by_topic<ConsumerProtocolAssignment::TopicPartition>(partitions);
  return write_newest_version(assignment);
}

std::optional<std::vector<TopicPartition>> read_assigned_partitions(BytesView bytes) {
  if (bytes.empty()) return std::vector<TopicPartition>();
  Decoder decoder(bytes, Form::classic);
  if (decoder.i16() < 0) return std::nullopt;
  std::vector<TopicPartition> partitions = read_partition_list(decoder);
  if (!decoder.ok()) return std::nullopt;
  return partitions;
}

void write_partition_list(const std::vector<TopicPartition>& partitions, Encoder& encoder) {
  const auto entries = group_by_topic<ConsumerProtocolAssignment::TopicPartition>(partitions);
  encoder.array_count(entries.size());
  for (const auto& entry : entries) {
    encoder.string(entry.topic);
    encoder.array_count(entry.partitions.size());
    for (const std::int32_t index : entry.partitions) encoder.i32(index);
  }
}

std::vector<TopicPartition> read_partition_list(Decoder& decoder) {
  std::vector<TopicPartition> partitions;
  std::string topic;
  for (std::int64_t topics = decoder.array_count(); topics > 0 && decoder.ok(); --topics) {
    decoder.string(topic);
    for (std::int64_t count = decoder.array_count(); count > 0 && decoder.ok(); --count) {
      partitions.push_back({topic, PartitionId{decoder.i32()}});
    }
  }
  return partitions;
}

}  // namespace cordwood::protocol::consumer
