#include "offline/remote/offline_tier.h"

#include "datadir/remote/remote_part.h"
#include "offline/remote/store_option.h"

namespace cordwood::offline {

OfflineTier OfflineTier::read(io::FileSystem& fs, const DataDirectory& data) {
  OfflineTier tier;
  bool has_catalog = false;
  for (const PartitionOnDisk& partition : data.partitions) {
    has_catalog = has_catalog || partition.partition.topic == remote_log::kMetadataTopic;
    if (partition.is_tiered) tier.logs_.emplace(partition.directory, read_tiered_log(fs, data, partition));
  }
  if (has_catalog || !tier.logs_.empty()) {
    tier.catalog_ = std::make_unique<const StoredCatalog>(StoredCatalog::read(fs, data));
  }
  return tier;
}

Result<OfflineTier> OfflineTier::open(const cli::Options& options, cli::Session& session, std::string_view command,
                                      const DataDirectory& data) {
  OfflineTier tier = read(session.files, data);
  if (tier.is_used()) tier.store_ = TRY(open_named_store(options, session, command));
  return tier;
}

const TieredLog* OfflineTier::log_in(const io::Path& directory) const {
  const auto found = logs_.find(directory);
  return found == logs_.end() ? nullptr : &found->second;
}

void OfflineTier::add_parts_to(DataDirectory& data) const {
  if (!store_) return;
  for (PartitionOnDisk& partition : data.partitions) {
    if (const TieredLog* log = log_in(partition.directory)) {
      add_remote_parts(partition, *log, segments_of(*log), *store_);
    }
  }
}

}  // namespace cordwood::offline
