#include "broker/preflight/directory_survey.h"

#include <algorithm>

namespace cordwood::broker::preflight {
namespace {

// Kafka's RemoteLogManager creates this folder in the first log directory.
constexpr std::string_view kRemoteIndexCache = "remote-log-index-cache";

bool is_same_directory(io::FileSystem& fs, const io::Path& a, const io::Path& b) {
  if (a == b) return true;
  const Result<io::Path> canonical_a = fs.canonical(a);
  const Result<io::Path> canonical_b = fs.canonical(b);
  return canonical_a && canonical_b && *canonical_a == *canonical_b;
}

void note_entry(const io::DirectoryEntry& entry, SurveyedDirectory& directory) {
  using Kind = io::DirectoryEntry::Kind;
  if (entry.name == storage::kCleanShutdown) directory.has_clean_shutdown = true;
  if (entry.kind != Kind::directory && entry.kind != Kind::symlink_to_directory) return;
  if (entry.name == kRemoteIndexCache) {
    directory.has_tiering_traces = true;
  } else if (entry.name == kMetadataPartition) {
    directory.has_metadata_log = true;
  } else if (auto name = storage::parse_partition_directory(entry.name);
             name && name->kind == storage::PartitionDirectoryName::Kind::current) {
    if (name->partition.topic == kRemoteLogMetadataTopic) directory.has_tiering_traces = true;
    directory.partitions.push_back(std::move(name->partition));
  }
}

Result<void> read_directory(io::FileSystem& fs, SurveyedDirectory& directory) {
  const Result<std::vector<io::DirectoryEntry>> entries = fs.list(directory.path);
  if (!entries && entries.error().code == Errc::not_found) return {};
  if (!entries) return entries.error();
  const auto meta = storage::read_meta_properties(fs, directory.path);
  if (meta) {
    directory.meta = *meta;
  } else if (meta.error().code == Errc::corrupt || meta.error().code == Errc::unsupported) {
    directory.meta_error = meta.error();
  } else {
    return meta.error();
  }
  for (const io::DirectoryEntry& entry : *entries) note_entry(entry, directory);
  return {};
}

}  // namespace

std::vector<io::Path> directories_of(const Config& config) {
  std::vector<io::Path> paths = config.log_dirs;
  if (!config.metadata_log_dir.empty() && std::ranges::count(paths, config.metadata_log_dir) == 0) {
    paths.push_back(config.metadata_log_dir);
  }
  return paths;
}

std::vector<SurveyedDirectory> survey_directories(io::FileSystem& fs, const Config& config) {
  const std::vector<io::Path> paths = directories_of(config);
  std::vector<SurveyedDirectory> directories;
  for (const io::Path& path : paths) {
    SurveyedDirectory& directory = directories.emplace_back();
    directory.path = path;
    directory.is_metadata_dir =
        is_same_directory(fs, path, config.metadata_log_dir.empty() ? paths.front() : config.metadata_log_dir);
    if (const Result<void> read = read_directory(fs, directory); !read) directory.read_error = read.error();
  }
  return directories;
}

}  // namespace cordwood::broker::preflight
