// datadir/data_directory.h — one or more log directories as they lie on the disk, read and never changed: partitions and
// their segments, checkpoints, and what the metadata log says of topics and settings.
//
// What cannot be read is told in `warnings` and left out; the rest is as good as it is. A value: the disk is looked at once.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "io/file_system.h"
#include "storage/check/finished_directory.h"
#include "storage/directory_files.h"
#include "storage/log_config.h"

namespace cordwood::offline {

struct RemotePart;

struct SegmentOnDisk {
  Offset base_offset;
  ByteCount size;  // of the .log file
  // What its name has behind ".log": ".swap" where a cleaning was interrupted, ".from-…" for the tail in a cut.
  std::string name_suffix;
  // Set if the records are in remote storage, so that there is no file. Only remote/remote_part.h adds such segments.
  std::shared_ptr<const RemotePart> remote = nullptr;
};

struct PartitionOnDisk {
  TopicPartition partition;
  io::Path directory;
  std::size_t log_dir = 0;  // its place in DataDirectory::log_dirs
  storage::PartitionDirectoryName::Kind kind = storage::PartitionDirectoryName::Kind::current;
  std::optional<Uuid> topic_id;
  std::vector<SegmentOnDisk> segments;  // ascending
  bool is_readable = true;              // false: some of it could not be looked at
  // Of the checkpoint files; absent when they do not name the partition.
  std::optional<Offset> log_start;
  std::optional<Offset> recovery_point;
  std::optional<Offset> high_watermark;
  std::optional<Offset> cleaned_to;
  // Its topic is tiered, or its files show that older records are in remote storage. See remote/tiered_log.h.
  bool is_tiered = false;

  io::Path log_file(const SegmentOnDisk& segment) const;
  // For messages: the file, or the remote segment.
  std::string name_of(const SegmentOnDisk& segment) const;
  ByteCount size() const;  // of all segments
};

struct LogDirOnDisk {
  io::Path path;
  std::optional<storage::MetaProperties> meta;
  bool is_of_zookeeper = false;  // `meta` is of version 0: neither Cordwood nor Kafka 4 starts on it
  bool in_use = false;  // a broker holds its .lock
  bool clean = false;   // .kafka_cleanshutdown is there
  bool is_whole = true;  // all of it was looked at, not one partition of it
  bool is_metadata_only = false;  // A metadata.log.dir outside of log.dirs. It must not get partitions.
};

struct DataDirectory {
  std::vector<LogDirOnDisk> log_dirs;
  std::vector<PartitionOnDisk> partitions;  // by name, then by log directory; -delete, -future and -stray ones too
  std::shared_ptr<const broker::metadata::Image> image;  // never null; empty without a metadata log
  bool has_metadata = false;
  broker::Config config;  // of the file given, else the defaults; with the node id of the directories
  std::vector<std::string> warnings;
  // The directory that holds __cluster_metadata-0, or empty. It is not among `log_dirs` if only the config file names it.
  io::Path metadata_dir;

  bool in_use() const;
  // The paths of `log_dirs`.
  std::vector<io::Path> paths() const;
  // The first of `log_dirs` that may hold partitions.
  const io::Path& first_partition_dir() const;
  // The settings of a topic's logs, with their origins.
  storage::LogConfig config_of(const std::string& topic) const;
};

// `dirs` is a path or several with commas between them: log directories, partition directories ("…/orders-0"), or what a recovery
// has cut off one ("…/orders-0/damaged/cut-000001"). `config_file`
// is a server.properties; only what concerns logs is read of it. Errors: not_found when a path is no directory, or one in
// which nothing of Kafka's lies; invalid for the settings; io.
Result<DataDirectory> open_data_directory(io::FileSystem& fs, std::string_view dirs,
                                          const std::optional<std::string>& config_file = {});
// The same for paths that are already separated.
Result<DataDirectory> open_data_directories(io::FileSystem& fs, std::span<const io::Path> paths,
                                            const std::optional<std::string>& config_file = {});

// Reads the settings that govern logs from a server.properties and drops the rest, such as listeners and security.
// The result says whether remote storage is enabled, but names no store.
// Errors: io, not_found; invalid for a bad value; those of resolve_placeholders(), which reads this process's environment.
Result<broker::Config> read_log_settings(io::FileSystem& fs, const std::string& path);

// meta.properties of a broker in ZooKeeper mode, which storage/directory_files.h refuses. Errors: corrupt, not_found, io.
Result<storage::MetaProperties> read_zookeeper_meta_properties(io::FileSystem& fs, const io::Path& log_dir);

// "orders", "orders:3". A pattern may end in '*'.
struct PartitionChoice {
  std::string topic;
  std::optional<PartitionId> partition;
  bool matches(const TopicPartition& tested) const;
};
// Errors: invalid for a partition that is no number.
Result<PartitionChoice> parse_choice(std::string_view text);

// Each of them, of which one may also be a partition's directory name ("orders-3"). Errors: invalid; not_found for one that fits nothing of
// what is there.
Result<std::vector<PartitionChoice>> parse_choices(const std::vector<std::string>& choices, std::span<const TopicPartition> there);

// Whether a walk through everything goes in here. A partition may be a link to another disk; other links may lead in a circle.
enum class Inside { log_dir, partition };
bool may_enter(const io::DirectoryEntry& entry, Inside inside);

// The files of a partition directory as the next start has them, where a cleaning or a deletion was interrupted before.
struct CurrentFiles {
  std::vector<io::DirectoryEntry> entries;
  std::unique_ptr<storage::FinishedDirectory> finished;  // null: they are as they lie
  io::Path path_of(const io::Path& directory, const std::string& name) const {
    return io::join(directory, finished ? finished->name_now(name) : name);
  }
};
// Errors: io, not_found.
Result<CurrentFiles> current_files(io::FileSystem& fs, const io::Path& directory);

// The partitions that one of `choices` names, or whose directory is called so ("orders-3"); all but the metadata log when there
// are none. Only current directories. Errors: not_found when a choice names none; invalid when another directory was
// given by its path (see unserved_partitions.h).
Result<std::vector<const PartitionOnDisk*>> choose(const DataDirectory& data, const std::vector<std::string>& choices);

}  // namespace cordwood::offline
