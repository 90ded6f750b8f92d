// What one listing and meta.properties reveal about each directory of a broker. The other checks share the result.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/config.h"
#include "io/file_system.h"
#include "storage/directory_files.h"

namespace cordwood::broker::preflight {

struct SurveyedDirectory {
  io::Path path;
  bool is_metadata_dir = false;                 // The configuration places the metadata log here.
  std::optional<Error> read_error;              // The directory exists but cannot be read. The fields below are unset.
  std::optional<storage::MetaProperties> meta;  // Absent if the file is missing or invalid.
  std::optional<Error> meta_error;              // Why the file is invalid.
  bool has_metadata_log = false;
  bool has_clean_shutdown = false;
  bool has_tiering_traces = false;         // A broker with tiered storage enabled has run here.
  std::vector<TopicPartition> partitions;  // Without the metadata log and deleted, future and stray logs.
};

// Returns log.dirs, followed by metadata.log.dir if it is set and spelled differently from all of them.
std::vector<io::Path> directories_of(const Config& config);

// Returns one entry for each of directories_of(config). If that is not empty, at least one is the metadata directory.
std::vector<SurveyedDirectory> survey_directories(io::FileSystem& fs, const Config& config);

}  // namespace cordwood::broker::preflight
