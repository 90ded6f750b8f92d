#include "inspector/views/secrets.h"

#include <algorithm>
#include <variant>

#include "broker/configs/broker_configs.h"
#include "broker/configs/group_configs.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/metadata/metadata_record.h"
#include "datadir/rendering.h"
#include "record/walk.h"

namespace cordwood::inspector {
namespace {

template <class Keys>
const broker::configs::KeyDefinition* find_key_in(const Keys& keys, std::string_view name) {
  const auto found = std::ranges::find_if(keys, [&](const auto& key) { return key.name == name; });
  return found == keys.end() ? nullptr : &*found;
}

const broker::configs::KeyDefinition* definition_of_setting(const broker::metadata::ConfigRecord& config) {
  using broker::metadata::ResourceType;
  switch (static_cast<ResourceType>(config.resource_type)) {
    case ResourceType::broker:
      return broker::configs::find_broker_key_of_any_listener(config.name);
    case ResourceType::topic:
      return broker::configs::find_topic_key(config.name);
    case ResourceType::group:
      return find_key_in(broker::configs::group_keys(), config.name);
    case ResourceType::client_metrics:
      return find_key_in(broker::configs::client_metrics_keys(), config.name);
    case ResourceType::broker_logger:
      break;
  }
  return nullptr;
}

bool holds_secret(const broker::metadata::RecordBody& body) {
  if (const auto* config = std::get_if<broker::metadata::ConfigRecord>(&body)) {
    // As in DescribeConfigs, an unknown key is sensitive: it may be the password of a plugin.
    const broker::configs::KeyDefinition* key = definition_of_setting(*config);
    return config->value && (key == nullptr || key->type == broker::configs::ConfigType::password);
  }
  return std::holds_alternative<broker::metadata::UserScramCredentialRecord>(body) ||
         std::holds_alternative<broker::metadata::RemoveUserScramCredentialRecord>(body) ||
         std::holds_alternative<broker::metadata::DelegationTokenRecord>(body) ||
         std::holds_alternative<broker::metadata::RemoveDelegationTokenRecord>(body);
}

std::string summary_without_secret(const broker::metadata::MetadataRecord& decoded) {
  std::string summary;
  offline::JsonLine line(summary);
  line.text("type", broker::metadata::name_of(decoded)).number("version", decoded.version);
  if (const auto* config = std::get_if<broker::metadata::ConfigRecord>(&decoded.body)) {
    line.number("resource_type", config->resource_type).text("resource", config->resource_name);
    line.text("name", config->name);
  }
  line.boolean("withheld", true).end_inner();
  return summary;
}

}  // namespace

bool is_metadata_log(const PartitionAt& at) {
  return at.partition.topic == kClusterMetadata || at.topic_id == kMetadataTopicId;
}

MetadataBatchKind classify_metadata_batch(BytesView entry) {
  const Result<record::EntryInfo> info = record::check_entry(entry);
  if (!info || !info->header) return MetadataBatchKind::unverified;
  return info->header->is_control() ? MetadataBatchKind::control : MetadataBatchKind::data;
}

std::optional<Withheld> withhold_metadata_record(MetadataBatchKind batch, const record::RecordView& record) {
  if (batch == MetadataBatchKind::control) return std::nullopt;
  Withheld withheld{.value_size = record.value ? record.value->size() : 0, .summary = std::nullopt};
  // Kafka writes metadata records with a value only.
  if (batch == MetadataBatchKind::unverified || record.key || !record.value || !record.headers.empty()) return withheld;
  const Result<broker::metadata::MetadataRecord> decoded = broker::metadata::decode_record(*record.value, "record");
  if (!decoded) return withheld;
  if (!holds_secret(decoded->body)) return std::nullopt;
  withheld.summary = summary_without_secret(*decoded);
  return withheld;
}

}  // namespace cordwood::inspector
