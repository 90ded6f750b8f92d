#include "broker/metadata/observer/used_counters.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "broker/metadata/controller/adoption_survey.h"
#include "record/batch.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::broker::metadata {
namespace {

// A snapshot is written at each roll, so only the last segment can have producers that no snapshot has.
Result<std::int64_t> next_producer_id_in_last_segment(io::FileSystem& fs, const io::Path& directory) {
  std::optional<Offset> base;
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    const storage::SegmentFileName name = storage::parse_segment_file_name(entry.name);
    if (name.kind == storage::SegmentFileKind::log && name.state == storage::SegmentFileState::current) {
      base = std::max(base, name.offset);
    }
  }
  std::int64_t next = 0;
  if (!base) return next;
  const io::Path path = io::join(directory, storage::segment_file_name(*base, storage::kLogSuffix));
  const std::shared_ptr<io::File> log = TRY(fs.open(path, io::OpenMode::read));
  const FilePosition end{TRY(log->size()).value};
  storage::ResumingScan scan(*log, FilePosition{0}, end, *base);
  while (const std::optional<storage::BatchInfo> batch = TRY(scan.next())) {
    if (batch->magic != 2 || producer_id_after(scan.header().producer_id, next) == next) continue;
    // A torn or corrupt header is no evidence.
    ByteVector bytes(static_cast<std::size_t>(scan.header().total_size().value));
    TRY(log->read_at(batch->position, bytes));
    if (record::BatchView(bytes).crc_is_valid()) next = producer_id_after(scan.header().producer_id, next);
  }
  return next;
}

std::optional<std::string> describe_epoch_ahead(io::FileSystem& fs, const io::Path& directory,
                                                const TopicPartition& partition, const Image& image) {
  const PartitionState* state = image.partition(partition);
  if (state == nullptr) return std::nullopt;
  const auto epochs = storage::read_epoch_checkpoint(fs, io::join(directory, storage::kLeaderEpochCheckpoint));
  if (!epochs || epochs->empty() || epochs->back().epoch.value <= state->leader_epoch) return std::nullopt;
  // The log may belong to a deleted topic of the same name.
  const Result<std::optional<Uuid>> topic_id = storage::read_partition_metadata(fs, directory);
  if (!topic_id || *topic_id != image.topic(partition.topic)->id) return std::nullopt;
  return fmt::format("{} ({} in the log, {} at the controller)", partition.to_string(), epochs->back().epoch.value,
                     state->leader_epoch);
}

}  // namespace

UsedCounters find_used_counters(io::FileSystem& fs, std::span<const io::Path> log_dirs, const Image& image) {
  UsedCounters used;
  for (const io::Path& log_dir : log_dirs) {
    const Result<std::vector<io::DirectoryEntry>> entries = fs.list(log_dir);
    if (!entries) continue;
    const bool is_clean = std::ranges::count(*entries, storage::kCleanShutdown, &io::DirectoryEntry::name) > 0;
    for (const io::DirectoryEntry& entry : *entries) {
      const auto name = storage::parse_partition_directory(entry.name);
      if (!name || name->kind != storage::PartitionDirectoryName::Kind::current || entry.name == kMetadataPartition) {
        continue;
      }
      const io::Path directory = io::join(log_dir, entry.name);
      used.next_producer_id = std::max(used.next_producer_id, next_producer_id_in_snapshots(fs, directory));
      if (!is_clean) {
        const Result<std::int64_t> recent = next_producer_id_in_last_segment(fs, directory);
        if (recent) used.next_producer_id = std::max(used.next_producer_id, *recent);
      }
      if (auto ahead = describe_epoch_ahead(fs, directory, name->partition, image)) {
        used.partitions_ahead.push_back(std::move(*ahead));
      }
    }
  }
  return used;
}

}  // namespace cordwood::broker::metadata
