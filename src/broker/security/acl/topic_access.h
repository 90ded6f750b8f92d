// Authorizes CreateTopics, DeleteTopics and CreatePartitions, for a single node and for the controller of a cluster.
//
// Each authorize_*() function removes the denied topics from its last argument and returns their entries for the
// response. As in Kafka, a topic that is named twice gets INVALID_REQUEST whether it is denied or not.
// Thread safety: the functions may run on any thread while the exchange lives.
#pragma once

#include <vector>

#include "broker/exchange.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::broker {

// Requires CREATE on the cluster or on the topic.
std::vector<protocol::CreateTopicsResponse::Topic> authorize_topic_creation(const Exchange& exchange,
                                                                            protocol::CreateTopicsRequest& request);

// Removes the settings, the partition count and the replication factor from the entry of a created topic, unless the
// principal has DESCRIBE_CONFIGS on it.
void hide_unauthorized_configs(const Exchange& exchange, protocol::CreateTopicsResponse::Topic& entry);

// Requires DELETE on the cluster or on the topic. Only a principal with DESCRIBE learns whether a named topic exists,
// or which name an id stands for. `image` must be the one that the deletion is decided on.
std::vector<metadata::DeletedTopic> authorize_topic_deletion(const Exchange& exchange, const metadata::Image& image,
                                                             std::vector<metadata::DeletionTarget>& targets);

// Requires ALTER on the topic.
std::vector<metadata::GrownTopic> authorize_partition_creation(const Exchange& exchange,
                                                               protocol::CreatePartitionsRequest& request);

}  // namespace cordwood::broker
