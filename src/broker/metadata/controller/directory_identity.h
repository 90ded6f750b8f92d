// broker/metadata/controller/directory_identity.h — are these log directories one broker's, and ours? Formats empty ones.
//
// Says no, with a sentence, to whatever would end in data being hidden: a directory without meta.properties beside
// formatted ones, another node's or cluster's directory, partitions without any identity, a metadata log in two places.
// Partitions in formatted directories whose metadata log lies elsewhere or is lost are taken over, each with a log line.
// A metadata.log.dir outside log.dirs is locked, checked and formatted like them, but it holds no partitions.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/metadata/controller/controller.h"
#include "broker/metadata/metadata_record.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker::metadata {

struct DirectoryIdentity {
  std::string cluster_id;
  io::Path metadata_dir;        // the directory of __cluster_metadata-0
  Uuid metadata_directory_id;
  // Topics and partitions of directories that came without a metadata log (adoption.h); for the log's first records.
  std::vector<MetadataRecord> adopted;
  bool is_separate = false;            // metadata_dir is none of the log directories
  std::shared_ptr<io::FileLock> lock;  // on the .lock of a separate metadata_dir; LogManager holds the others
};

// Writes what a formatted directory needs where nothing is: meta.properties everywhere, the bootstrap files in the
// metadata log directory. Errors: invalid (see above), locked, io.
Result<DirectoryIdentity> identify_directories(const storage::LogEnvironment& environment, storage::LogManager& logs,
                                               const ControllerOptions& options);

// The same for a controller-only node, which has just options.metadata_dir. An empty directory is formatted with the
// FeatureLevelRecords in `features`. Errors: invalid (another node's or cluster's directory), locked, io.
Result<DirectoryIdentity> identify_controller_directory(const storage::LogEnvironment& environment,
                                                        const ControllerOptions& options,
                                                        std::vector<MetadataRecord> features);

}  // namespace cordwood::broker::metadata
