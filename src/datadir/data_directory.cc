#include "datadir/data_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/log.h"
#include "base/text/properties.h"
#include "broker/configs/config_providers.h"
#include "broker/configs/config_value.h"
#include "broker/security/acl/standard_authorizer.h"
#include "broker/configs/topic_configs.h"
#include "broker/metadata/log/metadata_log.h"
#include "datadir/broker_directories.h"
#include "datadir/named_paths.h"
#include "datadir/remote/remote_part.h"
#include "datadir/remote/tiered_log.h"
#include "datadir/remote/tiering_settings.h"
#include "datadir/unserved_partitions.h"
#include "storage/checkpoint_file.h"
#include "storage/java_properties.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/damaged_files.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/java_properties.h"
#include "storage/segment/segment_file_name.h"
#include "storage/text_number.h"

namespace cordwood::offline {
namespace {

// Of a server.properties that may name listeners, security and a cluster that we do not serve, what logs are governed by.
bool concerns_logs(std::string_view key) {
  if (key == remote_log::kRemoteStorageKey) return false;
  if (key == kCatalogPartitionsKey) return true;
  for (std::string_view prefix : {"log.", "offsets.topic.", "message.", "metadata.", "producer.id.", "cordwood.",
                                  "config.providers."}) {
    if (key.starts_with(prefix)) return true;
  }
  for (std::string_view name : {"node.id", "broker.id", "compression.type", "compression.gzip.level", "compression.lz4.level",
                                "compression.zstd.level", "min.insync.replicas", "num.partitions", "config.providers"}) {
    if (key == name) return true;
  }
  return false;
}

class DirectoryReading {
 public:
  DirectoryReading(io::FileSystem& fs, DataDirectory& data) : fs_(fs), data_(data) {}

  Result<void> log_dir(const io::Path& path) {
    const std::size_t index = data_.log_dirs.size();
    LogDirOnDisk& found = data_.log_dirs.emplace_back();
    found.path = path;
    if (auto meta = storage::read_meta_properties(fs_, path)) {
      found.meta = *meta;
    } else if (auto old = read_zookeeper_meta_properties(fs_, path); old && meta.error().code == Errc::unsupported) {
      found.meta = *std::move(old);
      found.is_of_zookeeper = true;
    } else {
      warn(meta.error());
    }
    found.clean = fs_.exists(io::join(path, storage::kCleanShutdown)).has_value() &&
                  *fs_.exists(io::join(path, storage::kCleanShutdown));
    found.in_use = is_locked(path);
    const auto starts = checkpoint(path, storage::kLogStartCheckpoint);
    const auto recovery = checkpoint(path, storage::kRecoveryPointCheckpoint);
    const auto committed = checkpoint(path, storage::kReplicationCheckpoint);
    const auto cleaned = checkpoint(path, storage::kCleanerCheckpoint);
    for (const io::DirectoryEntry& entry : TRY(fs_.list(path))) {
      if (const Result<void> reachable = expect_reachable(path, entry); !reachable) warn(reachable.error());
      if (entry.kind == io::DirectoryEntry::Kind::file || entry.kind == io::DirectoryEntry::Kind::other) continue;
      const auto name = storage::parse_partition_directory(entry.name);
      if (!name) continue;
      PartitionOnDisk partition = describe(io::join(path, entry.name), *name, index);
      if (name->kind == storage::PartitionDirectoryName::Kind::current) {
        const auto look_up = [&](const storage::OffsetsByPartition& offsets) -> std::optional<Offset> {
          const auto at = offsets.find(partition.partition);
          if (at == offsets.end()) return std::nullopt;
          return at->second;
        };
        const storage::CheckedLogStart start =
            storage::check_log_start(storage::read_log_manifest(fs_, partition.directory), look_up(starts));
        if (!start.warning.empty()) data_.warnings.push_back(fmt::format("{}: {}", partition.directory, start.warning));
        partition.log_start = start.entry;
        partition.recovery_point = look_up(recovery);
        partition.high_watermark = look_up(committed);
        partition.cleaned_to = look_up(cleaned);
      }
      data_.partitions.push_back(std::move(partition));
    }
    return {};
  }

  void single_partition(const io::Path& path, const storage::PartitionDirectoryName& name) {
    const std::size_t index = data_.log_dirs.size();
    data_.log_dirs.push_back({.path = io::Path(io::parent_of(path)), .is_whole = false});
    data_.partitions.push_back(describe(path, name, index));
  }

  bool has_segments_in(const io::Path& log_dir) const {
    return std::ranges::any_of(data_.partitions, [&](const PartitionOnDisk& partition) {
      return data_.log_dirs[partition.log_dir].path == log_dir && !partition.segments.empty();
    });
  }

  void metadata(const io::Path& log_dir) {
    MemoryLogger quiet;
    auto loaded = broker::metadata::load_metadata(fs_, log_dir, quiet);
    if (!loaded) {
      data_.warnings.push_back(fmt::format("ignoring the metadata log: {}", loaded.error().message()));
      return;
    }
    data_.image = std::make_shared<const broker::metadata::Image>(std::move(loaded->image));
    data_.has_metadata = loaded->has_records;
  }

 private:
  void warn(const Error& error) { data_.warnings.push_back(error.message()); }

  storage::OffsetsByPartition checkpoint(const io::Path& log_dir, const char* name) {
    auto read = storage::read_offset_checkpoint(fs_, io::join(log_dir, name));
    if (read) return *std::move(read);
    warn(read.error());
    return {};
  }

  bool is_locked(const io::Path& log_dir) {
    const Result<bool> locked = fs_.is_locked(io::join(log_dir, storage::kLockFile));
    return locked && *locked;
  }

  PartitionOnDisk describe(const io::Path& directory, const storage::PartitionDirectoryName& name, std::size_t log_dir) {
    PartitionOnDisk partition;
    partition.partition = name.partition;
    partition.kind = name.kind;
    partition.directory = directory;
    partition.log_dir = log_dir;
    if (auto id = storage::read_partition_metadata(fs_, directory)) {
      partition.topic_id = *id;
    } else {
      warn(id.error());
    }
    const auto files = current_files(fs_, directory);
    if (!files) {
      warn(files.error());
      partition.is_readable = false;
      return partition;
    }
    const bool is_cut = storage::partition_of_cut(directory).has_value();
    for (const io::DirectoryEntry& file : files->entries) {
      if (file.name == storage::kRemoteEpochCheckpoint) partition.is_tiered = true;
      const std::string plain_name = file.name.substr(0, is_cut ? file.name.find(storage::kTailMark) : std::string::npos);
      const storage::SegmentFileName parsed = storage::parse_segment_file_name(plain_name);
      if (parsed.kind != storage::SegmentFileKind::log || parsed.state != storage::SegmentFileState::current) continue;
      if (!parsed.offset) continue;
      const io::Path path = files->path_of(directory, file.name);
      const auto status = fs_.status(path);
      if (status) {
        partition.segments.push_back({*parsed.offset, status->size, std::string(io::file_name(path).substr(plain_name.size()))});
      } else if (status.error().code != Errc::not_found) {
        warn(status.error());
        partition.is_readable = false;
      }
    }
    std::ranges::sort(partition.segments, {}, &SegmentOnDisk::base_offset);
    return partition;
  }

  io::FileSystem& fs_;
  DataDirectory& data_;
};

}  // namespace

io::Path PartitionOnDisk::log_file(const SegmentOnDisk& segment) const {
  return io::join(directory, storage::segment_file_name(segment.base_offset, storage::kLogSuffix)) + segment.name_suffix;
}

std::string PartitionOnDisk::name_of(const SegmentOnDisk& segment) const {
  if (!segment.remote) return log_file(segment);
  const RemoteRange& range = segment.remote->range;
  if (range.segment) return remote_log::describe(*range.segment);
  return fmt::format("{} of {}", describe_offsets(range.from, range.end), partition.to_string());
}

Result<broker::Config> read_log_settings(io::FileSystem& fs, const std::string& path) {
  const ByteVector bytes = TRY(io::read_file(fs, path));
  std::vector<broker::Setting> kept;
  std::vector<broker::Setting> all = TRY(broker::read_settings(as_text(bytes), path));
  const bool has_remote_storage = enables_remote_storage(all);
  for (broker::Setting& setting : all) {
    // The command line names the log directories, so a placeholder in their place does no harm.
    const bool is_replaced = (setting.key == "log.dirs" || setting.key == "log.dir") && setting.value.contains("${");
    const bool is_secret = setting.key == "cordwood.inspector.token" || setting.key == "cordwood.inspector.metrics.token" ||
                           setting.key.starts_with("cordwood.inspector.ssl.") || setting.key.starts_with("cordwood.inspector.schema.");
    // The preflight check warns about stored ACLs unless they are enforced.
    const bool enforces_acls = setting.key == "authorizer.class.name" &&
                               broker::configs::trim(setting.value) == broker::kStandardAuthorizerClass;
    if ((concerns_logs(setting.key) || enforces_acls) && !is_replaced && !is_secret) kept.push_back(std::move(setting));
  }
  TRY(broker::configs::resolve_placeholders(kept, {fs, broker::configs::process_variable}));
  MemoryLogger quiet;
  broker::Config config = TRY(broker::Config::from_settings(kept, quiet));
  config.remote_log.is_enabled = has_remote_storage;
  if (const auto count = config.given.find(kCatalogPartitionsKey); count != config.given.end()) {
    // from_settings() reads this key only together with a store.
    std::int32_t& partitions = config.remote_log.metadata_topic_num_partitions;
    partitions = storage::parse_number<std::int32_t>(broker::configs::trim(count->second)).value_or(partitions);
  }
  return config;
}

Result<storage::MetaProperties> read_zookeeper_meta_properties(io::FileSystem& fs, const io::Path& log_dir) {
  const io::Path path = io::join(log_dir, storage::kMetaProperties);
  const ByteVector text = TRY(io::read_file(fs, path, ByteCount{64 * KiB}));
  const auto parsed = storage::parse_java_properties(as_text(text));
  if (!parsed) return Error{Errc::corrupt, fmt::format("{}: {}", path, parsed.error().what)};
  const auto version = parsed->find("version");
  if (version != parsed->end() && version->second != "0") return Error{Errc::corrupt, fmt::format("{}: unsupported version {}", path, version->second)};
  const auto cluster_id = parsed->find("cluster.id");
  const auto broker_id = parsed->find("broker.id");
  if (cluster_id == parsed->end() || broker_id == parsed->end()) return Error{Errc::corrupt, fmt::format("{}: cluster.id or broker.id is missing", path)};
  const auto node_number = storage::parse_number<std::int32_t>(broker_id->second);
  if (cluster_id->second.empty() || !node_number || *node_number < 0) return Error{Errc::corrupt, fmt::format("{}: cluster.id or broker.id is invalid", path)};
  return storage::MetaProperties{cluster_id->second, {*node_number}, {}};
}

bool may_enter(const io::DirectoryEntry& entry, Inside inside) {
  if (entry.kind == io::DirectoryEntry::Kind::directory) return true;
  return inside == Inside::log_dir && entry.kind == io::DirectoryEntry::Kind::symlink_to_directory && storage::parse_partition_directory(entry.name);
}

ByteCount PartitionOnDisk::size() const {
  ByteCount size;
  for (const SegmentOnDisk& segment : segments) size += segment.size;
  return size;
}

Result<CurrentFiles> current_files(io::FileSystem& fs, const io::Path& directory) {
  std::unique_ptr<storage::FinishedDirectory> finished = TRY(storage::FinishedDirectory::look(fs, directory));
  if (finished && finished->completed().empty()) finished.reset();
  std::vector<io::DirectoryEntry> entries = TRY((finished ? finished->files() : fs).list(directory));
  return CurrentFiles{std::move(entries), std::move(finished)};
}

bool DataDirectory::in_use() const { return std::ranges::any_of(log_dirs, &LogDirOnDisk::in_use); }

std::vector<io::Path> DataDirectory::paths() const {
  std::vector<io::Path> all;
  for (const LogDirOnDisk& log_dir : log_dirs) all.push_back(log_dir.path);
  return all;
}

const io::Path& DataDirectory::first_partition_dir() const {
  return std::ranges::find(log_dirs, false, &LogDirOnDisk::is_metadata_only)->path;
}

storage::LogConfig DataDirectory::config_of(const std::string& topic) const {
  return broker::configs::make_log_config(config, *image, topic);
}

Result<DataDirectory> open_data_directory(io::FileSystem& fs, std::string_view dirs,
                                          const std::optional<std::string>& config_file) {
  return open_data_directories(fs, named_paths(fs, dirs), config_file);
}

Result<DataDirectory> open_data_directories(io::FileSystem& fs, std::span<const io::Path> paths,
                                            const std::optional<std::string>& config_file) {
  DataDirectory data;
  data.image = std::make_shared<const broker::metadata::Image>();
  if (config_file) data.config = TRY(read_log_settings(fs, *config_file));
  DirectoryReading reading(fs, data);
  std::vector<io::Path> with_metadata;
  for (const std::string& path : paths) {
    const io::FileStatus status = TRY(fs.status(path));
    if (!status.is_directory) return Error{Errc::not_found, fmt::format("{} is not a directory", path)};
    const io::Path whole_path = TRY(fs.canonical(path));
    const std::optional<io::Path> cut_from = storage::partition_of_cut(whole_path);
    const auto name = storage::parse_partition_directory(io::file_name(cut_from ? *cut_from : path));
    const bool is_log_dir = TRY(fs.exists(io::join(path, storage::kMetaProperties)));
    if (name && !is_log_dir) {
      reading.single_partition(cut_from ? whole_path : path, *name);
      continue;
    }
    TRY(reading.log_dir(path));
    if (!is_log_dir && !reading.has_segments_in(path)) {
      return Error{Errc::not_found,
                   fmt::format("{} is not a log directory: it contains neither meta.properties nor a partition with a segment{}",
                               path, local_cluster_advice(fs, path))};
    }
    if (TRY(fs.exists(io::join(path, kMetadataPartition)))) with_metadata.push_back(path);
  }
  if (data.log_dirs.empty()) return Error{Errc::invalid, "no directory was given"};
  if (std::ranges::all_of(data.log_dirs, &LogDirOnDisk::is_whole)) {
    const broker::Config placed = config_for_directories(fs, data.paths(), data.config);
    data.metadata_dir = placed.metadata_log_dir;
    for (LogDirOnDisk& log_dir : data.log_dirs) {
      log_dir.is_metadata_only = std::ranges::count(placed.log_dirs, log_dir.path) == 0;
    }
  } else if (!with_metadata.empty()) {
    data.metadata_dir = with_metadata.front();
  }
  if (!data.metadata_dir.empty()) reading.metadata(data.metadata_dir);
  if (with_metadata.size() > 1) {
    data.warnings.push_back(fmt::format("found more than one metadata log; using the one in {}", with_metadata.front()));
  }
  if (!config_file || !data.config.given.contains("node.id")) {
    for (const LogDirOnDisk& log_dir : data.log_dirs) {
      if (log_dir.meta) data.config.node_id = log_dir.meta->node_id;
    }
  }
  std::ranges::stable_sort(data.partitions, {}, &PartitionOnDisk::partition);
  find_tiered_partitions(data);
  return data;
}

bool PartitionChoice::matches(const TopicPartition& tested) const {
  if (partition && *partition != tested.partition) return false;
  if (topic.ends_with('*')) return tested.topic.starts_with(std::string_view(topic).substr(0, topic.size() - 1));
  return tested.topic == topic;
}

Result<PartitionChoice> parse_choice(std::string_view text) {
  PartitionChoice choice;
  const std::size_t colon = text.rfind(':');
  choice.topic = std::string(text.substr(0, colon));
  if (colon == std::string_view::npos) return choice;
  const std::string_view number = text.substr(colon + 1);
  std::int32_t partition = 0;
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), partition);
  if (error != std::errc() || end != number.data() + number.size() || partition < 0) {
    return Error{Errc::invalid, fmt::format("'{}' in '{}' is not a partition number", number, text)};
  }
  choice.partition = PartitionId{partition};
  return choice;
}

Result<std::vector<PartitionChoice>> parse_choices(const std::vector<std::string>& choices, std::span<const TopicPartition> there) {
  std::vector<PartitionChoice> parsed;
  for (const std::string& text : choices) {
    parsed.push_back(TRY(parse_choice(text)));
    if (std::ranges::any_of(there, [&](const TopicPartition& partition) { return parsed.back().matches(partition); })) continue;
    const auto name = storage::parse_partition_directory(text);
    if (!name || std::ranges::find(there, name->partition) == there.end()) {
      return Error{Errc::not_found, fmt::format("no topic or partition matches {}", text)};
    }
    parsed.back() = {name->partition.topic, name->partition.partition};
  }
  return parsed;
}

Result<std::vector<const PartitionOnDisk*>> choose(const DataDirectory& data, const std::vector<std::string>& choices) {
  std::vector<const PartitionOnDisk*> current;
  std::vector<TopicPartition> there;
  for (const PartitionOnDisk& partition : data.partitions) {
    if (partition.kind != storage::PartitionDirectoryName::Kind::current) {
      if (data.log_dirs[partition.log_dir].is_whole) continue;
      return Error{Errc::invalid, fmt::format("{} is {}, which no broker opens. Read it with `cordwood find`, or make "
                                              "it a topic with `cordwood import`",
                                              partition.directory, describe_unserved(partition.kind))};
    }
    current.push_back(&partition);
    there.push_back(partition.partition);
  }
  const std::vector<PartitionChoice> parsed = TRY(parse_choices(choices, there));
  std::erase_if(current, [&](const PartitionOnDisk* partition) {
    if (parsed.empty()) return partition->partition.topic == kClusterMetadata;
    return std::ranges::none_of(parsed, [&](const PartitionChoice& choice) { return choice.matches(partition->partition); });
  });
  return current;
}

}  // namespace cordwood::offline
