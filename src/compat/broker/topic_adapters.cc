// The functions of broker/topic_creation.h that take a Broker.
#include <utility>

#include "broker/broker.h"
#include "broker/role/single_node_role.h"
#include "broker/role/topic_creator.h"
#include "broker/topic_creation.h"
#include "protocol/error_text.h"

namespace cordwood::broker {

metadata::TopicRules topic_rules(Broker& broker, metadata::PartitionGate gate) {
  return own_topic_rules(broker.config(), broker.environment(), broker.controller(), std::move(gate));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is part of a release.
void create_topic(Broker& broker, const std::string& name, std::function<void(protocol::ErrorCode)> done) {
  broker.topic_creator().create(name, done);
}

void create_missing_topics(Broker& broker, std::vector<std::string> names, std::size_t max_topics) {
  broker.topic_creator().create_missing(std::move(names), max_topics, {});
}

void create_missing_topics(Broker& broker, std::vector<std::string> names, std::size_t max_topics,
                           const protocol::Peer* client, metadata::PartitionGate gate, const std::string& client_id) {
  broker.topic_creator().create_missing(std::move(names), max_topics, {client, client_id, std::move(gate)});
}

void create_topics(Broker& broker, std::vector<protocol::CreateTopicsRequest::Topic> topics,
                   const protocol::Peer& client, const std::string& client_id, metadata::PartitionGate gate,
                   std::function<void(const TopicCreationErrors&)> done) {
  auto finish = [done = std::move(done)](const TopicErrors& errors) {
    TopicCreationErrors messages;
    for (const auto& [name, error] : errors) {
      const bool has_message = error.message && !error.message->empty();
      messages[name] = has_message ? *error.message : std::string(protocol::default_message(error.code));
    }
    done(messages);
  };
  broker.cluster_role().create_topics(std::move(topics), {&client, client_id, std::move(gate)}, DurationMs{30'000},
                                      std::move(finish));
}

}  // namespace cordwood::broker
