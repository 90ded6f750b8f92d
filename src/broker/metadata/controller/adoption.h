// Turns partition directories that no metadata log names into topics of this broker.
//
// A start does this when the metadata log is lost or the controller ran elsewhere (Kafka would hide such partitions as
// strays); `cordwood import` and `cordwood restore` use the same code. Names and ids come from the directories and
// their partition.metadata. Adoption guarantees three things:
//
//   1. No default of the broker deletes or compacts records of an adopted topic.
//   2. Producer ids that the partitions contain are never handed out again.
//   3. Groups are looked up in the partitions of __consumer_offsets that hold them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "broker/metadata/metadata_record.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker::metadata {

struct AdoptedPartition {
  io::Path path;
  Uuid directory_id;  // of its log directory
  std::int32_t leader_epoch = 0;
};

struct AdoptedTopic {
  std::string name;
  Uuid id;                           // zero if none of its directories has a readable partition.metadata
  std::int32_t partition_count = 0;  // partitions that are not present will be created empty
  std::map<std::int32_t, AdoptedPartition> partitions;
  std::vector<std::pair<std::string, std::string>> configs;
  std::int64_t next_producer_id = 0;  // above every producer id in its partitions
};

// Returns the topics in the online log directories for which `is_wanted` holds, sorted by name. Reads every batch
// header of these topics and writes nothing. Fails with Errc::invalid if two directories of a topic have different ids
// or a partition is in two log directories.
Result<std::vector<AdoptedTopic>> find_topics_to_adopt(io::FileSystem& fs, const storage::LogManager& logs,
                                                       const std::function<bool(const std::string&)>& is_wanted);

// Returns the Topic, Config and Partition records that create the topic on `node_id`. The topic must have an id.
std::vector<MetadataRecord> records_of_adopted_topic(const AdoptedTopic& topic, NodeId node_id,
                                                     std::int16_t metadata_version);

// Returns the record after which only producer ids from `next_producer_id` on are handed out. Kafka rejects a record
// that does not raise this number.
MetadataRecord next_producer_id_record(std::int64_t next_producer_id, NodeId node_id, std::int16_t metadata_version);

// Returns the first records of a new metadata log that adopts everything in the online log directories. A topic without
// an id (from Kafka before 2.8) gets a random one. Fails with Errc::invalid if such a topic has no segment either, and
// with the errors of find_topics_to_adopt().
Result<std::vector<MetadataRecord>> adopted_records(const storage::LogEnvironment& environment,
                                                    const storage::LogManager& logs, NodeId node_id);

// The same without a source of randomness: fails with Errc::invalid if a topic has no id.
Result<std::vector<MetadataRecord>> adopted_records(io::FileSystem& fs, const storage::LogManager& logs, NodeId node_id);

}  // namespace cordwood::broker::metadata
