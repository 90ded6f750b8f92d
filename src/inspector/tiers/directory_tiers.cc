#include "inspector/tiers/directory_tiers.h"

#include <algorithm>

#include "broker/tiering/remote_log_manager.h"
#include "datadir/remote/stored_catalog.h"
#include "datadir/remote/tiered_log.h"
#include "inspector/sources/internal_topic.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector {

std::shared_ptr<const offline::StoredCatalog> DirectoryTiers::catalog_of(const offline::DataDirectory& data) {
  const auto present = partitions_of_topic(data, broker::kRemoteLogMetadataTopic);
  const auto is_same = [](const offline::PartitionOnDisk* a, const offline::PartitionOnDisk& b) {
    return same_files(*a, b);
  };
  MutexLock lock(mu_);
  if (catalog_ == nullptr || !std::ranges::equal(present, replayed_, is_same)) {
    catalog_ = std::make_shared<const offline::StoredCatalog>(offline::StoredCatalog::read(fs_, data));
    replayed_.clear();
    for (const offline::PartitionOnDisk* partition : present) replayed_.push_back(*partition);
  }
  return catalog_;
}

std::shared_ptr<const TierAt> DirectoryTiers::tier_of(const offline::DataDirectory& data,
                                                      const offline::PartitionOnDisk& partition,
                                                      const storage::PartitionLog* log) {
  if (!partition.is_tiered || (log != nullptr && !log->tiering().is_tiered())) return nullptr;
  const offline::TieredLog tiered = offline::read_tiered_log(fs_, data, partition);
  const auto query_catalog = [stored = catalog_of(data),
                              name = tiered.partition](const remote_log::CatalogQuery& query) -> Result<void> {
    const Result<const remote_log::PartitionCatalog*> found = stored->find(name);
    if (!found) return Error{Errc::io, found.error().message()};
    query(**found);
    return {};
  };
  if (log != nullptr) {
    storage::LogTiering& local = log->tiering();
    std::optional<Offset> highest;
    const Result<void> known = query_catalog([&](const remote_log::PartitionCatalog& catalog) {
      highest = catalog.highest_offset(broker::tiering::history_of(*log), local.local_start_offset());
    });
    local.set_highest_remote_offset(known ? highest : std::nullopt, local.truncations());
  }
  return std::make_shared<const TierAt>(TierAt{.catalog = query_catalog,
                                               .history = tiered.history(),
                                               .log_start = tiered.log_start,
                                               .store = store_,
                                               .calls = &calls_});
}

std::optional<std::int64_t> DirectoryTiers::remote_bytes(const offline::DataDirectory& data,
                                                         const offline::PartitionOnDisk& partition) {
  if (!partition.is_tiered || !partition.topic_id) return std::nullopt;
  const auto stored = catalog_of(data);
  const Result<const remote_log::PartitionCatalog*> found = stored->find({*partition.topic_id, partition.partition});
  return found ? std::optional((*found)->totals().size.value) : std::nullopt;
}

}  // namespace cordwood::inspector
