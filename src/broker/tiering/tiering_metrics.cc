#include "broker/tiering/tiering_metrics.h"

#include <algorithm>
#include <cstdint>
#include <string>

namespace cordwood::broker::tiering {
namespace {

metrics::Description kafka_tiering_metric(const char* name, const char* help) {
  return {std::string("kafka_server_brokertopicmetrics_") + name, help, {}};
}

}  // namespace

TieringMetrics::TieringMetrics(metrics::Registry& registry)
    : copy_requests(registry.add_counter(
          kafka_tiering_metric("remotecopyrequests_total", "Attempts to copy a segment to remote storage."))),
      copy_errors(registry.add_counter(
          kafka_tiering_metric("remotecopyerrors_total", "Attempts to copy a segment that failed."))),
      copy_bytes(registry.add_counter(
          kafka_tiering_metric("remotecopybytes_total", "Bytes of the segments that were copied."))),
      delete_requests(registry.add_counter(
          kafka_tiering_metric("remotedeleterequests_total", "Attempts to delete a remote segment."))),
      delete_errors(registry.add_counter(
          kafka_tiering_metric("remotedeleteerrors_total", "Attempts to delete a remote segment that failed."))),
      copy_lag_bytes(registry.add_gauge(
          kafka_tiering_metric("remotecopylagbytes", "Bytes of the closed segments that have no remote copy yet."))),
      copy_lag_segments(registry.add_gauge(
          kafka_tiering_metric("remotecopylagsegments", "Closed segments that have no remote copy yet."))),
      copy_lag_seconds(registry.add_gauge(
          {"cordwood_remote_copy_lag_seconds",
           "The longest time for which a partition has had a segment due for copying, and has finished no copy.",
           {}})),
      delete_lag_bytes(registry.add_gauge(
          kafka_tiering_metric("remotedeletelagbytes", "Bytes of the remote segments whose deletion has begun."))),
      delete_lag_segments(registry.add_gauge(
          kafka_tiering_metric("remotedeletelagsegments", "Remote segments whose deletion has begun."))),
      remote_bytes(registry.add_gauge(
          kafka_tiering_metric("remotelogsizebytes", "Bytes of the remote segments, before any compression."))),
      remote_segments(
          registry.add_gauge(kafka_tiering_metric("remotelogmetadatacount", "Remote segments in any state."))),
      partitions_without_catalog(
          registry.add_gauge({"cordwood_remote_partitions_without_catalog",
                              "Tiered replicas whose part of __remote_log_metadata is loading or unavailable.",
                              {}})) {}

void TieringMetrics::set_gauges(std::span<const TieringStatus> partitions) const {
  CopyLag lag;
  remote_log::CatalogTotals totals;
  std::int64_t not_ready = 0;
  for (const TieringStatus& status : partitions) {
    if (status.catalog != CatalogState::ready) ++not_ready;
    if (!status.is_leader) continue;
    lag = {lag.segments + status.lag.segments, lag.size + status.lag.size, std::max(lag.age, status.lag.age)};
    totals.segments += status.totals.segments + status.totals.copying_segments;
    totals.size += status.totals.size;
    totals.deleting_segments += status.totals.deleting_segments;
    totals.deleting_size += status.totals.deleting_size;
  }
  copy_lag_bytes.set(0, lag.size.value);
  copy_lag_segments.set(0, lag.segments);
  copy_lag_seconds.set(0, lag.age.value / 1000);
  delete_lag_bytes.set(0, totals.deleting_size.value);
  delete_lag_segments.set(0, totals.deleting_segments);
  remote_bytes.set(0, (totals.size + totals.deleting_size).value);
  remote_segments.set(0, totals.segments + totals.deleting_segments);
  partitions_without_catalog.set(0, not_ready);
}

}  // namespace cordwood::broker::tiering
