// Checks settings against the effect column of the tables in broker/configs/.
#pragma once

#include <map>
#include <string>

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/preflight/finding.h"

namespace cordwood::broker::preflight {

// Rejects settings of server.properties that promise a protection which Cordwood does not provide.
void check_broker_settings(const std::map<std::string, std::string>& given, Findings& findings);

// Checks the topic settings and dynamic broker settings of the metadata log at `metadata_log`. The broker replaces a
// value that it cannot parse with the default, so such a value is rejected if it decides when records are deleted.
void check_stored_settings(const Config& config, const metadata::Image& image, const io::Path& metadata_log,
                           Findings& findings);

}  // namespace cordwood::broker::preflight
