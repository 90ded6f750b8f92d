#include "broker/metadata/controller/adoption.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "broker/metadata/controller/adoption_survey.h"
#include "broker/metadata/features.h"
#include "broker/metadata/image.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/metadata/topic_name.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::broker::metadata {
namespace {

bool is_coordinator_topic(const std::string& name) {
  return name == kConsumerOffsets || name == kTransactionState;
}

std::vector<std::pair<std::string, std::string>> configs_of_adopted_topic(const std::string& name) {
  if (is_coordinator_topic(name)) {
    return {{"cleanup.policy", "compact"},
            {"segment.bytes", "104857600"},
            {"compression.type", name == kConsumerOffsets ? "producer" : "uncompressed"}};
  }
  // The files do not say what the topic was meant to keep. These override each default that could remove a record.
  return {{"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"cleanup.policy", "delete"}};
}

// Opening the log rebuilds a corrupt partition.metadata or leader-epoch-checkpoint, so it counts as an absent one.
template <class T>
Result<T> empty_if_corrupt(Result<T> read) {
  if (!read && (read.error().code == Errc::corrupt || read.error().code == Errc::limit)) return T();
  return read;
}

Result<void> add_adopted_partition(io::FileSystem& fs, AdoptedTopic& topic, PartitionId index, const io::Path& path,
                                   Uuid directory_id) {
  if (const std::optional<Uuid> id = TRY(empty_if_corrupt(storage::read_partition_metadata(fs, path)))) {
    if (!topic.id.is_zero() && topic.id != *id) {
      return Error{Errc::invalid, fmt::format("{} has the topic id {}, but another partition of {} has {}. Move the "
                                              "one that does not belong out of the log directory",
                                              path, id->to_string(), topic.name, topic.id.to_string())};
    }
    topic.id = *id;
  }
  const PartitionSurvey survey = TRY(survey_partition(fs, path));
  topic.next_producer_id = std::max(topic.next_producer_id, survey.next_producer_id);
  const auto epochs =
      TRY(empty_if_corrupt(storage::read_epoch_checkpoint(fs, io::join(path, storage::kLeaderEpochCheckpoint))));
  // After a kill the file may lack the last epochs, and a lower epoch must never follow a higher one in the log.
  const std::int32_t leader_epoch =
      std::max(survey.highest_leader_epoch, epochs.empty() ? 0 : epochs.back().epoch.value);
  const auto [at, is_first] =
      topic.partitions.try_emplace(index.value, AdoptedPartition{path, directory_id, leader_epoch});
  if (!is_first)
    return Error{Errc::invalid,
                 fmt::format("{} and {} are the same partition. Move one of them out of the log directory",
                             at->second.path, path)};
  return {};
}

Result<std::int32_t> partition_count_of_adopted_topic(io::FileSystem& fs, const AdoptedTopic& topic) {
  if (!is_coordinator_topic(topic.name)) return topic.partitions.rbegin()->first + 1;
  std::map<std::int32_t, io::Path> directories;
  for (const auto& [index, partition] : topic.partitions) directories.emplace(index, partition.path);
  return infer_coordinator_partition_count(fs, directories);
}

// A directory with neither an id nor a segment may be anything that happens to be named like a partition.
Result<void> expect_any_segment(io::FileSystem& fs, const AdoptedTopic& topic) {
  for (const auto& [index, partition] : topic.partitions) {
    for (const io::DirectoryEntry& entry : TRY(fs.list(partition.path))) {
      if (storage::parse_segment_file_name(entry.name).kind == storage::SegmentFileKind::log) return {};
    }
  }
  return Error{
      Errc::invalid,
      fmt::format(
          "{} has neither a {} file nor a segment, so it may not be a partition. Move it out of the log directory.",
          topic.partitions.begin()->second.path, storage::kPartitionMetadata)};
}

// Without `random`, a topic that has no id is an error.
Result<std::vector<MetadataRecord>> adopt_all_topics(io::FileSystem& fs, const storage::LogManager& logs,
                                                     NodeId node_id, Random* random) {
  std::vector<MetadataRecord> records;
  std::int64_t next_producer_id = 0;
  std::vector<AdoptedTopic> topics = TRY(find_topics_to_adopt(fs, logs, [](const std::string&) { return true; }));
  for (AdoptedTopic& topic : topics) {
    if (topic.id.is_zero() && random == nullptr) {
      return Error{Errc::invalid, fmt::format("{} has no {}, so its topic has no id",
                                              topic.partitions.begin()->second.path, storage::kPartitionMetadata)};
    }
    if (topic.id.is_zero()) {
      TRY(expect_any_segment(fs, topic));
      topic.id = Uuid::random(*random);
    }
    std::ranges::move(records_of_adopted_topic(topic, node_id, kDefaultMetadataVersion), std::back_inserter(records));
    next_producer_id = std::max(next_producer_id, topic.next_producer_id);
  }
  if (next_producer_id > 0) {
    records.push_back(
        next_producer_id_record(producer_id_block_start(next_producer_id), node_id, kDefaultMetadataVersion));
  }
  return records;
}

}  // namespace

Result<std::vector<AdoptedTopic>> find_topics_to_adopt(io::FileSystem& fs, const storage::LogManager& logs,
                                                       const std::function<bool(const std::string&)>& is_wanted) {
  std::map<std::string, AdoptedTopic> found;
  for (const storage::LogDirectory& directory : logs.directories()) {
    if (directory.offline) continue;
    for (const auto& entry : TRY(fs.list(directory.path))) {
      const bool is_directory = entry.kind == io::DirectoryEntry::Kind::directory ||
                                entry.kind == io::DirectoryEntry::Kind::symlink_to_directory;
      if (!is_directory || entry.name == kMetadataPartition) continue;
      const auto name = storage::parse_partition_directory(entry.name);
      if (!name || name->kind != storage::PartitionDirectoryName::Kind::current) continue;
      if (!is_wanted(name->partition.topic)) continue;
      AdoptedTopic& topic = found[name->partition.topic];
      topic.name = name->partition.topic;
      TRY(add_adopted_partition(fs, topic, name->partition.partition, io::join(directory.path, entry.name),
                                directory.id));
    }
  }
  std::vector<AdoptedTopic> topics;
  for (auto& [name, topic] : found) {
    topic.partition_count = TRY(partition_count_of_adopted_topic(fs, topic));
    topic.configs = configs_of_adopted_topic(name);
    topics.push_back(std::move(topic));
  }
  return topics;
}

std::vector<MetadataRecord> records_of_adopted_topic(const AdoptedTopic& topic, NodeId node_id,
                                                     std::int16_t metadata_version) {
  std::vector<MetadataRecord> records;
  const auto add = [&](RecordBody body) { records.push_back(record_for(metadata_version, std::move(body))); };
  add(TopicRecord{topic.name, topic.id});
  for (const auto& [key, value] : topic.configs) {
    add(ConfigRecord{static_cast<std::int8_t>(ResourceType::topic), topic.name, key, value});
  }
  for (std::int32_t index = 0; index < topic.partition_count; ++index) {
    const auto found = topic.partitions.find(index);
    PartitionRecord partition;
    partition.partition_id = index;
    partition.topic_id = topic.id;
    partition.replicas = {node_id.value};
    partition.isr = {node_id.value};
    partition.leader = -1;  // elected when the broker is unfenced, as after a clean stop
    partition.leader_epoch = found == topic.partitions.end() ? 0 : found->second.leader_epoch;
    partition.partition_epoch = 0;
    partition.directories = {found == topic.partitions.end() ? kUnassignedDirectory : found->second.directory_id};
    add(std::move(partition));
  }
  return records;
}

MetadataRecord next_producer_id_record(std::int64_t next_producer_id, NodeId node_id, std::int16_t metadata_version) {
  ProducerIdsRecord record;
  record.broker_id = node_id.value;
  record.next_producer_id = next_producer_id;
  return record_for(metadata_version, record);
}

Result<std::vector<MetadataRecord>> adopted_records(const storage::LogEnvironment& environment,
                                                    const storage::LogManager& logs, NodeId node_id) {
  return adopt_all_topics(*environment.fs, logs, node_id, environment.random);
}

Result<std::vector<MetadataRecord>> adopted_records(io::FileSystem& fs, const storage::LogManager& logs,
                                                    NodeId node_id) {
  return adopt_all_topics(fs, logs, node_id, nullptr);
}

}  // namespace cordwood::broker::metadata
