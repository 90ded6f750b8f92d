#include "datadir/remote/stored_catalog.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "datadir/record_walk.h"

namespace cordwood::offline {
namespace {

// Of several replicas, the one that has come furthest is replayed.
bool is_further(const PartitionOnDisk& a, const PartitionOnDisk& b) {
  return std::tuple(a.high_watermark, a.size()) > std::tuple(b.high_watermark, b.size());
}

// A batch that a broker is writing, or that a crash has torn, was never acknowledged.
bool is_unfinished_write(const LogDirOnDisk& log_dir, const Piece& piece, const Damage& damage, Offset reached) {
  const bool is_at_end = piece.segment + 1 == piece.partition->segments.size() &&
                         (damage.position + damage.size).value == piece.on_disk().size.value;
  return is_at_end && !log_dir.clean && reached >= piece.partition->recovery_point;
}

bool has_catalog_partition(const DataDirectory& data) {
  return std::ranges::any_of(data.partitions, [](const PartitionOnDisk& partition) {
    return partition.partition.topic == remote_log::kMetadataTopic;
  });
}

}  // namespace

StoredCatalog StoredCatalog::read(io::FileSystem& fs, const DataDirectory& data) {
  // The user may have named only a partition directory, whose catalog lies beside it.
  if (!data.has_metadata && !has_catalog_partition(data)) {
    const Result<DataDirectory> whole = open_data_directories(fs, data.paths());
    if (whole && has_catalog_partition(*whole)) return read(fs, *whole);
  }
  StoredCatalog stored;
  stored.image_ = data.image;
  const auto topic = data.image->topic(std::string(remote_log::kMetadataTopic));
  if (data.has_metadata) stored.partition_count_ = topic ? static_cast<std::int32_t>(topic->partitions.size()) : 0;

  std::map<PartitionId, const PartitionOnDisk*> sources;
  for (const PartitionOnDisk& partition : data.partitions) {
    if (partition.partition.topic != remote_log::kMetadataTopic) continue;
    if (partition.kind != storage::PartitionDirectoryName::Kind::current) continue;
    if (topic && partition.topic_id && partition.topic_id != topic->id) continue;
    // This copy of the metadata is older than the topic.
    if (!topic) stored.partition_count_.reset();
    const PartitionOnDisk*& source = sources[partition.partition.partition];
    if (source == nullptr || is_further(partition, *source)) source = &partition;
  }
  for (const auto& [index, source] : sources) stored.replays_.emplace(index, stored.replay(fs, data, *source));
  return stored;
}

Result<void> StoredCatalog::replay(io::FileSystem& fs, const DataDirectory& data, const PartitionOnDisk& source) {
  // A running broker may have appended since `data` was listed, and has then deleted what those records replace.
  const DataDirectory listed = TRY(open_data_directories(fs, {&source.directory, 1}));
  if (listed.partitions.empty() || !listed.partitions.front().is_readable) {
    return Error{Errc::io, fmt::format("{} cannot be read", source.directory)};
  }
  PartitionOnDisk partition = source;
  partition.segments = listed.partitions.front().segments;

  std::optional<std::string> fault;
  const auto apply = [&](const record::RecordView& record) {
    const auto decoded = remote_log::decode_record(record.value.value_or(BytesView()));
    // A client has written it, and the broker skips it too.
    if (!decoded) return record::Walk::go_on;
    catalog_.apply(*decoded);
    if (const auto* segment = std::get_if<remote_log::RemoteSegment>(&*decoded)) {
      seen_in_.emplace(segment->partition, source.partition.partition);
    }
    return record::Walk::go_on;
  };
  Offset reached = partition.segments.empty() ? Offset{0} : partition.segments.front().base_offset;
  const auto visit = [&](BytesView entry, const record::EntryInfo& info, FilePosition) {
    reached = Offset{record::add_wrapping(info.last_offset.value, 1)};
    if (info.header && info.header->is_control()) return record::Walk::go_on;
    if (const Result<void> walked = walk_records_of(entry, info, apply); !walked) fault = walked.error().message();
    return fault ? record::Walk::stop : record::Walk::go_on;
  };
  PiecePlan plan(fs, {&partition});
  for (auto piece = plan.next(); piece && !fault; piece = plan.next()) {
    const std::vector<Damage> skipped =
        TRY(walk_entries(*piece->file, piece->from, piece->end, piece->on_disk().base_offset, visit));
    if (skipped.empty() || is_unfinished_write(data.log_dirs[source.log_dir], *piece, skipped.front(), reached))
      continue;
    fault = fmt::format("position {} of segment {}: {}", skipped.front().position, piece->on_disk().base_offset,
                        skipped.front().why);
  }
  if (!fault && !plan.warnings().empty()) fault = plan.warnings().front();
  if (!fault) return {};
  return Error{Errc::corrupt,
               fmt::format("the catalog of remote segments in {} cannot be read: {}", source.directory, *fault)};
}

Error StoredCatalog::describe_absence(PartitionId index) const {
  const TopicPartition name{std::string(remote_log::kMetadataTopic), index};
  std::string message =
      fmt::format("the remote segments are listed in {}, which is not in the given directories", name.to_string());
  if (const broker::metadata::PartitionState* state = image_->partition(name)) {
    message += fmt::format(". Add it from {} {}", state->replicas.size() == 1 ? "broker" : "one of the brokers",
                           fmt::join(state->replicas, ", "));
  }
  return {Errc::not_found, std::move(message)};
}

Result<const remote_log::PartitionCatalog*> StoredCatalog::find(const remote_log::TopicIdPartition& partition) const {
  if (partition_count_ == 0) return &no_segments_;
  if (partition.topic_id.is_zero()) {
    return Error{Errc::not_found, "the topic id is unknown, so the remote segments cannot be looked up"};
  }
  const auto seen = seen_in_.find(partition);
  if (!partition_count_ && seen == seen_in_.end()) {
    return Error{Errc::not_found, fmt::format("the remote segments are unknown. Pass all directories of the broker, "
                                              "with its metadata log and {}",
                                              remote_log::kMetadataTopic)};
  }
  const PartitionId index =
      seen != seen_in_.end() ? seen->second : remote_log::metadata_partition_of(partition, *partition_count_);
  const auto replayed = replays_.find(index);
  if (replayed == replays_.end()) return describe_absence(index);
  if (!replayed->second) return replayed->second.error();
  const remote_log::PartitionCatalog* found = catalog_.find(partition);
  return found != nullptr ? found : &no_segments_;
}

}  // namespace cordwood::offline
