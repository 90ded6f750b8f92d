// Whether the brokers in this process know all groups, or all transactional ids, of the cluster.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "inspector/cluster/peers.h"
#include "inspector/cluster/placement.h"

namespace cordwood::inspector {

enum class Coordinated : std::uint8_t { groups, transactions };

// Returns the reasons why some may be missing, each with where to look. Empty if none is missing.
std::vector<std::string> coordinator_gaps(const Placement& placement, const Peers& peers, Coordinated kind);

}  // namespace cordwood::inspector
