#include "inspector/tiers/tier_lookup.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/config.h"
#include "inspector/engine_values.h"
#include "inspector/sentences.h"
#include "inspector/tiers/tier_at.h"
#include "inspector/tiers/tier_reads.h"
#include "storage/log/retention.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector {
namespace {

// Replaces the reader's choice of a segment with two steps that say where that segment comes from.
void add_segment_steps(const PartitionAt& at, Offset offset, api::LookupStep chosen,
                       std::vector<api::LookupStep>& steps) {
  const auto found = find_tier_segment(at, offset);
  if (found && *found) {
    const remote_log::RemoteSegment& segment = **found;
    const std::string choice = chosen.timestamp_ms
                                   ? fmt::format("the next whose largest timestamp, {}, is at or after the target",
                                                 storage::describe_time(segment.max_timestamp))
                                   : "the one that holds the target in this replica's leader epochs";
    chosen.says =
        fmt::format("of the segments in {}, {} (offsets {} to {}, {}) is {}", broker::kRemoteLogMetadataTopic,
                    segment.id.to_string(), segment.base_offset, segment.last_offset, size_words(segment.size), choice);
  }
  chosen.kind = api::LookupStepKind::catalog;
  steps.push_back(chosen);
  steps.push_back({.kind = api::LookupStepKind::download,
                   .segment = chosen.segment,
                   .says = fmt::format("its indexes and the needed blocks of its .log file come from {}, unless they "
                                       "are cached",
                                       at.tier->store->location)});
}

}  // namespace

Result<void> look_up_in_tier(const PartitionAt& at, api::Lookup& lookup) {
  const Offset log_start = at.log->log_start_offset();
  const Offset local_start = at.log->tiering().local_start_offset();
  const Offset from{lookup.offset.value_or(log_start.value)};
  if (at.tier == nullptr || from < log_start || from >= local_start) return {};

  storage::LookupTrace trace;
  std::string range = fmt::format("offset {} is between log start {} and local start {}, so only remote storage has it",
                                  from, log_start, local_start);
  if (lookup.offset) {
    TRY(trace_tier_offset(at, from, local_start, trace));
  } else {
    TRY(find_tier_time(at, TimestampMs{*lookup.timestamp_ms}, from, local_start, &trace));
    range = fmt::format("offsets {} to {} are only in remote storage, which is searched first", log_start,
                        local_start.value - 1);
  }
  tell_steps(trace.steps(), lookup);
  std::vector<api::LookupStep> steps{{.kind = api::LookupStepKind::bounds, .says = std::move(range)}};
  for (api::LookupStep& step : lookup.steps) {
    if (step.kind == api::LookupStepKind::segment && step.segment) {
      const Offset within = std::max(from, Offset{*step.segment});
      add_segment_steps(at, within, std::move(step), steps);
    } else {
      steps.push_back(std::move(step));
    }
  }
  lookup.steps = std::move(steps);
  lookup.in_remote_storage = lookup.found;
  if (!lookup.found) {
    lookup.segment.reset();
    lookup.steps.push_back({.kind = api::LookupStepKind::catalog,
                            .says = "no remote segment has such a record, so the search continues in the local log"});
  }
  return {};
}

}  // namespace cordwood::inspector
