// The remote tiers of `verify` and `repair`, whose arguments may belong to several brokers and clusters.
//
// The directories of one cluster share a catalog, so one broker's directory can supply what another's lacks.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "offline/remote/offline_tier.h"

namespace cordwood::offline {

struct ClusterTier {
  DataDirectory data;
  OfflineTier tier;
};

// `log_dirs` may repeat. One that cannot be opened is left out, because the command reports it. Only clusters that use
// tiered storage are returned. Errors: those of OfflineTier::open().
Result<std::vector<ClusterTier>> open_cluster_tiers(const cli::Options& options, cli::Session& session,
                                                    std::string_view command, std::span<const io::Path> log_dirs);

// Returns null unless the partition in `directory` is tiered.
const OfflineTier* tier_of(std::span<const ClusterTier> clusters, const io::Path& directory);

}  // namespace cordwood::offline
