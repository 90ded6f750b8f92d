#include "offline/backup/topic_origin.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/log.h"
#include "broker/configs/topic_configs.h"
#include "broker/metadata/log/metadata_log.h"
#include "datadir/record_walk.h"
#include "datadir/rendering.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

using broker::metadata::AdoptedTopic;
using broker::metadata::ConfigValues;

constexpr int kKeySampleBatches = 100;

bool is_retention_setting(std::string_view key) {
  return key == "retention.ms" || key == "retention.bytes" || key == "cleanup.policy";
}

// Returns why the setting is not carried over, or nothing if it is.
std::optional<std::string> reason_to_leave_behind(const std::string& key, const std::string& value) {
  if (key.starts_with("remote.") || key.starts_with("local.retention.")) {
    return "the copy has all its records on the disk";
  }
  if (key.ends_with(".replication.throttled.replicas")) return "it names replicas of the old cluster";
  return broker::configs::validate_topic_configs(broker::Config(), broker::metadata::Image(), {{key, value}});
}

void set_topic_config(AdoptedTopic& topic, const std::string& key, const std::string& value) {
  std::erase_if(topic.configs, [&](const auto& config) { return config.first == key; });
  topic.configs.emplace_back(key, value);
}

// Samples the newest segment that has data.
Result<bool> has_recent_record_without_key(io::FileSystem& fs, const io::Path& partition_directory) {
  bool found = false;
  int batches = 0;
  const auto check_record = [&](const record::RecordView& record) {
    found = !record.key;
    return found ? record::Walk::stop : record::Walk::go_on;
  };
  const auto check_batch = [&](BytesView entry, const record::EntryInfo& info, FilePosition) {
    const bool is_readable = walk_records_of(entry, info, check_record).has_value();
    ++batches;
    return !is_readable || found || batches >= kKeySampleBatches ? record::Walk::stop : record::Walk::go_on;
  };
  const std::vector<io::DirectoryEntry> entries = TRY(fs.list(partition_directory));
  for (auto entry = entries.rbegin(); entry != entries.rend() && batches == 0; ++entry) {
    const storage::SegmentFileName name = storage::parse_segment_file_name(entry->name);
    if (name.kind != storage::SegmentFileKind::log || !name.offset) continue;
    const auto log = TRY(fs.open(io::join(partition_directory, entry->name), io::OpenMode::read));
    const FilePosition end{TRY(log->size()).value};
    TRY(walk_entries(*log, FilePosition{0}, end, *name.offset, check_batch));
  }
  return found;
}

// A compacted topic rejects records without a key.
Result<bool> may_have_been_compacted(io::FileSystem& fs, const AdoptedTopic& topic) {
  for (const auto& [index, partition] : topic.partitions) {
    if (TRY(has_recent_record_without_key(fs, partition.path))) return false;
  }
  return true;
}

// A retention limit deletes nothing while cleanup.policy is compact. If the topic took its policy from the old broker's
// server.properties, assuming `delete` could remove the only values of its keys. An empty policy removes nothing.
Result<std::optional<std::string>> settle_retention(io::FileSystem& fs, const ConfigValues& own, AdoptedTopic& topic) {
  const storage::LogConfig config = broker::configs::make_log_config(
      broker::Config(), broker::metadata::Image(), ConfigValues(topic.configs.begin(), topic.configs.end()));
  std::vector<std::string> limits;
  if (config.retention_ms >= DurationMs{0}) limits.push_back(fmt::format("retention.ms={}", config.retention_ms.value));
  if (config.retention_bytes >= ByteCount{0}) {
    limits.push_back(fmt::format("retention.bytes={}", config.retention_bytes.value));
  }
  if (limits.empty() || !config.cleanup_delete) return std::optional<std::string>();
  if (own.contains("cleanup.policy") || !TRY(may_have_been_compacted(fs, topic))) {
    return std::optional(
        fmt::format("{} keeps its own {}, so the broker will delete records beyond that limit. To keep them, repeat "
                    "the command with --keep-all.",
                    topic.name, fmt::join(limits, " and ")));
  }
  set_topic_config(topic, "cleanup.policy", "");
  return std::optional(fmt::format(
      "{} has its own {} but took cleanup.policy from the old broker, and it may have been compacted. Nothing "
      "is removed from it until you set its cleanup.policy to delete or compact.",
      topic.name, fmt::join(limits, " and ")));
}

}  // namespace

Result<std::shared_ptr<const broker::metadata::Image>> read_origin_metadata(io::FileSystem& fs,
                                                                            const io::Path& log_dir) {
  using broker::metadata::Image;
  if (!TRY(fs.exists(io::join(log_dir, kMetadataPartition)))) return std::shared_ptr<const Image>();
  MemoryLogger quiet;
  broker::metadata::LoadedMetadata loaded = TRY(broker::metadata::load_metadata(fs, log_dir, quiet));
  if (!loaded.has_records) return std::shared_ptr<const Image>();
  return std::make_shared<const Image>(std::move(loaded.image));
}

Result<std::vector<std::string>> apply_origin(io::FileSystem& fs, const broker::metadata::Image& origin,
                                              OwnRetention retention, AdoptedTopic& topic) {
  std::vector<std::string> notes;
  const auto original = origin.topic(topic.id);
  topic.next_producer_id = std::max(topic.next_producer_id, origin.next_producer_id);
  topic.partition_count =
      std::max(topic.partitions.rbegin()->first + 1, static_cast<std::int32_t>(original->partitions.size()));
  if (const auto missing = topic.partition_count - std::ssize(topic.partitions); missing > 0) {
    notes.push_back(fmt::format("{} has {}; {} not copied and will start empty.", topic.name,
                                counted(topic.partition_count, "partition"), counted(missing, "was", "were")));
  }

  ConfigValues own;
  for (const auto& [key, value] : origin.config({broker::metadata::ResourceType::topic, original->name})) {
    std::optional<std::string> reason = reason_to_leave_behind(key, value);
    const bool is_default = std::ranges::find(topic.configs, std::pair(key, value)) != topic.configs.end();
    if (retention == OwnRetention::drop && is_retention_setting(key) && !is_default) reason = "--keep-all was given";
    if (reason) {
      std::string setting;
      append_escaped(setting, as_bytes(fmt::format("{}={} is not carried over: {}", key, value, *reason)));
      notes.push_back(fmt::format("{}: {}", topic.name, setting));
      continue;
    }
    own.emplace(key, value);
    set_topic_config(topic, key, value);
  }
  if (std::optional<std::string> note = TRY(settle_retention(fs, own, topic))) notes.push_back(*std::move(note));
  return notes;
}

std::string describe_unknown_origin(const std::string& topic) {
  return fmt::format("{}: no metadata log describes this topic, so check its partition count and settings.", topic);
}

}  // namespace cordwood::offline
