#include "datadir/schemas/stored_schemas.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "datadir/record_walk.h"
#include "decoding/settings.h"

namespace cordwood::offline {
namespace {

// Adds the records from `next` on. After an error it goes on, but leaves `next` there: the error may be a batch that a
// broker is just writing, and otherwise every later call must report it too.
Result<void> add_stored_schema_records(io::FileSystem& fs, const PartitionOnDisk& partition, Offset& next,
                                       decoding::SchemaRecordSink& sink) {
  const Offset from = next;
  std::optional<Error> error;
  PiecePlan plan(fs, {&partition}, {.from = from});
  while (const std::optional<Piece> piece = plan.next()) {
    const auto note_corruption = [&](FilePosition position, const std::string& why) {
      if (error) return;
      error = Error{Errc::corrupt, fmt::format("{} is corrupt at position {}: {}", partition.log_file(piece->on_disk()),
                                               position, why)};
    };
    Offset reached = next;
    const auto add_record = [&](const record::RecordView& record) {
      if (record.offset >= from) sink.add(record.key, record.value);
      return record::Walk::go_on;
    };
    const auto add_batch = [&](BytesView entry, const record::EntryInfo& info, FilePosition position) {
      if (info.last_offset < from || (info.header && info.header->is_control())) return record::Walk::go_on;
      if (const auto walked = walk_records_of(entry, info, add_record); !walked) {
        note_corruption(position, walked.error().what);
      }
      reached = Offset{record::add_wrapping(info.last_offset.value, 1)};
      return record::Walk::go_on;
    };
    const std::vector<Damage> skipped =
        TRY(walk_entries(*piece->file, piece->from, piece->end, piece->on_disk().base_offset, add_batch));
    if (!skipped.empty()) note_corruption(skipped.front().position, skipped.front().why);
    if (!error && plan.warnings().empty()) next = reached;
  }
  if (error) return *error;
  if (!plan.warnings().empty()) return Error{Errc::io, plan.warnings().front()};
  return {};
}

class StoredSchemasFeed {
 public:
  StoredSchemasFeed(io::FileSystem& fs, const DataDirectory& data, std::string topic)
      : fs_(fs), topic_(std::move(topic)) {
    data_.log_dirs = data.log_dirs;
    data_.image = data.image;
  }

  Result<void> operator()(decoding::SchemaRecordSink& sink) {
    Result<void> first_error;
    for (const io::Path& directory : TRY(locate_stored_schemas(fs_, data_, topic_))) {
      Result<void> read = read_replica(directory, sink);
      if (first_error && !read) first_error = std::move(read);
    }
    return first_error;
  }

 private:
  struct Progress {
    std::optional<Uuid> topic_id;
    Offset next{0};
  };

  Result<void> read_replica(const io::Path& directory, decoding::SchemaRecordSink& sink) {
    const DataDirectory replica = TRY(open_data_directory(fs_, directory));
    if (replica.partitions.empty()) return Error{Errc::not_found, fmt::format("{} is not a partition", directory)};
    const PartitionOnDisk& partition = replica.partitions.front();
    const auto known = progress_.find(directory);
    if (known != progress_.end() && known->second.topic_id != partition.topic_id) {
      sink.clear();
      progress_.clear();
    }
    Progress& progress = progress_[directory];
    progress.topic_id = partition.topic_id;
    TRY(add_stored_schema_records(fs_, partition, progress.next, sink));
    if (!partition.is_readable) return Error{Errc::io, replica.warnings.back()};
    return {};
  }

  io::FileSystem& fs_;
  std::string topic_;
  DataDirectory data_;  // without its partitions
  std::map<io::Path, Progress> progress_;
};

}  // namespace

std::string default_schemas_topic(const DataDirectory& data) {
  if (data.log_dirs.front().is_whole) return decoding::DecodingSettings().schemas_topic;
  return data.partitions.front().partition.topic;
}

Result<std::vector<io::Path>> locate_stored_schemas(io::FileSystem& fs, const DataDirectory& data,
                                                    const std::string& topic) {
  const TopicPartition partition{topic, PartitionId{0}};
  std::vector<io::Path> found;
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    io::Path directory = io::join(log_dir.path, partition.to_string());
    if (TRY(fs.exists(directory)) && std::ranges::count(found, directory) == 0) found.push_back(std::move(directory));
  }
  if (!found.empty()) return found;
  std::string message = fmt::format("{} is not in {}", partition.to_string(), fmt::join(data.paths(), " or "));
  if (const broker::metadata::PartitionState* state = data.image->partition(partition)) {
    message += fmt::format("; it is on {} {}", state->replicas.size() == 1 ? "broker" : "brokers",
                           fmt::join(state->replicas, ", "));
  }
  return Error{Errc::not_found, std::move(message)};
}

decoding::SchemaFeed stored_schemas_feed(io::FileSystem& fs, const DataDirectory& data, std::string topic) {
  return StoredSchemasFeed(fs, data, std::move(topic));
}

}  // namespace cordwood::offline
