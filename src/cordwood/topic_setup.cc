#include "cordwood/topic_setup.h"

#include <fmt/format.h>

#include <future>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "broker/configs/alter_configs.h"
#include "broker/metadata/topic_name.h"
#include "broker/role/single_node_role.h"

namespace cordwood::embedding {
namespace {

namespace metadata = broker::metadata;
using MetadataRecords = std::vector<metadata::MetadataRecord>;

Result<void> check_accepted(const std::string& topic, const metadata::Refusal& refusal) {
  if (refusal.code == protocol::ErrorCode::NONE) return {};
  const std::string reason = refusal.message.value_or(std::string(name_of(refusal.code)));
  return Error{Errc::invalid, fmt::format("Topic '{}': {}", topic, reason)};
}

Result<MetadataRecords> decide_creation(broker::Broker& broker, const metadata::Image& image,
                                        const WantedTopic& topic) {
  protocol::CreateTopicsRequest::Topic request;
  request.name = topic.name;
  request.num_partitions = topic.partitions.value_or(1);
  request.replication_factor = 1;
  for (const auto& [name, value] : topic.settings) {
    auto& setting = request.configs.emplace_back();
    setting.name = name;
    setting.value = value;
  }
  const metadata::TopicRules rules = own_topic_rules(broker.config(), broker.environment(), broker.controller());
  metadata::CreateTopicsDecision decision = metadata::decide_create_topics(image, {request}, rules);
  TRY(check_accepted(topic.name, decision.topics.front().refusal));
  return std::move(decision.records);
}

Result<MetadataRecords> decide_settings(const broker::Config& config, const metadata::Image& image,
                                        const WantedTopic& topic) {
  namespace configs = broker::configs;
  configs::ResourceChange change{std::to_underlying(metadata::ResourceType::topic), topic.name, {}};
  const metadata::ConfigValues& current = image.config({metadata::ResourceType::topic, topic.name});
  for (const auto& [name, value] : topic.settings) {
    // Programs pass the same settings at every start, which should not grow the metadata log.
    if (const auto found = current.find(name); found != current.end() && found->second == value) continue;
    change.changes.push_back({name, std::to_underlying(configs::ConfigOperation::set), value});
  }
  if (change.changes.empty()) return MetadataRecords();
  const auto outcomes = configs::decide_alter_configs(config, image, {change}, configs::Alteration::incremental);
  TRY(check_accepted(topic.name, outcomes.front().refusal));
  return MetadataRecords(outcomes.front().records.begin(), outcomes.front().records.end());
}

Result<MetadataRecords> decide_topic(broker::Broker& broker, const metadata::Image& image, const WantedTopic& topic) {
  const auto existing = image.topic(topic.name);
  if (existing == nullptr) return decide_creation(broker, image, topic);
  if (topic.partitions && *topic.partitions != std::ssize(existing->partitions)) {
    return Error{Errc::exists, fmt::format("Topic '{}' already exists, and its partition count is {}, not {}",
                                           topic.name, existing->partitions.size(), *topic.partitions)};
  }
  return decide_settings(broker.config(), image, topic);
}

}  // namespace

Result<void> reject_internal_topic(const std::string& name) {
  if (!metadata::is_internal_topic(name)) return {};
  return Error{Errc::invalid, fmt::format("Topic '{}' is internal to the broker; choose another name", name)};
}

Result<void> set_up_topic(Engine& engine, const WantedTopic& topic) {
  TRY(reject_internal_topic(topic.name));
  // CreateTopics would take -1 for the broker's default.
  if (topic.partitions && *topic.partitions < 1) {
    return Error{Errc::invalid,
                 fmt::format("Topic '{}' needs at least 1 partition, not {}", topic.name, *topic.partitions)};
  }
  const Engine::Lease lease = TRY(engine.lease());
  // Shared, because set_value() may still be running on the controller's thread when get() returns.
  const auto outcome = std::make_shared<std::promise<Result<void>>>();
  std::future<Result<void>> finished = outcome->get_future();
  lease.broker.controller().submit([&lease, &topic, outcome](const metadata::Image& image) {
    Result<MetadataRecords> records = decide_topic(lease.broker, image, topic);
    metadata::Controller::Decision decision;
    if (!records) {
      outcome->set_value(records.error());
      return decision;
    }
    decision.records = std::move(*records);
    decision.done = [outcome](const Result<std::shared_ptr<const metadata::Image>>& committed) {
      outcome->set_value(committed ? Result<void>() : committed.error());
    };
    return decision;
  });
  return finished.get();
}

}  // namespace cordwood::embedding
