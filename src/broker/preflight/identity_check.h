// Checks that the directories which hold data belong to this node, before a start locks them.
#pragma once

#include <span>

#include "base/types.h"
#include "broker/metadata/image.h"
#include "broker/preflight/directory_survey.h"
#include "broker/preflight/finding.h"

namespace cordwood::broker::preflight {

// Adds a finding for each missing or invalid meta.properties, foreign node or cluster id, and misplaced metadata log.
// Returns true if it added none. `image` may be null; it supplies the ids for a replacement meta.properties.
bool check_identity(std::span<const SurveyedDirectory> directories, NodeId node_id, const metadata::Image* image,
                    Findings& findings);

}  // namespace cordwood::broker::preflight
