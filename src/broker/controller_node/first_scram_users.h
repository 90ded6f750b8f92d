// The first SCRAM users of a local cluster, whose directories are not formatted with `kafka-storage format
// --add-scram`.
#pragma once

#include <vector>

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "security/settings.h"

namespace cordwood::broker::controller_node {

// If `image` has no SCRAM credential at all, returns one for each SCRAM mechanism of a listener whose JAAS entry has
// the options `username` and `password`. It logs each user, and warns if nobody could log in with SCRAM. A JAAS entry
// that cannot be read is skipped, because the brokers report it.
std::vector<metadata::MetadataRecord> first_scram_users(const Config& config, const metadata::Image& image,
                                                        const security::Environment& environment);

}  // namespace cordwood::broker::controller_node
