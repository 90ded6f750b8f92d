// broker/topic_creation.h — topics that come to be without CreateTopics: by a metadata request, or for the broker itself.
//
// An internal topic gets the settings of its own keys (offsets.topic.num.partitions and so on), as Kafka 4.4.0 writes them
// once at its creation and never adapts them afterwards.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/metadata/controller/topic_decisions.h"
#include "protocol/error_code.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

class Broker;

// The CreateTopics entry of an automatic creation of `name`: defaults of the broker, or an internal topic's own settings.
protocol::CreateTopicsRequest::Topic automatic_topic(const Config& config, const std::string& name);

// For released programs (compat/). The broker uses role/topic_creator.h and role/cluster_role.h.

// What topic decisions need of this broker. Valid while the broker is. Only for a single node.
metadata::TopicRules topic_rules(Broker& broker, metadata::PartitionGate gate);
inline metadata::TopicRules topic_rules(Broker& broker) { return topic_rules(broker, nullptr); }

// Creates the topic unless it is there. `done` runs on the controller's thread, or never when the broker goes first, with
// NONE when the topic exists now and its partitions are led; else with what kept it from being made. On a cluster
// member it runs on the control loop, and NONE means that the broker's image has the topic.
void create_topic(Broker& broker, const std::string& name, std::function<void(protocol::ErrorCode)> done);

// Creates the first `max_topics` of `names`, which must be distinct, unless they exist by then. Creates fewer if they
// would have more partitions than one CreateTopics request may create. Does not wait; failures are logged.
void create_missing_topics(Broker& broker, std::vector<std::string> names, std::size_t max_topics);
// The same for a client. A cluster member asks the controller under that client's principal and id. A single node
// skips the topics that `gate` rejects, without logging them.
void create_missing_topics(Broker& broker, std::vector<std::string> names, std::size_t max_topics,
                           const protocol::Peer* client, metadata::PartitionGate gate = nullptr,
                           const std::string& client_id = {});

// Creates topics for `client` as a CreateTopics request would, without authorizing it on a single node. `done` gets the
// error message of each topic that was not created. It runs on the controller's thread or on the control loop, or never
// if the broker stops first. Only a single node uses `gate`.
using TopicCreationErrors = std::map<std::string, std::string>;
void create_topics(Broker& broker, std::vector<protocol::CreateTopicsRequest::Topic> topics,
                   const protocol::Peer& client, const std::string& client_id, metadata::PartitionGate gate,
                   std::function<void(const TopicCreationErrors&)> done);

// __consumer_offsets, __transaction_state or __share_group_state, for who looks for a coordinator.
inline void create_internal_topic(Broker& broker, const std::string& name,
                                  std::function<void(protocol::ErrorCode)> done) {
  create_topic(broker, name, std::move(done));
}

}  // namespace cordwood::broker
