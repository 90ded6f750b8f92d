// Reads unclean.leader.election.enable for a topic.
#pragma once

#include <string>

#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::configs {

// A broker cannot see a value that is only in the controller's server.properties.
bool allows_unclean_elections(const Config& config, const metadata::Image& image, const std::string& topic);

}  // namespace cordwood::broker::configs
