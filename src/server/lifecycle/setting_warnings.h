// Warnings about settings that are valid, but make clients fail later.
#pragma once

#include "broker/broker.h"

namespace cordwood::server {

// Warns about each internal topic that does not exist yet and needs more replicas than one broker can hold.
void warn_about_replication_factors(broker::Broker& broker);

}  // namespace cordwood::server
