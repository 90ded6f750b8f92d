#include "offline/remote/cluster_tiers.h"

#include <map>
#include <set>
#include <string>
#include <utility>

#include "storage/directory_files.h"

namespace cordwood::offline {

Result<std::vector<ClusterTier>> open_cluster_tiers(const cli::Options& options, cli::Session& session,
                                                    std::string_view command, std::span<const io::Path> log_dirs) {
  std::map<std::string, std::vector<io::Path>> by_cluster;
  for (const io::Path& log_dir : std::set<io::Path>(log_dirs.begin(), log_dirs.end())) {
    const auto meta = storage::read_meta_properties(session.files, log_dir);
    by_cluster[meta && *meta ? (*meta)->cluster_id : "unknown " + log_dir].push_back(log_dir);
  }
  std::vector<ClusterTier> clusters;
  for (const auto& [cluster_id, directories] : by_cluster) {
    const std::vector<std::string> config_files = options.values("config");
    // The file can name the directory of the metadata log.
    Result<DataDirectory> data = open_data_directories(
        session.files, directories, config_files.empty() ? std::nullopt : std::optional(config_files.back()));
    if (!data && !config_files.empty()) data = open_data_directories(session.files, directories);
    if (!data) continue;
    OfflineTier tier = TRY(OfflineTier::open(options, session, command, *data));
    if (tier.is_used()) clusters.push_back({*std::move(data), std::move(tier)});
  }
  return clusters;
}

const OfflineTier* tier_of(std::span<const ClusterTier> clusters, const io::Path& directory) {
  for (const ClusterTier& cluster : clusters) {
    if (cluster.tier.log_in(directory) != nullptr) return &cluster.tier;
  }
  return nullptr;
}

}  // namespace cordwood::offline
