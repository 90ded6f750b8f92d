#include "node/storage_usage.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>

namespace cordwood::node {
namespace {

constexpr double kMaxSecondsUntilFull = 100 * 365 * 86'400.0;

std::optional<double> used_ratio(std::int64_t used, std::int64_t available) {
  const double capacity = static_cast<double>(used) + static_cast<double>(available);
  if (capacity <= 0) return std::nullopt;
  return std::clamp(static_cast<double>(used) / capacity, 0.0, 1.0);
}

}  // namespace

DirectoryUsage directory_usage(broker::DirectoryTotals totals, std::optional<double> growth_bytes_per_second) {
  DirectoryUsage usage;
  usage.totals = std::move(totals);
  const broker::DirectoryTotals& disk = usage.totals;
  if (disk.directory.offline) return usage;

  if (disk.free_bytes && disk.total_bytes) {
    const std::int64_t used = disk.used_bytes.value_or(*disk.total_bytes - *disk.free_bytes);
    usage.bytes_used_ratio = used_ratio(used, *disk.free_bytes);
  }
  if (disk.inodes) {
    usage.inodes_used_ratio = used_ratio(disk.inodes->total - disk.inodes->available, disk.inodes->available);
  }
  usage.growth_bytes_per_second = growth_bytes_per_second;
  if (disk.free_bytes && growth_bytes_per_second && *growth_bytes_per_second > 0) {
    const double seconds = static_cast<double>(*disk.free_bytes) / *growth_bytes_per_second;
    usage.time_until_full = DurationMs{static_cast<std::int64_t>(std::min(seconds, kMaxSecondsUntilFull) * 1000)};
  }
  return usage;
}

std::vector<broker::TopicTotals> largest_topics(std::span<const broker::TopicTotals> topics, std::size_t count) {
  std::vector<broker::TopicTotals> largest(std::min(count, topics.size()));
  std::ranges::partial_sort_copy(topics, largest, [](const broker::TopicTotals& a, const broker::TopicTotals& b) {
    return std::tie(b.size_bytes, a.name) < std::tie(a.size_bytes, b.name);
  });
  return largest;
}

}  // namespace cordwood::node
