#include "inspector/tiers/tier_life.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "broker/config.h"
#include "inspector/sentences.h"
#include "inspector/sources/settings_text.h"
#include "inspector/tiers/tier_at.h"
#include "inspector/tiers/tier_reads.h"
#include "inspector/tiers/tier_retention.h"
#include "inspector/tiers/tiers_view.h"
#include "inspector/views/retention_walk.h"

namespace cordwood::inspector {
namespace {

api::LifeStep upload_step(const PartitionAt& at, const ExtentAt& extent, const FoundLogRecord& found, TimestampMs now) {
  api::LifeStep step{.stage = api::LifeStage::upload};
  const auto copy = find_tier_segment(at, Offset{found.record.offset});
  if (!copy) {
    step.says = fmt::format("It is unknown whether the record has been copied: {}.", copy.error().message());
    return step;
  }
  if (!*copy) {
    step.says = fmt::format("The record's segment is not copied yet, because {}.",
                            why_not_copied(at, extent, found.segment, now));
    return step;
  }
  const remote_log::RemoteSegment& segment = **copy;
  step.done = true;
  step.at_ms = known_time(segment.event_time);
  step.says = fmt::format("Broker {} copied offsets {} to {} ({}) to remote storage, and then recorded the copy in {}.",
                          segment.broker, segment.base_offset, segment.last_offset, size_words(segment.size),
                          broker::kRemoteLogMetadataTopic);
  step.facts.push_back({"remote segment id", segment.id.to_string(), broker::kRemoteLogMetadataTopic});
  if (at.tier->store) step.facts.push_back({"store", at.tier->store->location, "remote storage settings"});
  return step;
}

api::LifeStep local_delete_step(const PartitionAt& at, const ExtentAt& extent, const FoundLogRecord& found,
                                TimestampMs now) {
  api::LifeStep step{.stage = api::LifeStage::local_delete, .done = found.record.in_remote_storage};
  step.facts.push_back({"local start", fmt::format("{}", extent.local_start()), "the oldest local segment"});
  if (step.done) {
    step.says = "The record is not on this broker's disk. A fetch reads it from remote storage.";
    return step;
  }
  const auto i = static_cast<std::size_t>(extent.find(found.segment.base) - extent.segments.data());
  const JudgedSegments judged = judge_segments(at, extent, sizes_of(at, extent), at.config, now, i, i + 1);
  const storage::RetentionVerdict& verdict = judged.verdicts.front();
  step.says = verdict.limits.is_local ? "Local retention deletes the local segment once it has been copied. "
                                      : "Segments are not being copied, so the total limits apply to the local log. ";
  step.says += judged.says(verdict, now);
  if (verdict.goes_at) step.at_ms = verdict.goes_at->value;
  return step;
}

api::LifeStep remote_end_step(const PartitionAt& at, Offset offset, TimestampMs now) {
  const storage::LogConfig& config = at.config;
  api::LifeStep step{.stage = api::LifeStage::end,
                     .says =
                         "Remote retention deletes the record together with its remote segment. It applies "
                         "retention.ms and retention.bytes to the whole log."};
  step.facts = {
      {"retention.ms", fmt::format("{}", config.retention_ms), source_words(config.retention_ms_source)},
      {"retention.bytes", fmt::format("{}", config.retention_bytes), source_words(config.retention_bytes_source)}};
  const auto verdicts = forecast_remote_retention(at, now);
  if (!verdicts) return step;
  const auto verdict = std::ranges::find_if(*verdicts, [&](const storage::RetentionVerdict& each) {
    return each.segment.base_offset <= offset && offset < each.segment.next_offset;
  });
  if (verdict == verdicts->end()) return step;
  if (verdict->goes) {
    step.says += " The leader's next check will delete this segment.";
  } else if (verdict->goes_at) {
    step.at_ms = verdict->goes_at->value;
    step.says += fmt::format(" This segment expires at {}.", time_words(*verdict->goes_at, now));
  } else if (verdict->goes_after) {
    step.says += fmt::format(" The log must first grow by {}.", size_words(*verdict->goes_after));
  } else {
    step.says += " Neither limits this segment at the moment.";
  }
  return step;
}

}  // namespace

Result<FoundLogRecord> find_tier_record(const PartitionAt& at, Offset offset, RecordDecoder& decoder) {
  const TierBatches stored = TRY(read_tier_batches(at, offset, next(offset)));
  std::optional<FoundLogRecord> found;
  if (!stored.batches.empty()) {
    const ReadBatch& batch = stored.batches.front();
    const storage::BatchInfo info = TRY(storage::describe_batch(batch.bytes, batch.location->position));
    const RecordPlace place{.segment = batch.location->segment,
                            .position = info.position,
                            .control = batch.header && batch.header->is_control(),
                            .aborted = batch.outcome == TransactionOutcome::aborted,
                            .is_in_remote_storage = true};
    TRY(find_in_batch(at, batch.bytes, info, place, offset, decoder, found));
    if (found) found->segment.base = place.segment;
  }
  if (found) return *std::move(found);
  return Error{
      Errc::not_found,
      fmt::format("Offset {} is in no remote segment, because compaction removed it before the copy.", offset)};
}

std::vector<api::LifeStep> tier_life_steps(const PartitionAt& at, const ExtentAt& extent, const FoundLogRecord& found,
                                           TimestampMs now) {
  return {upload_step(at, extent, found, now), local_delete_step(at, extent, found, now),
          remote_end_step(at, Offset{found.record.offset}, now)};
}

}  // namespace cordwood::inspector
