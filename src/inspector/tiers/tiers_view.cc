#include "inspector/tiers/tiers_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "inspector/tiers/remote_spans.h"
#include "inspector/tiers/tier_at.h"
#include "inspector/views/retention_walk.h"
#include "storage/log/tiering/copy_rule.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector {
namespace {

using remote_log::PartitionCatalog;
using remote_log::RemoteSegment;

Error not_tiered(const PartitionAt& at) {
  return {Errc::not_found, fmt::format("{} does not use remote storage", at.partition.to_string())};
}

api::RemoteTierState tier_state_of(const RemoteSegment& segment, const remote_log::LogHistory& history) {
  if (segment.state == remote_log::SegmentState::copy_started) return api::RemoteTierState::uploading;
  if (segment.state != remote_log::SegmentState::copy_finished) return api::RemoteTierState::deleting;
  // A segment that holds the only copy of some offsets is read even if its tail is abandoned.
  const bool is_read = history.is_valid(segment) || history.shared_end(segment.epochs, segment.base_offset,
                                                                       segment.last_offset) > segment.base_offset;
  return is_read ? api::RemoteTierState::copied : api::RemoteTierState::abandoned;
}

// Returns all segments by base offset. One that changes its state meanwhile may be missing or appear twice.
Result<std::vector<SegmentOutline>> outline_catalog(const TierAt& tier) {
  std::vector<SegmentOutline> outlines;
  const auto add = [&](const RemoteSegment& segment) {
    outlines.push_back({segment.id, segment.base_offset, next(segment.last_offset), segment.size,
                        tier_state_of(segment, tier.history)});
    return true;
  };
  TRY(remote_log::visit_finished_in_portions(tier.catalog, add));
  const std::ptrdiff_t finished = std::ssize(outlines);
  TRY(tier.catalog([&](const PartitionCatalog& catalog) { catalog.visit_unfinished(add); }));
  std::ranges::inplace_merge(outlines, outlines.begin() + finished, {}, &SegmentOutline::base);
  return outlines;
}

Result<void> add_remote_tier(const TierAt& tier, std::optional<std::int64_t> newest, api::Tiers& tiers) {
  const std::vector<SegmentOutline> outlines = TRY(outline_catalog(tier));
  tiers.remote_segments = tiers.remote_bytes = 0;
  for (const SegmentOutline& segment : outlines) {
    if (segment.state != api::RemoteTierState::copied) continue;
    ++*tiers.remote_segments;
    *tiers.remote_bytes += segment.size.value;
  }
  tiers.omitted_segments = std::max<std::int64_t>(std::ssize(outlines) - newest.value_or(INT64_MAX), 0);
  tiers.remote = remote_spans_of(std::span(outlines).subspan(static_cast<std::size_t>(tiers.omitted_segments)));
  return {};
}

// Returns why records that are only remote cannot be read.
std::optional<std::string> find_tier_problem(const PartitionAt& at, const ExtentAt& extent) {
  const TierAt& tier = *at.tier;
  std::optional<Offset> missing;
  const Result<void> known = tier.catalog([&](const PartitionCatalog& catalog) {
    missing = catalog.first_missing(tier.history, extent.log_start, extent.local_start());
  });
  if (!known) return known.error().message();
  // Remote retention may have moved the log start since the extent was taken.
  if (missing && (!at.log || *missing >= at.log->log_start_offset())) {
    return fmt::format("no remote segment holds offset {}, although it is not on this broker's disk either", *missing);
  }
  if (!tier.store) return "remote records cannot be read: " + tier.store.error().message();
  return std::nullopt;
}

void add_local_spans(const PartitionAt& at, const ExtentAt& extent, TimestampMs now, api::Tiers& tiers) {
  const std::vector<ByteCount> sizes = sizes_of(at, extent);
  const std::size_t count = extent.segments.size();
  const JudgedSegments judged = judge_segments(at, extent, sizes, at.config, now, 0, count);
  const auto longest = static_cast<std::int64_t>((count + kMaxTierSpans - 1) / kMaxTierSpans);
  const Offset copied_end = std::max(extent.log_start, Offset{tiers.highest_remote.value_or(-1) + 1});
  for (std::size_t i = 0; i < count; ++i) {
    const SegmentAt& segment = extent.segments[i];
    api::LocalTierState state = segment.next <= copied_end ? api::LocalTierState::copied : api::LocalTierState::waiting;
    if (segment.active) state = api::LocalTierState::active;
    if (tiers.local.empty() || tiers.local.back().state != state || tiers.local.back().segments == longest) {
      const bool is_waiting = state == api::LocalTierState::waiting;
      tiers.local.push_back({.base = segment.base.value,
                             .state = state,
                             .says = is_waiting ? fmt::format("This segment is not copied yet, because {}.",
                                                              why_not_copied(at, extent, segment, now))
                                                : judged.says(judged.verdicts[i], now)});
    }
    api::LocalSpan& span = tiers.local.back();
    span.next = segment.next.value;
    span.size_bytes += sizes[i].value;
    ++span.segments;
    tiers.local_bytes += sizes[i].value;
  }
  tiers.local_segments = static_cast<std::int64_t>(count);
}

std::string tiers_sentence(const api::Tiers& tiers) {
  if (tiers.log_start == tiers.log_end) return "The log is empty.";
  if (tiers.log_start == tiers.local_start) return "All records are on this broker's disk.";
  const std::string remote =
      fmt::format("Offsets {} to {} are only in remote storage", tiers.log_start, tiers.local_start - 1);
  if (tiers.local_start >= tiers.log_end) return remote + ". No record is on this broker's disk.";
  return fmt::format("{}. Offsets {} to {} are on this broker's disk.", remote, tiers.local_start, tiers.log_end - 1);
}

api::RemoteSegmentRow remote_segment_row(const RemoteSegment& segment, const remote_log::LogHistory& history) {
  api::RemoteSegmentRow row{.id = segment.id.to_string(),
                            .base = segment.base_offset.value,
                            .next = next(segment.last_offset).value,
                            .size_bytes = segment.size.value,
                            .state = tier_state_of(segment, history),
                            .largest_timestamp_ms = known_time(segment.max_timestamp),
                            .broker = segment.broker.value,
                            .changed_ms = segment.event_time.value};
  for (const storage::EpochEntry& entry : segment.epochs) {
    row.epochs.push_back({entry.epoch.value, entry.start_offset.value});
  }
  return row;
}

}  // namespace

std::string why_not_copied(const PartitionAt& at, const ExtentAt& extent, const SegmentAt& segment, TimestampMs now) {
  if (!segment.segment) return "the log is not open";
  storage::CopyCandidate candidate{.next_offset = segment.next, .is_active = segment.active};
  if (const auto largest = segment.segment->max_timestamp()) candidate.max_timestamp = largest->timestamp;
  for (const SegmentAt& other : extent.segments) {
    if (other.base > segment.base) candidate.size_after += other.segment->size();
  }
  switch (storage::copy_hold(at.config, candidate, extent.last_stable, now)) {
    case storage::CopyHold::disabled:
      return at.config.remote_storage_enable ? "remote.log.copy.disable is set" : "remote.storage.enable is not set";
    case storage::CopyHold::active:
      return "only closed segments are copied, and it is still being written";
    case storage::CopyHold::not_stable:
      return extent.last_stable < extent.high_watermark
                 ? fmt::format("a transaction that starts at offset {} is still open", extent.last_stable)
                 : fmt::format("its records from offset {} on are not replicated yet", extent.high_watermark);
    case storage::CopyHold::lag_setting:
      return "it has reached neither remote.copy.lag.ms nor remote.copy.lag.bytes";
    case storage::CopyHold::none:
      break;
  }
  if (!at.is_live) return "no broker had copied it when these files were read";
  if (const Result<void> known = at.tier->catalog([](const PartitionCatalog&) {}); !known) {
    return known.error().message();
  }
  if (at.tier->is_follower) return "only the leader copies segments, and this broker has not seen its copy";
  if (at.tier->last_error) return "the last attempt to use remote storage failed, and the broker is retrying";
  return "its upload is running or due";
}

Result<api::Tiers> view_tiers(const PartitionAt& at, const api::TiersQuery& query, TimestampMs now) {
  if (query.newest && *query.newest < 1) return Error{Errc::invalid, "newest: must be 1 or more"};
  if (at.tier == nullptr) return not_tiered(at);
  const TierAt& tier = *at.tier;
  const ExtentAt extent = TRY(extent_of(at));
  api::Tiers tiers;
  if (tier.store) tiers.store = tier.store->location;
  tiers.problem = find_tier_problem(at, extent);
  tiers.log_start = extent.log_start.value;
  tiers.local_start = extent.local_start().value;
  tiers.log_end = extent.log_end.value;
  if (add_remote_tier(tier, query.newest, tiers) && at.log) {
    if (const auto highest = at.log->tiering().highest_remote_offset()) tiers.highest_remote = highest->value;
    const storage::SegmentTotals lag = at.log->tiering().copy_lag();
    tiers.lag_segments = lag.segments;
    tiers.lag_bytes = lag.bytes.value;
  }
  if (tier.last_error) {
    tiers.last_error = tier.last_error->message;
    tiers.last_error_ms = tier.last_error->time.value;
  }
  add_local_spans(at, extent, now, tiers);
  tiers.says = tiers_sentence(tiers);
  return tiers;
}

Result<api::RemoteSegmentPage> view_remote_segments(const PartitionAt& at, Page page) {
  if (at.tier == nullptr) return not_tiered(at);
  const std::vector<SegmentOutline> outlines = TRY(outline_catalog(*at.tier));
  api::RemoteSegmentPage shown{.total = std::ssize(outlines), .next = page.next(outlines.size())};
  const auto add_rows = [&](const PartitionCatalog& catalog) {
    for (std::size_t i = page.from; i < page.end(outlines.size()); ++i) {
      const std::optional<RemoteSegment> segment = catalog.segment(outlines[outlines.size() - 1 - i].id);
      if (segment) shown.rows.push_back(remote_segment_row(*segment, at.tier->history));
    }
  };
  TRY(at.tier->catalog(add_rows));
  return shown;
}

}  // namespace cordwood::inspector
