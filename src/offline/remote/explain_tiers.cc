#include "offline/remote/explain_tiers.h"

#include <fmt/format.h>

#include <utility>

#include "broker/tiering/log_views.h"
#include "datadir/record_walk.h"
#include "datadir/rendering.h"
#include "offline/remote/store_option.h"
#include "storage/log/tiering/copy_rule.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::offline {
namespace {

JsonLine tier_line(std::string& out, const char* what, const TopicPartition& partition) {
  JsonLine line(out);
  line.text("explains", what).text("topic", partition.topic).number("partition", partition.partition.value);
  return line;
}

void print_remote_verdict(const TierExplanation& e, const remote_log::RemoteVerdict& verdict,
                          const remote_log::RetainedLog& retained) {
  const remote_log::RemoteSegment& segment = verdict.segment;
  const std::string says =
      fmt::format("remote segment {} ({}, {}) {}: {}", segment.base_offset,
                  describe_offsets(segment.base_offset, next(segment.last_offset)), human_size(segment.size),
                  verdict.is_deleted() ? "will be deleted" : "is kept", remote_log::describe_reason(verdict, retained));
  if (!e.is_json) return e.session.out.print("  {}\n", says);
  std::string out;
  JsonLine line = tier_line(out, "remote_retention", e.log.partition());
  line.text("segment_id", segment.id.to_string()).text("state", remote_log::to_string(segment.state));
  line.number("base_offset", segment.base_offset.value).number("next_offset", next(segment.last_offset).value);
  line.number("size_bytes", segment.size.value).boolean("goes", verdict.is_deleted());
  line.text("rule", remote_log::to_string(verdict.rule)).text("hold", remote_log::to_string(verdict.hold));
  line.optional("goes_at_ms", verdict.expires_at ? std::optional(verdict.expires_at->value) : std::nullopt);
  line.optional("goes_after_bytes", verdict.expires_after ? std::optional(verdict.expires_after->value) : std::nullopt);
  line.text("says", says).end();
  e.session.out.write(out);
}

std::string describe_copy_hold(storage::CopyHold hold, const storage::PartitionLog& log) {
  switch (hold) {
    case storage::CopyHold::disabled:
      return log.config().remote_log_copy_disable ? "remote.log.copy.disable is set"
                                                  : "remote.storage.enable is not set";
    case storage::CopyHold::active:
      return "it is the active segment";
    case storage::CopyHold::not_stable:
      return fmt::format(
          "it reaches beyond the last stable offset {}: a transaction is open, or a replica lacks records",
          log.last_stable_offset());
    case storage::CopyHold::lag_setting:
      return "it meets neither remote.copy.lag.ms nor remote.copy.lag.bytes";
    case storage::CopyHold::none:
      break;
  }
  return "it is due for the leader's next upload";
}

void explain_uploads(const TierExplanation& e) {
  const std::optional<Offset> highest = e.log.tiering().highest_remote_offset();
  ByteCount size_after = e.log.size();
  bool is_after_waiting = false;
  for (const storage::SegmentInfo& segment : e.log.segments()) {
    size_after -= segment.size;
    if (!segment.active && highest >= segment.next_offset - OffsetDelta{1}) continue;
    const storage::CopyHold hold =
        storage::copy_hold(e.log.config(), {segment.next_offset, segment.largest_timestamp, size_after, segment.active},
                           e.log.last_stable_offset(), e.now);
    const bool is_behind = hold == storage::CopyHold::none && is_after_waiting;
    is_after_waiting = is_after_waiting || hold != storage::CopyHold::none;
    const std::string says = fmt::format("segment {} is not uploaded: {}", segment.base_offset,
                                         is_behind ? "an older segment must wait" : describe_copy_hold(hold, e.log));
    std::string out;
    if (e.is_json) {
      JsonLine line = tier_line(out, "upload", e.log.partition());
      line.number("base_offset", segment.base_offset.value).number("next_offset", segment.next_offset.value);
      line.text("hold", is_behind ? "after_older" : storage::to_string(hold)).text("says", says).end();
    }
    e.session.out.write(e.is_json ? out : fmt::format("  {}\n", says));
  }
}

RemoteLookup lookup_without_store(const remote_log::FoundSegment& found) {
  return {fmt::format("the broker would search {}; to follow it there, {}", remote_log::describe(found.segment),
                      kStoreAdvice)};
}

}  // namespace

Result<void> explain_remote_retention(const TierExplanation& e) {
  const remote_log::PartitionCatalog* catalog = TRY(e.tier.segments_of(e.files));
  const remote_log::RetainedLog retained = broker::tiering::retained_log_of(e.log, e.now);
  remote_log::explain_retention(*catalog, retained, [&](const remote_log::RemoteVerdict& verdict) {
    print_remote_verdict(e, verdict, retained);
    return !e.session.out.failed();
  });
  explain_uploads(e);
  return {};
}

Result<std::optional<RemoteLookup>> look_up_remotely(const TierExplanation& e, Offset offset,
                                                     storage::LookupTrace& trace) {
  if (!e.log.tiering().is_only_remote(offset)) return std::optional<RemoteLookup>();
  const remote_log::PartitionCatalog* catalog = TRY(e.tier.segments_of(e.files));
  const remote_log::SegmentChain chain(*catalog, broker::tiering::history_of(e.log));
  const remote_log::FoundSegment found = TRY(chain.holding(offset));
  const ReadOnlyStore* store = e.tier.store();
  if (store == nullptr) return std::optional(lookup_without_store(found));

  const remote_log::StoredBatches batches =
      TRY(store->reader().read(chain, {.from = offset, .max_bytes = ByteCount{1}, .trace = &trace},
                               e.log.tiering().local_start_offset(), store->stop()));
  if (batches.range.size == ByteCount{0}) {
    return std::optional(
        RemoteLookup{fmt::format("the next record is local, at or after offset {}", batches.next_offset)});
  }
  storage::BatchScan scan(*batches.range.source, batches.range.position, batches.range.position + batches.range.size);
  const std::optional<storage::BatchInfo> batch = TRY(scan.next());
  RemoteLookup lookup{fmt::format("a batch of {} bytes at position {} of remote segment {}, offsets {} to {}",
                                  batch->size, batch->position, batches.segment_base, batch->base_offset,
                                  batch->last_offset)};
  if (batch->magic == 2) lookup.batch = scan.header();
  return std::optional(std::move(lookup));
}

Result<std::optional<RemoteLookup>> look_up_remotely(const TierExplanation& e, TimestampMs timestamp,
                                                     storage::LookupTrace& trace) {
  const Offset from = e.log.log_start_offset();
  const Offset end = e.log.tiering().local_start_offset();
  if (from >= end) return std::optional<RemoteLookup>();
  const remote_log::PartitionCatalog* catalog = TRY(e.tier.segments_of(e.files));
  const remote_log::SegmentChain chain(*catalog, broker::tiering::history_of(e.log));
  const ReadOnlyStore* store = e.tier.store();
  if (store == nullptr) {
    const std::optional<remote_log::FoundSegment> found = TRY(chain.next_reaching(timestamp, from, end));
    return found ? std::optional(lookup_without_store(*found)) : std::nullopt;
  }
  const std::optional<storage::FoundRecord> record =
      TRY(store->reader().find_by_timestamp(chain, timestamp, {from, end, kWalkLimits, &trace}, store->stop()));
  if (!record) return std::optional<RemoteLookup>();
  return std::optional(RemoteLookup{.says = fmt::format("offset {} in remote storage, with timestamp {}",
                                                        record->offset, storage::describe_time(record->timestamp)),
                                    .record = record});
}

}  // namespace cordwood::offline
