#include "inspector/storage_view.h"

#include <utility>

namespace cordwood::inspector {

std::vector<broker::DirectoryTotals> directory_totals_of(Source& source) {
  std::vector<broker::DirectoryTotals> directories;
  for (const api::LogDir& log_dir : source.about().log_dirs) {
    broker::DirectoryTotals& totals = directories.emplace_back();
    totals.directory.path = log_dir.path;
    totals.partitions = log_dir.partitions;
    totals.size_bytes = log_dir.size_bytes;
    totals.free_bytes = log_dir.free_bytes;
    totals.used_bytes = log_dir.used_bytes;
    totals.total_bytes = log_dir.total_bytes;
    if (log_dir.total_inodes && log_dir.free_inodes) {
      totals.inodes = io::InodeCounts{.total = *log_dir.total_inodes, .available = *log_dir.free_inodes};
    }
  }
  return directories;
}

node::StorageUsage storage_usage_of(Source& source) {
  node::StorageUsage usage;
  for (broker::DirectoryTotals& totals : directory_totals_of(source)) {
    usage.directories.push_back(node::directory_usage(std::move(totals)));
  }
  const auto table = source.topics();
  const std::vector<broker::TopicTotals> topics(table->topics.begin(), table->topics.end());
  usage.largest_topics = node::largest_topics(topics);
  return usage;
}

api::Storage view_storage(Source& source, const node::StorageUsage& usage) {
  api::Storage storage;
  storage.warning_ratio = node::kUsageWarningRatio;
  for (const node::DirectoryUsage& directory : usage.directories) {
    const broker::DirectoryTotals& totals = directory.totals;
    api::DirectoryUsage& row = storage.directories.emplace_back();
    row.path = totals.directory.path;
    if (totals.directory.offline) row.offline = totals.directory.offline->message();
    row.partitions = totals.partitions;
    row.size_bytes = totals.size_bytes;
    row.free_bytes = totals.free_bytes;
    row.used_bytes = totals.used_bytes;
    row.total_bytes = totals.total_bytes;
    row.bytes_used_ratio = directory.bytes_used_ratio;
    row.bytes_warning = directory.has_bytes_warning();
    if (totals.inodes) {
      row.free_inodes = totals.inodes->available;
      row.total_inodes = totals.inodes->total;
    }
    row.inodes_used_ratio = directory.inodes_used_ratio;
    row.inodes_warning = directory.has_inodes_warning();
    row.growth_bytes_per_second = directory.growth_bytes_per_second;
    if (directory.time_until_full) row.full_in_ms = directory.time_until_full->value;
  }
  for (const broker::TopicTotals& topic : usage.largest_topics) {
    storage.largest_topics.push_back({.name = topic.name,
                                      .internal = has_internal_name(topic.name),
                                      .partitions = topic.partitions,
                                      .size_bytes = topic.size_bytes,
                                      .cleanup_policy = source.cleanup_policy(topic.name)});
  }
  return storage;
}

}  // namespace cordwood::inspector
