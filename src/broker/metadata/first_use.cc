#include "broker/metadata/first_use.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "broker/metadata/features.h"
#include "broker/metadata/log/snapshot.h"

namespace cordwood::broker::metadata {
namespace {

bool is_raised_at_first_use(std::string_view feature) {
  return feature == kShareVersion || feature == kStreamsVersion;
}

// Absent unless Cordwood formatted the directory by itself.
Result<std::optional<TimestampMs>> own_format_time(io::FileSystem& fs, const io::Path& bootstrap_file) {
  if (!TRY(fs.exists(bootstrap_file))) return std::optional<TimestampMs>();
  const std::optional<TimestampMs> time = TRY(read_snapshot_timestamp(fs, bootstrap_file));
  return time && time->value > 0 ? time : std::nullopt;
}

bool lists_feature(const SnapshotContent& content, std::string_view feature) {
  return std::ranges::any_of(content.records, [&](const MetadataRecord& record) {
    const auto* level = std::get_if<FeatureLevelRecord>(&record.body);
    return level != nullptr && level->name == feature;
  });
}

}  // namespace

std::string oldest_kafka_for(const Image& image) {
  const std::int16_t share = image.feature(std::string(kShareVersion));
  // The name of a metadata.version starts with the release that introduced it.
  return std::max({std::string("4.0"), metadata_version_name(image.metadata_version()).substr(0, 3),
                   std::string(share >= 2   ? "4.4"
                               : share == 1 ? "4.1"
                                            : ""),
                   std::string(image.feature(std::string(kStreamsVersion)) >= 1 ? "4.2" : "")});
}

FirstUse::FirstUse(const storage::LogEnvironment& environment, const io::Path& metadata_dir)
    : environment_(environment), bootstrap_file_(io::join(metadata_dir, kBootstrapCheckpoint)) {}

bool FirstUse::may_raise(std::string_view feature) const {
  const Result<bool> is_unset = is_unset_in_own_directory(feature);
  if (!is_unset) {
    environment_.logger->warn("only kafka-features can raise {}: {}", feature, is_unset.error().message());
  }
  return is_unset && *is_unset;
}

std::vector<MetadataRecord> FirstUse::decide(const Image& image, std::string_view feature) const {
  if (!is_raised_at_first_use(feature) || image.feature(std::string(feature)) > 0 || !may_raise(feature)) return {};
  return {{FeatureLevelRecord{std::string(feature), 1}, 0}};
}

void FirstUse::finish(const Image& image, std::string_view feature) const {
  environment_.logger->info(
      "Raised {} to 1 for the first {} group. Apache Kafka {} or later can still take this data directory over, but "
      "older releases cannot",
      feature, feature.substr(0, feature.find('.')), oldest_kafka_for(image));
  // A later UpdateFeatures marks the feature too, so a failure or a crash here costs little.
  if (const Result<void> marked = mark_as_set(feature); !marked) {
    environment_.logger->warn("could not record that {} was raised: {}", feature, marked.error().message());
  }
}

Result<void> FirstUse::leave_to_user(std::span<const MetadataRecord> records) const {
  for (const MetadataRecord& record : records) {
    const auto* level = std::get_if<FeatureLevelRecord>(&record.body);
    if (level == nullptr || !is_raised_at_first_use(level->name)) continue;
    // A corrupt file allows no first use either.
    const Result<void> marked = mark_as_set(level->name);
    if (!marked && marked.error().code != Errc::corrupt) return marked;
  }
  return {};
}

Result<bool> FirstUse::is_unset_in_own_directory(std::string_view feature) const {
  if (!TRY(own_format_time(*environment_.fs, bootstrap_file_))) return false;
  return !lists_feature(TRY(read_snapshot_file(*environment_.fs, bootstrap_file_)), feature);
}

Result<void> FirstUse::mark_as_set(std::string_view feature) const {
  io::FileSystem& fs = *environment_.fs;
  const std::optional<TimestampMs> formatted_at = TRY(own_format_time(fs, bootstrap_file_));
  if (!formatted_at) return {};
  SnapshotContent content = TRY(read_snapshot_file(fs, bootstrap_file_));
  if (lists_feature(content, feature)) return {};
  content.records.push_back({FeatureLevelRecord{std::string(feature), 0}, 0});
  return write_snapshot_file(fs, bootstrap_file_, content, {}, *formatted_at, *formatted_at);
}

}  // namespace cordwood::broker::metadata
