#include "storage/plan/plan.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "storage/plan/histories.h"

namespace cordwood::storage::recovery {
namespace {

using Kind = Sample::Kind;
using Match = Histories::Match;

Step wait_for(WaitReason reason, Offset offset, std::size_t copy = kOurs) {
  return {.action = Action::wait, .copy = copy, .offset = offset, .reason = reason};
}

// What the copies have at the cursor of a hole.
struct Offers {
  std::optional<std::size_t> ours;         // It has the batch that we lost.
  std::vector<Branch> candidates;          // Their batches fit, but are not known to be ours.
  std::optional<std::size_t> unconfirmed;  // Its batch fits, but may have a wrong offset.
  std::optional<std::size_t> remote;       // It has the offset in remote storage.
  bool is_superseded = false;              // The partition's history has another batch here, or none.
  bool has_gap = false;                    // An intact copy has no batch here.
  Offset next = kNoEnd;                    // No copy has a batch between the cursor and this offset.
};

// The next batch of a peer whose log goes on after ours.
struct Continuation {
  bool follows_hole = false;  // or is unconfirmed
  Offset base;
  Branch branch;
};

class Planner {
 public:
  Planner(const Facts& facts, Histories& histories)
      : facts_(facts), histories_(histories), copies_(facts.copies), cursor_(facts.progress.cursor) {}

  Step plan() {
    if (!facts_.missing) return plan_stale_log();
    if (const std::optional<Step> step = plan_doubted_epochs()) return *step;
    if (range().to != kNoEnd) return plan_hole();
    // Nothing shows where such bytes belong. The log is short afterwards.
    return range().bytes > ByteCount{0} ? Step{Action::cut} : plan_end();
  }

 private:
  const MissingRange& range() const { return *facts_.missing; }
  const Copy& ours() const { return copies_[kOurs]; }
  bool awaits_peer() const {
    return !facts_.accepts_loss && (facts_.has_silent_peer || std::ranges::any_of(copies_, &Copy::has_failed));
  }

  // --- a hole ---

  Step plan_hole() {
    if (cursor_ >= range().to) return plan_commit();
    const Offers offers = collect_offers();
    const Offset gap_end = std::min(offers.next, range().to);
    if (offers.ours) return {Action::copy, *offers.ours};
    if (const Offset start = log_start(); cursor_ < start)
      return {Action::skip_deleted, kOurs, std::min(start, gap_end)};
    if (offers.is_superseded) return {Action::cut};
    const bool has_all_bytes = range().bytes > ByteCount{0} && facts_.progress.bytes == range().bytes;
    if (has_all_bytes && range().is_in_compacted_part) return {Action::skip_compacted, kOurs, range().to};
    if (offers.has_gap && facts_.is_compacted && offers.candidates.empty())
      return {Action::skip_compacted, kOurs, gap_end};
    if (awaits_peer()) return wait_for(WaitReason::silent_peer, cursor_);
    // A guess or a gap here would look like evidence to the replica that must lead.
    const bool decides = facts_.must_lead || facts_.has_leader || facts_.is_alone;
    if (!offers.candidates.empty() && decides) return plan_candidates(offers.candidates);
    const bool awaits_leader = !decides && !facts_.accepts_loss;
    if (!offers.candidates.empty() && awaits_leader) return wait_for(WaitReason::no_leader, cursor_);
    if (offers.unconfirmed) return {Action::copy, *offers.unconfirmed};
    // The loss has been accepted before, on a peer or by the operator.
    if (offers.has_gap || is_given_up(gap_end))
      return {.action = Action::accept_gap, .offset = gap_end, .is_identical = offers.has_gap};
    if (offers.remote && !facts_.accepts_loss) return wait_for(WaitReason::remote_record, cursor_, *offers.remote);
    const Step loss = plan_loss(gap_end);
    return (loss.action == Action::accept_gap || loss.action == Action::wait) && awaits_leader
               ? wait_for(WaitReason::no_leader, cursor_)
               : loss;
  }

  // No copy has the offsets from the cursor to `gap_end`.
  Step plan_loss(Offset gap_end) const {
    // Followers could never reach the end of a log that ends with a gap.
    if (gap_end == range().to && !has_later_batches()) return {Action::cut};
    // A retry of the lost batch would follow its successors, and the producer would then repeat those.
    const bool is_committed = cursor_ < committed_end();
    if (range().is_unwritten && range().is_in_flight && !is_committed) return {Action::cut};
    const bool may_cut = cursor_ >= facts_.flushed_end && (facts_.is_alone || range().is_unwritten);
    if (may_cut && facts_.needs_unbroken_history) return {Action::cut};
    if (!facts_.progress.hides_outcome) return {Action::find_transactions};
    if (!*facts_.progress.hides_outcome) return {Action::accept_gap, kOurs, gap_end};
    return may_cut ? Step{Action::cut} : wait_for(WaitReason::unknown_outcome, cursor_);
  }

  // If any replica still has our batch, it is one of these. A cut could remove the last copy of our later batches.
  Step plan_candidates(const std::vector<Branch>& candidates) const {
    if (!has_later_batches() && !range().precedes_segments) return {Action::cut};
    const auto is_rival = [&](const Branch& other) { return other.first_epoch != candidates.front().first_epoch; };
    if (std::ranges::none_of(candidates, is_rival)) return {Action::copy, candidates.front().copy};
    const std::optional<std::size_t> chosen = histories_.choose(candidates);
    if (chosen && cursor_ < copies_[*chosen].high_watermark) return {Action::copy, *chosen};
    return facts_.accepts_loss ? Step{Action::cut} : wait_for(WaitReason::rival_batches, cursor_);
  }

  Offers collect_offers() {
    Offers offers;
    for (std::size_t i = 0; i < copies_.size() && !offers.ours && !offers.is_superseded; ++i) {
      const Copy& copy = copies_[i];
      if (i != kOurs && copy.has_only_remotely(cursor_)) offers.remote = i;
      const Sample found = cursor_ < copy.local_start ? Sample{.end = copy.local_start} : histories_.sample(i, cursor_);
      const bool is_gap = found.kind == Kind::batch && found.base > cursor_;
      offers.next = std::min(offers.next, is_gap ? found.base : found.end);
      offers.has_gap = offers.has_gap || (is_gap && i != kOurs && (copy.is_leader || !histories_.forks(i, found.end)));
      offers.is_superseded = copy.is_leader && cursor_ >= copy.tip.end;
      if (is_gap || found.kind == Kind::corrupt || found.kind == Kind::absent) continue;
      const Match match = belongs_in_hole(i, found);
      const bool is_committed = cursor_ < copy.high_watermark;
      if (found.kind == Kind::unconfirmed) {
        if (match != Match::no && found.base == cursor_) offers.unconfirmed = i;
      } else if (match == Match::yes) {
        offers.ours = i;
      } else if (match == Match::unknown) {
        offers.candidates.push_back({i, found.epoch, std::max(copy.tip.epoch, found.epoch), is_committed});
      } else {
        // A later epoch alone does not show that our batches were never committed.
        offers.is_superseded =
            copy.is_leader ||
            (is_committed && histories_.supersedes(i, true, cursor_ < ours().high_watermark) == Match::yes);
      }
    }
    return offers;
  }

  Match belongs_in_hole(std::size_t copy, const Sample& batch) {
    const bool is_in_order = batch.epoch >= facts_.progress.epoch && batch.epoch <= range().epoch_after;
    if (batch.base < facts_.progress.batches_end || batch.end > range().to) return Match::no;
    if (!is_in_order && !batch.is_legacy && !range().is_unordered) return Match::no;
    if (copies_[copy].is_leader || batch.is_legacy || batch.epoch == range().epoch_after) return Match::yes;
    const bool shares_later_batch =
        has_later_batches() && range().epoch_after != INT32_MAX &&
        (copies_[copy].tip.epoch == ours().tip.epoch || histories_.epoch_at(copy, range().to) == range().epoch_after);
    if (shares_later_batch) return Match::yes;
    if (!copies_[copy].is_remote && (copies_[copy].has_forked || histories_.forks(copy, range().from)))
      return Match::no;
    return range().is_unordered ? Match::unknown : histories_.matches_epoch_file(cursor_, batch.epoch);
  }

  // No checksum covers a leader epoch, but a controller from a backup also leaves epochs that do not ascend.
  std::optional<Step> plan_doubted_epochs() {
    if (range().doubted.empty() || cursor_ > std::max(range().from, ours().log_start)) return std::nullopt;
    bool is_refuted = false;
    for (std::size_t i = 1; i < copies_.size(); ++i) {
      const auto confirms = [&](const Sample& doubted) {
        const std::optional<std::int32_t> epoch = histories_.epoch_at(i, doubted.base);
        is_refuted = is_refuted || (epoch ? epoch != doubted.epoch : copies_[i].is_leader);
        return epoch == doubted.epoch;
      };
      if (std::ranges::all_of(range().doubted, confirms)) return Step{Action::keep};
    }
    const std::int32_t first = range().doubted.front().epoch;
    const bool is_impossible = range().doubted.size() == 1 && (first < 0 || first > facts_.leader_epoch);
    if (is_refuted || is_impossible) return std::nullopt;
    // A replica does not serve batches that it doubts, so all of them may be asking the same question.
    return awaits_peer() ? wait_for(WaitReason::silent_peer, cursor_) : Step{Action::keep};
  }

  bool has_later_batches() const { return ours().tip.end > range().to; }
  bool is_given_up(Offset end) const {
    return std::ranges::any_of(facts_.given_up,
                               [&](const auto& lost) { return lost.first < end && cursor_ < lost.second; });
  }

  // Without a leader, a replica that lags may not have learned of a deletion yet.
  Offset log_start() const {
    if (copies_.size() > 1 && copies_[1].is_leader) return copies_[1].log_start;
    return awaits_peer() ? Offset{0} : std::ranges::max_element(copies_, {}, &Copy::log_start)->log_start;
  }

  // A peer that goes on beyond the cursor with batches that we cannot use has another history.
  Offset committed_end() const {
    Offset end = facts_.committed_end;
    for (const Copy& copy : copies_) {
      if (copy.tip.epoch == ours().tip.epoch && range().to != kNoEnd) end = std::max(end, copy.high_watermark);
      if (copy.tip.end <= cursor_ || copy.tip.epoch < 0) end = std::max(end, copy.high_watermark);
    }
    return end;
  }

  // --- the end of a log that must lead ---

  Step plan_end() {
    const std::optional<Step> step = plan_better_log();
    const bool shows_loss = step || cursor_ > range().from || cursor_ < std::max(committed_end(), facts_.flushed_end);
    // Kafka would lead at once. A peer outside the ISR is not known to have anything that the checkpoints do not show.
    const bool may_go_alone = (facts_.led_alone && facts_.is_complete && ours().tip.epoch >= 0) ||
                              (facts_.has_waited && !facts_.has_evidence);
    if (awaits_peer() && (shows_loss || !may_go_alone)) return wait_for(WaitReason::silent_peer, cursor_);
    if (step) return *step;
    if (cursor_ < std::min(committed_end(), facts_.flushed_end) && !facts_.accepts_loss) {
      return wait_for(WaitReason::flushed_records, committed_end());
    }
    return plan_commit();
  }

  // Returns nothing if no peer has more of the partition's history.
  std::optional<Step> plan_better_log() {
    std::vector<Continuation> continuations;
    std::optional<std::size_t> detached;
    for (std::size_t i = 1; i < copies_.size(); ++i) {
      const Copy& copy = copies_[i];
      if (copy.has_failed || copy.has_forked) continue;
      if (histories_.forks(i)) {
        const Match wins = histories_.supersedes_readable_log(i);
        if (wins == Match::unknown) return wait_for(WaitReason::rival_batches, cursor_);
        if (wins == Match::yes && !(copy.is_incomplete && facts_.accepts_loss))
          return replace_by(i, OldLog::must_be_saved);
        continue;
      }
      Sample found = cursor_ < copy.local_start ? Sample() : histories_.sample(i, cursor_);
      const bool is_sound = found.kind == Kind::batch;
      while (found.kind == Kind::corrupt) found = histories_.sample(i, found.end);
      const Match match = follows_cursor(i, found);
      if (match == Match::unknown && !detached) detached = i;
      if (match != Match::yes) continue;
      // Logs that end in the same epoch cannot offer a rival.
      const auto is_same = [&](const Copy& other) {
        return other.tip.end <= cursor_ || other.tip.epoch == copy.tip.epoch;
      };
      if (is_sound && found.base == cursor_ && std::ranges::all_of(copies_, is_same)) return Step{Action::copy, i};
      continuations.push_back({!is_sound,
                               found.base,
                               {i, found.epoch, std::max(copy.tip.epoch, found.epoch), cursor_ < copy.high_watermark}});
    }
    const auto is_as_late = [&](const Continuation& one) {
      return one.branch.last_epoch >= copies_[*detached].tip.epoch;
    };
    if (detached && std::ranges::none_of(continuations, is_as_late)) return replace_by(*detached, OldLog::is_obsolete);
    return continuations.empty() ? std::nullopt : std::optional(plan_continuations(std::move(continuations)));
  }

  // Chooses a branch, and takes the first batch that any peer has of it.
  Step plan_continuations(std::vector<Continuation> continuations) const {
    std::ranges::stable_sort(continuations, {},
                             [](const Continuation& one) { return std::pair(one.follows_hole, one.base); });
    std::vector<Branch> branches;
    for (const Continuation& one : continuations) {
      // A later batch with a later epoch may continue any of the others.
      const auto is_as_late = [&](const Branch& other) { return other.first_epoch >= one.branch.first_epoch; };
      if (!one.follows_hole || one.base <= continuations.front().base || std::ranges::any_of(branches, is_as_late))
        branches.push_back(one.branch);
    }
    const std::optional<std::size_t> chosen = histories_.choose(branches);
    if (!chosen) return wait_for(WaitReason::rival_batches, cursor_);
    const std::int32_t epoch = std::ranges::find(branches, *chosen, &Branch::copy)->first_epoch;
    const Continuation first =
        *std::ranges::find(continuations, epoch, [](const Continuation& one) { return one.branch.first_epoch; });
    return first.follows_hole && first.base > cursor_ ? plan_peers_hole(first.branch.copy, first.base)
                                                      : Step{Action::copy, first.branch.copy};
  }

  // Whether the peer's next batch continues our log. That is unknown if the peer has deleted what would join them.
  Match follows_cursor(std::size_t copy, const Sample& found) {
    const Progress& progress = facts_.progress;
    const Copy& log = copies_[copy];
    const bool is_detached = cursor_ < log.local_start;
    if (found.kind == Kind::absent && !is_detached) return Match::no;
    const LogTip shown = is_detached ? log.tip : LogTip{found.epoch, next(found.base)};
    if (shown.epoch >= 0 && histories_.continues_our_log(copy, shown.end - OffsetDelta{1}, shown.epoch) == Match::no)
      return Match::no;
    if (!is_detached && found.base < cursor_) return progress.epoch < 0 ? Match::unknown : Match::no;
    if (!is_detached && (found.epoch == progress.epoch || progress.epoch < 0)) return Match::yes;
    const std::optional<std::int32_t> before =
        progress.epoch < 0 ? std::nullopt : histories_.epoch_at(copy, progress.batches_end - OffsetDelta{1});
    if (before ? before != progress.epoch : shown.epoch >= 0 && shown.epoch < progress.epoch) return Match::no;
    return is_detached || cursor_ == log.log_start ? Match::unknown : Match::yes;
  }

  // Every peer that goes on is corrupt at the cursor. The first batch after that is this one.
  Step plan_peers_hole(std::size_t copy, Offset base) const {
    // The peer may be about to cut a write that a power cut has torn.
    const bool is_committed = cursor_ < std::max(facts_.committed_end, copies_[copy].high_watermark);
    if (!is_committed && !facts_.has_waited && !facts_.accepts_loss)
      return wait_for(WaitReason::corrupt_peer, cursor_, copy);
    Step step = plan_loss(base);
    step.copy = copy;
    return step;
  }

  // --- whole logs ---

  // A compacted range may have a value that we removed along with its tombstone, or lack a tombstone for a value that
  // we still have. So it is used only if compaction has done the same on both sides, or as the last resort.
  Step plan_commit() {
    const Progress& progress = facts_.progress;
    const bool is_uncompacted = !progress.shows_compaction && range().from >= facts_.compacted_below;
    const bool has_same_size =
        progress.bytes == range().bytes && (progress.bytes > ByteCount{0} || range().was_cleaned);
    const bool is_empty = cursor_ <= std::max(range().from, ours().log_start);
    const bool is_identical = is_uncompacted || has_same_size || is_empty;
    if (facts_.is_compacted && !is_identical) {
      if (const std::optional<Step> step = plan_replacement()) return *step;
      if (awaits_peer()) return wait_for(WaitReason::silent_peer, range().from);
    }
    return {.action = Action::commit, .offset = committed_end(), .is_identical = is_identical};
  }

  // If no replica has more, ours has missed nothing.
  Step plan_stale_log() {
    if (const std::optional<Step> step = plan_replacement()) return *step;
    return facts_.has_leader || awaits_peer() ? wait_for(WaitReason::silent_peer, ours().tip.end) : Step{Action::keep};
  }

  std::optional<Step> plan_replacement() {
    for (std::size_t i = 1; i < copies_.size(); ++i) {
      const Copy& copy = copies_[i];
      // A follower's uncommitted records may be about to be replaced.
      if (copy.is_remote || copy.has_failed || copy.is_incomplete || (facts_.has_leader && !copy.is_leader)) continue;
      if (const std::optional<OldLog> old_log = old_log_beside(i)) return replace_by(i, *old_log);
    }
    return std::nullopt;
  }

  // Absent if the peer's log cannot take the place of ours.
  std::optional<OldLog> old_log_beside(std::size_t copy) {
    const Copy& log = copies_[copy];
    const Offset last = log.tip.end - OffsetDelta{1};
    const bool forks = histories_.forks(copy);
    const bool is_shorter = log.tip.end < ours().tip.end;
    if (log.is_leader) return forks || is_shorter ? OldLog::must_be_saved : OldLog::is_covered;
    if (forks)
      return facts_.must_lead && histories_.supersedes_readable_log(copy) == Match::yes
                 ? std::optional(OldLog::must_be_saved)
                 : std::nullopt;
    if (cursor_ > ours().tip.end) {
      return log.tip == LogTip{facts_.progress.epoch, cursor_} ? std::optional(OldLog::is_covered) : std::nullopt;
    }
    if (!is_shorter) {
      return histories_.continues_our_log(copy, last, log.tip.epoch) != Match::no ? std::optional(OldLog::is_covered)
                                                                                  : std::nullopt;
    }
    const bool is_prefix = log.tip.end >= facts_.compacted_below && histories_.epoch_at(kOurs, last) == log.tip.epoch;
    return is_prefix ? std::optional(OldLog::goes_on) : std::nullopt;
  }

  Step replace_by(std::size_t copy, OldLog old_log) const {
    if (copies_[copy].is_incomplete) return wait_for(WaitReason::corrupt_peer, cursor_, copy);
    return {.action = Action::replace, .copy = copy, .old_log = old_log};
  }

  const Facts& facts_;
  Histories& histories_;
  const std::vector<Copy>& copies_;
  const Offset cursor_;
};

}  // namespace

Step plan(const Facts& facts) {
  Histories histories(facts);
  const Step step = Planner(facts, histories).plan();
  return histories.request().value_or(step);
}

void advance(Facts& facts, const Step& step, ByteCount bytes) {
  Progress& progress = facts.progress;
  if (step.action != Action::copy) {
    progress.cursor = step.offset;
    progress.shows_compaction = progress.shows_compaction || step.action == Action::skip_compacted;
    return;
  }
  Histories histories(facts);
  const Sample batch = histories.sample(step.copy, progress.cursor);
  for (std::size_t i = 0; i < facts.copies.size(); ++i) {
    Copy& copy = facts.copies[i];
    copy.has_forked = copy.has_forked || histories.epoch_at(i, batch.base).value_or(batch.epoch) != batch.epoch;
    // The samples of a long copy would fill the memory.
    std::map<Offset, Sample>& samples = copy.samples;
    auto old = samples.upper_bound(facts.missing->from);
    if (old != samples.end() && old->second.from < facts.missing->from) ++old;
    while (old != samples.end() && old->first < progress.cursor) old = samples.erase(old);
  }
  progress = {batch.end, batch.end, batch.epoch, progress.bytes + bytes,
              progress.shows_compaction || batch.base > progress.cursor};
}

}  // namespace cordwood::storage::recovery
