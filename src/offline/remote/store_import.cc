#include "offline/remote/store_import.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "broker/metadata/topic_name.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/progress.h"
#include "offline/remote/store_option.h"
#include "offline/remote/stored_topic.h"
#include "offline/remote/tiered_copies.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

// Segments that are used only in part count in full.
ByteCount download_size(const ListedLog& log) {
  ByteCount size;
  for (const RemoteRange& range : remote_ranges(log.catalog(), log.history(), log.start, log.end)) {
    if (range.segment) size += range.segment->size;
  }
  return size;
}

}  // namespace

Result<StoreImport> StoreImport::open(const cli::Options& options, cli::Session& session) {
  std::unique_ptr<ReadOnlyStore> store = TRY(open_named_store(options, session, "import"));
  return StoreImport(options, session, std::move(store));
}

bool StoreImport::is_topic(const std::string& word) const {
  if (!store_ || word.contains('/')) return false;
  return !storage::parse_partition_directory(word) || !session_->files.status(word);
}

void StoreImport::warn(const std::string& subject, const std::string& text) const {
  session_->err.print("cordwood import: {}: {}\n", subject, session_->err.one_line(text));
}

Result<void> StoreImport::add(const TopicPartition& partition, ListedLog log) {
  for (const std::string& note : log.notes) warn(partition.to_string(), note);
  if (!log.losses.empty() && on_loss() == OnLoss::fail) {
    return Error{Errc::corrupt, fmt::format("{}: {}. Objects are lost, unless the topic was once compacted. To import "
                                            "the other records, add --accept-loss",
                                            partition.to_string(), fmt::join(log.losses, "; "))};
  }
  has_lost_records_ = has_lost_records_ || !log.losses.empty();
  planned_.emplace(partition, std::move(log));
  return {};
}

Result<std::vector<remote_log::TopicIdPartition>> StoreImport::add_topics(
    std::span<const std::string> names, const std::set<TopicPartition>& from_directories) {
  std::vector<Uuid> ids;
  for (const std::string& text : options_->values("topic-id")) {
    const std::optional<Uuid> id = Uuid::parse(text);
    if (!id) return Error{Errc::invalid, fmt::format("--topic-id: '{}' is not a topic id of 22 characters", text)};
    ids.push_back(*id);
  }
  const auto count = options_->int_value("partitions");
  if (!count) return Error{Errc::invalid, count.error().message};
  if (names.empty() && (*count || !ids.empty())) {
    return Error{Errc::invalid, fmt::format("--topic-id and --partitions are for topics in a store; {}", kStoreAdvice)};
  }

  const auto epoch = options_->int_value("max-leader-epoch");
  if (!epoch) return Error{Errc::invalid, epoch.error().message};
  if (*epoch && (names.empty() || **epoch < 0)) {
    return Error{Errc::invalid, "--max-leader-epoch is for topics in a store, and must be at least 0"};
  }

  std::vector<remote_log::TopicIdPartition> partitions;
  for (const std::string& name : std::set<std::string>(names.begin(), names.end())) {
    if (const std::optional<std::string> why = broker::metadata::topic_name_fault(name)) {
      return Error{Errc::invalid, *why};
    }
    StoredTopic topic = TRY(find_stored_topic(*store_, name, {ids, *count, *epoch}));
    for (auto& [index, log] : topic.partitions) {
      if (from_directories.contains({name, index})) continue;
      partitions.push_back({topic.id, {name, index}});
      if (log.segments.empty()) warn(partitions.back().name.to_string(), "it has no usable upload, and starts empty");
      TRY(add(partitions.back().name, std::move(log)));
    }
    warn(name, "records that were deleted after the last upload, by retention or DeleteRecords, may return");
    warn(name, "records that were never uploaded are lost, and their offsets are used again. Restart all clients");
  }
  return partitions;
}

Result<void> StoreImport::add_heads(std::span<const io::Path> partition_dirs) {
  for (const auto& [directory, log] : TRY(find_remote_heads(session_->files, partition_dirs))) {
    if (store_) {
      ListedLog head = TRY(find_stored_head(*store_, log));
      TRY(add(log.partition.name, std::move(head)));
      continue;
    }
    if (on_loss() == OnLoss::fail) {
      return Error{Errc::unsupported, fmt::format("{}. To download them, {}. To take only the local records, add "
                                                  "--accept-loss",
                                                  describe_remote_head(directory, log), kStoreAdvice)};
    }
    warn(directory, fmt::format("left out {}", describe_offsets(log.log_start, log.local_start)));
    has_lost_records_ = true;
  }
  return {};
}

Result<void> StoreImport::require_space(const io::Path& log_dir) const {
  ByteCount needed;
  for (const auto& [partition, log] : planned_) needed += download_size(log);
  const Result<io::DiskSpace> space = session_->files.space(log_dir);
  if (!space || needed <= space->available) return {};
  return Error{Errc::no_space, fmt::format("the download needs {}, but {} has only {} of free space",
                                           human_size(needed), log_dir, human_size(space->available))};
}

Result<void> StoreImport::download_into(const std::optional<io::Path>& log_dir) {
  io::FileSystem& fs = session_->files;
  std::vector<io::Path> unfinished;
  for (const auto& [partition, log] : planned_) {
    if (log_dir) unfinished.push_back(io::join(*log_dir, storage::deleted_directory_name(partition, kZeroUuid)));
    const Result<void> done = download(partition, log, log_dir ? std::optional(unfinished.back()) : std::nullopt);
    if (done) continue;
    const Error why{done.error().code, fmt::format("{}: {}", partition.to_string(), done.error().message())};
    return log_dir ? undo(fs, unfinished, why) : why;
  }
  if (!log_dir) return {};
  auto directory = unfinished.begin();
  for (const auto& [partition, log] : planned_) TRY(fs.rename(*directory++, io::join(*log_dir, partition.to_string())));
  return {};
}

Result<void> StoreImport::download(const TopicPartition& partition, const ListedLog& log,
                                   const std::optional<io::Path>& directory) {
  io::FileSystem& fs = session_->files;
  if (directory) {
    TRY(fs.remove_directory_tree(*directory));
    TRY(create_directory_like(fs, io::Path(io::parent_of(*directory)), *directory));
  }
  Progress progress(*session_, "import", download_size(log));
  const DownloadTarget target{fs, directory, on_loss(), [&](ByteCount size) { progress.advance(size); }};
  const DownloadedLog result = TRY(download_log(*store_, log, target));
  progress.clear();
  if (directory && !log.is_continued) {
    TRY(storage::write_epoch_checkpoint(fs, io::join(*directory, storage::kLeaderEpochCheckpoint), log.epochs));
  }
  downloaded_[partition] = result;
  has_lost_records_ = has_lost_records_ || result.has_gaps;
  for (const std::string& note : result.notes) warn(partition.to_string(), note);
  for (const AbortedByImport& aborted : result.aborted) {
    warn(partition.to_string(),
         fmt::format("the transaction of producer {} that starts at offset {} has no marker in the store, so it is "
                     "aborted at offset {}. It may have been committed; `cordwood find` still shows its records",
                     aborted.producer_id, aborted.first_offset, aborted.marker_offset));
  }
  return {};
}

const ListedLog* StoreImport::planned(const TopicPartition& partition) const {
  const auto found = planned_.find(partition);
  return found == planned_.end() ? nullptr : &found->second;
}

const DownloadedLog* StoreImport::downloaded(const TopicPartition& partition) const {
  const auto found = downloaded_.find(partition);
  return found == downloaded_.end() ? nullptr : &found->second;
}

void StoreImport::add_fields(const TopicPartition& partition, JsonLine& line) const {
  const DownloadedLog* log = downloaded(partition);
  if (log == nullptr) return;
  std::string list = "[";
  for (const AbortedByImport& aborted : log->aborted) {
    if (list.size() > 1) list += ',';
    JsonLine one(list);
    one.number("producer_id", aborted.producer_id).number("first_offset", aborted.first_offset.value);
    one.number("marker_offset", aborted.marker_offset.value).end_inner();
  }
  line.number("downloaded_bytes", log->size.value).raw("aborted_transactions", list + "]");
}

}  // namespace cordwood::offline
