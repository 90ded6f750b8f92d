#include "storage/check/file_order.h"

#include <algorithm>
#include <utility>

namespace cordwood::storage {

FileOrder::FileOrder(Offset base, ByteCount size, std::optional<Offset> next_base, std::optional<Offset> log_end,
                     const std::vector<SurveyedBatch>& batches)
    : base_(base),
      file_end_{size.value},
      next_base_(next_base),
      log_end_(log_end),
      upper_(next_base.value_or(Offset{INT64_MAX})) {
  for (const SurveyedBatch& surveyed : batches) {
    OrderedBatch batch{surveyed};
    const bool is_possible = surveyed.stored_offset >= 0 && surveyed.stored_offset < INT64_MAX - surveyed.span;
    batch.offset = {is_possible ? surveyed.stored_offset : -surveyed.span - 1};
    batches_.push_back(batch);
  }
  for (std::size_t i = 1; i < batches_.size(); ++i) {
    if (!is_adjacent(i) || batches_[i - 1].end_offset() != batches_[i].offset) continue;
    batches_[i - 1].is_confirmed = batches_[i].is_confirmed = true;
  }
  if (log_end_ && !batches_.empty() && batches_.back().end_offset() == *log_end_) upper_ = *log_end_;
}

bool FileOrder::is_anchored(const OrderedBatch& batch) const {
  return batch.is_confirmed || (batch.start == FilePosition{0} && batch.offset == base_) ||
         (batch.end == file_end_ && batch.end_offset() == upper_);
}

bool FileOrder::is_any_in_order() const {
  return std::ranges::find(batches_, OrderedBatch::State::in_order, &OrderedBatch::state) != batches_.end();
}

// --- slots ---

OffsetSlot FileOrder::slot_between(std::optional<std::size_t> before, std::size_t first, std::size_t end,
                                   std::optional<std::size_t> after) const {
  OffsetSlot slot{.first = before ? batches_[*before].end_offset() : base_,
                  .end = after ? batches_[*after].offset : upper_};
  slot.touches_first = batches_[first].start == (before ? batches_[*before].end : FilePosition{0});
  slot.touches_end = batches_[end - 1].end == (after ? batches_[*after].start : file_end_);
  if (after || next_base_) return slot;
  // Several batches beyond the recorded log end confirm each other, and a start would serve them.
  if (log_end_ && *log_end_ >= slot.first && first + 1 == batches_.size()) {
    slot.end = *log_end_;
  } else {
    slot.touches_end = false;
  }
  return slot;
}

std::vector<OffsetSlot> FileOrder::slots() const {
  std::vector<std::optional<std::size_t>> after(batches_.size());
  for (std::size_t i = batches_.size(); i-- > 1;) after[i - 1] = is_in_order(i) ? i : after[i];
  std::vector<OffsetSlot> slots;
  std::optional<std::size_t> before;
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    slots.push_back(slot_between(before, i, i + 1, after[i]));
    if (is_in_order(i)) before = i;
  }
  return slots;
}

std::size_t FileOrder::gap_count() const {
  const std::vector<OffsetSlot> all = slots();
  std::size_t gaps = 0;
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    if (!is_in_order(i)) continue;
    if (all[i].touches_first && all[i].first != batches_[i].offset) ++gaps;
    if (next_base_ && batches_[i].end == file_end_ && batches_[i].end_offset() != *next_base_) ++gaps;
  }
  return gaps;
}

std::vector<FileOrder::ExactFit> FileOrder::exact_fits() const {
  std::vector<ExactFit> fits;
  for (std::size_t first = 0, end = 0; first < batches_.size(); first = std::max(end, first + 1)) {
    std::int64_t span = 0;
    bool can_move = true;
    bool has_confirmed = false;
    for (end = first; end < batches_.size() && !is_in_order(end); ++end) {
      const OrderedBatch& batch = batches_[end];
      span += batch.span;
      can_move = can_move && batch.is_movable && !batch.is_disputed && (end == first || is_adjacent(end));
      has_confirmed = has_confirmed || batch.is_confirmed;
    }
    if (end == first || !can_move) continue;
    const auto before = first > 0 ? std::optional(first - 1) : std::nullopt;
    const auto after = end < batches_.size() ? std::optional(end) : std::nullopt;
    // A whole file of consecutive offsets has the wrong name. It is not a file of wrong offsets.
    if (has_confirmed && !before && !after) continue;
    const OffsetSlot slot = slot_between(before, first, end, after);
    if (slot.touches_first && slot.touches_end && slot.width() == span) fits.push_back({first, end, slot});
  }
  return fits;
}

// --- ascending sequences ---

// Patience sorting. Of two sequences of one length, the one that ends lower wins.
void FileOrder::place_longest_ascent(const std::vector<std::size_t>& candidates) {
  constexpr std::size_t kNone = SIZE_MAX;
  const auto end_of = [&](std::size_t n) { return batches_[candidates[n]].end_offset(); };
  std::vector<std::size_t> tails;  // [k]: the candidate that ends the best sequence of k + 1
  std::vector<std::size_t> previous(candidates.size(), kNone);
  for (std::size_t n = 0; n < candidates.size(); ++n) {
    const auto at = std::ranges::upper_bound(tails, batches_[candidates[n]].offset, {}, end_of);
    if (at != tails.begin()) previous[n] = *std::prev(at);
    if (at == tails.end()) {
      tails.push_back(n);
    } else if (end_of(n) < end_of(*at)) {
      *at = n;
    }
  }
  for (std::size_t n = tails.empty() ? kNone : tails.back(); n != kNone; n = previous[n]) {
    batches_[candidates[n]].state = OrderedBatch::State::in_order;
  }
}

void FileOrder::place_confirmed() {
  std::vector<std::size_t> candidates;
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    const OrderedBatch& batch = batches_[i];
    if (batch.offset >= base_ && batch.end_offset() <= upper_ && is_anchored(batch)) candidates.push_back(i);
  }
  place_longest_ascent(candidates);
}

void FileOrder::place_counted() {
  for (std::size_t first = 0, end = 0; first < batches_.size(); first = end + 1) {
    bool is_contiguous = true;
    for (end = first; end < batches_.size() && !is_in_order(end); ++end) {
      is_contiguous = is_contiguous && (end == first || is_adjacent(end));
    }
    if (end == first) continue;
    const auto after = end < batches_.size() ? std::optional(end) : std::nullopt;
    OffsetSlot slot = slot_between(first > 0 ? std::optional(first - 1) : std::nullopt, first, end, after);
    // With both neighbours at hand, the batches either fit exactly or there is a gap.
    if (is_contiguous && slot.touches_first && slot.touches_end) continue;
    const std::size_t uncounted = slot.touches_first ? count_up(first, end, slot) : first;
    if (!after && log_end_ && batches_.back().end == file_end_) {
      slot.end = *log_end_;
      slot.touches_end = true;
    }
    if (slot.touches_end) count_down(uncounted, end, slot);
  }
}

// Returns the index after the last batch that it placed, and narrows `slot` accordingly.
std::size_t FileOrder::count_up(std::size_t first, std::size_t end, OffsetSlot& slot) {
  std::size_t uncounted = first;
  Offset due = slot.first;
  for (std::size_t i = first; i < end && (i == first || is_adjacent(i)); ++i) {
    OrderedBatch& batch = batches_[i];
    if ((slot.end - due).value < batch.span) break;
    if (batch.offset == due) {
      batch.state = OrderedBatch::State::in_order;
      slot.first = batch.end_offset();
      uncounted = i + 1;
    }
    due.value += batch.span;
  }
  return uncounted;
}

void FileOrder::count_down(std::size_t first, std::size_t end, const OffsetSlot& slot) {
  Offset due = slot.end;
  for (std::size_t i = end; i > first && (i == end || is_adjacent(i)); --i) {
    OrderedBatch& batch = batches_[i - 1];
    due.value -= batch.span;
    if (due < slot.first) break;
    // Offset 0 would be in order, but it leaves no offset for the corrupt range, whose zeros reach into this header.
    const bool is_zeroed = i == 1 && !slot.touches_first && base_ == Offset{0} && batch.offset == base_;
    if (is_zeroed && batch.is_movable) batch.offset = due;
    if (batch.offset == due) batch.state = OrderedBatch::State::in_order;
  }
}

void FileOrder::place_ascending() {
  for (std::size_t first = 0, end = 0; first < batches_.size(); first = end + 1) {
    for (end = first; end < batches_.size() && !is_in_order(end);) ++end;
    const Offset low = first > 0 ? batches_[first - 1].end_offset() : base_;
    const Offset high = end < batches_.size() ? batches_[end].offset : upper_;
    std::vector<std::size_t> candidates;
    for (std::size_t i = first; i < end; ++i) {
      if (batches_[i].offset >= low && batches_[i].end_offset() <= high) candidates.push_back(i);
    }
    place_longest_ascent(candidates);
  }
}

void FileOrder::pull_back_to_log_end() {
  if (!log_end_ || batches_.empty()) return;
  OrderedBatch& last = batches_.back();
  if (!is_in_order(batches_.size() - 1) || !last.is_movable || last.is_confirmed || last.end_offset() <= *log_end_)
    return;
  const OffsetSlot slot = slots().back();
  if (!slot.touches_end || slot.width() < last.span || (slot.touches_first && slot.width() > last.span)) return;
  last.offset = {log_end_->value - last.span};
}

// --- disputes ---

void FileOrder::settle_disputes(Gaps gaps) {
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    if (is_in_order(i) || batches_[i].is_confirmed) continue;
    if (i > 0) settle_dispute(i, i - 1, gaps);
    if (i + 1 < batches_.size() && !is_in_order(i)) settle_dispute(i, i + 1, gaps);
  }
}

void FileOrder::settle_dispute(std::size_t unplaced, std::size_t placed, Gaps gaps) {
  const OrderedBatch& rival = batches_[placed];
  if (!is_in_order(placed) || rival.is_corrected() || is_anchored(rival)) return;
  const std::size_t left = std::min(unplaced, placed);
  const std::size_t right = left + 1;
  const auto before = left > 0 ? std::optional(left - 1) : std::nullopt;
  const auto after = right + 1 < batches_.size() ? std::optional(right + 1) : std::nullopt;
  if ((before && !is_in_order(*before)) || (after && !is_in_order(*after))) return;
  const OffsetSlot both = slot_between(before, left, right + 1, after);
  if (batches_[unplaced].offset < both.first || batches_[unplaced].end_offset() > both.end) return;
  // How well a wrong offset in one of the two explains the file. In a compacted log an exact fit may be chance.
  const auto plausibility = [&](std::size_t wrong) {
    const OffsetSlot slot =
        wrong == left ? slot_between(before, left, right, right) : slot_between(left, right, right + 1, after);
    if (slot.width() < batches_[wrong].span) return 0;
    return gaps == Gaps::unexpected && slot.width() == batches_[wrong].span ? 2 : 1;
  };
  if (plausibility(placed) > plausibility(unplaced)) {
    std::swap(batches_[placed].state, batches_[unplaced].state);
  } else if (plausibility(placed) == plausibility(unplaced)) {
    batches_[unplaced].is_disputed = true;
  }
}

}  // namespace cordwood::storage
