// The consumer protocol: the subscription that a consumer puts into JoinGroup, and its assignment in SyncGroup.
//
// Both start with a 16-bit version. Versions only add fields at the end, so a version newer than ours is read as our
// newest one, and trailing bytes are ignored. The read functions return nothing if the version is negative or the
// fields that they need are malformed. The write functions use the newest version.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "protocol/consumer/consumer_protocol.h"
#include "protocol/wire.h"

namespace cordwood::protocol::consumer {

ByteVector write_subscription(const ConsumerProtocolSubscription& subscription);
std::optional<ConsumerProtocolSubscription> read_subscription(BytesView bytes);
// Reads only the topics. The later fields may be missing or malformed.
std::optional<std::vector<std::string>> read_subscribed_topics(BytesView bytes);

// These convert the owned partitions, which a subscription groups by topic.
std::vector<TopicPartition> owned_partitions(const ConsumerProtocolSubscription& subscription);
void set_owned_partitions(ConsumerProtocolSubscription& subscription, const std::vector<TopicPartition>& partitions);

// Writes an assignment without user data.
ByteVector write_assignment(const std::vector<TopicPartition>& partitions);
// Reads only the partitions. No bytes at all is the assignment of a member that the leader left out, and is valid.
std::optional<std::vector<TopicPartition>> read_assigned_partitions(BytesView bytes);

// An array of partitions grouped by topic, as it also appears in the user data of Kafka's sticky assignor. The encoder
// and the decoder must have the classic form. The result is valid only if the decoder is ok() afterwards.
void write_partition_list(const std::vector<TopicPartition>& partitions, Encoder& encoder);
std::vector<TopicPartition> read_partition_list(Decoder& decoder);

}  // namespace cordwood::protocol::consumer
