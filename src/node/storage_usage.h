// How full the log directories are, as the inspector's storage page and /metrics report it.
//
// Everything here is a value or a pure function, so it serves a running broker (see StorageMonitor) and a read-only
// directory alike. The rules are described for users in docs/reference/monitoring.md.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "base/types.h"
#include "broker/totals.h"

namespace cordwood::node {

// A directory has a warning while more than this share of its file system's bytes or inodes is in use.
inline constexpr double kUsageWarningRatio = 0.8;

inline constexpr std::size_t kLargestTopicCount = 20;

struct DirectoryUsage {
  // The path, the offline state, the size of the logs, and the bytes and inodes of the file system.
  broker::DirectoryTotals totals;

  // used / (used + free) for the whole file system, as df computes it. Absent if the directory is offline or the file
  // system does not report the numbers.
  std::optional<double> bytes_used_ratio;
  std::optional<double> inodes_used_ratio;

  // The growth of the logs; negative while they shrink. Absent for a read-only or offline directory, and during the
  // first GrowthHistory::kMinHistory of a broker.
  std::optional<double> growth_bytes_per_second;
  // The free space divided by the growth rate, at most 100 years. Absent unless the logs are growing.
  std::optional<DurationMs> time_until_full;

  bool has_bytes_warning() const { return bytes_used_ratio > kUsageWarningRatio; }
  bool has_inodes_warning() const { return inodes_used_ratio > kUsageWarningRatio; }
};

struct StorageUsage {
  std::vector<DirectoryUsage> directories;          // log.dirs, then a separate metadata.log.dir
  std::vector<broker::TopicTotals> largest_topics;  // see largest_topics()
};

// Derives the ratios and the time until full. Pass no growth rate for a read-only directory.
DirectoryUsage directory_usage(broker::DirectoryTotals totals, std::optional<double> growth_bytes_per_second = {});

// Returns up to `count` topics, largest first. Topics of equal size are in name order.
std::vector<broker::TopicTotals> largest_topics(std::span<const broker::TopicTotals> topics,
                                                std::size_t count = kLargestTopicCount);

}  // namespace cordwood::node
