#include "inspector/sources/settings_text.h"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

#include "broker/configs/topic_configs.h"
#include "io/file_system.h"

namespace cordwood::inspector {
namespace {

using broker::configs::ConfigEntry;
using broker::configs::ConfigSource;

struct SettingWords {
  std::string_view name;
  std::string_view says;
};

constexpr std::array kWords{
    SettingWords{"cleanup.policy", "'delete' removes old segments by age or size. 'compact' keeps the latest record of each key."},
    SettingWords{"compression.type", "The codec used to store batches. 'producer' keeps the producer's codec."},
    SettingWords{"compression.gzip.level", "The compression level if compression.type is gzip."},
    SettingWords{"compression.lz4.level", "The compression level if compression.type is lz4."},
    SettingWords{"compression.zstd.level", "The compression level if compression.type is zstd."},
    SettingWords{"delete.retention.ms", "How long a compacted log keeps a tombstone, so that consumers can see the deletion."},
    SettingWords{"file.delete.delay.ms", "How long a deleted segment's files stay on disk, renamed to .deleted, so that running reads can finish."},
    SettingWords{"flush.messages", "The log is fsynced after this many records, before the append is acknowledged."},
    SettingWords{"flush.ms", "How long records may stay in the page cache before they are fsynced."},
    SettingWords{"index.interval.bytes", "The approximate number of log bytes between two index entries."},
    SettingWords{"max.compaction.lag.ms", "The log is compacted once a record has waited this long, whatever the dirty ratio."},
    SettingWords{"max.message.bytes", "The largest batch that a producer may send."},
    SettingWords{"message.timestamp.after.max.ms", "How far in the future a record's timestamp may be."},
    SettingWords{"message.timestamp.before.max.ms", "How far in the past a record's timestamp may be."},
    SettingWords{"message.timestamp.type", "CreateTime keeps the producer's timestamp. LogAppendTime uses the broker's clock."},
    SettingWords{"min.cleanable.dirty.ratio", "The share of the log that must be uncompacted before the cleaner compacts it."},
    SettingWords{"min.compaction.lag.ms", "The minimum age of a record before it can be compacted."},
    SettingWords{"min.insync.replicas", "The minimum number of in-sync replicas for a write with acks=all."},
    SettingWords{"preallocate", "Whether a new segment file is created at its full size."},
    SettingWords{"retention.bytes", "The oldest segments are deleted as long as the partition stays at least this large. -1 means no limit."},
    SettingWords{"retention.ms", "A segment is deleted once its newest record is older than this. -1 means no limit."},
    SettingWords{"segment.bytes", "The maximum size of a segment. A new segment starts when the next batch would not fit."},
    SettingWords{"segment.index.bytes", "The maximum size of an index file. A new segment starts when an index is full."},
    SettingWords{"segment.jitter.ms", "A random time up to this is subtracted from segment.ms, so that logs do not all roll at once."},
    SettingWords{"segment.ms", "A new segment starts when a record arrives this much later than the active segment's first batch."},
    SettingWords{"unclean.leader.election.enable", "Whether an out-of-sync replica may become leader, which can lose records."},
};

// Shown only where tiered storage is available.
constexpr std::array kTieringWords{
    SettingWords{"local.retention.bytes", "Copied segments are deleted from the disk as long as this much stays there. -2 means retention.bytes."},
    SettingWords{"local.retention.ms", "A copied segment is deleted from the disk once its newest record is older than this. -2 means retention.ms."},
    SettingWords{"remote.copy.lag.bytes", "A closed segment may wait for its upload until this many bytes follow it. -1 means local.retention.bytes."},
    SettingWords{"remote.copy.lag.ms", "A closed segment may wait for its upload until it is this old. -1 means local.retention.ms."},
    SettingWords{"remote.log.copy.disable", "Whether uploads are stopped. Remote segments stay readable."},
    SettingWords{"remote.log.delete.on.disable", "Whether remote.storage.enable may be switched off, which deletes the remote segments."},
    SettingWords{"remote.storage.enable", "Whether closed segments are copied to remote storage."},
};

const SettingWords* find_words(std::span<const SettingWords> table, std::string_view name) {
  const auto found = std::ranges::find(table, name, &SettingWords::name);
  return found == table.end() ? nullptr : &*found;
}

}  // namespace

std::string startup_source(const broker::Config& config, const std::string& key) {
  const auto origin = config.origins.find(key);
  if (origin == config.origins.end()) return source_words(ConfigSource::static_broker);
  const std::string_view place = origin->second;
  return std::string(io::file_name(place.substr(0, place.rfind(" line "))));
}

const char* source_words(ConfigSource source) {
  switch (source) {
    case ConfigSource::dynamic_topic: return "topic";
    case ConfigSource::dynamic_broker: return "dynamic broker";
    case ConfigSource::dynamic_default_broker: return "dynamic default broker";
    case ConfigSource::static_broker: return "broker setting";
    default: return "default";
  }
}

const char* source_words(storage::SettingSource source) {
  switch (source) {
    case storage::SettingSource::default_value: return source_words(ConfigSource::default_value);
    case storage::SettingSource::static_broker: return source_words(ConfigSource::static_broker);
    case storage::SettingSource::dynamic_cluster: return source_words(ConfigSource::dynamic_default_broker);
    case storage::SettingSource::dynamic_broker: return source_words(ConfigSource::dynamic_broker);
    case storage::SettingSource::topic: return source_words(ConfigSource::dynamic_topic);
  }
  return "";
}

std::vector<api::Setting> settings_of(const broker::Config& config, const broker::metadata::Image& image, const std::string& topic) {
  const auto& overrides = image.config({broker::metadata::ResourceType::topic, topic});
  const bool shows_tiering = config.remote_log.is_enabled || overrides.contains("remote.storage.enable");
  std::vector<api::Setting> settings;
  for (const ConfigEntry& entry : broker::configs::describe_topic_configs(config, image, overrides)) {
    const SettingWords* words = find_words(kWords, entry.name);
    if (words == nullptr && shows_tiering) words = find_words(kTieringWords, entry.name);
    if (words == nullptr) continue;
    const broker::configs::SettingOrigin origin = broker::configs::origin_of_topic_setting(config, image, overrides, entry.name);
    api::Setting& setting = settings.emplace_back();
    setting.name = entry.name;
    setting.value = entry.value.value_or("");
    setting.source = origin.source == ConfigSource::static_broker ? startup_source(config, origin.given_as)
                                                                  : source_words(origin.source);
    setting.says = words->says;
    if (!origin.given_as.empty() && origin.given_as != entry.name) setting.given_as = origin.given_as;
  }
  return settings;
}

}  // namespace cordwood::inspector
