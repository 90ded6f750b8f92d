// The part of repair_step.h that works before the first segment of a tiered log.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "broker/replication/repair/repair_step.h"

namespace cordwood::broker {
namespace {

// The lowest offset from `from` on that a peer which responded has on its disk.
Offset first_offset_on_a_peer(const PeerSurvey& peers, Offset from) {
  Offset first{INT64_MAX};
  for (const PeerReplica& peer : peers.replicas) {
    if (peer.tip.end > from) first = std::min(first, std::max(peer.local_start, from));
  }
  return first;
}

void wait_for_head(const RepairStep& step, Offset from, const std::string& why) {
  step.done(RepairOutcome{RepairOutcome::Kind::must_wait, fmt::format("offset {} is missing, and {}", from, why)});
}

void leave_head_missing(const RepairStep& step, RepairOutcome outcome) {
  if (const Result<void> accepted = step.log->accept_missing_head(); !accepted) return step.done(accepted.error());
  step.done(std::move(outcome));
}

// The recovery of the new first segment starts from the producer state before it.
void refill_head(RepairStep step, const storage::Hole& hole, const remote_log::LogHistory& history) {
  step.hole = hole;
  const Offset log_start = step.log->checkpoints().log_start;
  const Offset last_remote = hole.from - OffsetDelta{1};
  const std::optional<LeaderEpoch> epoch = history.epoch_of(last_remote);
  if (hole.from <= log_start || !epoch) return attempt_repair(std::move(step));
  const Result<Offset> copied_end = step.client.copied_end(*step.tiered, history, last_remote);
  if (!copied_end) return wait_for_head(step, hole.from, copied_end.error().message());
  if (*copied_end < hole.from) return attempt_repair(std::move(step));
  step.client.find_remote_start(
      *step.tiered, hole.from, *epoch, log_start, [step, hole](Result<RemoteStart> start) mutable {
        if (start) step.producer_snapshot = std::move(start->prefix.producer_snapshot);
        if (start || step.facts.accepts_loss) return attempt_repair(step);
        wait_for_head(step, hole.from, "remote storage cannot be read: " + start.error().message());
      });
}

}  // namespace

void repair_tiered_head(RepairStep step) {
  const storage::Hole hole = *step.hole;
  const Offset first_segment = *hole.to;
  if (const PeerReplica* const leader = step.peers.leader()) {
    step.log->advance_log_start(std::min(leader->log_start, first_segment));
  }
  const remote_log::LogHistory history(step.log->epochs(), first_segment);
  const Offset wanted = std::max(hole.from, step.log->checkpoints().log_start);
  const Result<Offset> missing = step.client.copied_end(*step.tiered, history, wanted);
  if (!missing) return wait_for_head(step, wanted, missing.error().message());
  if (*missing >= first_segment) return leave_head_missing(step, {});

  const Offset available = first_offset_on_a_peer(step.peers, *missing);
  if (available > *missing && step.peers.silence && !step.facts.accepts_loss) {
    return wait_for_head(step, *missing, *step.peers.silence);
  }
  const Result<Offset> from = step.client.copied_end(*step.tiered, history, std::min(available, first_segment));
  if (!from) return wait_for_head(step, *missing, from.error().message());
  if (*from < first_segment) {
    storage::Hole rest = hole;
    rest.segment = rest.from = *from;
    return refill_head(std::move(step), rest, history);
  }
  // The records may well be in the store, if it is __remote_log_metadata that has lost some. So no gap is accepted.
  const auto has_deleted = [&](const PeerReplica& peer) { return peer.log_start > *missing; };
  if (std::ranges::any_of(step.peers.replicas, has_deleted)) return leave_head_missing(step, {});
  leave_head_missing(step, {.kind = RepairOutcome::Kind::lost,
                            .text = fmt::format("no replica has offset {}, and no remote segment is known to hold it. "
                                                "Reading it fails; run `cordwood verify` to look for its objects",
                                                *missing)});
}

}  // namespace cordwood::broker
