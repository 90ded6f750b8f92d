// The difference between two images, like Kafka's MetadataDelta.
//
// A delta holds the entries that differ, with their new values. Building one from records, applying it and reading it
// cost time in proportion to the change, whatever the size of the image.
//
// Thread safety: a plain value.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/image.h"

namespace cordwood::broker::metadata {

// The entries of a map that have changed. An entry without a value was deleted.
template <class Key, class Value>
using Changed = std::map<Key, std::optional<Value>>;

struct TopicDelta {
  std::string name;
  Changed<PartitionId, PartitionState> partitions;
  bool operator==(const TopicDelta&) const = default;
};

struct ImageDelta {
  // A topic that was deleted and created again is in both, with different ids.
  std::map<std::string, Uuid> deleted_topics;
  std::map<std::string, Uuid> created_topics;
  // The created topics with all their partitions, and the other topics with those that have changed.
  std::map<Uuid, TopicDelta> topics;

  // The remaining fields are named after those of Image.
  Changed<ConfigResource, ConfigValues> configs;
  Changed<std::string, std::int16_t> features;
  Changed<NodeId, BrokerRegistration> brokers;
  Changed<NodeId, ControllerRegistration> controllers;
  Changed<QuotaEntity, std::map<std::string, double>> quotas;
  Changed<std::pair<std::string, std::int8_t>, ScramCredential> scram;
  Changed<Uuid, AccessControlEntry> acls;
  Changed<std::string, DelegationToken> tokens;

  // Each is absent if it has not changed.
  std::optional<Offset> next_offset;
  std::optional<std::int32_t> epoch;
  std::optional<std::int16_t> kraft_version;
  std::optional<std::vector<Voter>> voters;
  std::optional<std::int64_t> next_producer_id;

  // Whether the settings of any resource of this type have changed.
  bool has_configs_of(ResourceType type) const;
  // The topics of `after` whose own settings have changed.
  std::vector<std::shared_ptr<const TopicState>> reconfigured_topics(const Image& after) const;
  bool operator==(const ImageDelta&) const = default;
};

// What a listener is called with. The references are valid during that call.
struct ImageChange {
  const Image& before;
  const std::shared_ptr<const Image>& after;
  const ImageDelta& delta;
};

// Finds the delta of two unrelated images. It reads both completely.
ImageDelta compare_images(const Image& before, const Image& after);

}  // namespace cordwood::broker::metadata
