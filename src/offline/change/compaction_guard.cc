#include "offline/change/compaction_guard.h"

#include <fmt/format.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_set>

#include "broker/configs/topic_configs.h"
#include "record/record.h"
#include "storage/health/batch_verifier.h"

namespace cordwood::offline {
namespace {

// What compaction may do to the batches that were added. In doubt, it assumes the worst.
class CompactionEffects {
 public:
  void add(const storage::BatchInfo& batch, BytesView bytes) {
    if (batch.magic < 2 || !add_records(record::BatchView(bytes))) removes_records_ = sets_delete_horizon_ = true;
  }
  bool removes_records() const { return removes_records_; }
  // The horizon fixes when a tombstone or a marker is removed, whatever the settings are by then.
  bool sets_delete_horizon() const { return sets_delete_horizon_; }

 private:
  static constexpr std::size_t kMaxKeys = 1'000'000;

  Result<void> add_records(const record::BatchView& batch) {
    const record::BatchHeader header = batch.header();
    return record::for_each_record(batch, [&](const record::RecordView& record) {
      if ((header.is_control() || !record.value) && !header.has_delete_horizon()) sets_delete_horizon_ = true;
      removes_records_ = removes_records_ || header.is_transactional() || !record.key || !record.value ||
                         key_hashes_.size() == kMaxKeys ||
                         !key_hashes_.insert(std::hash<std::string_view>{}(as_text(*record.key))).second;
      return record::Walk::go_on;
    });
  }

  std::unordered_set<std::size_t> key_hashes_;
  bool removes_records_ = false;
  bool sets_delete_horizon_ = false;
};

Result<void> add_compaction_effects(const storage::Segment& segment, CompactionEffects& effects) {
  const std::shared_ptr<io::File> file = TRY(segment.file());
  storage::BatchVerifier verifier(storage::SequenceRules::lenient(), segment.base_offset(), Offset{INT64_MAX});
  FilePosition position{0};
  const auto add = [&](const storage::BatchInfo& batch, BytesView bytes) { effects.add(batch, bytes); };
  const auto fault = TRY(verifier.verify(*file, position, segment.valid_end(), segment.valid_end(), add));
  if (!fault) return {};
  return Error{Errc::corrupt, fmt::format("{}: {}. Run `cordwood verify`", file->path(), fault->cause)};
}

Error unknown_compaction_setting(std::string_view setting) {
  return {Errc::invalid,
          fmt::format("compaction may remove records under the default {}, but the broker may be configured "
                      "differently. Pass its server.properties with --config. If it takes settings from KAFKA_* "
                      "variables or --override, write them into the file first; an empty file means the defaults.",
                      setting)};
}

}  // namespace

Result<void> expect_known_compaction(const DataDirectory& data, const storage::PartitionLog& log, Offset end) {
  // A setting from the metadata log takes precedence over server.properties, so only a default value is in doubt.
  const auto is_known = [&](std::string_view setting) {
    const auto& overrides = data.image->config({broker::metadata::ResourceType::topic, log.partition().topic});
    return broker::configs::origin_of_topic_setting(data.config, *data.image, overrides, setting).source !=
           broker::configs::ConfigSource::default_value;
  };
  constexpr std::string_view kLag = "min.compaction.lag.ms";
  constexpr std::string_view kDeleteRetention = "delete.retention.ms";
  if (is_known(kLag) && is_known(kDeleteRetention)) return {};
  CompactionEffects effects;
  const std::shared_ptr<const storage::SegmentList> segments = log.segment_list();
  for (const std::shared_ptr<storage::Segment>& segment : *segments) {
    if (segment->base_offset() >= end) break;
    TRY(add_compaction_effects(*segment, effects));
    if (effects.removes_records() && !is_known(kLag)) return unknown_compaction_setting(kLag);
    if (effects.sets_delete_horizon() && !is_known(kDeleteRetention))
      return unknown_compaction_setting(kDeleteRetention);
  }
  return {};
}

}  // namespace cordwood::offline
