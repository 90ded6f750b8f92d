#include "storage/plan/histories.h"

#include <algorithm>
#include <array>
#include <iterator>

namespace cordwood::storage::recovery {

Sample Histories::sample(std::size_t copy, Offset offset) {
  const Copy& log = facts_.copies[copy];
  if (log.has_failed || offset >= log.tip.end) return {};
  if (offset < log.log_start) return {.end = log.log_start};
  const auto known = log.samples.upper_bound(offset);
  if (known != log.samples.end() && known->second.from <= offset) return known->second;
  if (!request_) request_ = {.action = Action::read, .copy = copy, .offset = offset};
  return {};
}

std::optional<std::int32_t> Histories::epoch_at(std::size_t copy, Offset offset) {
  const Sample found = sample(copy, offset);
  return found.kind == Sample::Kind::batch && found.base <= offset ? std::optional(found.epoch) : std::nullopt;
}

// A peer that ends in the same epoch has the same history, and may have batches where this one has none.
bool Histories::forks(std::size_t copy, Offset end) {
  const LogTip tip = facts_.copies[copy].tip;
  for (std::size_t twin = 1; twin < facts_.copies.size(); ++twin) {
    const bool is_twin = twin == copy || (tip.epoch >= 0 && facts_.copies[twin].tip.epoch == tip.epoch);
    if (is_twin && differs(twin, std::min(end, tip.end))) return true;
  }
  return false;
}

bool Histories::differs(std::size_t copy, Offset end) {
  const LogTip ours = facts_.copies[kOurs].tip;
  const LogTip theirs = facts_.copies[copy].tip;
  if (ours.epoch == theirs.epoch || ours.epoch < 0) return false;
  const Offset common_end = std::min(ours.end, theirs.end);
  const Offset first = std::max(facts_.copies[kOurs].local_start, facts_.copies[copy].log_start);
  const Offset last = std::min(common_end, end) - OffsetDelta{1};
  // Within one history, the log with the later epoch is the longer one, unless a controller came from a backup.
  const bool tips_clash = end >= common_end && theirs.epoch >= 0 && std::max(ours, theirs).end == common_end;
  // Where either log has no batch, it looks further back, in growing steps.
  for (OffsetDelta back{0}; back == OffsetDelta{0} || last - back >= first; back.value += 1 + (back.value / 2)) {
    const Offset offset = last - back;
    const std::optional<std::int32_t> our_epoch = next(offset) == ours.end ? ours.epoch : epoch_at(kOurs, offset);
    const std::optional<std::int32_t> their_epoch = epoch_at(copy, offset);
    if (our_epoch && their_epoch) return our_epoch != their_epoch;
    if (tips_clash || their_epoch > ours.epoch || (theirs.epoch >= 0 && our_epoch > theirs.epoch)) return true;
  }
  return false;
}

Histories::Match Histories::matches_epoch_file(Offset offset, std::int32_t epoch) const {
  const std::vector<EpochEntry>& epochs = facts_.epochs;
  const auto later = std::ranges::upper_bound(epochs, offset, {}, &EpochEntry::start_offset);
  if (later == epochs.begin()) return Match::unknown;
  const EpochEntry listed = *std::prev(later);
  if (later != epochs.end()) return epoch == listed.epoch.value ? Match::yes : Match::no;
  // After a crash, the file may lack the entries that would end its last epoch.
  return epoch < listed.epoch.value ? Match::no : Match::unknown;
}

Histories::Match Histories::continues_our_log(std::size_t copy, Offset offset, std::int32_t epoch) const {
  const bool outlasts_batches =
      !facts_.epochs.empty() && facts_.epochs.back().start_offset >= facts_.copies[kOurs].tip.end;
  if (!facts_.is_complete || !outlasts_batches) return Match::unknown;
  const Match match = matches_epoch_file(offset, epoch);
  const bool is_committed = offset < facts_.copies[copy].high_watermark;
  return match == Match::no && supersedes(copy, is_committed, false) == Match::yes ? Match::unknown : match;
}

Histories::Match Histories::supersedes(std::size_t copy, bool is_committed, bool is_ours_committed) const {
  const std::int32_t theirs = facts_.copies[copy].tip.epoch;
  const std::int32_t ours = facts_.copies[kOurs].tip.epoch;
  if (facts_.is_complete) {
    // Our log had every committed record, unless its disk was rolled back to a time before that epoch.
    const bool is_later = theirs > std::max(ours, facts_.epochs.empty() ? -1 : facts_.epochs.back().epoch.value);
    return is_later && is_committed && !is_ours_committed ? Match::yes : Match::no;
  }
  const std::optional<std::size_t> winner =
      choose(std::array{Branch{kOurs, ours, ours, is_ours_committed}, Branch{copy, theirs, theirs, is_committed}});
  return !winner ? Match::unknown : *winner == copy ? Match::yes : Match::no;
}

Histories::Match Histories::supersedes_readable_log(std::size_t copy) {
  // The peers on our side know how much of it was committed.
  Offset committed_end{0};
  for (std::size_t ally = 0; ally < facts_.copies.size(); ++ally) {
    const Copy& log = facts_.copies[ally];
    if (!log.is_remote && !forks(ally))
      committed_end = std::max(committed_end, std::min(log.high_watermark, log.tip.end));
  }
  return supersedes(copy, forks(copy, facts_.copies[copy].high_watermark), forks(copy, committed_end));
}

// The later branch wins. If only an earlier one is known to be committed, an unclean election may have given that one
// up, or a leader that wrote nothing may have committed it afterwards (figure 8 of the Raft paper).
std::optional<std::size_t> Histories::choose(std::span<const Branch> branches) const {
  const Branch latest = *std::ranges::max_element(branches, {}, &Branch::last_epoch);
  const auto commits_latest = [&](const Branch& one) {
    return one.is_committed && one.first_epoch == latest.first_epoch;
  };
  const bool is_contested =
      std::ranges::any_of(branches, &Branch::is_committed) && std::ranges::none_of(branches, commits_latest);
  return is_contested && !facts_.accepts_loss ? std::nullopt : std::optional(latest.copy);
}

}  // namespace cordwood::storage::recovery
