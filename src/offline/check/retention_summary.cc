#include "offline/check/retention_summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "datadir/rendering.h"

namespace cordwood::offline {
namespace {

constexpr const char* kLocalRetentionRemedy =
    "To free the disk sooner, set a lower local.retention.ms or local.retention.bytes on the topic.";

struct RetentionObstacle {
  std::string cause;
  std::string remedy;  // empty if there is nothing to do
};

// Rounds down to the largest unit that fits at least twice.
std::string rough_duration(DurationMs duration) {
  constexpr std::pair<std::int64_t, std::string_view> kUnits[] = {
      {86'400'000, "day"}, {3'600'000, "hour"}, {60'000, "minute"}, {1000, "second"}};
  for (const auto& [length_ms, name] : kUnits) {
    if (duration.value >= 2 * length_ms || duration.value == length_ms) {
      return counted(duration.value / length_ms, name);
    }
  }
  return fmt::format("{} ms", duration.value);
}

std::string_view time_setting(const storage::RetentionVerdict& verdict) {
  return verdict.limits.has_local_ms ? "local.retention.ms" : "retention.ms";
}

std::string_view size_setting(const storage::RetentionVerdict& verdict) {
  return verdict.limits.has_local_bytes ? "local.retention.bytes" : "retention.bytes";
}

std::string age_against_limit(const storage::RetentionVerdict& verdict, TimestampMs now) {
  const storage::RetentionSegment& segment = verdict.segment;
  const std::string limit = rough_duration(verdict.limits.retention_ms);
  const std::string_view setting = time_setting(verdict);
  if (segment.largest_timestamp <= kNoTimestamp) return fmt::format("it is not older than {} ({})", setting, limit);
  const std::string age = rough_duration(now - segment.largest_timestamp);
  if (segment.timestamp_source == storage::TimestampSource::file) {
    return fmt::format("its file was modified {} ago, and {} is {}", age, setting, limit);
  }
  return fmt::format("its newest record is {} old, and {} is {}", age, setting, limit);
}

RetentionObstacle obstacle_within_limits(const storage::RetentionVerdict& verdict, TimestampMs now) {
  std::vector<std::string> causes;
  if (verdict.limits.retention_ms >= DurationMs{0}) causes.push_back(age_against_limit(verdict, now));
  if (verdict.limits.retention_bytes >= ByteCount{0}) {
    causes.push_back(fmt::format("without it the partition would hold {}, which is less than {} ({})",
                                 human_size(verdict.log_size_left), size_setting(verdict),
                                 human_size(verdict.limits.retention_bytes)));
  }
  std::string remedy = "To delete old records sooner, set a lower retention.ms or retention.bytes on the topic.";
  if (verdict.segment.active) {
    remedy =
        "Retention deletes only whole segments, and new records are still added to this one. To delete old records "
        "sooner, lower segment.ms or segment.bytes so that it rolls, or lower retention.ms.";
  }
  if (verdict.limits.is_local) remedy = kLocalRetentionRemedy;
  return {fmt::format("{}", fmt::join(causes, "; ")), std::move(remedy)};
}

RetentionObstacle obstacle_of(const storage::RetentionVerdict& verdict, TimestampMs now) {
  switch (verdict.hold) {
    case storage::RetentionHold::unlimited:
      if (verdict.limits.is_local) return {"the local copy has no retention limit", kLocalRetentionRemedy};
      return {"the topic has no retention limit", "To delete old records, set retention.ms or retention.bytes."};
    case storage::RetentionHold::policy:
      return {"cleanup.policy does not include delete, so retention.ms and retention.bytes do not apply",
              "To delete old records, add delete to cleanup.policy."};
    case storage::RetentionHold::within_limits:
      return obstacle_within_limits(verdict, now);
    case storage::RetentionHold::future_timestamp:
      return {fmt::format("its newest timestamp is {} in the future, and retention.ms counts from that time",
                          rough_duration(verdict.segment.largest_timestamp - now)),
              "Fix the producer's timestamps. To delete the segment, set retention.bytes or use kafka-delete-records."};
    case storage::RetentionHold::above_high_watermark:
      return {fmt::format("it has records at or after the high watermark {}", verdict.high_watermark),
              "It will be deleted once the high watermark has reached its end."};
    case storage::RetentionHold::not_uploaded:
      return {"it is not known to be in remote storage", "It will be deleted locally once it is uploaded."};
    case storage::RetentionHold::empty:
      return {"it is the active segment and is empty", ""};
    case storage::RetentionHold::behind_older:  // never the oldest segment that is kept
    case storage::RetentionHold::none:
      break;
  }
  return {"an older segment is kept", ""};
}

}  // namespace

std::vector<std::string> summarize_retention(std::span<const storage::RetentionVerdict> verdicts, TimestampMs now) {
  const auto kept = std::ranges::find(verdicts, false, &storage::RetentionVerdict::goes);
  const std::int64_t due = kept - verdicts.begin();
  ByteCount due_size{0};
  for (auto verdict = verdicts.begin(); verdict != kept; ++verdict) due_size += verdict->segment.size;

  std::vector<std::string> lines;
  if (due == 0) {
    lines.emplace_back("Result: no segment is due for deletion.");
  } else {
    lines.push_back(
        fmt::format("Result: {} ({}) will be deleted {}at the broker's next retention check "
                    "(log.retention.check.interval.ms).",
                    counted(due, "segment"), human_size(due_size), verdicts.front().limits.is_local ? "locally " : ""));
  }
  if (kept == verdicts.end()) return lines;

  RetentionObstacle obstacle = obstacle_of(*kept, now);
  lines.push_back(fmt::format("Segment {} is kept because {}.", kept->segment.base_offset, obstacle.cause));
  if (const std::int64_t newer = verdicts.end() - kept - 1; newer > 0) {
    lines.push_back(
        fmt::format("Segments are deleted oldest first, so it also holds back {}.", counted(newer, "newer segment")));
  }
  if (!obstacle.remedy.empty()) lines.push_back(std::move(obstacle.remedy));
  return lines;
}

}  // namespace cordwood::offline
