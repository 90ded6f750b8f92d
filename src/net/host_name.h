// The name under which other machines are expected to know this one.
#pragma once

#include <string>

namespace cordwood::net {

// Returns the canonical name of this machine, or its plain host name if that cannot be looked up. Blocks for the
// lookup.
std::string canonical_host_name();

}  // namespace cordwood::net
