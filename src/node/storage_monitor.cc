#include "node/storage_monitor.h"

#include <fmt/format.h>

#include <cmath>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/totals.h"

namespace cordwood::node {
namespace {

// A warning is logged again only after the usage has been this low, so that a disk near the limit does not log every
// retention cycle.
constexpr double kUsageRecoveredRatio = 0.75;

struct UsageMessage {
  Severity severity;
  std::string text;
};

// Updates `has_warned`, and returns a message if it changed.
std::optional<UsageMessage> usage_crossing(bool& has_warned, std::optional<double> ratio, const io::Path& path,
                                           std::string_view resource, std::string_view remedy) {
  if (!ratio) return std::nullopt;
  const bool is_high = *ratio > (has_warned ? kUsageRecoveredRatio : kUsageWarningRatio);
  if (std::exchange(has_warned, is_high) == is_high) return std::nullopt;
  const double percent = std::ceil(*ratio * 100 - 1e-9);  // df rounds up too
  const std::string fact = fmt::format("log directory {}: {:.0f}% of the file system's {}", path, percent, resource);
  if (is_high) return UsageMessage{Severity::warn, fmt::format("{} in use; {}", fact, remedy)};
  return UsageMessage{Severity::info, fact + " in use, which is below the warning level again"};
}

}  // namespace

void StorageMonitor::sample(std::size_t loading_partitions) {
  std::vector<broker::DirectoryTotals> directories = broker::directory_totals_with_metadata(view_);
  std::vector<std::optional<UsageMessage>> messages;
  {
    const MutexLock lock(mu_);
    const bool has_loaded = std::exchange(loading_partitions_, loading_partitions) != loading_partitions;
    for (broker::DirectoryTotals& totals : directories) {
      const DirectoryUsage usage = directory_usage(std::move(totals));
      const io::Path& path = usage.totals.directory.path;
      Watched& watched = watched_[path];
      if (has_loaded) watched.history.clear();
      watched.history.add(clock_.monotonic(), ByteCount{usage.totals.size_bytes});
      messages.push_back(usage_crossing(watched.has_warned_of_bytes, usage.bytes_used_ratio, path, "space is",
                                        "shorten retention, delete topics or enlarge the file system"));
      messages.push_back(usage_crossing(watched.has_warned_of_inodes, usage.inodes_used_ratio, path, "inodes are",
                                        "delete files, or use fewer partitions or larger segments"));
    }
  }
  for (const std::optional<UsageMessage>& message : messages) {
    if (message && message->severity >= logger_.minimum()) logger_.write(message->severity, message->text);
  }
}

std::vector<DirectoryUsage> StorageMonitor::directories() const {
  std::vector<broker::DirectoryTotals> directories = broker::directory_totals_with_metadata(view_);
  std::vector<DirectoryUsage> usages;
  const MutexLock lock(mu_);
  for (broker::DirectoryTotals& totals : directories) {
    const auto found = watched_.find(totals.directory.path);
    const auto growth = found == watched_.end() ? std::nullopt : found->second.history.bytes_per_second();
    usages.push_back(directory_usage(std::move(totals), growth));
  }
  return usages;
}

StorageUsage StorageMonitor::usage() const {
  return {directories(), largest_topics(broker::topic_totals(view_))};
}

}  // namespace cordwood::node
