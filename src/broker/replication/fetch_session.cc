#include "broker/replication/fetch_session.h"

#include <algorithm>
#include <bit>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <utility>

#include "base/check.h"
#include "base/threads/spares.h"
#include "broker/replication/fetch_session_state.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// A session that was not used, or has not lived, for this long may be evicted (Kafka's min.incremental.fetch.session.
// eviction.ms, which is fixed).
constexpr DurationMs kEvictionAge{120'000};
constexpr DurationMs kSlotSearchBackoff{1000};
// A slot is not adjusted to a session that has shrunk by less than this, since many sessions shrink and grow all the time.
constexpr std::size_t kMinShrinkBytes = 64 * KiB;

std::uint64_t mix_bits(std::uint64_t value) {
  value = (value ^ (value >> 32)) * 0x9e3779b97f4a7c15ULL;
  return value ^ (value >> 32);
}

void keep_last_of_equal(std::vector<FetchPartition>& partitions) {
  if (partitions.size() < 2) return;
  // A hash table with open addressing, of the indexes of the kept partitions.
  constexpr std::uint32_t kFree = UINT32_MAX;
  Reused<std::vector<std::uint32_t>, FetchKeyHash> table;
  table.assign(std::bit_ceil(2 * partitions.size()), kFree);
  const std::size_t mask = table.size() - 1;
  std::uint32_t kept = 0;
  for (FetchPartition& partition : partitions) {
    // The hashes of neighbouring partitions are consecutive, which would make long runs.
    std::size_t at = mix_bits(FetchKeyHash()(partition.key)) & mask;
    while (table[at] != kFree && partitions[table[at]].key != partition.key) at = (at + 1) & mask;
    if (table[at] == kFree) table[at] = kept++;
    FetchPartition& place = partitions[table[at]];
    if (&place != &partition) place = std::move(partition);
  }
  partitions.resize(kept);
}

FetchSessionCache::Conclusion include_everything(const FetchPlan& plan) {
  FetchSessionCache::Conclusion conclusion{.include = take_spare<std::vector<bool>>()};
  conclusion.include.assign(plan.partitions.size(), true);
  return conclusion;
}

}  // namespace

std::size_t FetchKeyHash::operator()(const FetchKey& key) const noexcept {
  // The seed is an address, which the loader randomizes. Neighbouring partitions keep neighbouring buckets.
  constexpr std::uint32_t kNeighbours = 1024;
  const auto partition = static_cast<std::uint32_t>(key.partition.value);
  std::uint64_t hash = mix_bits(reinterpret_cast<std::uintptr_t>(&kEvictionAge) ^ key.topic_id.high);
  hash = mix_bits(hash ^ key.topic_id.low);
  hash = mix_bits(hash ^ std::hash<std::string>{}(key.topic) ^ (partition / kNeighbours));
  return hash + partition % kNeighbours;
}

std::string reused_topic_name(std::string_view name) {
  if (name.size() <= std::string().capacity()) return std::string(name);
  std::string copy = take_spare<std::string, FetchKey>();
  copy = name;
  return copy;
}

void recycle_topic_name(std::string& name) { keep_spare<FetchKey>(name); }

void append_reusing(std::vector<FetchPartition>& partitions, const FetchPartition& partition) {
  if (partitions.capacity() == 0) partitions = take_spare<std::vector<FetchPartition>>();
  FetchPartition& copy = partitions.emplace_back();
  if (!partition.key.topic.empty()) copy.key.topic = reused_topic_name(partition.key.topic);
  copy = partition;
}

void recycle(std::vector<FetchPartition>& partitions) {
  for (FetchPartition& partition : partitions) recycle_topic_name(partition.key.topic);
  keep_spare(partitions);
}

FetchSessionCache::FetchSessionCache(std::size_t slots, Random& random, const Clock& clock)
    : slots_(slots), random_(random), clock_(clock) {}

FetchSessionCache::~FetchSessionCache() = default;

void FetchSessionCache::limit_memory(ByteCount bytes) {
  max_bytes_ = std::min(kMaxCacheBytes, static_cast<std::size_t>(bytes.value));
}

ByteCount FetchSessionCache::bytes() const {
  const std::shared_lock lock(mu_);
  return {static_cast<std::int64_t>(bytes_)};
}

FetchPlan FetchSessionCache::begin(Request request) {
  FetchPlan plan;
  plan.uses_topic_ids = request.uses_topic_ids;
  plan.privileged = request.privileged;
  if (request.epoch == kFullFetchEpoch || request.epoch == kFinalFetchEpoch) {
    if (request.session_id != kNoFetchSession) remove(request.session_id);
    plan.kind = request.epoch == kFullFetchEpoch ? FetchPlan::Kind::new_session : FetchPlan::Kind::sessionless;
    keep_last_of_equal(request.partitions);
    plan.partitions = std::move(request.partitions);
  } else {
    begin_incremental(request, plan);
    recycle(request.partitions);
  }
  for (FetchKey& key : request.forgotten) recycle_topic_name(key.topic);
  keep_spare(request.forgotten);
  return plan;
}

void FetchSessionCache::begin_incremental(const Request& request, FetchPlan& plan) {
  std::shared_ptr<FetchSession> session = find(request.session_id);
  if (!session) {
    plan.error = ErrorCode::FETCH_SESSION_ID_NOT_FOUND;
    return;
  }
  const MonotonicNs now = clock_.monotonic();
  const FetchSession::Size size = session->begin(request, now, plan);
  if (plan.error != ErrorCode::NONE) return;
  if (size.partitions == 0) {
    // Nothing left to fetch: the session is over, and this is answered like a full fetch of nothing.
    remove(request.session_id);
  } else if (size.partitions > kMaxSessionPartitions || !touch(request.session_id, size.partitions, size.bytes, now)) {
    remove(request.session_id);
    plan = FetchPlan();
    plan.error = ErrorCode::FETCH_SESSION_ID_NOT_FOUND;
  } else {
    plan.session = std::move(session);
  }
}

bool FetchSessionCache::add_resumed(FetchPlan& plan) { return plan.session->add_resumed(plan); }

void FetchSessionCache::on_resumed(const FetchPlan& plan, BoundFunction wake) {
  plan.session->on_resumed(plan, std::move(wake));
}

FetchSessionCache::Conclusion FetchSessionCache::preview(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  return plan.kind == FetchPlan::Kind::incremental ? plan.session->preview(plan, verdicts) : include_everything(plan);
}

FetchSessionCache::Conclusion FetchSessionCache::finish(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  CHECK(verdicts.size() == plan.partitions.size(), "{} verdicts for {} partitions", verdicts.size(),
        plan.partitions.size());
  if (plan.kind == FetchPlan::Kind::incremental) return plan.session->finish(plan, verdicts);
  Conclusion conclusion = include_everything(plan);
  if (plan.kind == FetchPlan::Kind::new_session) conclusion.session_id = create(plan, verdicts);
  return conclusion;
}

std::vector<FetchKey> FetchSessionCache::keys_of(std::int32_t session_id) const {
  const std::shared_ptr<FetchSession> session = find(session_id);
  return session ? session->keys() : std::vector<FetchKey>();
}

std::size_t FetchSessionCache::size() const {
  const std::shared_lock lock(mu_);
  return sessions_.size();
}

std::shared_ptr<FetchSession> FetchSessionCache::find(std::int32_t id) const {
  const std::shared_lock lock(mu_);
  auto at = sessions_.find(id);
  return at == sessions_.end() ? nullptr : at->second.session;
}

void FetchSessionCache::remove(std::int32_t id) {
  Removed removed;
  const std::unique_lock lock(mu_);
  remove_slot(id, removed);
}

void FetchSessionCache::remove_slot(std::int32_t id, Removed& removed) {
  auto at = sessions_.find(id);
  if (at == sessions_.end()) return;
  bytes_ -= at->second.bytes;
  removed.push_back(std::move(at->second.session));
  sessions_.erase(at);
  full_until_ = MonotonicNs{INT64_MIN};
}

bool FetchSessionCache::touch(std::int32_t id, std::size_t partitions, std::size_t bytes, MonotonicNs now) {
  {
    const std::shared_lock lock(mu_);
    const auto at = sessions_.find(id);
    if (at == sessions_.end()) return true;
    Slot& slot = at->second;
    slot.last_used.store(now, std::memory_order_relaxed);
    slot.partitions.store(partitions, std::memory_order_relaxed);
    if (bytes <= slot.bytes && slot.bytes - bytes < std::max(bytes, kMinShrinkBytes)) return true;
  }
  Removed removed;
  const std::unique_lock lock(mu_);
  const auto at = sessions_.find(id);
  if (at == sessions_.end()) return true;
  bytes_ = bytes_ - at->second.bytes + bytes;
  at->second.bytes = bytes;
  return free_bytes(0, now, removed);
}

bool FetchSessionCache::evict_unused(MonotonicNs now, Removed& removed) {
  const auto last_used = [](const auto& entry) { return entry.second.last_used.load(std::memory_order_relaxed); };
  const auto oldest = std::ranges::min_element(sessions_, {}, last_used);
  if (oldest == sessions_.end() || now - last_used(*oldest) <= to_ns(kEvictionAge)) return false;
  remove_slot(oldest->first, removed);
  return true;
}

bool FetchSessionCache::free_bytes(std::size_t bytes, MonotonicNs now, Removed& removed) {
  while (bytes_ + bytes > max_bytes_) {
    if (!evict_unused(now, removed)) return false;
  }
  return true;
}

std::int32_t FetchSessionCache::create(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  const MonotonicNs now = clock_.monotonic();
  const std::size_t partitions = plan.partitions.size();
  if (!plan.privileged) {
    const std::shared_lock lock(mu_);
    if (now < full_until_ && partitions <= full_for_partitions_) return kNoFetchSession;
  }
  std::size_t bytes = 0;
  for (const FetchPartition& partition : plan.partitions) bytes += FetchSession::bytes_for(partition.key);

  Removed removed;
  std::unique_lock lock(mu_);
  if (!free_bytes(bytes, now, removed)) return kNoFetchSession;
  if (sessions_.size() >= slots_ && !make_room(plan.privileged, partitions, now, removed)) {
    full_until_ = now + to_ns(kSlotSearchBackoff);
    full_for_partitions_ = partitions;
    return kNoFetchSession;
  }
  std::int32_t id = kNoFetchSession;
  do {
    id = static_cast<std::int32_t>(random_.next() & 0x7fffffff);
  } while (id == kNoFetchSession || sessions_.contains(id));

  const auto session = std::make_shared<FetchSession>(id, plan.uses_topic_ids);
  Slot& slot = sessions_[id];
  slot.session = session;
  slot.created = now;
  slot.privileged = plan.privileged;
  slot.bytes = bytes;
  slot.last_used = now;
  slot.partitions = partitions;
  bytes_ += bytes;
  // Filling a large session takes long, and no client knows its id yet.
  lock.unlock();
  session->open(plan, verdicts);
  return id;
}

// In this order: the least recently used one when it has been idle for long; for a follower the smallest of the
// consumers' sessions; the smallest of those that have lived for long, when the new one is larger.
bool FetchSessionCache::make_room(bool privileged, std::size_t partitions, MonotonicNs now, Removed& removed) {
  if (evict_unused(now, removed)) return true;
  std::optional<std::int32_t> smallest;
  std::size_t smallest_size = SIZE_MAX;
  for (const auto& [id, slot] : sessions_) {
    const std::size_t size = slot.partitions.load(std::memory_order_relaxed);
    if (slot.privileged || size >= smallest_size) continue;
    if (!privileged && (now - slot.created <= to_ns(kEvictionAge) || size >= partitions)) continue;
    smallest = id;
    smallest_size = size;
  }
  if (!smallest) return false;
  remove_slot(*smallest, removed);
  return true;
}

}  // namespace cordwood::broker
