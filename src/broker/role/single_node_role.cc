#include "broker/role/single_node_role.h"

#include <memory>
#include <utility>

#include "broker/metadata/controller/adoption.h"
#include "broker/metadata/controller/adoption_survey.h"
#include "broker/metadata/first_use.h"

namespace cordwood::broker {

metadata::TopicRules own_topic_rules(const Config& config, const storage::LogEnvironment& environment,
                                     const metadata::Controller& controller, metadata::PartitionGate gate) {
  return {.config = &config,
          .us = config.node_id,
          .directories = controller.online_directories(),
          .random = environment.random,
          .gate = std::move(gate),
          .files = environment.fs,
          .index = &controller.index()};
}

// If the record cannot be written, the next start tries again.
void SingleNodeRole::reserve_producer_ids_below(std::int64_t first_unused) {
  if (first_unused <= controller_.image()->next_producer_id) return;
  controller_.submit([this, first_unused](const metadata::Image& image) {
    metadata::Controller::Decision decision;
    if (first_unused <= image.next_producer_id) return decision;
    const std::int64_t next = metadata::producer_id_block_start(first_unused);
    environment_.logger->info(
        "A partition contains producer id {}, which the metadata log has not allocated. New producer ids start at {}.",
        first_unused - 1, next);
    decision.records.push_back(metadata::next_producer_id_record(next, config_.node_id, image.metadata_version()));
    return decision;
  });
}

std::vector<NodeId> SingleNodeRole::live_brokers(const metadata::Image& image) const {
  const auto registration = image.brokers.find(config_.node_id);
  if (registration == image.brokers.end() || registration->second.fenced) return {};
  return {config_.node_id};
}

std::int64_t SingleNodeRole::broker_epoch() const {
  const std::shared_ptr<const metadata::Image> image = controller_.image();
  const auto registration = image->brokers.find(config_.node_id);
  return registration == image->brokers.end() ? -1 : registration->second.epoch;
}

void SingleNodeRole::create_topics(std::vector<protocol::CreateTopicsRequest::Topic> topics,
                                   const TopicRequester& requester, DurationMs /*timeout*/,
                                   std::function<void(const TopicErrors&)> done) {
  controller_.submit(
      [this, topics = std::move(topics), gate = requester.gate, done = std::move(done)](const metadata::Image& image) {
        metadata::CreateTopicsDecision created =
            metadata::decide_create_topics(image, topics, own_topic_rules(config_, environment_, controller_, gate));
        metadata::Controller::Decision decision;
        decision.records = std::move(created.records);
        decision.done = [done, results = std::move(created.topics)](const auto& written) {
          TopicErrors errors;
          for (const metadata::CreatedTopic& topic : results) {
            if (topic.refusal.code != protocol::ErrorCode::NONE) {
              errors[topic.name] = topic.refusal;
            } else if (!written) {
              errors[topic.name] = {protocol::ErrorCode::KAFKA_STORAGE_ERROR, written.error().message()};
            }
          }
          done(errors);
        };
        return decision;
      });
}

bool SingleNodeRole::may_raise_at_first_use(const std::string& feature) const {
  return metadata::FirstUse(environment_, controller_.metadata_dir()).may_raise(feature);
}

void SingleNodeRole::raise_at_first_use(const std::string& feature, std::function<void(bool is_forbidden)> done) {
  controller_.submit([this, feature, done = std::move(done)](const metadata::Image& image) {
    const metadata::FirstUse first_use(environment_, controller_.metadata_dir());
    metadata::Controller::Decision decision;
    decision.records = first_use.decide(image, feature);
    const bool raises = !decision.records.empty();
    const bool is_forbidden = !raises && image.feature(feature) == 0;
    decision.done = [this, first_use, feature, done, raises, is_forbidden](const auto& written) {
      if (raises && written) first_use.finish(**written, feature);
      if (raises && !written) {
        environment_.logger->warn("{} could not be raised: {}", feature, written.error().message());
      }
      done(is_forbidden);
    };
    return decision;
  });
}

}  // namespace cordwood::broker
