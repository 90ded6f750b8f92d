// Finds topics whose older records may be in remote storage (KIP-405).
//
// A broker locates remote segments through the log start offset and the leader epochs below the first local segment. If
// a program that does not treat the log as tiered moves either, the remote segments are deleted later.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/preflight/directory_survey.h"
#include "broker/preflight/finding.h"

namespace cordwood::broker::preflight {

struct TieredTopics {
  std::vector<std::string> enabled;           // Topics with remote.storage.enable=true. Sorted.
  std::vector<std::string> with_remote_data;  // Other topics whose log starts before its local segments. Sorted.

  bool contains(const std::string& topic) const;
};

// `image` is null if the metadata is not available; the files of the directories are the only evidence then.
TieredTopics find_tiered_topics(io::FileSystem& fs, std::span<const SurveyedDirectory> directories,
                                const metadata::Image* image);

// Returns those that a broker with `config` must not open. Without remote storage these are all. With it, they are the
// topics with remote data that neither their settings nor their files would keep tiered, and that have not given it up.
TieredTopics find_unserved_tiered_topics(io::FileSystem& fs, std::span<const SurveyedDirectory> directories,
                                         const metadata::Image* image, const Config& config);

// Adds the findings for `topics`, which were found in `directory`.
void check_tiered_topics(const TieredTopics& topics, const io::Path& directory, Findings& findings);

}  // namespace cordwood::broker::preflight
