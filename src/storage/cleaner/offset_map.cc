#include "storage/cleaner/offset_map.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace cordwood::storage {
namespace {

// A table is rarely filled beyond this where the memory allows: a search is then short.
constexpr std::int64_t kSlotsPerKey = 2;
constexpr std::int64_t kSmallestTable = 64;
// A table begins with this many slots and grows: how many different keys a pass will meet is not known, and probes
// into a table that is larger than it must be miss the caches for nothing.
constexpr std::int64_t kFirstTable = 64 * 1024;
// What the bits of LastOffsets may take beside the table.
constexpr std::int64_t kLastOffsetsShare = 10;

}  // namespace

OffsetMap::OffsetMap(ByteCount memory, double load_factor, Random& random)
    : hasher_(random),
      largest_slot_count_(std::min<std::int64_t>(memory.value, INT32_MAX) / kSlotSize),
      // One slot stays empty, which is what ends a search.
      limit_(std::clamp<std::int64_t>(
          static_cast<std::int64_t>(static_cast<double>(largest_slot_count_) * load_factor), 0,
          std::max<std::int64_t>(largest_slot_count_ - 1, 0))) {
  start(0);
}

ByteCount OffsetMap::memory_within(ByteCount total) {
  return {total.value / (kLastOffsetsShare + 1) * kLastOffsetsShare};
}

void OffsetMap::start(std::int64_t at_most, std::optional<Offset> first) {
  const std::int64_t keys = std::clamp<std::int64_t>(at_most, 0, limit_);
  const std::int64_t wanted = std::max(keys * kSlotsPerKey, kSmallestTable);
  largest_of_pass_ = std::min(wanted, std::max<std::int64_t>(largest_slot_count_, 2));
  if (memory_.size() < bytes_of(largest_of_pass_)) {
    memory_ = ZeroedMemory();  // first: two tables at once could be more than was allowed
    memory_ = ZeroedMemory(bytes_of(largest_of_pass_));
    slots_ = static_cast<Slot*>(memory_.data());
    used_slots_ = 0;
  }
  resize(std::min(largest_of_pass_, kFirstTable), 0);
  last_offsets_.start(first.value_or(Offset{0}), first ? at_most : 0,
                      ByteCount{largest_slot_count_ * kSlotSize / kLastOffsetsShare});
  is_complete_ = false;
  size_ = 0;
  puts_ = 0;
  latest_ = Offset{-1};
}

std::size_t OffsetMap::put_all(std::span<const KeyHash> keys, std::span<const Offset> offsets) {
  CHECK(!is_complete_ && keys.size() == offsets.size(), "{} keys with {} offsets, or too late", keys.size(), offsets.size());
  // So many slots are on their way from memory while one is written.
  constexpr std::size_t kAhead = 160;
  for (std::size_t i = 0; i < std::min(kAhead, keys.size()); ++i) prefetch(keys[i]);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (is_full()) return i;
    if (i + kAhead < keys.size()) prefetch(keys[i + kAhead]);
    const Offset offset = offsets[i];
    Slot& slot = slots_[find_slot(keys[i])];
    if (slot.offset_plus_one == 0) {
      ++size_;
    } else {
      last_offsets_.mark_superseded({slot.offset_plus_one - 1});
    }
    slot = {keys[i], offset.value + 1};
    if (offset <= latest_) last_offsets_.give_up();
    last_offsets_.mark_put(offset);
    latest_ = offset;
    ++puts_;
    if (size_ >= grow_at_) grow();
  }
  return keys.size();
}

void OffsetMap::resize(std::int64_t slots, std::size_t kept) {
  slot_count_ = static_cast<std::size_t>(slots);
  // Pages that were never touched are zeros already, and clearing them would take them.
  if (kept < used_slots_) std::fill(slots_ + kept, slots_ + std::min(slot_count_, used_slots_), Slot{});
  used_slots_ = std::max(used_slots_, slot_count_);
  grow_at_ = slots < largest_of_pass_ ? slots / kSlotsPerKey : INT64_MAX;
}

// Which slots are in use is a toss of a coin, so it is gathered into bits, without a branch for each.
template <class Visit>
void OffsetMap::for_each_used_below(std::size_t end, Visit visit) const {
  while (end > 0) {
    const std::size_t count = std::min<std::size_t>(end, 64);
    std::uint64_t used = 0;
    for (std::size_t i = end - count; i < end; ++i) used = (used << 1) | (slots_[i].offset_plus_one != 0 ? 1 : 0);
    for (; used != 0; used &= used - 1) visit(end - 1 - static_cast<std::size_t>(std::countr_zero(used)));
    end -= count;
  }
}

// Homes ascend with the hash, so nearly every entry has its new home above its old place. From the last one back, all that lies
// above has moved already, and the table can grow where it is. The few whose way leads below or around the end come last.
void OffsetMap::grow() {
  const std::size_t before = slot_count_;
  // While hardly a key has come twice, many more are to be expected. A short last step would move all for little.
  const std::int64_t wanted = static_cast<std::int64_t>(before) * (size_ > puts_ / 8 * 7 ? 4 : 2);
  resize(wanted > largest_of_pass_ / 3 * 2 ? largest_of_pass_ : wanted, before);
  std::vector<Slot> late;
  for_each_used_below(before, [&](std::size_t i) {
    const Slot moved = std::exchange(slots_[i], Slot{});
    std::size_t at = home(moved.key);
    if (at >= i) {
      while (at < slot_count_ && slots_[at].offset_plus_one != 0) ++at;
    } else {
      at = slot_count_;
    }
    if (at < slot_count_) {
      slots_[at] = moved;
    } else {
      late.push_back(moved);
    }
  });
  for (const Slot& moved : late) slots_[find_slot(moved.key)] = moved;
}

void OffsetMap::complete() {
  last_offsets_.complete();
  is_complete_ = true;
}

void OffsetMap::release_memory() {
  memory_ = ZeroedMemory();
  start(0);
}

}  // namespace cordwood::storage
