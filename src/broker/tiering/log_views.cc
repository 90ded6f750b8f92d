#include "broker/tiering/log_views.h"

#include <algorithm>

#include "broker/tiering/catalog_source.h"
#include "storage/health/log_integrity.h"
#include "storage/log/partition_log.h"
#include "storage/log/retention_outlook.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::tiering {

// The end is read first, so that the epochs cover every offset before it.
remote_log::LogHistory history_of(const storage::PartitionLog& log) {
  const Offset end = log.log_end_offset();
  return {log.epochs(), end};
}

// The log start is read last. Otherwise, epochs that it has just trimmed would seem to be lost.
remote_log::RetainedLog retained_log_of(const storage::PartitionLog& log, TimestampMs now) {
  const storage::LogConfig config = log.config();
  const Offset uploaded_end = next(log.tiering().highest_remote_offset().value_or(Offset{-1}));
  return {.history = history_of(log),
          .limits = remote_log::total_limits_of(config),
          .log_start = log.log_start_offset(),
          .local_only_size = log.tiering().local_only().bytes,
          .now = now,
          .is_switched_off = config.is_tiering_switched_off(),
          .local_only_start = std::max(uploaded_end, log.tiering().local_start_offset()),
          .is_only_replica = !log.integrity().is_watched()};
}

Offset expiring_end_in_both_tiers(const storage::PartitionLog& log, Uuid topic_id, const CatalogSource* catalogs,
                                  TimestampMs now) {
  const Offset local_end = storage::expiring_end_offset(log, now);
  if (catalogs == nullptr || !log.config().remote_storage_enable) return local_end;
  remote_log::RetainedLog retained = retained_log_of(log, now);
  retained.limits = storage::expiring_limits(retained.limits);
  const Result<Offset> remote_end = remote_log::forecast_retention(
      catalogs->access_to({topic_id, log.partition()}), retained,
      [](const remote_log::RemoteVerdict& verdict) { return !verdict.keeps_later_ones(); });
  return remote_end ? std::max(local_end, *remote_end) : local_end;
}

}  // namespace cordwood::broker::tiering
