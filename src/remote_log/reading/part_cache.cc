#include "remote_log/reading/part_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace cordwood::remote_log {
namespace {

// Smaller blocks come from the heap. Larger ones are rounded up to a multiple, so that their buffers can be reused.
constexpr std::int64_t kBlockBufferUnit = 128 * KiB;
// Covers the entry, the key and a small manifest.
constexpr ByteCount kPartOverhead{1 * KiB};
constexpr std::int64_t kManifestBytesPerChunk = 8;
// Consumers that follow one another this closely share their blocks.
constexpr ByteCount kMaxPassedBytes{32 * MiB};
constexpr DurationMs kAbandonedAfter{10'000};

ByteCount size_of_loaded(const CachedPart& part) {
  std::int64_t bytes = kPartOverhead.value + static_cast<std::int64_t>(part.vector.capacity());
  if (part.stored && part.stored->chunk_size().value > 1) {
    bytes += part.stored->size().value / part.stored->chunk_size().value * kManifestBytesPerChunk;
  }
  return {bytes};
}

Error remote_read_memory_is_short(const MemoryPool& pool) {
  return {Errc::limit, fmt::format("the {} bytes of memory for remote reads are in use", pool.capacity())};
}

}  // namespace

CachedPart::~CachedPart() {
  if (const std::shared_ptr<SpareBuffers> spares = spares_.lock(); spares && buffer_) spares->keep(*std::move(buffer_));
}

Result<void> PartCache::admit() {
  const MutexLock lock(mu_);
  // The rejection is counted, which lets the network layer close connections that do not read their responses.
  if (free_memory_for({1}, Need::optional) || memory_->try_reserve({1})) return {};
  return remote_read_memory_is_short(*memory_);
}

Result<PartCache::Got> PartCache::get(const PartKey& key, Need need, const Load& load, const std::stop_token& stop) {
  const MutexLock lock(mu_);
  const auto is_not_loading = [&] {
    mu_.assert_held();
    const auto entry = entries_.find(key);
    return entry == entries_.end() || entry->second.state != State::loading;
  };
  const bool has_to_wait = !is_not_loading();
  if (has_to_wait && !load_ended_.wait(mu_, stop, is_not_loading)) return Error{Errc::closed, "the read was stopped"};

  auto found = entries_.find(key);
  if (found == entries_.end()) found = add(key, need);
  if (found == entries_.end()) return remote_read_memory_is_short(*memory_);
  Entry& entry = found->second;
  Got got{entry.part, !has_to_wait && entry.state != State::announced};
  if (entry.state == State::announced) {
    TRY(run_load(entry, load));
  } else {
    move_to(entry, State::active);
  }
  return got;
}

PartCache::Announced PartCache::announce(const PartKey& key) {
  const MutexLock lock(mu_);
  if (const auto known = entries_.find(key); known != entries_.end()) return {known->second.part, false};
  const auto added = add(key, Need::read_ahead);
  return added == entries_.end() ? Announced() : Announced{added->second.part, true};
}

void PartCache::load_announced(const PartKey& key, const Load& load) {
  const MutexLock lock(mu_);
  const auto found = entries_.find(key);
  if (found == entries_.end() || found->second.state != State::announced) return;
  // A reader that needs the part repeats a failed load, and reports the error.
  (void)run_load(found->second, load);
}

Result<void> PartCache::run_load(Entry& entry, const Load& load) {
  const std::shared_ptr<CachedPart> part = entry.part;
  entry.state = State::loading;
  mu_.unlock();
  Result<void> loaded = load(*part);
  mu_.lock();

  if (loaded && part->key.kind != PartKind::block) {
    part->bytes = part->vector;
    free_memory_for(size_of_loaded(*part), Need::required);
    part->memory_ = memory_->reserve_anyway(size_of_loaded(*part));
  }
  // forget() may have removed the entry meanwhile.
  if (const auto found = entries_.find(part->key); found != entries_.end() && found->second.part == part) {
    if (loaded) {
      move_to(found->second, State::active);
    } else {
      erase(found);
    }
  }
  load_ended_.notify_all();
  return loaded;
}

PartCache::Entries::iterator PartCache::add(const PartKey& key, Need need) {
  auto part = std::make_shared<CachedPart>(key);
  const bool has_memory = key.kind == PartKind::block ? allocate_block(*part, need)
                                                      : free_memory_for(kPartOverhead, need) || need == Need::required;
  return has_memory ? entries_.emplace(key, Entry{.part = std::move(part)}).first : entries_.end();
}

bool PartCache::allocate_block(CachedPart& part, Need need) {
  while (passed_bytes_ > kMaxPassedBytes && evict_oldest(passed_, {0})) {
  }
  const auto size = static_cast<std::size_t>(part.key.size.value);
  if (part.key.size.value < kBlockBufferUnit) {
    if (!free_memory_for(part.key.size + kPartOverhead, need) && need != Need::required) return false;
    part.memory_ = memory_->reserve_anyway(part.key.size + kPartOverhead);
    part.vector.resize(size);
    part.bytes = part.vector;
    return true;
  }
  const ByteCount rounded{(part.key.size.value + kBlockBufferUnit - 1) / kBlockBufferUnit * kBlockBufferUnit};
  const auto capacity = static_cast<std::size_t>(rounded.value);
  // An evicted block may leave just the buffer that is needed.
  do {
    part.buffer_ = spares_->take(capacity);
  } while (!part.buffer_ && !fits(rounded, need) && (spares_->free_all() || evict_one(need)));
  if (!part.buffer_) {
    if (!fits(rounded, need) && need != Need::required) return false;
    part.buffer_ = BlockBuffer{ZeroedMemory(capacity), memory_->reserve_anyway(rounded)};
  }
  part.spares_ = spares_;
  part.bytes = {static_cast<std::byte*>(part.buffer_->pages.data()), size};
  return true;
}

bool PartCache::fits(ByteCount bytes, Need need) const {
  const std::int64_t capacity = memory_->capacity().value;
  return (memory_->used() + bytes).value <= (need == Need::read_ahead ? capacity / 4 * 3 : capacity);
}

bool PartCache::free_memory_for(ByteCount bytes, Need need) {
  while (!fits(bytes, need)) {
    if (!spares_->free_all() && !evict_one(need)) return false;
  }
  return true;
}

bool PartCache::evict_one(Need need) {
  return evict_oldest(passed_, {0}) || evict_oldest(active_, need == Need::read_ahead ? kAbandonedAfter : DurationMs{});
}

bool PartCache::evict_oldest(const std::list<PartKey>& keys, DurationMs min_idle) {
  const MonotonicNs now = clock_.monotonic();
  for (const PartKey& key : keys) {
    const auto entry = entries_.find(key);
    if (now - entry->second.last_used < to_ns(min_idle)) break;
    // Evicting a part that is in use would free nothing.
    if (entry->second.part.use_count() > 1) continue;
    erase(entry);
    return true;
  }
  return false;
}

void PartCache::pass(const PartKey& key) {
  const MutexLock lock(mu_);
  const auto found = entries_.find(key);
  if (found != entries_.end() && found->second.state == State::active) move_to(found->second, State::passed);
}

void PartCache::forget(const RemoteSegment& segment) {
  const MutexLock lock(mu_);
  auto entry = entries_.lower_bound(PartKey::of(segment, PartKind::manifest));
  const auto end = entries_.lower_bound(PartKey::of(segment, PartKind::block, {INT64_MAX}));
  while (entry != end) entry = erase(entry);
  load_ended_.notify_all();
}

bool PartCache::expire(DurationMs max_idle) {
  const MutexLock lock(mu_);
  while (evict_oldest(passed_, max_idle) || evict_oldest(active_, max_idle)) {
  }
  spares_->free_all();
  return !entries_.empty();
}

void PartCache::move_to(Entry& entry, State state) {
  unlink(entry);
  std::list<PartKey>& keys = state == State::passed ? passed_ : active_;
  entry.place = keys.insert(keys.end(), entry.part->key);
  entry.state = state;
  entry.last_used = clock_.monotonic();
  if (state == State::passed) passed_bytes_ += entry.part->key.size;
}

void PartCache::unlink(Entry& entry) {
  if (entry.state == State::active) active_.erase(entry.place);
  if (entry.state != State::passed) return;
  passed_.erase(entry.place);
  passed_bytes_ -= entry.part->key.size;
}

PartCache::Entries::iterator PartCache::erase(Entries::iterator entry) {
  unlink(entry->second);
  return entries_.erase(entry);
}

}  // namespace cordwood::remote_log
