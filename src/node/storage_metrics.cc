#include "node/storage_metrics.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cordwood::node {

void write_storage_metrics(metrics::TextWriter& text, std::span<const DirectoryUsage> directories) {
  using Usage = const DirectoryUsage&;
  const auto label = [](Usage usage) {
    return fmt::format(R"(directory="{}")", metrics::escape_label(usage.totals.directory.path));
  };
  const auto gauge = [&](std::string_view name, std::string_view help, auto value_of) {
    text.family(name, "gauge", help);
    for (Usage usage : directories) {
      if (const std::optional value = value_of(usage)) text.sample(label(usage), *value);
    }
  };
  const auto gauge_by_resource = [&](std::string_view name, std::string_view help, auto value_of) {
    text.family(name, "gauge", help);
    for (Usage usage : directories) {
      if (const auto ratio = usage.bytes_used_ratio)
        text.sample(label(usage) + R"(,resource="bytes")", value_of(*ratio));
      if (const auto ratio = usage.inodes_used_ratio)
        text.sample(label(usage) + R"(,resource="inodes")", value_of(*ratio));
    }
  };

  gauge("cordwood_log_directory_offline", "1 if the log directory has failed, otherwise 0.",
        [](Usage usage) { return usage.totals.directory.offline ? 1 : 0; });
  gauge("cordwood_log_directory_size_bytes", "Size of the log segments in the directory.",
        [](Usage usage) { return usage.totals.size_bytes; });
  gauge("cordwood_log_directory_capacity_bytes", "Size of the directory's file system.",
        [](Usage usage) { return usage.totals.total_bytes; });
  gauge("cordwood_log_directory_free_bytes", "Space that the broker can still use on the directory's file system.",
        [](Usage usage) { return usage.totals.free_bytes; });
  gauge("cordwood_log_directory_inodes", "Inodes of the directory's file system.",
        [](Usage usage) { return usage.totals.inodes ? std::optional(usage.totals.inodes->total) : std::nullopt; });
  gauge("cordwood_log_directory_free_inodes", "Free inodes of the directory's file system.",
        [](Usage usage) { return usage.totals.inodes ? std::optional(usage.totals.inodes->available) : std::nullopt; });
  gauge_by_resource("cordwood_log_directory_used_ratio", "Share of the file system that is in use, from 0 to 1.",
                    [](double ratio) { return ratio; });
  gauge_by_resource("cordwood_log_directory_usage_warning", "1 if more than 80% is in use, otherwise 0.",
                    [](double ratio) { return ratio > kUsageWarningRatio ? 1 : 0; });
  gauge("cordwood_log_directory_growth_bytes_per_second", "Growth of the logs, measured between retention peaks.",
        [](Usage usage) { return usage.growth_bytes_per_second; });
  gauge("cordwood_log_directory_time_until_full_seconds",
        "Free space divided by the growth rate. Absent unless the logs are growing.", [](Usage usage) {
          return usage.time_until_full ? std::optional(usage.time_until_full->value / 1000) : std::nullopt;
        });
}

}  // namespace cordwood::node
