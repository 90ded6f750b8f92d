#include "offline/remote/tiered_copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/preflight/preflight.h"
#include "broker/preflight/tiered_storage.h"
#include "datadir/broker_directories.h"
#include "datadir/remote/remote_range.h"
#include "datadir/remote/stored_catalog.h"
#include "datadir/rendering.h"
#include "offline/check/missing_records.h"
#include "remote_log/shared_store_mark.h"

namespace cordwood::offline {

Result<std::map<io::Path, TieredLog>> find_remote_heads(io::FileSystem& fs, std::span<const io::Path> partition_dirs,
                                                        std::span<const io::Path> related_dirs) {
  namespace preflight = broker::preflight;
  std::vector<io::Path> log_dirs(related_dirs.begin(), related_dirs.end());
  for (const io::Path& partition_dir : partition_dirs) {
    if (io::Path parent(io::parent_of(partition_dir)); std::ranges::count(log_dirs, parent) == 0) {
      log_dirs.push_back(std::move(parent));
    }
  }
  std::map<io::Path, TieredLog> heads;
  for (const std::vector<io::Path>& directories : group_by_broker(fs, log_dirs)) {
    const broker::Config config = config_for_directories(fs, directories, {});
    const preflight::TieredTopics tiered = preflight::find_tiered_topics(fs, preflight::survey_directories(fs, config),
                                                                         preflight::examine(fs, config).image.get());
    for (const io::Path& partition_dir : partition_dirs) {
      const io::Path log_dir(io::parent_of(partition_dir));
      if (std::ranges::count(directories, log_dir) == 0) continue;
      DataDirectory data = TRY(open_data_directories(fs, {&partition_dir, 1}));
      if (data.partitions.size() != 1) continue;
      PartitionOnDisk& partition = data.partitions.front();
      const bool is_served = partition.kind == storage::PartitionDirectoryName::Kind::current;
      if (!partition.is_tiered && !(is_served && tiered.contains(partition.partition.topic))) continue;
      const storage::OffsetsByPartition starts = Checkpoints::read(fs, log_dir).log_starts;
      if (is_served && starts.contains(partition.partition)) partition.log_start = starts.at(partition.partition);
      TieredLog log = read_tiered_log(fs, data, partition);
      if (log.has_remote_only_records()) heads.emplace(partition_dir, std::move(log));
    }
  }
  return heads;
}

std::string describe_remote_head(const io::Path& directory, const TieredLog& log) {
  return fmt::format("{}: the topic uses tiered storage, and the records at {} are only in the remote store", directory,
                     describe_offsets(log.log_start, log.local_start));
}

Result<void> choose_local_partitions(io::FileSystem& fs, std::span<const io::Path> log_dirs,
                                     std::set<TopicPartition>& partitions) {
  const auto is_catalog = [](const TopicPartition& partition) { return partition.topic == remote_log::kMetadataTopic; };
  if (std::erase_if(partitions, is_catalog) > 0 && partitions.empty()) {
    return Error{Errc::invalid,
                 fmt::format("{} can only be restored with the whole broker", remote_log::kMetadataTopic)};
  }
  std::vector<io::Path> partition_dirs;
  for (const io::Path& log_dir : log_dirs) {
    for (const TopicPartition& partition : partitions) {
      io::Path directory = io::join(log_dir, partition.to_string());
      if (TRY(fs.exists(directory))) partition_dirs.push_back(std::move(directory));
    }
  }
  const std::map<io::Path, TieredLog> heads = TRY(find_remote_heads(fs, partition_dirs, log_dirs));
  if (heads.empty()) return {};
  const auto& [directory, log] = *heads.begin();
  return Error{Errc::unsupported,
               fmt::format("{}. Restore the whole backup, or download the topic into a formatted directory with "
                           "`cordwood import DIR {} --remote-storage URL`",
                           describe_remote_head(directory, log),
                           io::join(io::parent_of(directory), log.partition.name.topic + "-*"))};
}

void warn_of_remote_records(cli::Session& session, const DataDirectory& data) {
  std::set<std::string> topics;
  for (const PartitionOnDisk& partition : data.partitions) {
    if (partition.is_tiered && read_tiered_log(session.files, data, partition).has_remote_only_records()) {
      topics.insert(partition.partition.topic);
    }
  }
  if (topics.empty()) return;
  session.err.print(
      "cordwood backup: the older records of {} are only in remote storage, and are not in the backup. It can "
      "restore them only as long as the store keeps their objects\n",
      broker::preflight::list_of(std::vector(topics.begin(), topics.end())));
}

Result<void> mark_copy_as_sharing(cli::Session& session, std::string_view command, std::span<const io::Path> log_dirs) {
  io::FileSystem& fs = session.files;
  const Result<DataDirectory> data = open_data_directories(fs, log_dirs);
  if (!data) return data.error().code == Errc::not_found ? Result<void>() : data.error();
  const bool has_catalog = std::ranges::any_of(data->partitions, [](const PartitionOnDisk& partition) {
    return partition.is_tiered || partition.partition.topic == remote_log::kMetadataTopic;
  });
  const auto is_of_topic = [](const PartitionOnDisk& partition) {
    return partition.partition.topic != kClusterMetadata;
  };
  if (!has_catalog && (!data->image->topic(std::string(remote_log::kMetadataTopic)) ||
                       std::ranges::none_of(data->partitions, is_of_topic))) {
    return {};
  }
  // The clock of this machine may be behind that of the original.
  TimestampMs copied_at = session.clock.now();
  const StoredCatalog catalog = StoredCatalog::read(fs, *data);
  for (const auto& [partition, segments] : catalog.partitions()) {
    for (const remote_log::RemoteSegment& segment : segments.segments()) {
      copied_at = std::max(copied_at, segment.event_time);
    }
  }
  for (const io::Path& log_dir : log_dirs) TRY(remote_log::SharedStoreMark::write(fs, log_dir, copied_at));
  session.err.print(
      "cordwood {}: the copy shares its remote store with the original, so its broker deletes only the objects that "
      "it uploads itself. Once the original is gone for good, stop the broker and delete {}{}\n",
      command, io::join(log_dirs.front(), remote_log::kSharedStoreFile),
      log_dirs.size() > 1 ? ", and that file in the other directories" : "");
  return {};
}

}  // namespace cordwood::offline
