// A model of the replicas of one small partition, which carries out the steps of plan() without any I/O.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "storage/plan/plan.h"

namespace cordwood::storage::recovery::model {

inline constexpr int kBatches = 4;
// A cell is the leader epoch of an intact batch with one offset, or one of these.
inline constexpr int kMissing = 0;  // corrupt or, after the last batch, absent
inline constexpr int kGap = -1;     // compacted, or accepted as lost
using Cells = std::array<int, kBatches>;
// In a log with a transaction, these are its record and its ABORT marker. In a compacted one, a value and its
// tombstone.
inline constexpr int kRecord = 1;
inline constexpr int kEnding = 2;

struct Replica {
  Cells cells{};
  int high_watermark = 0;
  int committed_end = 0;
  std::vector<EpochEntry> epochs;
  bool is_silent = false;
  bool is_stale = false;
  std::optional<WaitReason> waits;

  int end() const {
    int end = kBatches;
    while (end > 0 && cells.at(end - 1) <= 0) --end;
    return end;
  }
  // The first batch from `offset` on, or kBatches.
  int next_batch(int offset) const {
    while (offset < kBatches && cells.at(offset) <= 0) ++offset;
    return offset;
  }
  int after_last_batch_below(int offset) const {
    while (offset > 0 && cells.at(offset - 1) <= 0) --offset;
    return offset;
  }
  int epoch_before(int offset) const { return offset == 0 ? -1 : cells.at(offset - 1); }
  bool has_hole(int from, int to) const { return std::count(cells.begin() + from, cells.begin() + to, kMissing) > 0; }
};

// The first replica is the one that the controller counts on. None of them leads yet.
struct Cluster {
  std::vector<Replica> replicas;
  bool was_flushed = false;
  bool has_transaction = false;
  bool is_compacted = false;
  bool accepts_loss = false;

  bool is_served = false;
  bool has_reported_loss = false;
  bool has_destroyed_batch = false;  // one that was neither saved nor intact elsewhere

  // Lets the replicas take turns, beginning with `first`, until the partition is served or all of them wait.
  void recover(std::size_t first) {
    for (std::size_t i = first, idle = 0; !is_served && idle < replicas.size(); i = (i + 1) % replicas.size()) {
      idle = !replicas[i].is_silent && attempt(i) ? 0 : idle + 1;
    }
  }

 private:
  static Sample read(const Replica& replica, int offset) {
    const int batch = replica.next_batch(offset);
    if (replica.has_hole(replica.after_last_batch_below(offset), batch) && batch > offset)
      return {Sample::Kind::corrupt, {offset}, {offset}, {batch}};
    return {Sample::Kind::batch, {offset}, {batch}, {batch + 1}, replica.cells.at(batch)};
  }

  Facts facts_of(std::size_t us, std::vector<const Replica*>& copies) const {
    const Replica& ours = replicas[us];
    Facts facts{.epochs = ours.epochs,
                .committed_end = {ours.committed_end},
                .flushed_end = {was_flushed ? kBatches : 0},
                .has_evidence = ours.end() < kBatches,
                .is_alone = replicas.size() == 1,
                .must_lead = us == 0,
                .is_complete = us == 0,
                .is_compacted = is_compacted,
                .accepts_loss = accepts_loss,
                .has_waited = true};
    copies = {&ours};
    for (const Replica& peer : replicas) {
      facts.has_silent_peer = facts.has_silent_peer || peer.is_silent;
      if (&peer != &ours && !peer.is_silent) copies.push_back(&peer);
    }
    const auto tip = [](const Replica* one) { return LogTip{one->epoch_before(one->end()), {one->end()}}; };
    std::ranges::sort(copies.begin() + 1, copies.end(), std::greater<>(), tip);
    for (const Replica* copy : copies)
      facts.copies.push_back({.high_watermark = {copy->high_watermark}, .tip = tip(copy)});

    const int bad =
        std::min(static_cast<int>(std::ranges::find(ours.cells, kMissing) - ours.cells.begin()), ours.end());
    const int from = ours.after_last_batch_below(bad);
    facts.progress = {{from}, {from}, ours.epoch_before(from)};
    if (is_compacted && ours.cells[kEnding] == kGap) facts.compacted_below = {kEnding + 1};
    if (bad < ours.end()) {
      const int to = ours.next_batch(bad);
      facts.missing = {
          {from}, {to}, {std::count(ours.cells.begin() + from, ours.cells.begin() + to, kMissing)}, ours.cells.at(to)};
      facts.missing->is_in_compacted_part = Offset{to} <= facts.compacted_below;
    } else if (!ours.is_stale) {
      facts.missing = {{from}};
    }
    return facts;
  }

  // Returns whether anything has changed.
  bool attempt(std::size_t us) {
    Replica& ours = replicas[us];
    std::vector<const Replica*> copies;
    Facts facts = facts_of(us, copies);
    const bool is_at_end = facts.missing && facts.missing->to == kNoEnd;
    if (is_at_end && us != 0) return false;
    const Progress start = facts.progress;
    Cells staged = ours.cells;
    ours.waits.reset();
    while (true) {
      const Step step = plan(facts);
      const Replica& source = *copies[step.copy];
      Progress& progress = facts.progress;
      const int cursor = static_cast<int>(progress.cursor.value);
      switch (step.action) {
        case Action::read: {
          const Sample found = read(source, static_cast<int>(step.offset.value));
          facts.copies[step.copy].samples[found.end] = found;
          break;
        }
        case Action::find_transactions:
          progress.hides_outcome = has_transaction && cursor == kEnding && staged[kRecord] > 0;
          break;
        case Action::copy: {
          const int batch = source.next_batch(cursor);
          std::fill(staged.begin() + cursor, staged.begin() + batch, kGap);
          staged.at(batch) = source.cells.at(batch);
          advance(facts, step, {1});
          break;
        }
        case Action::skip_deleted:
        case Action::skip_compacted:
        case Action::accept_gap:
          std::fill(staged.begin() + cursor, staged.begin() + step.offset.value, kGap);
          advance(facts, step);
          has_reported_loss = has_reported_loss || step.action == Action::accept_gap;
          break;
        case Action::commit:
          ours.cells = staged;
          ours.is_stale = ours.is_stale || (is_compacted && !step.is_identical && progress.shows_compaction);
          is_served = is_at_end;
          has_reported_loss = has_reported_loss || (is_at_end && progress.cursor < step.offset);
          return true;
        case Action::keep:
          ours.is_stale = false;
          return true;
        case Action::replace:
          if (replace(ours, source, step.old_log)) return true;
          facts.copies[step.copy].is_incomplete = true;
          progress = start;
          staged = ours.cells;
          break;
        case Action::cut:
          std::fill(ours.cells.begin() + start.cursor.value, ours.cells.end(), kMissing);
          return true;
        case Action::wait:
          ours.waits = step.reason;
          return false;
      }
    }
  }

  bool replace(Replica& ours, const Replica& source, OldLog old_log) {
    if (source.has_hole(0, source.end()) || (old_log == OldLog::goes_on && ours.has_hole(source.end(), ours.end())))
      return false;
    // As in HeldLog, our high watermark says nothing about the batches that a peer has beyond our end.
    ours.high_watermark = std::min(ours.high_watermark, ours.end());
    for (int i = 0; i < (old_log == OldLog::goes_on ? source.end() : kBatches); ++i) {
      const bool is_compacted_away = source.cells.at(i) == kGap && (i == kRecord || i == kEnding);
      const bool is_dropped = ours.cells.at(i) > 0 && source.cells.at(i) != ours.cells.at(i) && !is_compacted_away;
      has_destroyed_batch = has_destroyed_batch || (is_dropped && old_log != OldLog::must_be_saved);
      ours.cells.at(i) = source.cells.at(i);
    }
    ours.is_stale = false;
    return true;
  }
};

}  // namespace cordwood::storage::recovery::model
