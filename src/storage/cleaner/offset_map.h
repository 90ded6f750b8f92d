// storage/cleaner/offset_map.h — key -> last offset, for the dirty part of one log, in bounded memory.
//
// Open addressing over slots of 24 bytes (hash of the key, offset), as many as Kafka has in the same memory, so that one
// pass of both covers the same records. The table of a pass grows with the keys that it meets, where it lies; its memory
// stays for the next pass, until release_memory().
// Rules: docs/contributing/formats/cleaner.md, "offset map". One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "base/types.h"
#include "base/zeroed_memory.h"
#include "storage/cleaner/key_hash.h"
#include "storage/cleaner/last_offsets.h"

namespace cordwood::storage {

class OffsetMap {
 public:
  static constexpr std::int64_t kSlotSize = 24;

  // `memory` bounds the table, `load_factor` how much of it may be filled. The secret of the hash is drawn from `random`.
  OffsetMap(ByteCount memory, double load_factor, Random& random);

  // The `memory` with which a map takes at most `total` bytes, including what it needs besides its table.
  static ByteCount memory_within(ByteCount total);

  // Empty again, for a pass that puts at most `at_most` different keys. With `first`: they are those of the `at_most` offsets
  // from there on, and standing() can tell once all are in.
  void start(std::int64_t at_most, std::optional<Offset> first = {});
  // All keys of the pass are in: no more may be put (checked), and standing() can tell from now on.
  void complete();
  void release_memory();

  const KeyHasher& hasher() const { return hasher_; }
  KeyHash hash(BytesView key) const { return hasher_(key); }
  void hash_all(std::span<const BytesView> keys, std::vector<KeyHash>& hashes) const { hasher_.hash_all(keys, hashes); }
  // Fetches the slot into the cache: for many keys in a row, before put() or find() of each.
  void prefetch(const KeyHash& key) const {
    const auto* slot = reinterpret_cast<const char*>(slots_ + home(key));
    __builtin_prefetch(slot);
    __builtin_prefetch(slot + 64);  // the next cache line, where the slot ends or the search goes on
  }

  // No further key may be put, not even one that is in the map already (Kafka's rule).
  bool is_full() const { return size_ >= limit_; }
  // The offset counts as the latest. Not when full (checked).
  void put(const KeyHash& key, Offset offset) {
    CHECK(!is_full(), "put into an offset map of {} keys that is full", size_);
    put_all({&key, 1}, {&offset, 1});
  }
  // Puts one after the other, each key with its offset, until the map is full. Answers how many were put.
  std::size_t put_all(std::span<const KeyHash> keys, std::span<const Offset> offsets);
  std::optional<Offset> find(const KeyHash& key) const {
    const Slot& slot = slots_[find_slot(key)];
    if (slot.offset_plus_one == 0) return std::nullopt;
    return Offset{slot.offset_plus_one - 1};
  }

  // The same as comparing `offset` with what find() answers for the key of the record there, without the key. Unknown
  // before complete(), where no record of that offset was put, and always when offsets did not go up.
  LastOffsets::Standing standing(Offset offset) const { return last_offsets_.standing(offset); }
  // Whether exactly so many records were put from `first` to `last`, and each of them is superseded.
  bool all_superseded(Offset first, Offset last, std::int64_t records) const {
    return last_offsets_.all_superseded(first, last, records);
  }
  // The same for: each is the last of its key, and none was noted as a tombstone.
  bool all_live(Offset first, Offset last, std::int64_t records) const {
    return last_offsets_.all_live(first, last, records);
  }
  void note_tombstone(Offset offset) { last_offsets_.mark_tombstone(offset); }
  // A record claims an offset that may be another one's: in this pass only keys tell.
  void distrust_offsets() { last_offsets_.give_up(); }

  std::int64_t size() const { return size_; }
  std::int64_t limit() const { return limit_; }  // of keys
  // The highest offset that the map covers; -1 before the first.
  Offset latest() const { return latest_; }
  void set_latest(Offset offset) { latest_ = offset; }

 private:
  struct Slot {
    KeyHash key;
    std::int64_t offset_plus_one;  // 0: nothing here
  };
  static_assert(sizeof(Slot) == kSlotSize);

  std::size_t home(const KeyHash& key) const {
    return static_cast<std::size_t>((static_cast<unsigned __int128>(key.low) * slot_count_) >> 64);
  }
  std::size_t after(std::size_t at) const { return at + 1 == slot_count_ ? 0 : at + 1; }
  std::size_t find_slot(const KeyHash& key) const {
    std::size_t at = home(key);
    while (slots_[at].offset_plus_one != 0 && slots_[at].key != key) at = after(at);
    return at;
  }
  static std::size_t bytes_of(std::int64_t slots) { return static_cast<std::size_t>(slots) * sizeof(Slot); }
  // The table has so many slots from now on; those behind the `kept` first ones are empty.
  void resize(std::int64_t slots, std::size_t kept);
  void grow();
  // Calls visit(index of the slot), from the last one back. It may change that slot and those above it.
  template <class Visit>
  void for_each_used_below(std::size_t end, Visit visit) const;

  KeyHasher hasher_;
  std::int64_t largest_slot_count_;
  std::int64_t limit_;
  std::int64_t largest_of_pass_ = 0;
  ZeroedMemory memory_;  // room for the largest table of a pass; what no table has reached takes none
  Slot* slots_ = nullptr;  // the start of memory_
  std::size_t slot_count_ = 0;
  std::size_t used_slots_ = 0;  // of the memory, by any table so far: what lies behind them is zeros
  std::int64_t grow_at_ = 0;  // keys
  LastOffsets last_offsets_;
  bool is_complete_ = false;
  std::int64_t size_ = 0;
  std::int64_t puts_ = 0;
  Offset latest_{-1};
};

}  // namespace cordwood::storage
