// du DIR: what takes the room in log directories, by topic and kind of file.
#include <algorithm>
#include <map>
#include <set>

#include "command/command.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/data_directory.h"
#include "datadir/rendering.h"
#include "datadir/volume_entries.h"
#include "offline/remote/offline_tier.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kDuOptions[] = {
    {.name = "partitions", .help = "show each partition instead of each topic", .letter = 'p'},
    {.name = "bytes", .help = "print sizes in bytes", .letter = 'b'},
    cli::kRemoteStorageOption,
    cli::kRemoteConfigOption,
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kDuPositionals[] = {{.name = "DIR", .help = "log directory, or a comma-separated list of them"}};
constexpr cli::Grammar kDuGrammar{.habit = cli::Habit::own, .options = kDuOptions, .positionals = kDuPositionals};

// Bytes by what they are for.
struct DuSizes {
  ByteCount log, index, snapshots, leaving, other;
  std::int64_t partitions = 0;
  std::int64_t segments = 0;
  ByteCount remote;  // of the .log files in the catalog
  std::int64_t remote_segments = 0;
  bool is_remote_known = true;
  ByteCount stored;  // of all objects in the store

  ByteCount total() const { return log + index + snapshots + leaving + other; }
  DuSizes& operator+=(const DuSizes& more) {
    log += more.log;
    index += more.index;
    snapshots += more.snapshots;
    leaving += more.leaving;
    other += more.other;
    partitions += more.partitions;
    segments += more.segments;
    remote += more.remote;
    remote_segments += more.remote_segments;
    is_remote_known = is_remote_known && more.is_remote_known;
    stored += more.stored;
    return *this;
  }
};

// The blocks of a file with holes: the indexes of an active segment are made at full length, and most of them is never written.
ByteCount du_size(const io::FileStatus& status) { return std::min(status.size, status.allocated.value_or(status.size)); }

// `leaving`: what a later step of the broker removes: -delete directories, .deleted, .cleaned and .swap files.
ByteCount& du_place(DuSizes& sizes, std::string_view name, bool directory_leaves) {
  const storage::SegmentFileName parsed = storage::parse_segment_file_name(name);
  if (directory_leaves || parsed.state != storage::SegmentFileState::current) return sizes.leaving;
  switch (parsed.kind) {
    case storage::SegmentFileKind::log:
      return sizes.log;
    case storage::SegmentFileKind::offset_index:
    case storage::SegmentFileKind::time_index:
    case storage::SegmentFileKind::txn_index:
      return sizes.index;
    case storage::SegmentFileKind::snapshot:
      return sizes.snapshots;
    case storage::SegmentFileKind::other:
      return sizes.other;
  }
  return sizes.other;
}

void du_add_files(io::FileSystem& fs, const io::Path& directory, bool leaves, DuSizes& sizes, std::vector<std::string>& warnings) {
  const auto entries = list_own_entries(fs, directory);
  if (!entries) {
    warnings.push_back(entries.error().message());
    return;
  }
  for (const io::DirectoryEntry& entry : *entries) {
    const io::Path path = io::join(directory, entry.name);
    if (entry.kind == io::DirectoryEntry::Kind::directory) {
      DuSizes below;
      du_add_files(fs, path, leaves, below, warnings);
      (leaves ? sizes.leaving : sizes.other) += below.total();
      continue;
    }
    const auto status = fs.status(path);
    if (status) du_place(sizes, entry.name, leaves) += du_size(*status);
  }
}

// What lies in a log directory beside its partitions: a few small files of the broker, and whatever somebody has put there.
ByteCount du_beside(io::FileSystem& fs, const io::Path& log_dir, std::vector<std::string>& warnings) {
  DuSizes sizes;
  const auto entries = list_own_entries(fs, log_dir);
  if (!entries) return {};
  for (const io::DirectoryEntry& entry : *entries) {
    const io::Path path = io::join(log_dir, entry.name);
    if (entry.kind == io::DirectoryEntry::Kind::directory) {
      if (!storage::parse_partition_directory(entry.name)) du_add_files(fs, path, false, sizes, warnings);
    } else if (const auto status = fs.status(path); status && entry.kind == io::DirectoryEntry::Kind::file) {
      sizes.other += du_size(*status);
    }
  }
  return sizes.total();
}

// Replicas share their remote segments, so each partition is counted once.
Result<std::map<io::Path, DuSizes>> du_remote(const OfflineTier& tier, std::vector<std::string>& warnings) {
  std::map<remote_log::TopicIdPartition, ByteCount> stored;
  if (const ReadOnlyStore* store = tier.store()) {
    for (const remote_log::ListedSegment& segment : TRY(store->segments().list(std::nullopt, store->stop()))) {
      for (const remote_log::ObjectInfo& object : segment.objects) stored[segment.partition] += object.size;
    }
  }
  std::map<io::Path, DuSizes> by_directory;
  std::set<remote_log::TopicIdPartition> seen;
  for (const auto& [directory, log] : tier.logs()) {
    if (!seen.insert(log.partition).second) continue;
    DuSizes& sizes = by_directory[directory];
    sizes.stored = stored[log.partition];
    const auto catalog = tier.segments_of(log);
    sizes.is_remote_known = catalog.has_value();
    if (catalog) {
      sizes.remote = (*catalog)->totals().size;
      sizes.remote_segments = (*catalog)->totals().segments;
    } else {
      warnings.push_back(fmt::format("the remote size of {} is unknown: {}", log.partition.name.to_string(),
                                     catalog.error().message()));
    }
  }
  return by_directory;
}

Result<int> du_directory(const Options& options, Session& session) {
  DataDirectory data = TRY(open_data_directory(session.files, options.words().front()));
  const OfflineTier tier = TRY(OfflineTier::open(options, session, "du", data));
  std::map<io::Path, DuSizes> remote = TRY(du_remote(tier, data.warnings));
  std::map<std::string, DuSizes> by_name;
  DuSizes all;
  for (const PartitionOnDisk& partition : data.partitions) {
    using Kind = storage::PartitionDirectoryName::Kind;
    DuSizes sizes = remote[partition.directory];
    sizes.partitions = 1;
    sizes.segments = static_cast<std::int64_t>(partition.segments.size());
    du_add_files(session.files, partition.directory, partition.kind == Kind::deleted, sizes, data.warnings);
    const bool moving = partition.kind == Kind::future;
    const bool stray = partition.kind == Kind::stray;
    std::string name = options.has("partitions") ? partition.partition.to_string() : partition.partition.topic;
    if (stray) name += " (stray)";
    if (moving) name += " (a move under way)";
    by_name[name] += sizes;
    all += sizes;
  }
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    if (!log_dir.is_whole) continue;
    DuSizes beside;
    beside.other = du_beside(session.files, log_dir.path, data.warnings);
    by_name["(no partition)"] += beside;
    all += beside;
  }
  for (const std::string& warning : data.warnings) session.err.print("cordwood du: {}\n", warning);
  std::vector<std::pair<std::string, DuSizes>> sorted(by_name.begin(), by_name.end());
  std::ranges::stable_sort(sorted, std::ranges::greater(), [](const auto& entry) { return entry.second.total(); });
  const bool bytes = options.has("bytes");
  const auto shown = [&](ByteCount size) { return bytes ? fmt::format("{}", size) : human_size(size); };
  const auto remote_columns = [&](const std::string& in_catalog, const std::string& in_store) {
    if (tier.logs().empty()) return std::string();
    return fmt::format(" {:>12}{}", in_catalog, tier.store() != nullptr ? fmt::format(" {:>12}", in_store) : "");
  };
  if (!options.has("json")) {
    session.out.print("{:>12} {:>12} {:>12} {:>12} {:>12} {:>12}{}  {}\n", "TOTAL", "LOG", "INDEX", "SNAPSHOTS",
                      "TEMPORARY", "OTHER", remote_columns("REMOTE", "STORED"), "NAME");
    sorted.emplace_back(fmt::format("all: {}, {}", counted(all.partitions, "partition"), counted(all.segments, "segment")), all);
  }
  for (const auto& [name, sizes] : sorted) {
    if (options.has("json")) {
      std::string out;
      JsonLine line(out);
      line.text("name", name).number("total_bytes", sizes.total().value).number("log_bytes", sizes.log.value);
      line.number("index_bytes", sizes.index.value).number("snapshot_bytes", sizes.snapshots.value);
      line.number("leaving_bytes", sizes.leaving.value).number("other_bytes", sizes.other.value);
      line.number("partitions", sizes.partitions).number("segments", sizes.segments);
      line.optional("remote_bytes", sizes.is_remote_known ? std::optional(sizes.remote.value) : std::nullopt);
      line.optional("remote_segments", sizes.is_remote_known ? std::optional(sizes.remote_segments) : std::nullopt);
      if (tier.store() != nullptr) line.number("stored_bytes", sizes.stored.value);
      line.end();
      session.out.write(out);
    } else {
      session.out.print("{:>12} {:>12} {:>12} {:>12} {:>12} {:>12}{}  {}\n", shown(sizes.total()), shown(sizes.log), shown(sizes.index),
                        shown(sizes.snapshots), shown(sizes.leaving), shown(sizes.other),
                        remote_columns(sizes.is_remote_known ? shown(sizes.remote) : "?", shown(sizes.stored)), name);
    }
  }
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    const auto space = session.files.space(log_dir.path);
    if (!space || options.has("json")) continue;
    session.out.print("{}: {} of {} are free\n", log_dir.path, shown(space->available), shown(space->total));
  }
  return std::ranges::all_of(data.partitions, &PartitionOnDisk::is_readable) ? 0 : 2;
}

int run_du(const cli::Command& self, const cli::Words& words, Session& session) { return cli::run_own(self, words, session, du_directory); }

}  // namespace

extern const cli::Command du_command{
    .name = "du",
    .summary = "show disk usage by topic and partition",
    .details = "The TEMPORARY column counts files that the broker cleans up by itself: -delete directories and "
               ".deleted, .cleaned and .swap files.\n"
               "For tiered topics, REMOTE is the size of the uploaded segments, which TOTAL does not include. If "
               "--remote-storage or --config names the store, STORED is the size of their objects there.",
    .grammar = &kDuGrammar,
    .run = run_du,
};

}  // namespace cordwood::offline
