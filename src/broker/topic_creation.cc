#include "broker/topic_creation.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/broker.h"
#include "broker/handlers/forwarding/envelope.h"
#include "broker/handlers/scratch.h"
#include "broker/metadata/topic_name.h"
#include "protocol/error_text.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// A whole number from server.properties for a key that Config has no field for.
template <class Number>
Number given_number(const Config& config, const char* key, Number otherwise) {
  auto at = config.given.find(key);
  if (at == config.given.end()) return otherwise;
  const std::string& text = at->second;
  Number value{};
  auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), value);
  return fault == std::errc{} && end == text.data() + text.size() ? value : otherwise;
}

// Kafka's default replication factors for these topics are often copied into the settings of a single node.
std::string_view replication_advice(const std::string& topic, ErrorCode error) {
  if (error != ErrorCode::INVALID_REPLICATION_FACTOR) return "";
  if (topic == metadata::kConsumerOffsets) return " Set offsets.topic.replication.factor=1 and restart.";
  if (topic == metadata::kTransactionState) return " Set transaction.state.log.replication.factor=1 and restart.";
  return "";
}

std::string creation_error_message(ErrorCode error, const std::optional<std::string>& message) {
  return message && !message->empty() ? *message : std::string(protocol::default_message(error));
}

TopicCreationErrors same_creation_error(const std::vector<std::string>& names, const Error& error) {
  TopicCreationErrors errors;
  for (const std::string& name : names) errors.emplace(name, error.message());
  return errors;
}

}  // namespace

metadata::TopicRules topic_rules(Broker& broker, metadata::PartitionGate gate) {
  return {.config = &broker.config(),
          .us = broker.config().node_id,
          .directories = broker.controller().online_directories(),
          .random = &broker.random(),
          .gate = std::move(gate),
          .files = broker.environment().fs};
}

protocol::CreateTopicsRequest::Topic automatic_topic(const Config& config, const std::string& name) {
  protocol::CreateTopicsRequest::Topic topic;
  topic.name = name;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  // The controller has defaults of its own, which count unless this broker's are set (KIP-1211).
  if (config.is_cluster_member && (config.num_partitions != 1 || config.given.contains("num.partitions"))) {
    topic.num_partitions = config.num_partitions;
  }
  if (config.is_cluster_member &&
      (config.default_replication_factor != 1 || config.given.contains("default.replication.factor"))) {
    topic.replication_factor = config.default_replication_factor;
  }
  auto set = [&](const char* key, std::string value) {
    auto& entry = topic.configs.emplace_back();
    entry.name = key;
    entry.value = std::move(value);
  };
  if (name == metadata::kConsumerOffsets) {
    topic.num_partitions = config.offsets_topic_num_partitions;
    topic.replication_factor = config.offsets_topic_replication_factor;
    set("compression.type", "producer");
    set("cleanup.policy", "compact");
    set("segment.bytes", std::to_string(config.offsets_topic_segment_bytes.value));
  } else if (name == metadata::kTransactionState) {
    topic.num_partitions = config.transaction_state_log_num_partitions;
    topic.replication_factor = config.transaction_state_log_replication_factor;
    set("compression.type", "uncompressed");
    set("cleanup.policy", "compact");
    set("min.insync.replicas", std::to_string(config.transaction_state_log_min_isr));
    set("segment.bytes", std::to_string(config.transaction_state_log_segment_bytes.value));
    set("unclean.leader.election.enable", "false");
  } else if (name == metadata::kShareGroupState) {
    topic.num_partitions = given_number(config, "share.coordinator.state.topic.num.partitions", 50);
    topic.replication_factor = given_number<std::int16_t>(config, "share.coordinator.state.topic.replication.factor",
                                                          config.is_cluster_member ? 3 : 1);
    set("compression.type", "producer");
    set("cleanup.policy", "delete");
    set("min.insync.replicas",
        std::to_string(given_number(config, "share.coordinator.state.topic.min.isr", config.is_cluster_member ? 2 : 1)));
    set("segment.bytes", std::to_string(given_number(config, "share.coordinator.state.topic.segment.bytes", 104'857'600)));
    set("retention.ms", "-1");
  }
  return topic;
}

void create_topic(Broker& broker, const std::string& name, std::function<void(ErrorCode)> done) {
  if (broker.is_cluster_member()) return broker.scratch().topic_creator.create(broker, {name}, nullptr, done);
  broker.controller().submit([&broker, name, done = std::move(done)](const metadata::Image& image) {
    metadata::Controller::Decision decision;
    ErrorCode refused = ErrorCode::NONE;
    if (!image.topics.contains(name)) {
      metadata::CreateTopicsDecision created =
          metadata::decide_create_topics(image, {automatic_topic(broker.config(), name)}, topic_rules(broker));
      decision.records = std::move(created.records);
      const metadata::Refusal& refusal = created.topics.front().refusal;
      refused = refusal.code;
      if (refused != ErrorCode::NONE) {
        broker.logger().warn("Cannot create topic {}: {}{}", name, refusal.message.value_or("refused"),
                             replication_advice(name, refused));
      }
    }
    decision.done = [done, refused](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (done) done(outcome ? refused : ErrorCode::KAFKA_STORAGE_ERROR);
    };
    return decision;
  });
}

void create_missing_topics(Broker& broker, std::vector<std::string> names, std::size_t max_topics) {
  create_missing_topics(broker, std::move(names), max_topics, nullptr);
}

void create_missing_topics(Broker& broker, std::vector<std::string> names, std::size_t max_topics,
                           const protocol::Peer* client, metadata::PartitionGate gate, const std::string& client_id) {
  // Internal topics have partition counts of their own.
  std::erase_if(names, [&](const std::string& name) {
    if (!metadata::is_internal_topic(name)) return false;
    create_topic(broker, name, {});
    return true;
  });
  if (names.empty()) return;
  const std::int64_t fitting = metadata::kMostPartitionsPerRequest / std::max(broker.config().num_partitions, 1);
  names.resize(std::min({names.size(), max_topics, static_cast<std::size_t>(std::max<std::int64_t>(fitting, 1))}));
  names.shrink_to_fit();
  if (broker.is_cluster_member()) return broker.scratch().topic_creator.create(broker, names, client, {}, client_id);
  // One decision for all of them, because each decision copies the metadata image.
  broker.controller().submit([&broker, names = std::move(names), gate = std::move(gate)](const metadata::Image& image) {
    std::vector<protocol::CreateTopicsRequest::Topic> topics;
    for (const std::string& name : names) {
      if (!image.topics.contains(name)) topics.push_back(automatic_topic(broker.config(), name));
    }
    metadata::Controller::Decision decision;
    if (topics.empty()) return decision;
    metadata::CreateTopicsDecision created = metadata::decide_create_topics(image, topics, topic_rules(broker, gate));
    for (const metadata::CreatedTopic& topic : created.topics) {
      if (topic.refusal.code == ErrorCode::NONE || topic.refusal.code == ErrorCode::THROTTLING_QUOTA_EXCEEDED) continue;
      broker.logger().warn("Cannot create topic {}: {}", topic.name, topic.refusal.message.value_or("refused"));
    }
    decision.records = std::move(created.records);
    return decision;
  });
}

void create_topics(Broker& broker, std::vector<protocol::CreateTopicsRequest::Topic> topics,
                   const protocol::Peer& client, const std::string& client_id, metadata::PartitionGate gate,
                   std::function<void(const TopicCreationErrors&)> done) {
  using protocol::CreateTopicsRequest;
  using protocol::CreateTopicsResponse;
  std::vector<std::string> names;
  for (const CreateTopicsRequest::Topic& topic : topics) names.push_back(topic.name);
  if (broker.is_cluster_member()) {
    constexpr std::int32_t kTimeoutMs = 30'000;
    const CreateTopicsRequest request{.topics = std::move(topics), .timeout_ms = kTimeoutMs};
    return call_in_envelope<CreateTopicsResponse>(
        broker.controller_channel(), client, client_id, request, CreateTopicsRequest::kMaxVersion, {kTimeoutMs},
        [names = std::move(names), done = std::move(done)](const Result<CreateTopicsResponse>& response) {
          if (!response) return done(same_creation_error(names, response.error()));
          TopicCreationErrors errors;
          for (const auto& topic : response->topics) {
            if (topic.error_code == ErrorCode::NONE) continue;
            errors.emplace(topic.name, creation_error_message(topic.error_code, topic.error_message));
          }
          done(errors);
        });
  }
  broker.controller().submit([&broker, topics = std::move(topics), names = std::move(names), gate = std::move(gate),
                              done = std::move(done)](const metadata::Image& image) {
    metadata::CreateTopicsDecision created = metadata::decide_create_topics(image, topics, topic_rules(broker, gate));
    TopicCreationErrors errors;
    for (const metadata::CreatedTopic& topic : created.topics) {
      if (topic.refusal.code == ErrorCode::NONE) continue;
      errors.emplace(topic.name, creation_error_message(topic.refusal.code, topic.refusal.message));
    }
    metadata::Controller::Decision decision;
    decision.records = std::move(created.records);
    decision.done = [names, errors, done](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      done(outcome ? errors : same_creation_error(names, outcome.error()));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
