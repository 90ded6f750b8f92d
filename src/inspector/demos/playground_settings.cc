#include "inspector/demos/playground_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "inspector/demos/playground_steps.h"
#include "storage/index/time_index.h"

namespace cordwood::inspector::demos {
namespace {

struct PlaygroundSetting {
  const char* name;  // the parameter has underscores in place of the dots
  std::optional<std::int64_t> api::PlaygroundQuery::* given;
  std::int64_t& (*target)(PlaygroundSettings&);
  std::int64_t fallback;
  std::int64_t min;
  std::int64_t max;
  const char* says;
};

constexpr auto kTimeIndexEntryBytes = static_cast<std::int64_t>(storage::TimeIndex::kEntrySize);

// The defaults are small, so that a few steps show rolls, index entries and deletions.
constexpr auto kPlaygroundSettings = std::to_array<PlaygroundSetting>({
    {"segment.bytes", &api::PlaygroundQuery::segment_bytes,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.log.segment_bytes.value; }, 2000, 1, INT32_MAX,
     "A new segment starts when the next batch would not fit. Real topics need at least 1 MiB."},
    {"segment.ms", &api::PlaygroundQuery::segment_ms,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.log.segment_ms.value; }, 60'000, 1, INT64_MAX,
     "A new segment starts when a batch is more than this much newer than the active segment's first batch."},
    {"index.interval.bytes", &api::PlaygroundQuery::index_interval_bytes,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.log.index_interval_bytes.value; }, 400, 0, INT32_MAX,
     "After more than this many bytes, the next batch gets an index entry."},
    {"segment.index.bytes", &api::PlaygroundQuery::segment_index_bytes,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.log.segment_index_bytes.value; }, 1200,
     kTimeIndexEntryBytes, INT32_MAX,
     "A new segment starts when an index is full. An offset entry takes 8 bytes, and a time entry 12."},
    {"retention.ms", &api::PlaygroundQuery::retention_ms,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.log.retention_ms.value; }, 120'000, -1, INT64_MAX,
     "A segment is deleted once its newest record is older than this. -1 means no limit."},
    {"retention.bytes", &api::PlaygroundQuery::retention_bytes,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.log.retention_bytes.value; }, -1, -1, INT64_MAX,
     "The oldest segments are deleted as long as the log stays at least this large. -1 means no limit."},
    {"log.retention.check.interval.ms", &api::PlaygroundQuery::log_retention_check_interval_ms,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.retention_check_interval.value; }, 10'000, 1,
     kMaxPlaygroundWait.value, "Retention runs whenever the clock reaches a multiple of this."},
    {"file.delete.delay.ms", &api::PlaygroundQuery::file_delete_delay_ms,
     [](PlaygroundSettings& all) -> std::int64_t& { return all.log.file_delete_delay_ms.value; }, 60'000, 0,
     kMaxPlaygroundWait.value, "The files of a deleted segment stay on disk for this long."},
});

// No index of the playground can fill this much. The in-memory disk allocates index files at their full size, so a
// larger segment.index.bytes would only cost memory.
constexpr ByteCount kMaxUsefulIndexSize{2 * kMaxPlaygroundRecords * kTimeIndexEntryBytes};

}  // namespace

Result<PlaygroundSettings> read_playground_settings(const api::PlaygroundQuery& query) {
  PlaygroundSettings settings;
  for (const PlaygroundSetting& one : kPlaygroundSettings) {
    const std::optional<std::int64_t>& given = query.*one.given;
    const std::int64_t value = given.value_or(one.fallback);
    if (value < one.min || value > one.max) {
      std::string parameter = one.name;
      std::ranges::replace(parameter, '.', '_');
      return Error{Errc::invalid, fmt::format("{}: must be {} to {}", parameter, one.min, one.max)};
    }
    one.target(settings) = value;
    settings.shown.push_back({one.name, std::to_string(value), given ? "what if" : "default", one.says, {}});
  }
  settings.log.segment_index_bytes = std::min(settings.log.segment_index_bytes, kMaxUsefulIndexSize);
  settings.log.retention_ms_source = storage::SettingSource::topic;
  settings.log.retention_bytes_source = storage::SettingSource::topic;
  return settings;
}

}  // namespace cordwood::inspector::demos
