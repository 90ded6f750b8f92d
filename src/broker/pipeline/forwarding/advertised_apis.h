// The APIs and versions that a broker lists in ApiVersions.
#pragma once

#include <vector>

#include "broker/metadata/controller_channel.h"
#include "protocol/messages/api_versions.h"

namespace cordwood::broker {

// Sorted by key. An Envelope carries a request in the client's version, so a forwarded API has only the versions that
// the controller has too. `controller` is null if nothing is forwarded.
std::vector<protocol::ApiVersionsResponse::ApiKey> advertised_api_keys(const metadata::ControllerChannel* controller);

}  // namespace cordwood::broker
