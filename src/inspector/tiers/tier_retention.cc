#include "inspector/tiers/tier_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "broker/tiering/remote_log_manager.h"
#include "datadir/rendering.h"
#include "inspector/sentences.h"
#include "inspector/tiers/tier_at.h"
#include "remote_log/catalog/remote_retention.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector {
namespace {

using remote_log::RemoteVerdict;

// A forecast keeps a verdict for each segment.
constexpr std::size_t kMaxForecastSegments = 5'000;

Result<remote_log::RetainedLog> retained_log_at(const PartitionAt& at, TimestampMs now) {
  if (!at.log) return Error{Errc::io, "the log is not open"};
  return broker::tiering::retained_log_of(*at.log, now);
}

std::string remote_loss_sentence(const RemoteLoss& loss) {
  if (loss.total_bytes == ByteCount{0}) return "No segment has been copied yet.";
  if (loss.segments == 0)
    return fmt::format("Remote retention keeps all segments. The oldest is kept: {}.", loss.reason);
  return fmt::format("Remote retention deletes {} ({}), and the log then starts at offset {}. The last is deleted: {}.",
                     offline::counted(loss.segments, "segment"), size_words(loss.bytes), loss.log_start, loss.reason);
}

}  // namespace

Result<RemoteLoss> find_remote_loss(const PartitionAt& at, const storage::LogConfig& config, TimestampMs now) {
  remote_log::RetainedLog log = TRY(retained_log_at(at, now));
  log.limits = remote_log::total_limits_of(config);
  log.is_switched_off = config.is_tiering_switched_off();
  if (log.is_switched_off) log.log_start = at.log->tiering().local_start_offset();

  RemoteLoss loss{.log_start = log.log_start};
  TRY(at.tier->catalog([&](const remote_log::PartitionCatalog& catalog) { loss.total_bytes = catalog.totals().size; }));
  if (!config.remote_storage_enable && !log.is_switched_off) {
    loss.reason = "remote.storage.enable is not set, so no remote segment is deleted";
    return loss;
  }
  std::optional<RemoteVerdict> explained;
  const auto add = [&](const RemoteVerdict& verdict) {
    if (verdict.is_deleted()) {
      ++loss.segments;
      loss.bytes += verdict.segment.size;
    }
    if (verdict.is_deleted() || !explained) explained = verdict;
    return !verdict.keeps_later_ones();
  };
  loss.log_start = TRY(remote_log::forecast_retention(at.tier->catalog, log, add));
  if (explained) loss.reason = remote_log::describe_reason(*explained, log);
  return loss;
}

api::TieredRetention view_tiered_retention(const PartitionAt& at, const storage::LogConfig& config, Offset log_start,
                                           TimestampMs now) {
  const storage::RetentionLimits local = storage::RetentionLimits::of(config);
  api::TieredRetention shown{.local_retention_ms = local.retention_ms.value,
                             .local_retention_bytes = local.retention_bytes.value,
                             .new_log_start = log_start.value};
  const Result<RemoteLoss> loss = find_remote_loss(at, config, now);
  if (!loss) {
    shown.says = fmt::format("What remote retention deletes is unknown: {}.", loss.error().message());
    return shown;
  }
  shown.remote_bytes = loss->total_bytes.value;
  shown.goes_segments = loss->segments;
  shown.goes_bytes = loss->bytes.value;
  shown.new_log_start = std::max(log_start, loss->log_start).value;
  shown.says = remote_loss_sentence(*loss);
  return shown;
}

Result<std::vector<storage::RetentionVerdict>> forecast_remote_retention(const PartitionAt& at, TimestampMs now) {
  const remote_log::RetainedLog log = TRY(retained_log_at(at, now));
  std::vector<storage::RetentionVerdict> verdicts;
  std::size_t judged = 0;
  const auto add = [&](const RemoteVerdict& remote) {
    if (remote.hold != remote_log::RemoteHold::other_history) {
      verdicts.push_back(
          {.segment = {remote.segment.base_offset, next(remote.segment.last_offset), remote.segment.size},
           .goes = remote.is_deleted(),
           .goes_at = remote.expires_at,
           .goes_after = remote.expires_after,
           .limits = log.limits});
    }
    return ++judged < kMaxForecastSegments;
  };
  TRY(remote_log::forecast_retention(at.tier->catalog, log, add));
  if (!verdicts.empty()) verdicts.push_back({.segment = {.base_offset = verdicts.back().segment.next_offset}});
  return verdicts;
}

}  // namespace cordwood::inspector
