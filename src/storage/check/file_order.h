// Decides which batches of one corrupt .log file have the offset that their position in the file calls for.
//
// No checksum covers the base offset of a batch, so the evidence is how the batch relates to its neighbours, to the
// name of the file and to the name of the next file. batch_placement.h decides what happens to the other batches.
// Thread safety: none. The class does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/types.h"
#include "storage/check/file_survey.h"

namespace cordwood::storage {

struct OrderedBatch : SurveyedBatch {
  enum class State {
    unplaced,
    in_order,  // it stays between its neighbours, at `offset`
    moved,     // it keeps `offset`, which belongs to another place in the log
  };
  State state = State::unplaced;
  Offset offset;              // starts as the stored offset; negative if that cannot be an offset
  bool is_confirmed = false;  // its stored offsets continue those of a neighbour, or the neighbour continues them
  bool is_disputed = false;   // either it or a neighbour has a wrong offset, and nothing shows which

  Offset end_offset() const { return {offset.value + span}; }
  bool is_corrected() const { return offset.value != stored_offset; }
};

// The offsets that are free for batches between two batches that are in order, or the ends of the file.
struct OffsetSlot {
  Offset first;
  Offset end;
  bool touches_first = false;  // no corrupt range lies between the batches and what sets `first`
  bool touches_end = false;
  std::int64_t width() const { return (end - first).value; }
};

class FileOrder {
 public:
  // Unplaced batches [first, end) that lie side by side and have exactly enough offsets between their neighbours.
  struct ExactFit {
    std::size_t first = 0;
    std::size_t end = 0;
    OffsetSlot slot;
  };
  enum class Gaps { unexpected, expected };

  // `next_base` is absent for the last file, for which a clean shutdown may have recorded `log_end`.
  FileOrder(Offset base, ByteCount size, std::optional<Offset> next_base, std::optional<Offset> log_end,
            const std::vector<SurveyedBatch>& batches);

  // Step 1: places the longest ascending sequence of batches that a neighbour or an end of the file confirms.
  void place_confirmed();
  // Step 2, only in a log without gaps: counts offsets from a batch that is in order towards a corrupt range, and
  // places each batch that has the offset it arrives at.
  void place_counted();
  // Step 3: places the longest ascending sequences of the others, between the batches that are in order.
  void place_ascending();
  // Step 4: where either of two neighbours could be the wrong one, blames the one that a correction explains.
  void settle_disputes(Gaps gaps);
  // Step 5: a raised offset in the last batch of the log is still in order, so only the recorded log end reveals it.
  void pull_back_to_log_end();

  std::vector<ExactFit> exact_fits() const;
  // The slot of every batch, as if it were unplaced.
  std::vector<OffsetSlot> slots() const;
  // How often offsets are skipped between batches that are in order and side by side, or at the ends of the file.
  std::size_t gap_count() const;
  bool is_any_in_order() const;
  // Whether batch `index` starts where the one before it ends.
  bool is_adjacent(std::size_t index) const { return index > 0 && batches_[index - 1].end == batches_[index].start; }

  Offset base() const { return base_; }
  bool is_last() const { return !next_base_; }
  std::vector<OrderedBatch>& batches() { return batches_; }
  const std::vector<OrderedBatch>& batches() const { return batches_; }

 private:
  void place_longest_ascent(const std::vector<std::size_t>& candidates);
  std::size_t count_up(std::size_t first, std::size_t end, OffsetSlot& slot);
  void count_down(std::size_t first, std::size_t end, const OffsetSlot& slot);
  void settle_dispute(std::size_t unplaced, std::size_t placed, Gaps gaps);
  bool is_in_order(std::size_t index) const { return batches_[index].state == OrderedBatch::State::in_order; }
  bool is_anchored(const OrderedBatch& batch) const;
  // The slot of the batches [first, end), given the nearest batches that are in order.
  OffsetSlot slot_between(std::optional<std::size_t> before, std::size_t first, std::size_t end,
                          std::optional<std::size_t> after) const;

  Offset base_;
  FilePosition file_end_;
  std::optional<Offset> next_base_;
  std::optional<Offset> log_end_;
  Offset upper_;  // no batch of this file may reach it
  std::vector<OrderedBatch> batches_;
};

}  // namespace cordwood::storage
