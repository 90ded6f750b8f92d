#include "broker/tiering/tasks/tiered_replica.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "broker/tiering/log_views.h"
#include "remote_log/catalog/lost_epochs.h"

namespace cordwood::broker::tiering {

Result<void> TieredReplica::update_log(const CatalogSource& catalog) const {
  storage::LogTiering& tiering = log().tiering();
  if (tiering.lacks_remote_epochs()) TRY(restore_epochs(catalog));
  const std::uint64_t truncations = tiering.truncations();
  const std::optional<Offset> known = tiering.highest_remote_offset();
  const Offset local_start = tiering.local_start_offset();
  const remote_log::LogHistory history = history_of(log());
  const Trust trusted = trust();
  std::optional<Offset> highest;
  const CatalogState state = catalog.query(id_, [&](const remote_log::PartitionCatalog& segments) {
    if (!is_discarding_copies()) highest = highest_offset(segments, history, local_start, known, trusted);
  });
  if (state != CatalogState::ready) return catalog_not_ready();
  if (highest != known) tiering.set_highest_remote_offset(highest, truncations);
  return {};
}

TieredReplica::Trust TieredReplica::trust() const {
  return shared_store_.is_set() && leads() && log().config().uploads_segments() ? Trust::own_copies : Trust::all_copies;
}

std::optional<Offset> TieredReplica::highest_offset(const remote_log::PartitionCatalog& segments,
                                                    const remote_log::LogHistory& history, Offset local_start,
                                                    std::optional<Offset> known, Trust trust) const {
  const std::optional<Offset> highest = segments.highest_offset(history, local_start, known);
  if (!highest || trust == Trust::all_copies) return highest;
  const Offset own_end = shared_store_.own_end(segments, history, local_start);
  if (own_end == Offset{0}) return std::nullopt;
  return std::min(*highest, own_end - OffsetDelta{1});
}

Result<void> TieredReplica::restore_epochs(const CatalogSource& catalog) const {
  const Offset log_start = log().log_start_offset();
  const Offset local_start = log().tiering().local_start_offset();
  const std::optional<storage::EpochEntry> first = log().earliest_epoch();
  std::vector<storage::EpochEntry> epochs;
  catalog.query(id_, [&](const remote_log::PartitionCatalog& segments) {
    epochs = recover_remote_epochs(segments, log_start, local_start, first ? first->epoch : LeaderEpoch{INT32_MAX});
  });
  if (epochs.empty()) return {};
  return log().tiering().restore_remote_epochs(epochs);
}

std::optional<Offset> TieredReplica::replicated_log_start() const {
  std::optional<Offset> lowest;
  for (const ReplicaStatus& replica : partition_->replica_status()) {
    if (!replica.is_in_sync) continue;
    if (!replica.log_start_offset) return std::nullopt;
    lowest = std::min(*replica.log_start_offset, lowest.value_or(*replica.log_start_offset));
  }
  return lowest;
}

}  // namespace cordwood::broker::tiering
