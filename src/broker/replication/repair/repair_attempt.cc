// The part of repair_step.h that applies the steps of the plan. It decides nothing.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/replication/repair/repair_step.h"
#include "storage/plan/histories.h"
#include "storage/repair/held_log_facts.h"
#include "storage/repair/hole_transactions.h"

namespace cordwood::broker {
namespace {

namespace recovery = storage::recovery;

class RepairAttempt : public std::enable_shared_from_this<RepairAttempt> {
 public:
  explicit RepairAttempt(RepairStep step) : step_(std::move(step)), log_(*step_.log), facts_(step_.facts) {}

  void start() {
    if (const Result<void> added = storage::add_facts_of(log_, step_.hole, facts_); !added)
      return step_.done(added.error());
    // The next attempt fills the hole that the search for our last batch has just found.
    if (!step_.hole && log_.health().has_holes()) return step_.done(RepairOutcome());
    facts_.has_silent_peer = step_.peers.silence.has_value();
    if (step_.tiered && step_.hole && step_.hole->to) step_.peers.replicas.push_back(remote_tier());
    for (const PeerReplica& peer : step_.peers.replicas) {
      facts_.copies.push_back({peer.is_leader, peer.remote_history.has_value(), peer.log_start, peer.local_start,
                               peer.high_watermark, peer.tip});
    }
    start_ = facts_.progress;
    run();
  }

 private:
  using Action = recovery::Action;
  using Sample = recovery::Sample;

  // What has been staged, besides Facts::progress.
  struct Fill {
    bool has_begun = false;
    std::set<std::string> sources;
    storage::HoleTransactions transactions;
    std::optional<Offset> lost_from;
    Offset lost_to;
    bool contradicts_epoch_file = false;
  };

  const PeerReplica& peer(std::size_t copy) const { return step_.peers.replicas[copy - 1]; }
  Offset cursor() const { return facts_.progress.cursor; }

  // It serves the batches that have our epochs. If those are unknown, it serves the newest history that fits.
  PeerReplica remote_tier() const {
    const storage::Hole& hole = *step_.hole;
    const std::vector<storage::EpochEntry>& epochs = facts_.epochs;
    const bool knows_epochs = !epochs.empty() && epochs.front().start_offset <= cursor() &&
                              (hole.epoch_after == INT32_MAX || epochs.back().epoch.value >= hole.epoch_after);
    return {
        .partition = step_.tiered->name,
        .topic_id = step_.tiered->topic_id,
        .leader_epoch = LeaderEpoch{hole.epoch_after},
        .tip = {.end = *hole.to},
        .remote_history = remote_log::LogHistory(knows_epochs ? epochs : std::vector<storage::EpochEntry>(), *hole.to)};
  }

  void run() {
    while (true) {
      const recovery::Step step = recovery::plan(facts_);
      Result<void> applied;
      switch (step.action) {
        case Action::read:
          return read(step.copy, step.offset);
        case Action::find_transactions:
          applied = find_transactions();
          break;
        case Action::copy:
          if (batch_at_cursor(step.copy) == nullptr) return read(step.copy, cursor());
          applied = take(step, *batch_at_cursor(step.copy));
          break;
        case Action::skip_deleted:
        case Action::skip_compacted:
        case Action::accept_gap:
          applied = skip(step);
          break;
        case Action::commit:
          return step_.done(step_.hole ? commit_hole(step) : commit_end(step));
        case Action::keep:
          return step_.done(keep());
        case Action::replace:
          return replace(step);
        case Action::cut:
          return step_.done(cut());
        case Action::wait:
          return step_.done(wait(step));
      }
      if (!applied) return step_.done(applied.error());
    }
  }

  // --- facts ---

  void read(std::size_t copy, Offset offset) {
    const auto go_on = [self = shared_from_this(), copy, offset](Result<PeerBatches> found) {
      if (!found && copy == recovery::kOurs) return self->step_.done(found.error());
      found ? self->add_samples(copy, offset, std::move(*found)) : self->note_failure(copy, found.error());
      self->run();
    };
    if (copy == recovery::kOurs) return go_on(read_own(offset));
    if (!peer(copy).has_only_remotely(offset)) return step_.client.read(peer(copy), offset, go_on);
    const Result<LeaderEpoch> epoch = step_.client.remote_epoch(peer(copy), offset);
    if (!epoch && epoch.error().code != Errc::out_of_range) return go_on(epoch.error());
    add_sample(copy, {epoch ? Sample::Kind::batch : Sample::Kind::absent, offset, offset, next(offset),
                      epoch ? epoch->value : -1});
    run();
  }

  Result<PeerBatches> read_own(Offset offset) {
    const auto own = std::make_shared<const storage::HeldLog::Read>(TRY(log_.read(offset)));
    return PeerBatches{.valid = storage::split_replicated_batches(own->batches),
                       .next = std::max(own->hole_end.value_or(recovery::kNoEnd), next(offset)),
                       .owner = own,
                       .is_unconfirmed = own->hole_end.has_value()};
  }

  void add_samples(std::size_t copy, Offset from, PeerBatches found) {
    if (found.valid.batches.empty()) add_sample(copy, {Sample::Kind::corrupt, from, from, found.next});
    const Offset limit = facts_.missing ? facts_.missing->to : recovery::kNoEnd;
    for (const storage::BatchToAppend& batch : found.valid.batches) {
      const storage::BatchInfo& info = batch.info;
      // The header of a compressed legacy batch has only its last offset.
      const Offset base = info.magic < 2 && info.last_offset < limit ? from : info.base_offset;
      add_sample(copy, {found.is_unconfirmed ? Sample::Kind::unconfirmed : Sample::Kind::batch, std::min(from, base),
                        base, next(info.last_offset), info.leader_epoch, info.magic < 2});
      from = next(info.last_offset);
    }
    reads_[copy] = std::move(found);
  }

  void add_sample(std::size_t copy, const Sample& sample) {
    std::map<Offset, Sample>& samples = facts_.copies[copy].samples;
    samples.erase(samples.upper_bound(sample.from), samples.upper_bound(sample.end));
    samples[sample.end] = sample;
  }

  void note_failure(std::size_t copy, const Error& why) {
    step_.peers.silence = fmt::format("{} cannot be read: {}", peer(copy).name(), why.message());
    facts_.copies[copy].has_failed = true;
    // One failed request is no reason to give up the records of a peer that is running.
    facts_.accepts_loss = facts_.accepts_loss && step_.follows_failed_read;
  }

  Result<void> find_transactions() {
    facts_.progress.hides_outcome = !TRY(storage::find_doubtful_transactions(log_, facts_, fill_.transactions)).empty();
    return {};
  }

  // --- filling ---

  // Null unless the last read of the copy has it.
  const storage::BatchToAppend* batch_at_cursor(std::size_t copy) {
    const Offset last = facts_.copies[copy].samples.upper_bound(cursor())->first - OffsetDelta{1};
    const std::vector<storage::BatchToAppend>& batches = reads_[copy].valid.batches;
    const auto batch =
        std::ranges::lower_bound(batches, last, {}, [](const auto& one) { return one.info.last_offset; });
    return batch != batches.end() && batch->info.last_offset == last ? &*batch : nullptr;
  }

  Result<void> begin() {
    if (std::exchange(fill_.has_begun, true)) return {};
    if (!step_.hole) return log_.begin_extension();
    TRY(log_.begin_fill(*step_.hole));
    return step_.producer_snapshot ? log_.stage_producer_snapshot(step_.hole->from, *step_.producer_snapshot)
                                   : Result<void>();
  }

  Result<void> take(const recovery::Step& step, const storage::BatchToAppend& batch) {
    TRY(begin());
    TRY(log_.stage({&batch, 1}));
    const storage::BatchInfo& info = batch.info;
    if (step.copy != recovery::kOurs) fill_.sources.insert(peer(step.copy).name());
    storage::track_transaction(fill_.transactions, batch);
    if (recovery::Histories(facts_).matches_epoch_file(info.base_offset, info.leader_epoch) ==
        recovery::Histories::Match::no) {
      fill_.contradicts_epoch_file = true;
    }
    if (info.magic == 2 && batch.header.record_count <= batch.header.last_offset_delta)
      facts_.progress.shows_compaction = true;
    recovery::advance(facts_, step, info.size);
    return {};
  }

  Result<void> skip(const recovery::Step& step) {
    if (step.action == Action::skip_deleted) log_.advance_log_start(step.offset);
    if (step.action == Action::accept_gap) {
      TRY(begin());
      if (step_.hole && !step.is_identical && storage::overlaps(facts_.given_up, cursor(), step.offset)) {
        TRY(storage::stage_substitutes(log_, *step_.hole, facts_, step.offset, fill_.transactions));
      }
      fill_.lost_from = fill_.lost_from.value_or(cursor());
      fill_.lost_to = step.offset;
    }
    recovery::advance(facts_, step);
    return {};
  }

  // --- ending ---

  Result<RepairOutcome> install(const recovery::Step& step) {
    TRY(begin());
    TRY(log_.commit({.is_identical = facts_.is_compacted && step.is_identical,
                     .is_stale = facts_.is_compacted && !step.is_identical && facts_.progress.shows_compaction,
                     .forgets_later_epochs = !step_.hole && fill_.contradicts_epoch_file}));
    if (fill_.lost_from) {
      return RepairOutcome{
          RepairOutcome::Kind::lost,
          fmt::format("no replica has all of the offsets {} to {}, so consumers will skip the missing ones",
                      *fill_.lost_from, fill_.lost_to.value - 1),
          facts_.progress.bytes};
    }
    if (fill_.sources.empty()) return RepairOutcome();
    return RepairOutcome{.text = fmt::format("copied offsets {} to {} from {}", facts_.missing->from,
                                             cursor().value - 1, fmt::join(fill_.sources, " and ")),
                         .bytes = facts_.progress.bytes};
  }

  Result<RepairOutcome> commit_hole(const recovery::Step& step) {
    const storage::Hole& hole = *step_.hole;
    std::string saved;
    const bool drops_batches = hole.doubtful_bytes > ByteCount{0} && facts_.progress.bytes < hole.size();
    if (hole.size() > ByteCount{0} && (fill_.lost_from || drops_batches)) {
      const std::string why =
          fmt::format("A repair has not found all that was stored at offsets {} to {}.", hole.from, cursor().value - 1);
      saved = ". " + TRY(log_.save({hole.segment, FilePosition{0}, hole.segment}, why));
    }
    RepairOutcome outcome = TRY(install(step));
    if (fill_.lost_from) outcome.text += saved;
    return outcome;
  }

  Result<RepairOutcome> commit_end(const recovery::Step& step) {
    RepairOutcome outcome;
    if (facts_.has_evidence) outcome.text = fmt::format("no replica has more than its {} offsets", cursor());
    if (fill_.has_begun) outcome = TRY(install(step));
    // Records that every other replica has deleted must not return.
    const std::vector<PeerReplica>& peers = step_.peers.replicas;
    if (!peers.empty() && (!step_.peers.silence || facts_.accepts_loss)) {
      log_.advance_log_start(std::ranges::min(peers, {}, &PeerReplica::log_start).log_start);
    }
    TRY(log_.clear_short());
    const bool gives_up_peer = facts_.accepts_loss && facts_.has_evidence && step_.peers.silence;
    // A follower's high watermark lags, so a flushed record beyond it may have been acknowledged.
    if (cursor() >= std::max(step.offset, facts_.flushed_end) && !gives_up_peer) return outcome;
    outcome.kind = RepairOutcome::Kind::lost;
    if (!outcome.text.empty()) outcome.text += "; ";
    outcome.text += cursor() < step.offset ? fmt::format("the committed records at offsets {} to {} are lost", cursor(),
                                                         step.offset.value - 1)
                                           : fmt::format("any records from offset {} on are given up", cursor());
    return outcome;
  }

  Result<RepairOutcome> keep() {
    TRY(step_.hole ? log_.accept_epochs(*step_.hole) : log_.clear_stale());
    if (!step_.hole) return RepairOutcome();
    return RepairOutcome{
        .text = fmt::format(
            "kept the batches at offset {}: their leader epochs are out of order, but no replica has others",
            step_.hole->from)};
  }

  void replace(const recovery::Step& step) {
    const auto on_end = [self = shared_from_this(), copy = step.copy](const Result<Replacement>& end) {
      if (!end) return self->step_.done(end.error());
      if (end->outcome) return self->step_.done(*end->outcome);
      if (end->peer_failure) self->note_failure(copy, *end->peer_failure);
      self->facts_.copies[copy].is_incomplete = true;
      self->facts_.progress = self->start_;
      self->fill_ = {};
      self->run();
    };
    replace_log(step_, peer(step.copy), step.old_log, on_end);
  }

  Result<RepairOutcome> cut() {
    const storage::Hole& hole = *step_.hole;
    const bool is_loss = facts_.has_leader && hole.to && cursor() < facts_.committed_end;
    std::string text = fmt::format("removed the end of the log from offset {} on, {}", hole.from,
                                   is_loss ? "because the leader lacks committed records there" : "to fetch it again");
    // Any power cut can leave bytes after the last batch.
    if (hole.to || hole.doubtful_bytes > ByteCount{0} || hole.from < facts_.committed_end) {
      const std::string saved = TRY(log_.save({hole.segment, hole.start}, fmt::format("A repair {}.", text)));
      text += ". " + saved;
    }
    TRY(log_.cut(hole));
    return RepairOutcome{is_loss ? RepairOutcome::Kind::lost : RepairOutcome::Kind::repaired, std::move(text)};
  }

  RepairOutcome wait(const recovery::Step& step) const {
    using recovery::WaitReason;
    const bool needs_operator = step.reason == WaitReason::flushed_records ||
                                step.reason == WaitReason::rival_batches || step.reason == WaitReason::unknown_outcome;
    return {.kind = needs_operator ? RepairOutcome::Kind::needs_operator : RepairOutcome::Kind::must_wait,
            .text = explain(step),
            .names_remedy = step.reason == WaitReason::unknown_outcome || step.reason == WaitReason::no_leader,
            .has_failed_read = std::ranges::any_of(facts_.copies, &recovery::Copy::has_failed)};
  }

  std::string explain(const recovery::Step& step) const {
    using recovery::WaitReason;
    switch (step.reason) {
      case WaitReason::silent_peer:
        if (!facts_.missing) return "no other replica can be read to its end";
        if (step_.hole) return fmt::format("offset {} is missing, and {}", step.offset, *step_.peers.silence);
        return fmt::format("the log ends at offset {}, another replica may have more, and {}", start_.cursor,
                           *step_.peers.silence);
      case WaitReason::no_leader:
        return fmt::format(
            "offset {} is missing, and no replica leads. Do what the logs of the other brokers say. If they say "
            "nothing, run `cordwood recover-partition`",
            step.offset);
      case WaitReason::corrupt_peer:
        return fmt::format("{} has records beyond offset {}, but its log is corrupt", peer(step.copy).name(),
                           step.offset);
      case WaitReason::remote_record:
        return fmt::format("offset {} is missing, and {} has it in remote storage, where this broker cannot find it",
                           step.offset, peer(step.copy).name());
      case WaitReason::flushed_records:
        return fmt::format("records were committed up to offset {}, but the best log of all replicas ends at {}",
                           step.offset, cursor());
      case WaitReason::rival_batches:
        return fmt::format(
            "offset {} is missing, the other replicas have different batches there, and either may be the committed "
            "one",
            step.offset);
      case WaitReason::unknown_outcome:
        break;
    }
    return fmt::format(
        "no replica has offset {}, which may belong to a transaction. Restore the segment from a backup, or stop {} "
        "and run `cordwood repair --accept-loss` on {}. One replica is enough",
        step.offset, step_.hole ? "this broker" : peer(step.copy).name(),
        step_.hole ? log_.directory() : "its log directory");
  }

  RepairStep step_;
  storage::HeldLog& log_;
  recovery::Facts& facts_;
  recovery::Progress start_;
  std::map<std::size_t, PeerBatches> reads_;  // the latest of each copy
  Fill fill_;
};

}  // namespace

void attempt_repair(RepairStep step) {
  std::make_shared<RepairAttempt>(std::move(step))->start();
}

}  // namespace cordwood::broker
