// The part of repair_step.h that works inside a log.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/replication/repair/range_copy.h"
#include "broker/replication/repair/repair_step.h"
#include "storage/health/kept_records.h"

namespace cordwood::broker {
namespace {

using storage::Hole;

// A Kafka broker does not say where its corrupt range ends, so it is asked offset by offset, up to this many times.
constexpr int kMaxFruitlessGaps = 1000;

// After a crash, the file may lack the latest epochs. It would then assign their offsets to an earlier one.
std::vector<storage::EpochEntry> epochs_if_complete(storage::HeldLog& log, const Hole& hole) {
  std::vector<storage::EpochEntry> epochs = log.epochs();
  const bool knows_next_batch =
      hole.epoch_after == INT32_MAX || std::ranges::any_of(epochs, [&](const storage::EpochEntry& entry) {
        return entry.epoch.value == hole.epoch_after && entry.start_offset <= hole.to;
      });
  if (!knows_next_batch) epochs.clear();
  return epochs;
}

class HoleFiller : public std::enable_shared_from_this<HoleFiller> {
 public:
  HoleFiller(RepairStep step, const Hole& hole, std::optional<ByteVector> producer_snapshot)
      : step_(std::move(step)),
        hole_(hole),
        producer_snapshot_(std::move(producer_snapshot)),
        checkpoints_(step_.log->checkpoints()),
        epochs_(epochs_if_complete(*step_.log, hole)),
        to_(*hole.to) {
    const Result<storage::LogTip> tip = step_.log->tip();
    if (tip && hole.epoch_after != INT32_MAX) last_epoch_ = tip->epoch;
    has_later_batches_ = !tip || tip->end > to_;
    if (step_.tiered) remote_ = remote_source();
  }

  // In a compacted log, a peer's range may have a value that we removed along with its tombstone, or lack a tombstone
  // for a value that we still have. So it is used only if compaction has done the same on both sides.
  void try_identical_range(std::size_t index) {
    if (index == step_.peers.replicas.size()) {
      return refill_log(step_, [self = shared_from_this()](const RepairStep& step) {
        self->step_.peers.silence = step.peers.silence;
        self->step_.has_heard_all() ? self->merge() : self->wait();
      });
    }
    if (!begin()) return;
    CopyRange range = range_for(step_.peers.replicas[index]);
    range.allows_gaps = true;
    copy_from(index, std::move(range), [this, index](const CopiedRange& copied) {
      const bool is_same = is_same_range(copied);
      if (copied.end == CopiedRange::End::diverged) return cut();
      if (copied.end != CopiedRange::End::complete || !is_same) {
        const bool is_beyond_leader = step_.peers.replicas[index].is_leader &&
                                      copied.end == CopiedRange::End::lacking &&
                                      copied.reached >= step_.peers.replicas[index].tip.end;
        return is_beyond_leader ? cut() : try_identical_range(index + 1);
      }
      note(index, copied);
      commit(true);
    });
  }

  // Takes each batch from whichever peer has it.
  void merge() {
    if (begin()) fill_from(0);
  }

 private:
  using BatchId = std::pair<Offset, std::int32_t>;  // the last offset and the leader epoch

  // The sources are the peers, and then the remote tier.
  std::size_t source_count() const { return step_.peers.replicas.size() + (remote_ ? 1 : 0); }
  const PeerReplica& source(std::size_t index) const {
    return index < step_.peers.replicas.size() ? step_.peers.replicas[index] : *remote_;
  }

  // A remote batch is ours if it has the epoch that our log had there. Without our epochs, it is judged like a batch
  // that a follower has not seen committed.
  PeerReplica remote_source() const {
    const bool knows_epochs =
        !epochs_.empty() && epochs_.front().start_offset <= std::max(hole_.from, checkpoints_.log_start);
    return {.partition = step_.tiered->name,
            .topic_id = step_.tiered->topic_id,
            .leader_epoch = LeaderEpoch{hole_.epoch_after},
            .tip = {.end = to_},
            .remote_history = remote_log::LogHistory(knows_epochs ? epochs_ : std::vector<storage::EpochEntry>(), to_)};
  }

  bool is_same_range(const CopiedRange& copied) const {
    const storage::ReplicaHealth health = step_.log->health();
    if (!copied.is_compacted && hole_.from >= std::max(health.compacted_below, health.sparse_below)) return true;
    // An empty range may have held a tombstone, unless our own compaction has been past it.
    return copied.bytes == hole_.size() && (copied.bytes > ByteCount{0} || to_ <= checkpoints_.cleaned_below);
  }

  bool begin() {
    cursor_ = std::clamp(checkpoints_.log_start, hole_.from, to_);
    min_base_ =
        hole_.segment == hole_.from && hole_.from == cursor_ && hole_.end == FilePosition{0} ? Offset{0} : hole_.from;
    last_gap_end_ = cursor_ > hole_.from ? cursor_ : Offset{0};
    epoch_ = hole_.epoch_before;
    next_ = Offset{INT64_MAX};
    if (!succeeds(step_.log->begin_fill(hole_))) return false;
    return !producer_snapshot_ || succeeds(step_.log->stage_producer_snapshot(hole_.from, *producer_snapshot_));
  }

  bool succeeds(const Result<void>& result) {
    if (!result) step_.done(result.error());
    return result.has_value();
  }

  // An offset and a leader epoch identify a batch. Any other batch is ours only if it is committed or the leader has
  // it.
  CopyRange range_for(const PeerReplica& peer) {
    // Two logs that have a batch of the same epoch agree on everything before it.
    const bool agrees = peer.tip.epoch == hole_.epoch_after || (last_epoch_ >= 0 && peer.tip.epoch == last_epoch_);
    const bool is_unordered = hole_.from < step_.log->health().unordered_below;
    const auto belongs = [this, peer, agrees, is_unordered](const storage::BatchInfo& batch) {
      const bool is_unknown_epoch = epochs_.empty() || epochs_.back().epoch.value < batch.leader_epoch;
      if (is_unknown_epoch && batch.last_offset < takes_any_below_) return true;
      const auto after = std::ranges::upper_bound(epochs_, batch.base_offset, {}, &storage::EpochEntry::start_offset);
      const bool is_ours = peer.is_leader || agrees || batch.last_offset < peer.high_watermark ||
                           batch.leader_epoch == hole_.epoch_after ||
                           (after != epochs_.begin() && std::prev(after)->epoch.value == batch.leader_epoch);
      if (is_ours) return true;
      const bool epoch_fits = is_unordered || (batch.leader_epoch >= epoch_ && batch.leader_epoch <= hole_.epoch_after);
      const bool fits = batch.last_offset < to_ && (batch.magic < 2 || (epoch_fits && batch.base_offset >= min_base_));
      if (!is_unknown_epoch || !fits) return false;
      const BatchId id{batch.last_offset, batch.leader_epoch};
      candidates_.insert(id);
      return chosen_ == id;
    };
    return {cursor_, to_, min_base_, false, epoch_, hole_.epoch_after, belongs, is_unordered};
  }

  void copy_from(std::size_t index, CopyRange range, std::function<void(const CopiedRange&)> then) {
    // An object that is lost would otherwise keep the replica waiting for ever.
    const bool may_fail = source(index).remote_history && step_.accepts_loss;
    copy_range(step_.client, source(index), step_.log, std::move(range),
               [self = shared_from_this(), may_fail, then = std::move(then)](const Result<CopiedRange>& copied) {
                 if (!copied) return self->step_.done(copied.error());
                 if (copied->end == CopiedRange::End::peer_failed && !may_fail) self->note_failure(*copied);
                 then(*copied);
               });
  }

  void note_failure(const CopiedRange& copied) {
    step_.peers.silence = copied.problem;
    has_failed_peer_ = true;
  }

  void note(std::size_t index, const CopiedRange& copied) {
    if (copied.bytes > ByteCount{0}) sources_.insert(source(index).name());
    bytes_ += copied.bytes;
    min_base_ = cursor_ = copied.reached;
    epoch_ = copied.last_epoch;
    last_gap_end_ = std::max(last_gap_end_, copied.last_gap_end);
  }

  // Asks the peers from `index` on for the batch at the cursor.
  void fill_from(std::size_t index) {
    if (cursor_ >= to_) return commit(false);
    if (index == 0) {
      next_ = Offset{INT64_MAX};
      has_peer_with_gap_ = has_other_batch_ = false;
      candidates_.clear();
    }
    if (index == source_count()) return pass_gap();
    copy_from(index, range_for(source(index)), [this, index](const CopiedRange& copied) {
      if (copied.end == CopiedRange::End::diverged) return cut();
      if (copied.reached > cursor_) {
        note(index, copied);
        return fill_from(0);
      }
      has_other_batch_ = has_other_batch_ || copied.has_other_batch;
      if (copied.end == CopiedRange::End::lacking) next_ = std::min(next_, copied.next);
      has_peer_with_gap_ = has_peer_with_gap_ || copied.is_compacted;
      fill_from(index + 1);
    });
  }

  // No peer that responded has the batch at the cursor.
  void pass_gap() {
    if (has_failed_peer_) return wait();
    const std::vector<PeerReplica>& peers = step_.peers.replicas;
    const PeerReplica* const leader = step_.peers.leader();
    Offset committed_end = std::max(checkpoints_.high_watermark, step_.log->health().committed_end);
    Offset deleted_below{0};
    for (const PeerReplica& peer : peers) {
      committed_end = std::max(committed_end, peer.high_watermark);
      // A replica that lags may not have learned of the deletion yet.
      if (step_.has_heard_all()) deleted_below = std::max(deleted_below, peer.log_start);
    }
    if (leader != nullptr) deleted_below = leader->log_start;

    if (cursor_ < deleted_below) {
      step_.log->advance_log_start(std::min(deleted_below, to_));
      return skip_to(std::min({deleted_below, next_, to_}));
    }
    if (leader != nullptr && cursor_ >= leader->tip.end) return cut();
    // The corrupt bytes are all replaced, so our own compaction had removed the rest.
    if (bytes_ > ByteCount{0} && bytes_ == hole_.size() && to_ <= step_.log->health().compacted_below) {
      return skip_to(to_);
    }
    if (!step_.has_heard_all()) return wait();
    // We know that our batch was committed, but not its epoch. If any replica still has it, it is this one.
    if (has_other_batch_ && cursor_ < committed_end && takes_any_below_ < committed_end) {
      takes_any_below_ = committed_end;
      return fill_from(0);
    }
    // The high watermarks are only lower bounds, so a cut could remove the last copy of committed batches.
    if (has_later_batches_ && (candidates_.size() == 1 || (candidates_.size() > 1 && !step_.accepts_loss))) {
      return choose_candidate();
    }
    const auto tiered =
        std::ranges::find_if(peers, [&](const PeerReplica& peer) { return peer.has_only_remotely(cursor_); });
    if (tiered != peers.end() && !has_peer_with_gap_ && !step_.accepts_loss) {
      step_.peers.silence =
          fmt::format("broker {} has it in remote storage, where this broker cannot find it", tiered->id);
      return wait();
    }
    if (has_peer_with_gap_ && step_.is_compacted) {
      may_lack_tombstone_ = true;
      return skip_to(std::min(next_, to_));
    }
    if ((next_ == Offset{INT64_MAX} || has_other_batch_) && cursor_ >= committed_end) return cut();
    // Followers could never reach the end of a log that ends with a gap.
    if (next_ >= to_ && hole_.epoch_before >= 0 && hole_.epoch_after == INT32_MAX) return cut();
    if (!may_accept_gap()) return;
    if (!lost_from_) lost_from_ = cursor_;
    lost_to_ = ++gaps_ > kMaxFruitlessGaps ? to_ : std::min(next_, to_);
    min_base_ = lost_to_;
    if (succeeds(step_.log->stage_substitutes(hole_, cursor_, lost_to_))) skip_to(lost_to_);
  }

  // If any replica still has our batch at the cursor, it is a candidate. The peers may differ from the next batch on,
  // so each choice covers one batch.
  void choose_candidate() {
    if (candidates_.size() > 1) {
      return give_up({RepairOutcome::Kind::needs_operator,
                      fmt::format("offset {} is missing, the other replicas have different batches there, and the "
                                  "records from offset {} on may be committed",
                                  cursor_, to_)});
    }
    chosen_ = *candidates_.begin();
    fill_from(0);
  }

  void skip_to(Offset offset) {
    last_gap_end_ = cursor_ = offset;
    fill_from(0);
  }

  // Without its marker, a transaction would stay open, or would share the fate of the producer's next one.
  bool may_accept_gap() {
    // The operator has accepted the loss, here or on the peer.
    if (has_peer_with_gap_ || storage::overlaps(step_.log->health().given_up, cursor_, std::min(next_, to_)))
      return true;
    if (hole_.size() == hole_.doubtful_bytes) return true;
    const Result<bool> is_risky = step_.log->may_hide_transactions(hole_);
    if (!is_risky) {
      step_.done(is_risky.error());
    } else if (*is_risky) {
      give_up({RepairOutcome::Kind::needs_operator,
               fmt::format(
                   "no replica has offset {}, which may belong to a transaction. Restore the segment from a "
                   "backup, or stop this broker and run `cordwood repair --accept-loss` on {}. One replica is enough",
                   cursor_, step_.log->directory()),
               {},
               true});
    }
    return is_risky && !*is_risky;
  }

  void wait() {
    give_up({RepairOutcome::Kind::must_wait,
             fmt::format("offset {} is missing, and {}", std::max(cursor_, hole_.from), step_.peers.silence)});
  }

  void give_up(RepairOutcome outcome) {
    if (succeeds(step_.log->discard())) step_.done(std::move(outcome));
  }

  void cut() { step_.done(cut_at_hole(step_.fs, *step_.log, hole_)); }

  void commit(bool is_identical) {
    RepairOutcome outcome{.bytes = bytes_};
    if (!sources_.empty()) {
      outcome.text =
          fmt::format("copied offsets {} to {} from {}", hole_.from, to_.value - 1, fmt::join(sources_, " and "));
    }
    if (lost_from_ && !(step_.is_compacted && hole_.size() == ByteCount{0})) {
      outcome.kind = RepairOutcome::Kind::lost;
      outcome.text = fmt::format("no replica has all of the offsets {} to {}, so consumers will skip the missing ones",
                                 *lost_from_, lost_to_.value - 1);
      if (hole_.size() > ByteCount{0})
        outcome.text += ". " + keep({hole_.segment, FilePosition{0}, hole_.segment}, outcome.text);
    }
    const storage::HeldLog::Change change{
        .last_gap_end = last_gap_end_, .is_identical = is_identical, .is_stale = may_lack_tombstone_};
    if (succeeds(step_.log->commit(change))) {
      step_.done(std::move(outcome));
    }
  }

  std::string keep(const storage::RemovedPart& part, const std::string& why) {
    std::string kept;
    const Result<void> ran = step_.log->with_files([&]() -> Result<void> {
      kept = storage::keep_removed_records(step_.fs, step_.log->directory(), part, "A repair found that " + why + ".");
      return {};
    });
    return ran ? kept : ran.error().message();
  }

  RepairStep step_;
  const Hole hole_;
  const std::optional<ByteVector> producer_snapshot_;
  std::optional<PeerReplica> remote_;  // stands for the remote tier
  const storage::HeldLog::Checkpoints checkpoints_;
  const std::vector<storage::EpochEntry> epochs_;
  const Offset to_;
  std::int32_t last_epoch_ = -1;    // of our last batch, if that follows the hole
  bool has_later_batches_ = false;  // our log goes on after the hole

  Offset cursor_;
  Offset min_base_;
  std::int32_t epoch_ = -1;
  Offset next_;  // the lowest offset above the cursor that a peer may have
  Offset last_gap_end_;
  Offset takes_any_below_{0};
  std::set<BatchId> candidates_;  // the peers' batches at the cursor that may be ours, but are not known to be
  std::optional<BatchId> chosen_;
  ByteCount bytes_;
  std::set<std::string> sources_;
  std::optional<Offset> lost_from_;
  Offset lost_to_;
  int gaps_ = 0;
  bool has_failed_peer_ = false;
  bool may_lack_tombstone_ = false;
  bool has_other_batch_ = false;    // a peer has a batch of another leader at the cursor
  bool has_peer_with_gap_ = false;  // a peer whose log is intact at the cursor has nothing there
};

}  // namespace

void fill_hole(RepairStep step, const Hole& hole) {
  const bool needs_care = step.is_compacted && *hole.to > std::max(hole.from, step.log->checkpoints().log_start);
  const auto filler = std::make_shared<HoleFiller>(std::move(step), hole, std::nullopt);
  return needs_care ? filler->try_identical_range(0) : filler->merge();
}

void fill_head(RepairStep step, const Hole& hole, ByteVector producer_snapshot) {
  std::make_shared<HoleFiller>(std::move(step), hole, std::move(producer_snapshot))->merge();
}

Result<RepairOutcome> cut_at_hole(io::FileSystem& fs, storage::HeldLog& log, const Hole& hole) {
  std::string text = fmt::format("removed the end of the log from offset {} on, to fetch it again", hole.from);
  // Any power cut can leave bytes after the last batch.
  if (hole.to || hole.doubtful_bytes > ByteCount{0} || hole.from < log.checkpoints().high_watermark) {
    TRY(log.with_files([&]() -> Result<void> {
      const std::string why = fmt::format("A repair {}.", text);
      text += ". " + storage::keep_removed_records(fs, log.directory(), {hole.segment, hole.start}, why);
      return {};
    }));
  }
  TRY(log.cut(hole));
  return RepairOutcome{.text = std::move(text)};
}

}  // namespace cordwood::broker
