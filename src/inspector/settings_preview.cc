#include "inspector/settings_preview.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/configs/topic_configs.h"
#include "inspector/settings/retention_interval.h"
#include "inspector/tiers/tier_retention.h"
#include "inspector/views/partition_files.h"
#include "inspector/views/retention_walk.h"
#include "inspector/views/views.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMaxPreviewPartitions = 500;
// The estimate for compaction reads records, so it starts no further partition after this time.
constexpr DurationMs kCompactionEstimateTime{1'000};

Result<storage::LogConfig> log_config_after(const broker::View& view, const broker::metadata::Image& image,
                                            const std::string& topic, const api::SettingChanges& changes) {
  broker::metadata::ConfigValues overrides = image.config({broker::metadata::ResourceType::topic, topic});
  std::set<std::string> changed;
  for (const api::SettingChange& change : changes.changes) {
    if (!changed.insert(change.name).second) {
      return Error{Errc::invalid, fmt::format("changes: {} is listed twice", change.name)};
    }
    if (change.value) {
      overrides[change.name] = *change.value;
    } else {
      overrides.erase(change.name);
    }
  }
  if (const auto error = broker::configs::validate_topic_configs(view.config(), image, overrides)) {
    return Error{Errc::invalid, *error};
  }
  return broker::configs::make_log_config(view.config(), image, overrides);
}

Result<void> add_retention_loss(const PartitionAt& at, const storage::LogConfig& proposed, TimestampMs now,
                                api::SettingsPreview& preview) {
  const ExtentAt extent = TRY(extent_of(at));
  const std::vector<ByteCount> sizes = sizes_of(at, extent);
  // Only the total limits delete records. In a tiered log, they delete a local segment's records soon after its upload.
  storage::LogConfig total = proposed;
  total.remote_storage_enable = false;
  const JudgedSegments judged = judge_segments(at, extent, sizes, total, now, 0, 0);
  const RemoteLoss remote = at.tier ? TRY(find_remote_loss(at, proposed, now)) : RemoteLoss{};
  if (!judged.complete || !judged.unreadable.empty()) ++preview.unchecked_partitions;

  api::PartitionLoss loss{.partition = at.partition.partition.value,
                          .segments = remote.segments,
                          .size_bytes = remote.bytes.value,
                          .log_start = extent.log_start.value,
                          .new_log_start = std::max(extent.log_start, remote.log_start).value};
  const std::optional<Offset> highest_remote = at.tier ? at.log->tiering().highest_remote_offset() : std::nullopt;
  preview.total_bytes += remote.total_bytes.value;
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    const bool has_copy = highest_remote && extent.segments[i].next <= next(*highest_remote);
    if (!has_copy) preview.total_bytes += sizes[i].value;
    // Retention deletes the oldest segments only.
    if (std::cmp_greater_equal(i, judged.goes_segments)) continue;
    loss.new_log_start = std::max(loss.new_log_start, extent.segments[i].next.value);
    if (has_copy) continue;
    ++loss.segments;
    loss.size_bytes += sizes[i].value;
  }
  if (loss.segments == 0) return {};

  preview.deleted_remote_bytes += remote.bytes.value;
  preview.deleted_segments += loss.segments;
  preview.deleted_bytes += loss.size_bytes;
  preview.deleted_offsets += loss.new_log_start - loss.log_start;
  ++preview.affected_partitions;
  if (preview.partitions.size() < kMaxPreviewPartitions) preview.partitions.push_back(loss);
  return {};
}

void add_compaction_loss(PartitionAt at, const storage::LogConfig& proposed, TimestampMs now,
                         api::CompactionEstimate& estimate) {
  at.config = proposed;
  const Result<api::CompactionPreview> keys = view_compaction_keys(at, {.limit = 1}, now);
  if (!keys || !keys->complete) estimate.complete = false;
  if (!keys) return;
  estimate.records_read += keys->records_before;
  estimate.records_removed += keys->records_before - keys->records_after;
}

}  // namespace

Result<api::SettingsPreview> preview_topic_settings(const broker::View& view, Source& source, const Clock& clock,
                                                    const std::string& topic, const api::SettingChanges& changes) {
  const TopicShape shape = TRY(source.shape(topic));
  const auto image = view.image();
  const storage::LogConfig proposed = TRY(log_config_after(view, *image, topic, changes));
  const TimestampMs now = clock.now();
  const MonotonicNs deadline = clock.monotonic() + to_ns(kCompactionEstimateTime);

  api::SettingsPreview preview;
  preview.retention_ms = proposed.retention_ms.value;
  preview.retention_bytes = proposed.retention_bytes.value;
  preview.cleanup_policy = cleanup_policy_of(proposed);
  preview.check_interval_ms = retention_check_interval(view.config()).value;
  if (proposed.cleanup_compact && !broker::configs::make_log_config(view.config(), *image, topic).cleanup_compact) {
    preview.compaction = api::CompactionEstimate{.complete = true};
  }
  for (const PartitionId partition : shape.partitions) {
    const Result<PartitionAt> at = source.partition_files({topic, partition});
    if (!at || !add_retention_loss(*at, proposed, now, preview)) {
      if (preview.compaction) preview.compaction->complete = false;
      ++preview.unchecked_partitions;
      continue;
    }
    if (!preview.compaction) continue;
    if (clock.monotonic() < deadline) {
      add_compaction_loss(*at, proposed, now, *preview.compaction);
    } else {
      preview.compaction->complete = false;
    }
  }
  return preview;
}

}  // namespace cordwood::inspector
