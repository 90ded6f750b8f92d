#include "broker/preflight/tiered_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

#include "broker/configs/topic_config_keys.h"
#include "broker/configs/topic_configs.h"
#include "storage/checkpoint_file.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::broker::preflight {
namespace {

// A value that cannot be parsed counts as enabled.
bool enables_tiering(const metadata::ConfigValues& overrides) {
  const auto setting = overrides.find("remote.storage.enable");
  if (setting == overrides.end()) return false;
  const auto value = configs::read_config_value(*configs::find_topic_key(setting->first), setting->second);
  return !value || value->integer != 0;
}

bool mentions_tiering(const metadata::ConfigValues& overrides) {
  return std::ranges::any_of(overrides, [](const auto& setting) { return setting.first.starts_with("remote."); });
}

bool is_before_local_segments(io::FileSystem& fs, const io::Path& partition_dir, Offset offset) {
  const auto entries = fs.list(partition_dir);
  if (!entries) return false;
  // The listing is sorted, and segment names have a fixed width. A .swap file becomes a segment at the next start.
  for (const io::DirectoryEntry& entry : *entries) {
    const storage::SegmentFileName name = storage::parse_segment_file_name(entry.name);
    const bool counts = name.state == storage::SegmentFileState::current || entry.name.ends_with(storage::kSwapSuffix);
    if (name.kind == storage::SegmentFileKind::log && name.offset && counts) return offset < *name.offset;
  }
  return false;
}

// Decides from the files of one log directory whether a partition has records before its first local segment.
class RemoteDataEvidence {
 public:
  RemoteDataEvidence(io::FileSystem& fs, const SurveyedDirectory& directory, bool broker_had_tiering)
      : fs_(fs), directory_(directory), broker_had_tiering_(broker_had_tiering) {
    auto starts = storage::read_offset_checkpoint(fs, io::join(directory.path, storage::kLogStartCheckpoint));
    if (starts) log_starts_ = *std::move(starts);
  }

  bool has_remote_data(const TopicPartition& partition, const metadata::Image* image) const {
    const std::optional<Offset> start =
        image != nullptr ? start_after_tiering(partition, *image) : start_without_metadata(partition);
    return start && is_before_local_segments(fs_, path_of(partition), *start);
  }

  // Whether a partition of `topic` has remote data, and no file that keeps its log tiered under any settings.
  bool has_unmarked_remote_data(const std::string& topic, const metadata::Image* image) const {
    return std::ranges::any_of(directory_.partitions, [&](const TopicPartition& partition) {
      return partition.topic == topic && !storage::has_remote_epoch_file(fs_, path_of(partition)) &&
             has_remote_data(partition, image);
    });
  }

 private:
  io::Path path_of(const TopicPartition& partition) const { return io::join(directory_.path, partition.to_string()); }

  // Returns the checkpointed log start of a topic that may have been tiered earlier. After a crash the checkpoint of
  // an ordinary log can lag behind retention, so it only counts after a clean shutdown. An entry of 0 always counts,
  // because an ordinary log has an entry only if it starts after its first segment's base offset.
  std::optional<Offset> start_after_tiering(const TopicPartition& partition, const metadata::Image& image) const {
    const auto entry = log_starts_.find(partition);
    if (entry == log_starts_.end() || image.partition(partition) == nullptr) return std::nullopt;
    if (!broker_had_tiering_ && !mentions_tiering(image.config({metadata::ResourceType::topic, partition.topic}))) {
      return std::nullopt;
    }
    if (!directory_.has_clean_shutdown && entry->second != Offset{0}) return std::nullopt;
    return entry->second;
  }

  // Without the metadata, any topic may have tiering enabled, so weaker evidence is enough. The leader epochs still
  // show the start after Kafka has run with tiered storage switched off and dropped the checkpoint entry.
  std::optional<Offset> start_without_metadata(const TopicPartition& partition) const {
    const auto entry = log_starts_.find(partition);
    if (entry != log_starts_.end() && (broker_had_tiering_ || entry->second == Offset{0})) return entry->second;
    if (!broker_had_tiering_) return std::nullopt;
    const auto epochs =
        storage::read_epoch_checkpoint(fs_, io::join(path_of(partition), storage::kLeaderEpochCheckpoint));
    if (!epochs || epochs->empty()) return std::nullopt;
    return epochs->front().start_offset;
  }

  io::FileSystem& fs_;
  const SurveyedDirectory& directory_;
  bool broker_had_tiering_;
  storage::OffsetsByPartition log_starts_;
};

}  // namespace

bool TieredTopics::contains(const std::string& topic) const {
  return std::ranges::binary_search(enabled, topic) || std::ranges::binary_search(with_remote_data, topic);
}

TieredTopics find_tiered_topics(io::FileSystem& fs, std::span<const SurveyedDirectory> directories,
                                const metadata::Image* image) {
  TieredTopics topics;
  if (image != nullptr) {
    for (const auto& [resource, overrides] : image->configs) {
      if (resource.type == metadata::ResourceType::topic && image->topics.contains(resource.name) &&
          enables_tiering(overrides)) {
        topics.enabled.push_back(resource.name);
      }
    }
  }
  const bool broker_had_tiering = std::ranges::any_of(directories, &SurveyedDirectory::has_tiering_traces);
  std::set<std::string> with_remote_data;
  for (const SurveyedDirectory& directory : directories) {
    if (directory.partitions.empty()) continue;
    const RemoteDataEvidence evidence(fs, directory, broker_had_tiering);
    for (const TopicPartition& partition : directory.partitions) {
      if (!topics.contains(partition.topic) && evidence.has_remote_data(partition, image)) {
        with_remote_data.insert(partition.topic);
      }
    }
  }
  topics.with_remote_data.assign(with_remote_data.begin(), with_remote_data.end());
  return topics;
}

TieredTopics find_unserved_tiered_topics(io::FileSystem& fs, std::span<const SurveyedDirectory> directories,
                                         const metadata::Image* image, const Config& config) {
  TieredTopics topics = find_tiered_topics(fs, directories, image);
  if (!config.remote_log.is_enabled) return topics;
  topics.enabled.clear();
  const bool broker_had_tiering = std::ranges::any_of(directories, &SurveyedDirectory::has_tiering_traces);
  const auto is_safe = [&](const std::string& topic) {
    if (image != nullptr && configs::make_log_config(config, *image, topic).is_tiering_switched_off()) return true;
    return std::ranges::none_of(directories, [&](const SurveyedDirectory& directory) {
      return RemoteDataEvidence(fs, directory, broker_had_tiering).has_unmarked_remote_data(topic, image);
    });
  };
  std::erase_if(topics.with_remote_data, is_safe);
  return topics;
}

void check_tiered_topics(const TieredTopics& topics, const io::Path& directory, Findings& findings) {
  if (!topics.enabled.empty()) {
    findings.push_back(
        {Impact::stops_all, "tiered_topics", directory,
         fmt::format("{}: tiered storage is enabled (remote.storage.enable=true) for {}: {}, but no remote storage "
                     "is configured",
                     directory, count_of(topics.enabled.size(), "topic"), list_of(topics.enabled)),
         "Name the store that holds their segments with --remote-storage, or with remote.log.storage.system.enable and "
         "the settings of its plugin."});
  }
  if (!topics.with_remote_data.empty()) {
    findings.push_back(
        {Impact::stops_all, "remote_data", directory,
         fmt::format("{}: tiered storage may still hold records of {}: {}. The log starts before its first local "
                     "segment, but no setting says that it is tiered",
                     directory, count_of(topics.with_remote_data.size(), "topic"), list_of(topics.with_remote_data)),
         "If the metadata log is in a separate directory, specify that directory too. If tiering was switched off, "
         "start the broker once with its remote storage settings and stop it cleanly, so that it moves the log "
         "start."});
  }
}

}  // namespace cordwood::broker::preflight
