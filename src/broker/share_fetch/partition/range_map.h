// The records that a share partition has in flight, as ranges of offsets with a common state.
//
// Offsets that were first acquired together form a batch, which may span several batches of the log. Kafka's rules
// depend on these batches, so ranges of different batches are never merged.
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "broker/share_fetch/partition/types.h"

namespace cordwood::broker::share_fetch {

inline constexpr Offset kMinOffset{std::numeric_limits<std::int64_t>::min()};
inline constexpr Offset kMaxOffset{std::numeric_limits<std::int64_t>::max()};

constexpr Offset previous(Offset offset) {
  return {offset.value - 1};
}
constexpr std::int64_t offset_count(Offset first, Offset last) {
  return last.value - first.value + 1;
}

// How far a change of state is on its way to the share coordinator.
enum class WriteProgress : std::uint8_t { settled, queued, writing };

struct Delivery {
  DeliveryState state = DeliveryState::available;
  WriteProgress progress = WriteProgress::settled;
  DeadLetterCause cause = DeadLetterCause::rejected;  // while the state is `archiving`
  std::int16_t count = 0;
  // Set while the records are acquired. They stay set until the owner's change is written, so that it can be rolled
  // back.
  std::shared_ptr<const std::string> owner = nullptr;
  MonotonicNs lock_deadline{};

  bool is_acquired() const { return state == DeliveryState::acquired; }
  bool is_acquirable() const { return state == DeliveryState::available && progress == WriteProgress::settled; }
  bool is_complete() const { return state == DeliveryState::acknowledged || state == DeliveryState::archived; }
  // Whether the start offset may pass the records.
  bool is_finished() const { return is_complete() && progress == WriteProgress::settled; }
  void unlock() {
    owner = nullptr;
    lock_deadline = {};
  }
  bool operator==(const Delivery&) const = default;
};

struct Range {
  Offset first;
  Offset last;
  Offset batch_first;
  Offset batch_last;
  // Whether offsets of the batch have been treated separately. Kafka words its errors differently from then on.
  bool is_split = false;
  Delivery delivery;
};

class RangeMap {
 public:
  using Iterator = std::map<Offset, Range>::const_iterator;

  Iterator begin() const { return ranges_.begin(); }
  Iterator end() const { return ranges_.end(); }
  bool empty() const { return ranges_.empty(); }
  std::size_t size() const { return ranges_.size(); }
  const Range& back() const { return ranges_.rbegin()->second; }

  // Returns the last range that starts at or before `offset`, or end().
  Iterator floor(Offset offset) const {
    const auto after = ranges_.upper_bound(offset);
    return after == begin() ? end() : std::prev(after);
  }
  // Returns the first range that ends at or after `offset`, or end().
  Iterator reaching(Offset offset) const {
    const auto after = ranges_.upper_bound(offset);
    return after != begin() && std::prev(after)->second.last >= offset ? std::prev(after) : after;
  }

  // No range may overlap the new batch.
  void add_batch(Offset first, Offset last, Delivery delivery) {
    ranges_.emplace_hint(ranges_.end(), first, Range{first, last, first, last, false, std::move(delivery)});
  }
  void mark_split(Offset batch_first) { ranges_.at(batch_first).is_split = true; }
  void erase_before(Iterator position) { ranges_.erase(begin(), position); }

  // Calls `change` for the parts of ranges from `first` to `last` whose delivery `matches`, in ascending order.
  // `change` may only modify the delivery. Ranges are cut at both bounds, and merged with equal neighbours afterwards.
  template <class Predicate, class Change>
  void update(Offset first, Offset last, Predicate matches, Change change) {
    auto it = mutable_at(reaching(first));
    for (; it != ranges_.end() && it->first <= last; ++it) {
      if (matches(std::as_const(it->second.delivery))) {
        if (it->first < first) it = cut(it, first);
        if (it->second.last > last) cut(it, next(last));
        change(it->second);
      }
      it = merge_with_previous(it);
    }
    if (it != ranges_.end()) merge_with_previous(it);
  }

 private:
  using MutableIterator = std::map<Offset, Range>::iterator;

  MutableIterator mutable_at(Iterator position) { return ranges_.erase(position, position); }

  // Returns the second part, which starts at `offset`.
  MutableIterator cut(MutableIterator it, Offset offset) {
    it->second.is_split = true;
    Range tail = it->second;
    tail.first = offset;
    it->second.last = previous(offset);
    return ranges_.emplace_hint(std::next(it), offset, std::move(tail));
  }

  // Returns the range that holds the offsets of `it` afterwards.
  MutableIterator merge_with_previous(MutableIterator it) {
    if (it->first == it->second.batch_first) return it;
    const auto before = std::prev(it);
    if (before->second.delivery != it->second.delivery) return it;
    before->second.last = it->second.last;
    ranges_.erase(it);
    return before;
  }

  std::map<Offset, Range> ranges_;  // by first offset; a batch is always present as a whole
};

}  // namespace cordwood::broker::share_fetch
