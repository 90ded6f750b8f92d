#include "datadir/remote/tiered_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "remote_log/catalog/metadata_record.h"
#include "storage/recovery/remote_epoch_file.h"

namespace cordwood::offline {
namespace {

// Kafka checkpoints the start of an ordinary log only if it is after the first segment's base offset. That entry can
// lag behind retention after a crash, so more evidence is needed unless it is 0.
bool starts_before_its_segments(const PartitionOnDisk& partition, bool has_catalog) {
  if (!partition.log_start || partition.segments.empty()) return false;
  return *partition.log_start < partition.segments.front().base_offset &&
         (has_catalog || partition.log_start == Offset{0});
}

std::vector<storage::EpochEntry> epochs_in(io::FileSystem& fs, const PartitionOnDisk& partition, const char* name) {
  auto epochs = storage::read_epoch_checkpoint(fs, io::join(partition.directory, name));
  return epochs ? *std::move(epochs) : std::vector<storage::EpochEntry>();
}

}  // namespace

void find_tiered_partitions(DataDirectory& data) {
  const bool has_catalog = std::ranges::any_of(data.partitions, [](const PartitionOnDisk& partition) {
    return partition.partition.topic == remote_log::kMetadataTopic;
  });
  for (PartitionOnDisk& partition : data.partitions) {
    const std::string& topic = partition.partition.topic;
    if (partition.kind != storage::PartitionDirectoryName::Kind::current) continue;
    if (!data.has_metadata) {
      partition.is_tiered = partition.is_tiered || starts_before_its_segments(partition, has_catalog);
    } else if (data.image->config({broker::metadata::ResourceType::topic, topic}).contains("remote.storage.enable")) {
      const storage::LogConfig config = data.config_of(topic);
      partition.is_tiered = config.remote_storage_enable || (partition.is_tiered && !config.is_tiering_switched_off());
    }
  }
}

TieredLog read_tiered_log(io::FileSystem& fs, const DataDirectory& data, const PartitionOnDisk& partition) {
  TieredLog log{.partition = {partition.topic_id.value_or(kZeroUuid), partition.partition}};
  const auto topic = data.image->topic(partition.partition.topic);
  if (!partition.topic_id && topic) log.partition.topic_id = topic->id;
  const auto first_local = std::ranges::find(partition.segments, nullptr, &SegmentOnDisk::remote);
  const Offset first_base =
      first_local != partition.segments.end() ? first_local->base_offset : partition.recovery_point.value_or(Offset{0});
  log.epochs = epochs_in(fs, partition, storage::kLeaderEpochCheckpoint);
  if (log.epochs.empty()) log.epochs = epochs_in(fs, partition, storage::kRemoteEpochCheckpoint);
  log.log_start = partition.log_start.value_or(Offset{0});
  // The checkpoint lags after a crash. Epochs that begin at the local segments may have been rebuilt from those, and
  // then prove nothing.
  if (!log.epochs.empty() && log.epochs.front().start_offset < first_base) {
    log.log_start = std::max(log.log_start, log.epochs.front().start_offset);
  }
  log.local_start = std::max(log.log_start, first_base);
  return log;
}

}  // namespace cordwood::offline
