// The part of repair_step.h that extends or replaces a whole log.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "broker/replication/repair/range_copy.h"
#include "broker/replication/repair/repair_step.h"
#include "storage/health/kept_records.h"

namespace cordwood::broker {
namespace {

using StepPtr = std::shared_ptr<RepairStep>;
using AfterCopy = std::function<void(const CopiedRange&)>;

bool step_goes_on(const RepairStep& step, const Result<void>& result) {
  if (!result) step.done(result.error());
  return result.has_value();
}

std::string why_copy_ended(const PeerReplica& peer, const CopiedRange& copied) {
  if (copied.end == CopiedRange::End::peer_failed) return copied.problem;
  return fmt::format("broker {} has no intact batch at offset {}", peer.id, copied.reached);
}

// Stages the peer's batches from `from` to its end. They are discarded unless the copy is complete.
void copy_to_end(const StepPtr& step, const PeerReplica& peer, CopyRange range, AfterCopy then) {
  range.to = peer.tip.end;
  range.allows_gaps = range.allows_unordered_epochs = true;
  copy_range(step->client, peer, step->log, std::move(range),
             [step, then = std::move(then)](const Result<CopiedRange>& copied) {
               if (!copied) return step->done(copied.error());
               if (copied->end == CopiedRange::End::complete || step_goes_on(*step, step->log->discard()))
                 then(*copied);
             });
}

enum class OldLog : std::uint8_t { is_covered, may_have_more, goes_on };

// Stages our own batches from `from` on. Returns false if they have a hole.
Result<bool> stage_own_tail(storage::HeldLog& log, Offset from) {
  while (true) {
    const storage::HeldLog::Read read = TRY(log.read(from));
    const storage::ReplicatedBatches own = storage::split_replicated_batches(read.batches);
    if (own.batches.empty()) return !read.hole_end;
    if (own.batches.front().info.base_offset < from) return false;
    TRY(log.stage(own.batches));
    from = next(own.batches.back().info.last_offset);
  }
}

// Goes on with a replacement that has begun at the peer's local start.
void copy_local_log(const StepPtr& step, const PeerReplica& peer, OldLog old, AfterCopy then) {
  copy_to_end(step, peer, {.from = peer.local_start}, [step, peer, old, then = std::move(then)](CopiedRange copied) {
    if (copied.end != CopiedRange::End::complete) return then(copied);
    if (old == OldLog::goes_on) {
      const Result<bool> is_staged = stage_own_tail(*step->log, peer.tip.end);
      if (!is_staged) return step->done(is_staged.error());
      if (!*is_staged) {
        copied.end = CopiedRange::End::lacking;
        return step_goes_on(*step, step->log->discard()) ? then(copied) : void();
      }
    }
    const auto keep_old = [&]() -> Result<void> {
      const std::string why =
          fmt::format("A repair replaced the log by that of broker {}, which differs from it.", peer.id);
      copied.problem = ". " + storage::keep_removed_records(step->fs, step->log->directory(), {Offset{0}}, why);
      return {};
    };
    if (old == OldLog::may_have_more && !step_goes_on(*step, step->log->with_files(keep_old))) return;
    // The leader has gone on meanwhile, and may have counted on records that only the old log had.
    const storage::HeldLog::Change change{
        .last_gap_end = copied.last_gap_end, .unordered_end = copied.unordered_end, .is_short = peer.is_leader};
    if (!step_goes_on(*step, step->log->commit(change))) return;
    step->log->advance_log_start(peer.log_start);
    then(copied);
  });
}

// Whether remote storage has those of our records that lie before the peer's local start.
Result<bool> is_covered_remotely(const RepairStep& step, const PeerReplica& peer, const RemoteStart& start) {
  const Offset from = std::max(TRY(step.log->local_start()), peer.log_start);
  const Offset end = std::min(TRY(step.log->tip()).end, peer.local_start);
  return from >= end || TRY(step.client.copied_end(*step.tiered, start.history, from)) >= end;
}

// Calls `then` after the commit, or after a copy that is not complete.
void replace_log(const StepPtr& step, const PeerReplica& peer, OldLog old, AfterCopy then) {
  if (peer.local_start == peer.log_start) {
    if (!step_goes_on(*step, step->log->begin_replacement(peer.log_start))) return;
    return copy_local_log(step, peer, old, std::move(then));
  }
  const auto on_start = [step, peer, old, then = std::move(then)](const Result<RemoteStart>& start) {
    if (!start) {
      return then(
          {.end = CopiedRange::End::peer_failed,
           .problem = fmt::format("broker {} has the offsets before {} in remote storage, which cannot be read: {}",
                                  peer.id, peer.local_start, start.error().message())});
    }
    const Result<bool> is_covered = is_covered_remotely(*step, peer, *start);
    if (!is_covered) return step->done(is_covered.error());
    if (!step_goes_on(*step, step->log->begin_replacement_after(start->prefix))) return;
    copy_local_log(step, peer, *is_covered || old != OldLog::is_covered ? old : OldLog::may_have_more, then);
  };
  const Result<LeaderEpoch> epoch = step->client.remote_epoch(peer, peer.local_start - OffsetDelta{1});
  if (!epoch) return on_start(epoch.error());
  step->client.find_remote_start(*step->tiered, peer.local_start, *epoch, peer.log_start, on_start);
}

RepairOutcome replacement_outcome(const PeerReplica& peer, const CopiedRange& copied) {
  return {.text = fmt::format("copied the whole log from broker {}{}", peer.id, copied.problem), .bytes = copied.bytes};
}

// Whether the peer's log is the beginning of ours, and our compaction has removed nothing after it.
bool is_uncompacted_prefix(const RepairStep& step, const PeerReplica& peer) {
  const storage::ReplicaHealth health = step.log->health();
  if (peer.tip.epoch < 0 || peer.tip.end < std::max(health.compacted_below, health.sparse_below)) return false;
  const Result<storage::HeldLog::Read> read = step.log->read(peer.tip.end - OffsetDelta{1});
  if (!read) return false;
  const storage::ReplicatedBatches own = storage::split_replicated_batches(read->batches);
  return !own.batches.empty() && next(own.batches.front().info.last_offset) == peer.tip.end &&
         own.batches.front().info.leader_epoch == peer.tip.epoch;
}

// Absent if the peer cannot be used.
std::optional<OldLog> old_log_beside(const RepairStep& step, storage::LogTip tip, const PeerReplica& peer) {
  // A follower's uncommitted records may be about to be replaced.
  if (!peer.is_leader && (step.has_leader || peer.has_diverged)) return std::nullopt;
  if (peer.is_leader || peer.tip >= tip || step.has_diverged) {
    return peer.tip.end < tip.end || step.has_diverged ? OldLog::may_have_more : OldLog::is_covered;
  }
  return is_uncompacted_prefix(step, peer) ? std::optional(OldLog::goes_on) : std::nullopt;
}

void refill_from(const StepPtr& step, storage::LogTip tip, std::size_t index,
                 const std::function<void(const RepairStep&)>& otherwise) {
  if (index == step->peers.replicas.size()) return otherwise(*step);
  const PeerReplica& peer = step->peers.replicas[index];
  const std::optional<OldLog> old = old_log_beside(*step, tip, peer);
  if (!old) return refill_from(step, tip, index + 1, otherwise);
  replace_log(step, peer, *old, [step, tip, index, peer, otherwise](const CopiedRange& copied) {
    if (copied.end == CopiedRange::End::complete) return step->done(replacement_outcome(peer, copied));
    if (copied.end == CopiedRange::End::peer_failed) step->peers.silence = copied.problem;
    refill_from(step, tip, index + 1, otherwise);
  });
}

class LogCompletion : public std::enable_shared_from_this<LogCompletion> {
 public:
  LogCompletion(RepairStep step, storage::LogTip tip)
      : step_(std::make_shared<RepairStep>(std::move(step))), tip_(tip) {}

  void start() {
    for (const PeerReplica& peer : step_->peers.replicas) {
      if (peer.has_corrupt_tip) step_->peers.silence = fmt::format("the last batch of broker {} is corrupt", peer.id);
    }
    const std::vector<PeerReplica>& peers = step_->peers.replicas;
    committed_end_ = std::max(step_->log->health().committed_end, step_->log->checkpoints().high_watermark);
    for (const PeerReplica& peer : peers) committed_end_ = std::max(committed_end_, peer.high_watermark);
    // The peers are in the order of their logs.
    const auto best = std::ranges::find(peers, false, &PeerReplica::has_diverged);
    const bool is_peer_better = best != peers.end() && (best->tip > tip_ || step_->has_diverged);
    end_ = is_peer_better ? best->tip.end : tip_.end;
    const bool shows_loss =
        is_peer_better || end_ < committed_end_ || tip_.end < step_->log->checkpoints().recovery_point;
    if (!step_->has_heard_all() && (!step_->is_impatient || shows_loss)) {
      return wait(fmt::format("the log ends at offset {}, another replica may have more, and {}", tip_.end,
                              step_->peers.silence));
    }
    if (end_ < committed_end_ && !step_->accepts_loss) {
      return step_->done(RepairOutcome{
          RepairOutcome::Kind::needs_operator,
          fmt::format("records were committed up to offset {}, but the best log of all replicas ends at {}",
                      committed_end_, end_)});
    }
    if (!is_peer_better && !step_->log->health().has_evidence()) return finish({});
    if (!is_peer_better) return finish({.text = fmt::format("no replica has more than its {} offsets", tip_.end)});
    best_ = *best;
    if (step_->has_diverged) return replace(OldLog::may_have_more);
    if (tip_.epoch < 0 || best_.log_start >= tip_.end) return replace(OldLog::is_covered);
    if (best_.local_start >= tip_.end) {
      const Result<LeaderEpoch> epoch = step_->client.remote_epoch(best_, tip_.end - OffsetDelta{1});
      return replace(epoch && epoch->value == tip_.epoch ? OldLog::is_covered : OldLog::may_have_more);
    }
    step_->client.read(best_, tip_.end - OffsetDelta{1},
                       [self = shared_from_this()](const Result<PeerBatches>& read) { self->on_common_batch(read); });
  }

 private:
  // If the peer has our last batch, it has all before it too.
  void on_common_batch(const Result<PeerBatches>& read) {
    if (best_.tip.end < tip_.end) return replace(OldLog::may_have_more);
    if (!read || read->valid.batches.empty()) {
      return wait(
          fmt::format("broker {} has a better log, but offset {} cannot be read there", best_.id, tip_.end.value - 1));
    }
    const storage::BatchInfo& batch = read->valid.batches.front().info;
    if (next(batch.last_offset) != tip_.end || batch.leader_epoch != tip_.epoch) {
      return replace(step_->is_compacted && batch.base_offset >= tip_.end ? OldLog::is_covered : OldLog::may_have_more);
    }
    if (!step_goes_on(*step_, step_->log->begin_extension())) return;
    copy_to_end(step_, best_, {.from = tip_.end, .min_base = tip_.end, .min_epoch = tip_.epoch},
                [self = shared_from_this()](const CopiedRange& copied) { self->on_extended(copied); });
  }

  void on_extended(const CopiedRange& copied) {
    if (copied.end != CopiedRange::End::complete) return wait(why_copy_ended(best_, copied));
    // The peer may have removed a tombstone for a value that we still have.
    if (copied.is_compacted && step_->is_compacted) return replace(OldLog::is_covered);
    if (!step_goes_on(*step_, step_->log->commit({copied.last_gap_end, copied.unordered_end}))) return;
    finish({.text = fmt::format("copied offsets {} to {} from broker {}", tip_.end, end_.value - 1, best_.id),
            .bytes = copied.bytes});
  }

  void replace(OldLog old) {
    replace_log(step_, best_, old, [self = shared_from_this()](const CopiedRange& copied) {
      if (copied.end != CopiedRange::End::complete) return self->wait(why_copy_ended(self->best_, copied));
      self->finish(replacement_outcome(self->best_, copied));
    });
  }

  void wait(std::string why) { step_->done(RepairOutcome{RepairOutcome::Kind::must_wait, std::move(why)}); }

  void finish(RepairOutcome outcome) {
    // Records that every other replica has deleted must not return.
    const std::vector<PeerReplica>& peers = step_->peers.replicas;
    if (!peers.empty() && step_->has_heard_all())
      step_->log->advance_log_start(std::ranges::min(peers, {}, &PeerReplica::log_start).log_start);
    if (!step_goes_on(*step_, step_->log->clear_short())) return;
    if (step_->accepts_loss && (end_ < committed_end_ || !step_->peers.silence.empty())) {
      outcome.kind = RepairOutcome::Kind::lost;
      outcome.text += fmt::format("{}as the operator has decided, any records from offset {} on are given up",
                                  outcome.text.empty() ? "" : "; ", end_);
    }
    step_->done(std::move(outcome));
  }

  const StepPtr step_;
  const storage::LogTip tip_;
  PeerReplica best_;
  Offset committed_end_;
  Offset end_;
};

}  // namespace

void refill_log(RepairStep step, const std::function<void(const RepairStep&)>& otherwise) {
  mark_diverged_logs(std::move(step), [otherwise](RepairStep marked) {
    const Result<storage::LogTip> tip = marked.log->tip();
    if (!tip) return marked.done(tip.error());
    refill_from(std::make_shared<RepairStep>(std::move(marked)), *tip, 0, otherwise);
  });
}

void complete_log(RepairStep step) {
  mark_diverged_logs(std::move(step), [](RepairStep marked) {
    const Result<storage::LogTip> tip = marked.log->tip();
    if (!tip) return marked.done(tip.error());
    // The next round fills the hole that has just been found.
    if (marked.log->health().needs_repair()) return marked.done(RepairOutcome());
    std::make_shared<LogCompletion>(std::move(marked), *tip)->start();
  });
}

}  // namespace cordwood::broker
