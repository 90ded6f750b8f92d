// Checks that Cordwood understands the metadata log completely and may lead it alone.
#pragma once

#include <optional>

#include "broker/metadata/log/metadata_log.h"
#include "broker/preflight/directory_survey.h"
#include "broker/preflight/finding.h"

namespace cordwood::broker::preflight {

// Replays the metadata log in `directory`. If the log has no records yet, the image holds the bootstrap records that
// the first start will write. Returns nothing if there are neither, or if they are unreadable, which adds a finding.
std::optional<metadata::LoadedMetadata> read_metadata(io::FileSystem& fs, const SurveyedDirectory& directory,
                                                      Findings& findings);

// Rejects features and feature levels that Kafka 4.4.0 does not have.
void check_features(const metadata::LoadedMetadata& loaded, Findings& findings);

// Rejects a directory of a larger cluster if leading it alone could lose records, and warns about other brokers
// otherwise. `meta` identifies the metadata directory.
void check_sole_node(const metadata::LoadedMetadata& loaded, const storage::MetaProperties& meta, Findings& findings);

// Returns whether the log is marked as a broker's copy, or was written by controllers that do not include node `us`.
bool is_observers_copy(const metadata::LoadedMetadata& loaded, NodeId us);

// For a cluster member. Rejects the directory of a single node that is still its own controller: no other controller
// knows its topics, so they would all be set aside as stray.
void check_controller_was_handed_over(const metadata::LoadedMetadata& loaded, const storage::MetaProperties& meta,
                                      Findings& findings);

// A member does not sync its copy of the metadata log, and replaces a corrupt one by itself. That finding becomes a
// warning, unless this node last led the quorum.
void advise_fetching_metadata_again(io::FileSystem& fs, const io::Path& metadata_dir, NodeId us, Findings& findings);

}  // namespace cordwood::broker::preflight
