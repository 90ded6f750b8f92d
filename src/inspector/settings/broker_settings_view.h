// Lists a broker's settings with their sources.
//
// The list is that of DescribeConfigs, which withholds passwords and the values of unknown keys. This view also
// withholds values from config providers, and URLs that may carry credentials.
// Thread safety: pure functions.
#pragma once

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "inspector/api.h"

namespace cordwood::inspector {

api::BrokerSettings view_broker_settings(const broker::Config& config, const broker::metadata::Image& image);

// For a directory. It leaves out the defaults, because the broker may have been started with other values.
api::BrokerSettings view_stored_broker_settings(const broker::Config& config, const broker::metadata::Image& image);

}  // namespace cordwood::inspector
