// storage/cleaner/last_offsets.h — three bits for each offset of the dirty part: was a record there put into the offset
// map, has a later one of its key come since, and is it a tombstone?
//
// The second half of a pass then asks for the fate of a record, a batch or a segment by its offsets, in memory that it
// walks through in order, instead of hashing each key again and looking for it all over the map. Only a record that was
// put is known; for any other the map itself must be asked. Why: docs/contributing/decisions/0010-fate-by-offset.md. One thread.
//
// The map is asked about aborted records, records in the clean part and records beyond a full map. It is also asked if
// one bit could stand for two records: when offsets do not increase, when a record's offset lies outside its batch, or
// with the old message formats.
#pragma once

#include <bit>
#include <cstdint>

#include "base/types.h"
#include "base/zeroed_memory.h"

namespace cordwood::storage {

class LastOffsets {
 public:
  enum class Standing { unknown, superseded, last };

  // For offsets in [first, first + count), none of which is known. Where that takes more than `at_most` none ever will be.
  void start(Offset first, std::int64_t count, ByteCount at_most) {
    const std::size_t groups = static_cast<std::size_t>(count) / kPerGroup + 1;
    first_ = first;
    count_ = count > 0 && groups <= static_cast<std::size_t>(at_most.value) / sizeof(Group) ? count : 0;
    is_complete_ = false;
    memory_ = ZeroedMemory();
    if (count_ > 0) memory_ = ZeroedMemory(groups * sizeof(Group));
    groups_ = static_cast<Group*>(memory_.data());
  }

  void mark_put(Offset offset) { mark(&Group::put, offset); }
  void mark_superseded(Offset offset) { mark(&Group::superseded, offset); }
  void mark_tombstone(Offset offset) { mark(&Group::tombstone, offset); }
  // All marks are made. Nothing is known before.
  void complete() { is_complete_ = true; }
  // Forgets everything, for good: where two records may have one offset, its bits speak of both.
  void give_up() { count_ = 0; }

  Standing standing(Offset offset) const {
    if (!is_complete_ || !holds(offset)) return Standing::unknown;
    const Group& group = groups_[index(offset) / kPerGroup];
    if ((group.put & bit(offset)) == 0) return Standing::unknown;
    return (group.superseded & bit(offset)) != 0 ? Standing::superseded : Standing::last;
  }
  // Whether exactly `records` of the offsets from `first` to `last` (inclusive) were put, and all of them are superseded.
  bool all_superseded(Offset first, Offset last, std::int64_t records) const {
    return all_are(first, last, records, [](const Group& group) { return group.superseded; });
  }
  // The same for: each is the last of its key, and has a value.
  bool all_live(Offset first, Offset last, std::int64_t records) const {
    return all_are(first, last, records, [](const Group& group) { return ~(group.superseded | group.tombstone); });
  }

 private:
  using Bits = std::uint64_t;
  static constexpr std::size_t kPerGroup = 64;
  struct Group {
    Bits put;
    Bits superseded;
    Bits tombstone;
  };

  // Offsets come from files and may be anything: the difference is taken without a sign, which cannot overflow.
  std::uint64_t index(Offset offset) const {
    return static_cast<std::uint64_t>(offset.value) - static_cast<std::uint64_t>(first_.value);
  }
  bool holds(Offset offset) const { return index(offset) < static_cast<std::uint64_t>(count_); }
  Bits bit(Offset offset) const { return Bits{1} << (index(offset) % kPerGroup); }
  void mark(Bits Group::* which, Offset offset) {
    if (holds(offset)) groups_[index(offset) / kPerGroup].*which |= bit(offset);
  }

  template <class Wanted>
  bool all_are(Offset first, Offset last, std::int64_t records, Wanted wanted) const {
    if (!is_complete_ || !holds(first) || !holds(last)) return false;
    const std::size_t front = index(first) / kPerGroup;
    const std::size_t back = index(last) / kPerGroup;
    for (std::size_t at = front; at <= back; ++at) {
      Bits put = groups_[at].put;
      if (at == front) put &= ~(bit(first) - 1);
      if (at == back) put &= bit(last) | (bit(last) - 1);
      if ((put & ~wanted(groups_[at])) != 0) return false;
      records -= std::popcount(put);
    }
    return records == 0;
  }

  Offset first_{0};
  std::int64_t count_ = 0;
  bool is_complete_ = false;
  ZeroedMemory memory_;
  Group* groups_ = nullptr;  // all of memory_
};

}  // namespace cordwood::storage
