#include <fmt/format.h>

#include <algorithm>

#include "base/text/strings.h"
#include "inspector/engine_values.h"
#include "broker/metadata/topic_name.h"
#include "inspector/sentences.h"
#include "inspector/settings/retention_interval.h"
#include "inspector/sources/settings_text.h"
#include "inspector/tiers/tier_retention.h"
#include "inspector/views/partition_files.h"
#include "inspector/views/retention_walk.h"
#include "inspector/views/views.h"
#include "datadir/rendering.h"
#include "storage/directory_files.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::inspector {
namespace {

// A comma-separated list of "delete" and "compact", or nothing.
Result<std::pair<bool, bool>> parse_policy(std::string_view text) {
  bool deletes = false;
  bool compacts = false;
  while (!text.empty()) {
    const std::size_t comma = text.find(',');
    const std::string_view word = trim_characters(text.substr(0, comma), " ");
    if (word == "delete") {
      deletes = true;
    } else if (word == "compact") {
      compacts = true;
    } else {
      return Error{Errc::invalid, fmt::format("cleanup_policy: '{}' is neither delete nor compact", word)};
    }
    if (comma == std::string_view::npos) break;
    text.remove_prefix(comma + 1);
  }
  return std::pair(deletes, compacts);
}

const char* origin_words(storage::SettingSource source, bool is_asked) {
  if (is_asked) return "what-if value";
  switch (source) {
    case storage::SettingSource::default_value: return "the default";
    case storage::SettingSource::static_broker: return "set in the broker configuration";
    case storage::SettingSource::dynamic_cluster: return "set dynamically for all brokers";
    case storage::SettingSource::dynamic_broker: return "set dynamically for this broker";
    case storage::SettingSource::topic: return "set on the topic";
  }
  return "";
}

std::string limit_words(const char* name, const std::string& value, storage::SettingSource source, bool is_asked) {
  return fmt::format("{} is {} ({})", name, value, origin_words(source, is_asked));
}

std::string time_limit_words(const storage::RetentionLimits& limits, const WhatIf& what_if) {
  return limit_words(limits.has_local_ms ? "local.retention.ms" : "retention.ms",
                     limits.retention_ms < DurationMs{0} ? "unlimited" : duration_words(limits.retention_ms),
                     limits.retention_ms_source, what_if.retention_ms && !limits.has_local_ms);
}

std::string size_limit_words(const storage::RetentionLimits& limits, const WhatIf& what_if) {
  return limit_words(limits.has_local_bytes ? "local.retention.bytes" : "retention.bytes",
                     limits.retention_bytes < ByteCount{0} ? "unlimited" : size_words(limits.retention_bytes),
                     limits.retention_bytes_source, what_if.retention_bytes && !limits.has_local_bytes);
}

std::string age_words(const storage::RetentionVerdict& verdict, TimestampMs now) {
  const storage::RetentionSegment& segment = verdict.segment;
  const std::int64_t age = record::subtract_wrapping(now.value, segment.largest_timestamp.value);
  if (segment.timestamp_source == storage::TimestampSource::file) {
    return fmt::format("its records have no timestamps and its file was last modified {} ago", duration_words({age}));
  }
  if (segment.largest_timestamp < TimestampMs{0}) return "the age of its newest record is unknown";
  if (age < 0) return fmt::format("its newest record is {} in the future", duration_words({age}));
  return fmt::format("its newest record is {} old", duration_words({age}));
}

std::string when_words(const storage::RetentionVerdict& verdict, Offset uploaded_end, TimestampMs now) {
  std::string text;
  if (verdict.goes_at && verdict.goes_at->value > now.value) {
    text =
        fmt::format("in {}, at {}", duration_words(*verdict.goes_at - now), storage::describe_time(*verdict.goes_at));
  }
  if (verdict.goes_after && *verdict.goes_after > ByteCount{0}) {
    if (!text.empty()) text += ", or ";
    text += fmt::format("once {}the log has grown by another {}", verdict.segment.active ? "it has rolled and " : "",
                        size_words(*verdict.goes_after));
  }
  if (text.empty()) return text;
  if (!verdict.limits.is_local) return fmt::format(" It will be deleted {}.", text);
  const bool is_copied = verdict.segment.next_offset <= uploaded_end && !verdict.segment.active;
  return fmt::format(" It will be deleted from the disk {}{}.", text, is_copied ? "" : ", if it has been copied by then");
}

// The largest timestamp by the last entry of the time index, where no log knows it; else the file's time. Errors: io.
Result<void> fill_timestamp(const PartitionAt& at, const SegmentAt& segment, storage::RetentionSegment& facts) {
  if (segment.segment) {
    facts.largest_timestamp = TRY(segment.segment->max_timestamp()).timestamp;
  } else if (const auto index = TRY(open_time_index(at, segment)); index && index->entries() > 0) {
    const ByteVector last = TRY(index->read(index->entries() - 1, 1));
    if (!last.empty()) facts.largest_timestamp = time_entry_of(last, segment.base).timestamp;
  }
  if (facts.largest_timestamp >= TimestampMs{0}) return {};
  facts.largest_timestamp = TRY(status_of_file(at, segment, storage::kLogSuffix)).modified;
  facts.timestamp_source = storage::TimestampSource::file;
  return {};
}

}  // namespace

std::string JudgedSegments::says(const storage::RetentionVerdict& verdict, TimestampMs now, const WhatIf& what_if) const {
  const storage::RetentionLimits& limits = verdict.limits;
  if (const auto why = unreadable.find(verdict.segment.base_offset); why != unreadable.end() && !verdict.goes) {
    return fmt::format("This segment is kept: the timestamp of its newest record cannot be read ({}).", why->second);
  }
  if (verdict.goes) {
    switch (verdict.rule) {
      case storage::RetentionRule::log_start:
        return fmt::format("This segment will be deleted: all of its records are below the log start offset ({}).",
                           verdict.log_start);
      case storage::RetentionRule::size:
        return fmt::format("This segment will be deleted: {}, and the log still holds {} without it.",
                           size_limit_words(limits, what_if), size_words(verdict.log_size_left));
      default:
        return fmt::format("This segment will be deleted: {}, and {}.", age_words(verdict, now),
                           time_limit_words(limits, what_if));
    }
  }
  const std::string when = when_words(verdict, uploaded_end, now);
  switch (verdict.hold) {
    case storage::RetentionHold::unlimited:
      return fmt::format("This segment is kept: {}, and {}.", time_limit_words(limits, what_if),
                         size_limit_words(limits, what_if));
    case storage::RetentionHold::policy:
      return fmt::format(
          "This segment is kept: cleanup.policy ({}) does not include delete, so retention.ms and retention.bytes do "
          "not apply.",
          origin_words(limits.cleanup_policy_source, what_if.cleanup_policy));
    case storage::RetentionHold::within_limits:
    case storage::RetentionHold::future_timestamp: {
      std::string why =
          limits.retention_ms >= DurationMs{0} && (limits.has_local_ms || !limits.has_local_bytes || limits.retention_bytes < ByteCount{0})
              ? fmt::format("{}, and {}", age_words(verdict, now), time_limit_words(limits, what_if))
              : fmt::format("{}, and the log would be smaller than that without it", size_limit_words(limits, what_if));
      if (verdict.unit == storage::TimestampUnit::seconds)
        why += ". Its timestamps look like seconds instead of milliseconds";
      if (verdict.unit == storage::TimestampUnit::microseconds)
        why += ". Its timestamps look like microseconds instead of milliseconds";
      if (verdict.unit == storage::TimestampUnit::nanoseconds)
        why += ". Its timestamps look like nanoseconds instead of milliseconds";
      return fmt::format("This segment is kept: {}.{}", why, when);
    }
    case storage::RetentionHold::behind_older:
      return fmt::format(
          "This segment is kept: segments are deleted oldest first, and an older segment is still kept.{}", when);
    case storage::RetentionHold::above_high_watermark:
      return fmt::format(
          "This segment is kept: the {} rule would delete it, but some of its records are not replicated yet (the high "
          "watermark is {}).",
          storage::to_string(verdict.rule), verdict.high_watermark);
    case storage::RetentionHold::empty:
      return "This segment is kept: it is empty, and new records will be appended to it.";
    case storage::RetentionHold::not_uploaded:
      return fmt::format("This segment is kept: it exceeds the local limit, but it {}.",
                         verdict.segment.active ? "must roll and be copied to remote storage first"
                                                : "has not been copied to remote storage yet");
    case storage::RetentionHold::none: break;
  }
  return "This segment is kept.";
}

std::vector<ByteCount> sizes_of(const PartitionAt& at, const ExtentAt& extent) {
  std::vector<ByteCount> sizes;
  sizes.reserve(extent.segments.size());
  for (const SegmentAt& segment : extent.segments) {
    if (segment.segment) {
      sizes.push_back(segment.segment->size());
      continue;
    }
    const auto status = status_of_file(at, segment, storage::kLogSuffix);
    sizes.push_back(status ? status->size : ByteCount{0});
  }
  return sizes;
}

JudgedSegments judge_segments(const PartitionAt& at, const ExtentAt& extent, const std::vector<ByteCount>& sizes,
                              const storage::LogConfig& config, TimestampMs now, std::size_t from, std::size_t end) {
  JudgedSegments judged;
  ByteCount total{0};
  for (const ByteCount size : sizes) total += size;
  storage::RetentionLimits limits = storage::RetentionLimits::of(config);
  // A log that is tiered only by its files keeps its log start.
  if (at.tier && at.log && !at.log->config().remote_storage_enable) limits.is_local = true;
  storage::RetentionWalk walk(limits, extent.log_start, extent.high_watermark, total, now);
  if (const auto highest = at.log ? at.log->tiering().highest_remote_offset() : std::nullopt) judged.uploaded_end = next(*highest);
  walk.set_uploaded_end(judged.uploaded_end);
  int reads = 0;
  for (std::size_t i = 0; i < extent.segments.size() && i < sizes.size(); ++i) {
    const SegmentAt& segment = extent.segments[i];
    const bool shown = i >= from && i < end;
    storage::RetentionSegment facts;
    facts.base_offset = segment.base;
    facts.next_offset = std::max(segment.next, segment.base);
    facts.size = sizes[i];
    facts.active = segment.active;
    if (facts.size > ByteCount{0}) {
      const auto known = segment.segment ? segment.segment->known_max_timestamp() : std::nullopt;
      if (known && known->timestamp >= TimestampMs{0}) {
        facts.largest_timestamp = known->timestamp;
      } else if (reads < kMostTimestampsRead) {
        ++reads;
        if (const Result<void> filled = fill_timestamp(at, segment, facts); !filled) {
          facts.largest_timestamp = TimestampMs{INT64_MAX};  // never old enough
          judged.unreadable.emplace(segment.base, filled.error().message());
        }
      } else {
        judged.complete = false;
      }
    }
    storage::RetentionVerdict verdict = walk.judge(facts);
    if (verdict.goes) {
      ++judged.goes_segments;
      judged.goes_bytes += facts.size;
      judged.goes_records += (facts.next_offset - facts.base_offset).value;
    }
    if (shown) judged.verdicts.push_back(std::move(verdict));
  }
  return judged;
}

Result<api::Retention> view_retention(const PartitionAt& at, const api::RetentionQuery& query, TimestampMs now) {
  constexpr std::size_t kMostVerdicts = 2000;
  const ExtentAt extent = TRY(extent_of(at));
  storage::LogConfig config = at.config;
  api::Retention answer;
  if (query.retention_ms) {
    if (*query.retention_ms < -1) return Error{Errc::invalid, "retention_ms: must be -1 or more"};
    config.retention_ms = DurationMs{*query.retention_ms};
    config.retention_ms_source = storage::SettingSource::topic;
  }
  if (query.retention_bytes) {
    if (*query.retention_bytes < -1) return Error{Errc::invalid, "retention_bytes: must be -1 or more"};
    config.retention_bytes = ByteCount{*query.retention_bytes};
    config.retention_bytes_source = storage::SettingSource::topic;
  }
  if (query.cleanup_policy) {
    const auto policy = TRY(parse_policy(*query.cleanup_policy));
    config.cleanup_delete = policy.first;
    config.cleanup_compact = policy.second;
  }
  if (query.at_ms) {
    if (*query.at_ms < 0) return Error{Errc::invalid, "at_ms: must be 0 or more"};
    now = TimestampMs{*query.at_ms};
  }
  answer.now_ms = now.value;
  answer.what_if = query.retention_ms || query.retention_bytes || query.cleanup_policy || query.at_ms;
  const WhatIf what_if{query.retention_ms.has_value(), query.retention_bytes.has_value(), query.cleanup_policy.has_value()};
  answer.check_interval_ms = at.retention_check_interval.value;
  const auto setting = [&](const char* name, std::string value, storage::SettingSource source, bool is_callers) {
    api::Setting shown{name, std::move(value), source_words(source), {}, {}};
    const auto known = std::ranges::find(at.settings, name, &api::Setting::name);
    if (known != at.settings.end()) shown.says = known->says;
    if (is_callers) {
      shown.source = "what if";
    } else if (known != at.settings.end()) {
      shown.given_as = known->given_as;
      if (source == storage::SettingSource::static_broker) shown.source = known->source;
    }
    return shown;
  };
  answer.retention_ms =
      setting("retention.ms", fmt::format("{}", config.retention_ms), config.retention_ms_source, query.retention_ms.has_value());
  answer.retention_bytes = setting("retention.bytes", fmt::format("{}", config.retention_bytes), config.retention_bytes_source,
                                   query.retention_bytes.has_value());
  answer.cleanup_policy =
      setting("cleanup.policy", cleanup_policy_of(config), config.cleanup_policy_source, query.cleanup_policy.has_value());
  const std::vector<ByteCount> sizes = sizes_of(at, extent);
  const JudgedSegments judged =
      judge_segments(at, extent, sizes, config, now, 0, kMostVerdicts);
  for (const storage::RetentionVerdict& verdict : judged.verdicts) {
    answer.verdicts.push_back(shown_verdict(verdict, judged.says(verdict, now, what_if)));
  }
  answer.goes_segments = judged.goes_segments;
  answer.goes_bytes = judged.goes_bytes.value;
  answer.goes_records = judged.goes_records;
  const std::size_t total = extent.segments.size();
  const char* check =
      answer.what_if ? "With these values, a retention check would delete" : "The next retention check will delete";
  answer.says = judged.goes_segments == 0
                    ? fmt::format("{} {}.", check, at.tier ? "no local segment" : "nothing")
                    : fmt::format("{} {} of {} {}segment{} ({}, {}).", check, judged.goes_segments, total, at.tier ? "local " : "",
                                  total == 1 ? "" : "s", size_words(judged.goes_bytes),
                                  offline::counted(judged.goes_records, "offset"));
  answer.says += at.retention_check_interval == kNoRetentionCheck
                     ? " The broker's periodic check is switched off."
                     : fmt::format(" The broker checks every {}.", duration_words(at.retention_check_interval));
  if (at.tier) {
    const bool keeps_records = judged.goes_segments == 0 || judged.verdicts.front().limits.is_local;
    if (keeps_records && judged.goes_segments > 0) answer.says += " Their records stay readable from remote storage.";
    const Offset log_start = keeps_records ? extent.log_start : extent.segments[judged.goes_segments - 1].next;
    answer.tiered = view_tiered_retention(at, config, std::max(log_start, extent.log_start), now);
  }
  if (at.partition.topic == kClusterMetadata) {
    answer.says =
        "These rules do not apply to the metadata log. Its segments are deleted once a retained snapshot covers all of "
        "their records (see metadata.max.retention.bytes and metadata.max.retention.ms).";
  }
  if (total > kMostVerdicts) answer.says += fmt::format(" Only the oldest {} segments are listed.", kMostVerdicts);
  if (!judged.complete) answer.says += " The ages of some segments have not been read yet. Reload to see them.";
  return answer;
}

}  // namespace cordwood::inspector
