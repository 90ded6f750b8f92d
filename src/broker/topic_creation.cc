#include "broker/topic_creation.h"

#include <cstdint>
#include <utility>

#include "broker/configs/broker_configs.h"
#include "broker/metadata/topic_name.h"

namespace cordwood::broker {
namespace {

// Config has no fields for these settings.
std::int64_t share_state_topic_setting(const Config& config, const std::string& name) {
  return configs::effective_broker_value(config, metadata::Image(), "share.coordinator.state.topic." + name)->integer;
}

}  // namespace

protocol::CreateTopicsRequest::Topic automatic_topic(const Config& config, const std::string& name) {
  protocol::CreateTopicsRequest::Topic topic;
  topic.name = name;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  // The controller has defaults of its own, which count unless this broker's are set (KIP-1211).
  if (config.num_partitions != 1 || config.given.contains("num.partitions")) {
    topic.num_partitions = config.num_partitions;
  }
  if (config.default_replication_factor != 1 || config.given.contains("default.replication.factor")) {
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
    topic.num_partitions = static_cast<std::int32_t>(share_state_topic_setting(config, "num.partitions"));
    topic.replication_factor = static_cast<std::int16_t>(share_state_topic_setting(config, "replication.factor"));
    set("compression.type", "producer");
    set("cleanup.policy", "delete");
    set("min.insync.replicas", std::to_string(share_state_topic_setting(config, "min.isr")));
    set("segment.bytes", std::to_string(share_state_topic_setting(config, "segment.bytes")));
    set("retention.ms", "-1");
  } else if (name == kRemoteLogMetadataTopic && config.remote_log.is_enabled) {
    topic.num_partitions = config.remote_log.metadata_topic_num_partitions;
    topic.replication_factor = config.remote_log.metadata_topic_replication_factor;
    set("cleanup.policy", "delete");
    set("min.insync.replicas", std::to_string(config.remote_log.metadata_topic_min_isr));
    set("remote.storage.enable", "false");
    set("retention.ms", std::to_string(config.remote_log.metadata_topic_retention_ms.value));
  }
  return topic;
}

}  // namespace cordwood::broker
