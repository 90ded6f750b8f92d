#include "broker/metadata/observer/observer_log.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "storage/full_disk.h"
#include "storage/segment/open_files.h"

namespace cordwood::broker::metadata {
namespace {

constexpr std::string_view kPartialSnapshotSuffix = ".part";

// Fills `loaded.walk` and `batches`. Errors: corrupt if the log is damaged or does not continue `snapshot`; io.
Result<void> read_log_after(io::FileSystem& fs, SnapshotId snapshot, LoadedMetadata& loaded,
                            std::deque<ByteVector>& batches) {
  const auto keep = [&](const record::BatchView& batch, const std::string& where) -> Result<void> {
    const record::BatchHeader header = batch.header();
    const bool is_covered = header.base_offset < snapshot.end_offset;
    const bool fits = is_covered ? header.next_offset() < snapshot.end_offset ||
                                       SnapshotId{header.next_offset(), header.partition_leader_epoch} == snapshot
                                 : header.partition_leader_epoch >= snapshot.epoch;
    if (!fits) return Error{Errc::corrupt, fmt::format("{} does not match the newest snapshot", where)};
    if (!is_covered) batches.emplace_back(batch.bytes().begin(), batch.bytes().end());
    return {};
  };
  loaded.walk = TRY(walk_metadata_log(fs, loaded.directory, keep, snapshot.end_offset));
  if (loaded.walk.has_files && (loaded.walk.start > snapshot.end_offset || loaded.walk.end < snapshot.end_offset)) {
    return Error{Errc::corrupt, fmt::format("{} holds the offsets from {} to {}, but must continue at offset {}",
                                            loaded.directory, loaded.walk.start, loaded.walk.end, snapshot.end_offset)};
  }
  return {};
}

template <class Predicate>
Result<void> remove_files_if(io::FileSystem& fs, const io::Path& directory, Predicate matches) {
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    if (entry.kind == io::DirectoryEntry::Kind::file && matches(entry.name)) {
      TRY(fs.remove_file(io::join(directory, entry.name)));
    }
  }
  return {};
}

bool belongs_to_segments(std::string_view name) {
  return name.ends_with(".log") || name.ends_with("index") || name.ends_with(".snapshot") ||
         name == "leader-epoch-checkpoint";
}

Result<void> write_state_of_copy(io::FileSystem& fs, const io::Path& directory, QuorumState state) {
  state.is_brokers_copy = true;
  // If the file stays behind, the epoch of the log counts, in Kafka too.
  const Result<void> written = write_quorum_state(fs, directory, state);
  return written || storage::is_shortage(written.error()) ? Result<void>() : written;
}

// The fetched records may name this node as a voter. The mark keeps the next start from taking them for a voter's log.
Result<void> mark_as_copy(io::FileSystem& fs, const io::Path& directory) {
  const Result<std::optional<QuorumState>> stored = read_quorum_state(fs, directory);
  const QuorumState state = stored ? stored->value_or(QuorumState()) : QuorumState();
  return state.is_brokers_copy ? Result<void>() : write_state_of_copy(fs, directory, state);
}

}  // namespace

ObserverLog::ObserverLog(storage::LogEnvironment environment, std::unique_ptr<MetadataLog> log)
    : environment_(std::move(environment)), log_(std::move(log)) {}

Result<ObserverLog> ObserverLog::open(const storage::LogEnvironment& environment, const io::Path& metadata_dir,
                                      const MetadataLogSettings& settings, Contents& contents) {
  io::FileSystem& fs = *environment.fs;
  LoadedMetadata loaded;
  loaded.directory = io::join(metadata_dir, kMetadataPartition);
  TRY(fs.create_directories(loaded.directory));
  TRY(mark_as_copy(fs, loaded.directory));
  if (std::optional<LoadedSnapshot> snapshot = TRY(load_newest_snapshot(fs, loaded.directory, *environment.logger))) {
    loaded.snapshot = snapshot->id;
    contents.snapshot = std::move(snapshot->image);
  }
  const SnapshotId start = loaded.snapshot.value_or(SnapshotId());
  // Kafka would load an incomplete snapshot that is newer than the one in use.
  TRY(remove_files_if(fs, loaded.directory, [&](std::string_view name) {
    return name.ends_with(kPartialSnapshotSuffix) || parse_snapshot_file_name(name) > start;
  }));
  const auto open_log = [&]() -> Result<ObserverLog> {
    loaded.image.next_offset = loaded.walk.has_files ? loaded.walk.end : start.end_offset;
    return ObserverLog(environment, TRY(MetadataLog::open(environment, loaded, settings)));
  };
  // Opening can fail after a good read: a power cut may take whole batches from a segment and leave the next one empty.
  const Result<void> read = read_log_after(fs, start, loaded, contents.batches);
  Result<ObserverLog> opened = read ? open_log() : Result<ObserverLog>(read.error());
  if (opened || opened.error().code != Errc::corrupt) return opened;
  environment.logger->warn(
      "Fetching the metadata log from the controller again, starting at offset {}. The local copy cannot be used: {}",
      start.end_offset, opened.error().message());
  contents.batches.clear();
  loaded.walk = {};
  TRY(remove_files_if(fs, loaded.directory, belongs_to_segments));
  TRY(fs.sync_directory(loaded.directory));
  return open_log();
}

Result<void> ObserverLog::suspend_if_full(const Result<void>& written) {
  if (!written && storage::is_out_of_descriptors(written.error()) && !log()->has_failed()) {
    if (std::exchange(is_suspended_, true)) return {};
    environment_.logger->warn("{}. The broker follows the metadata in memory until it can open files again",
                              written.error().message());
    return {};
  }
  if (TRY(storage::found_room(written)) || std::exchange(is_suspended_, true)) return {};
  environment_.logger->warn(
      "The disk of {} is full. The broker follows the metadata in memory until there is space again",
      log()->directory());
  return {};
}

Result<void> ObserverLog::append(BytesView batch) {
  return is_suspended_ ? Result<void>() : suspend_if_full(log_->append_replicated(batch));
}

Result<void> ObserverLog::truncate_to(Offset end) {
  return end >= log_->end() ? Result<void>() : suspend_if_full(log_->truncate_to(end));
}

void ObserverLog::set_high_watermark(Offset offset) {
  if (!is_suspended_) log_->set_high_watermark(offset);
}

Result<void> ObserverLog::set_quorum_state(const QuorumState& state) {
  if (quorum_state_ == state) return {};
  quorum_state_ = state;
  return write_state_of_copy(*environment_.fs, log()->directory(), state);
}

Result<std::optional<Image>> ObserverLog::add_snapshot_part(const FetchedSnapshotPart& part) {
  Result<std::optional<Image>> written = write_snapshot_part(part);
  if (!written) abandon_download();
  return written;
}

Result<std::optional<Image>> ObserverLog::write_snapshot_part(const FetchedSnapshotPart& part) {
  io::FileSystem& fs = *environment_.fs;
  const io::Path path = io::join(log()->directory(), snapshot_file_name(part.id));
  const io::Path partial = path + std::string(kPartialSnapshotSuffix);
  if (part.position == FilePosition{0}) {
    abandon_download();
    download_ = TRY(fs.open(partial, io::OpenMode::truncate));
  }
  if (!download_ || download_->path() != partial)
    return Error{Errc::corrupt, fmt::format("{} lacks its beginning", partial)};
  TRY(download_->write_at(part.position, part.bytes));
  if (part.position.value + std::ssize(part.bytes) < part.total_size.value) return std::optional<Image>();
  TRY(download_->sync());
  const SnapshotContent content = TRY(read_snapshot_file(fs, partial));
  Image image = TRY(image_of(content, part.id));
  TRY(std::exchange(download_, nullptr)->close());
  TRY(fs.rename(partial, path));
  TRY(fs.sync_directory(log()->directory()));
  is_suspended_ = false;
  TRY(suspend_if_full(log_->restart_at(part.id)));
  return std::optional<Image>(std::move(image));
}

void ObserverLog::abandon_download() {
  // A file that stays is removed by the next start.
  if (download_) std::ignore = environment_.fs->remove_file(std::exchange(download_, nullptr)->path());
}

Result<void> ObserverLog::write_snapshot(const Image& image, TimestampMs last_timestamp,
                                         const std::deque<ByteVector>& later_batches) {
  const SnapshotId id{image.next_offset, image.epoch};
  // A log that ends before its newest snapshot would be dropped after a power cut.
  if (!is_suspended_) TRY(suspend_if_full(log_->sync()));
  if (const Result<void> written = log_->write_snapshot(image, last_timestamp); !written) {
    environment_.logger->warn("Cannot write a metadata snapshot: {}", written.error().message());
    const io::Path path = io::join(log()->directory(), snapshot_file_name(id));
    std::ignore = environment_.fs->remove_file(path + std::string(kPartialSnapshotSuffix));
    return {};
  }
  environment_.logger->info("Wrote a metadata snapshot up to offset {}", id.end_offset);
  if (!std::exchange(is_suspended_, false)) return apply_retention();
  TRY(suspend_if_full(log_->restart_at(id)));
  for (const ByteVector& batch : later_batches) TRY(append(batch));
  return {};
}

Result<void> ObserverLog::close_cleanly() {
  abandon_download();
  TRY(storage::found_room(log_->close_cleanly()));
  return {};
}

}  // namespace cordwood::broker::metadata
