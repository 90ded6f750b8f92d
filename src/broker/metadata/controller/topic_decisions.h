// broker/metadata/controller/topic_decisions.h — what creating, deleting and growing topics comes to: records, and an answer each.
//
// Pure but for the ids of new topics. Checks, their order, codes and texts are Apache Kafka 4.4.0's (seen); a failed entry
// leaves no record, the others of its request go ahead.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "broker/metadata/controller/placement.h"
#include "io/file_system.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::broker::metadata {

// More new partitions than this in one request are refused.
inline constexpr std::int64_t kMostPartitionsPerRequest = 10'000;

// Is called with the number of partitions that a valid topic creates or deletes, and returns whether the client's quota
// admits them. An empty gate admits everything. See security/quotas/mutation_quota.h.
using PartitionGate = std::function<bool(std::int64_t partitions)>;

inline std::optional<Refusal> pass_gate(const PartitionGate& gate, std::int64_t partitions) {
  if (!gate || gate(partitions)) return std::nullopt;
  return Refusal{protocol::ErrorCode::THROTTLING_QUOTA_EXCEEDED, std::nullopt};
}

// What a decision needs of the broker besides the image. All must outlive it.
struct TopicRules {
  const Config* config = nullptr;
  NodeId us;
  std::vector<Uuid> directories;  // online ones
  Random* random = nullptr;
  bool has_several_brokers = false;  // then `us` is only a controller, and `directories` is unused
  PartitionGate gate = nullptr;
  // If set, a name is rejected if it differs from another only in case and a log directory of `config` ignores case.
  // The directories are read only for such a name.
  io::FileSystem* files = nullptr;
  const DecisionIndex* index = nullptr;  // of the image; optional

  Placement placement(const Image& image) const {
    return has_several_brokers ? Placement(image, *random) : Placement(image, us, directories, index);
  }
};

struct CreatedTopic {
  std::string name;
  Refusal refusal;               // NONE: created
  Uuid id;
  std::int32_t partitions = -1;
  std::int16_t replication_factor = -1;
  ConfigValues overrides;
};
struct CreateTopicsDecision {
  std::vector<MetadataRecord> records;
  std::vector<CreatedTopic> topics;  // one for every name of the request
};
CreateTopicsDecision decide_create_topics(const Image& image, const std::vector<protocol::CreateTopicsRequest::Topic>& topics,
                                          const TopicRules& rules);

// A topic to delete, by name or by id.
struct DeletionTarget {
  std::optional<std::string> name;
  Uuid id;
};
struct DeletedTopic {
  std::optional<std::string> name;
  Uuid id;
  Refusal refusal;
};
struct DeleteTopicsDecision {
  std::vector<MetadataRecord> records;
  std::vector<DeletedTopic> topics;
};
DeleteTopicsDecision decide_delete_topics(const Image& image, const std::vector<DeletionTarget>& targets,
                                          const PartitionGate& gate);
inline DeleteTopicsDecision decide_delete_topics(const Image& image, const std::vector<DeletionTarget>& targets) {
  return decide_delete_topics(image, targets, nullptr);
}

struct GrownTopic {
  std::string name;
  Refusal refusal;
};
struct CreatePartitionsDecision {
  std::vector<MetadataRecord> records;
  std::vector<GrownTopic> topics;
};
CreatePartitionsDecision decide_create_partitions(const Image& image,
                                                  const std::vector<protocol::CreatePartitionsRequest::Topic>& topics,
                                                  const TopicRules& rules);

}  // namespace cordwood::broker::metadata
