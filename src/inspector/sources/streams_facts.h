// Converts the topology and the members of a streams group (KIP-1071) into what the inspector shows.
#pragma once

#include <optional>

#include "broker/metadata/image.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"

namespace cordwood::broker::groups::streams {
class Group;
}

namespace cordwood::inspector {

// Absent if the group has no topology.
std::optional<api::StreamsTopology> view_topology(const broker::groups::streams::Group& group,
                                                  const broker::metadata::Image& image);

// Sets the tasks of `shown`, which must be a member of the group, and the partitions that its active tasks read.
void add_streams_details(GroupMember& shown, const broker::groups::streams::Group& group,
                         const broker::metadata::Image& image);

}  // namespace cordwood::inspector
