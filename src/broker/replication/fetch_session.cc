#include "broker/replication/fetch_session.h"

#include <limits>
#include <optional>
#include <utility>

#include "base/check.h"
#include "broker/replication/leader/replica_tracker.h"
#include "broker/replication/partition.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// A session that was not used, or has not lived, for this long may be evicted (Kafka's min.incremental.fetch.session.
// eviction.ms, which is fixed).
constexpr DurationMs kEvictionAge{120'000};

std::int32_t epoch_after(std::int32_t epoch) {
  if (epoch < 0) return kFinalFetchEpoch;
  return epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
}

// Up to this many partitions are compared with each other, more are hashed.
constexpr std::size_t kFewPartitions = 16;

void keep_last_of_equal(std::vector<FetchPartition>& partitions) {
  if (partitions.size() < 2) return;
  std::vector<FetchPartition> kept;
  std::unordered_map<FetchKey, std::size_t, FetchKeyHash> places;
  auto place_of = [&](const FetchKey& key) -> std::optional<std::size_t> {
    if (partitions.size() > kFewPartitions) {
      auto [at, is_new] = places.emplace(key, kept.size());
      return is_new ? std::nullopt : std::optional(at->second);
    }
    for (std::size_t i = 0; i < kept.size(); ++i) {
      if (kept[i].key == key) return i;
    }
    return {};
  };
  kept.reserve(partitions.size());
  for (FetchPartition& partition : partitions) {
    if (std::optional<std::size_t> place = place_of(partition.key)) {
      kept[*place] = std::move(partition);
    } else {
      kept.push_back(std::move(partition));
    }
  }
  partitions = std::move(kept);
}

// A session holds a partition's key twice, in a list node and in a hash node. Each fetch copies it once more.
std::size_t session_bytes(const FetchKey& key) { return 256 + 3 * key.topic.size(); }

std::uint64_t mix_bits(std::uint64_t value) {
  value = (value ^ (value >> 32)) * 0x9e3779b97f4a7c15ULL;
  return value ^ (value >> 32);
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

// One client's session. The list is in reading order: a partition that gave records goes to the end, so that none
// starves.
class FetchSession : public std::enable_shared_from_this<FetchSession> {
 public:
  FetchSession(std::int32_t session_id, bool by_topic_id) : id(session_id), uses_topic_ids(by_topic_id) {}
  ~FetchSession() {
    for (Known& known : idle) remove_waiter(known);
  }
  FetchSession(const FetchSession&) = delete;
  FetchSession& operator=(const FetchSession&) = delete;

  struct Known {
    FetchPartition asked;
    std::int64_t high_watermark = -1;  // as told last; -1 makes the next answer hold it
    std::int64_t log_start_offset = -1;
    Partition::WaiterId waiter = 0;  // not 0 while the partition is idle
    std::weak_ptr<Partition> watched;
  };
  using Place = std::list<Known>::iterator;

  const std::int32_t id;
  const bool uses_topic_ids;
  Mutex mu;
  std::int32_t expected_epoch GUARDED_BY(mu) = 1;
  std::list<Known> partitions GUARDED_BY(mu);
  std::unordered_map<FetchKey, std::list<Known>::iterator, FetchKeyHash> index GUARDED_BY(mu);
  std::size_t bytes GUARDED_BY(mu) = 0;  // estimated
  std::list<Known> idle GUARDED_BY(mu);  // not in `partitions`
  MonotonicNs idle_listed_at GUARDED_BY(mu);
  std::vector<FetchPartition> resumed GUARDED_BY(mu);  // since the last plan
  std::function<void()> on_resumed GUARDED_BY(mu);

  Known& add(FetchPartition asked) REQUIRES(mu) {
    auto at = index.find(asked.key);
    if (at != index.end()) {
      resume(at->second);
      at->second->asked = std::move(asked);
      return *at->second;
    }
    bytes += session_bytes(asked.key);
    partitions.push_back(Known{std::move(asked), -1, -1});
    auto place = std::prev(partitions.end());
    index.emplace(place->asked.key, place);
    return *place;
  }
  void forget(const FetchKey& key) REQUIRES(mu) {
    auto at = index.find(key);
    if (at == index.end()) return;
    bytes -= session_bytes(key);
    resume(at->second);
    partitions.erase(at->second);
    index.erase(at);
  }

  // Makes the partition idle if the follower has been told everything, and the leader knows that.
  void suspend_if_idle(Place place, const std::shared_ptr<Partition>& partition, NodeId follower) REQUIRES(mu) {
    if (place->waiter != 0 || !has_nothing_new(*place, *partition, follower)) return;
    place->watched = partition;
    place->waiter = partition->add_waiter({.log_end = true}, [weak = weak_from_this(), key = place->asked.key] {
      if (const auto self = weak.lock()) self->on_change(key);
    });
    idle.splice(idle.end(), partitions, place);
    // The waiter does not report a change that came before it.
    if (!has_nothing_new(*place, *partition, follower)) resume(place);
  }

  // Once in `max_idle`, lists the idle partitions. It resumes those that have changed without a wake-up, as by retention.
  void review_idle(const IdleFollower& follower, MonotonicNs now, std::vector<FetchPartition>& still_idle) REQUIRES(mu) {
    if (!idle.empty() && now - idle_listed_at < follower.max_idle) return;
    idle_listed_at = now;
    still_idle.reserve(idle.size());
    for (auto next = idle.begin(); next != idle.end();) {
      const auto place = next++;
      const std::shared_ptr<Partition> partition = place->watched.lock();
      if (partition && has_nothing_new(*place, *partition, follower.id)) {
        still_idle.push_back(place->asked);
      } else {
        resume(place);
      }
    }
  }

  // Returns whether the partition was idle.
  bool resume(Place place) REQUIRES(mu) {
    if (place->waiter == 0) return false;
    remove_waiter(*place);
    partitions.splice(partitions.end(), idle, place);
    return true;
  }

 private:
  static void remove_waiter(Known& known) {
    if (const auto partition = known.watched.lock()) partition->remove_waiter(known.waiter);
    known.watched.reset();
    known.waiter = 0;
  }

  // With the high watermark at the log end, only an append, a new log start or a new role can bring news.
  static bool has_nothing_new(const Known& known, const Partition& partition, NodeId follower) {
    const Offset offset{known.asked.fetch_offset};
    const storage::PartitionLog& log = *partition.log();
    if (known.high_watermark != offset.value || log.log_end_offset() != offset) return false;
    if (log.log_start_offset().value != known.log_start_offset) return false;
    bool is_recorded = false;
    const auto read = [&](const ReplicaTracker& replicas) {
      is_recorded = replicas.is_in_sync(follower) && replicas.position_of(follower) == offset;
    };
    partition.read_replicas(std::cref(read));
    return is_recorded;
  }

  void on_change(const FetchKey& key) EXCLUDES(mu) {
    std::function<void()> wake;
    {
      MutexLock lock(mu);
      const auto found = index.find(key);
      if (found == index.end() || !resume(found->second)) return;
      resumed.push_back(found->second->asked);
      // The fetch that is woken takes all that have been resumed by then.
      wake = std::exchange(on_resumed, {});
    }
    if (wake) wake();
  }
};

FetchSessionCache::FetchSessionCache(std::size_t slots, Random& random, const Clock& clock)
    : slots_(slots), random_(random), clock_(clock) {}

FetchSessionCache::~FetchSessionCache() = default;

FetchPlan FetchSessionCache::begin(Request request) {
  FetchPlan plan;
  plan.uses_topic_ids = request.uses_topic_ids;
  plan.privileged = request.privileged;
  if (request.epoch == kFullFetchEpoch || request.epoch == kFinalFetchEpoch) {
    if (request.session_id != kNoFetchSession) remove(request.session_id);
    plan.kind = request.epoch == kFullFetchEpoch ? FetchPlan::Kind::new_session : FetchPlan::Kind::sessionless;
    keep_last_of_equal(request.partitions);
    plan.partitions = std::move(request.partitions);
    return plan;
  }

  std::shared_ptr<FetchSession> session = find(request.session_id);
  if (!session) {
    plan.error = ErrorCode::FETCH_SESSION_ID_NOT_FOUND;
    return plan;
  }
  std::size_t count = 0;
  std::size_t bytes = 0;
  {
    MutexLock lock(session->mu);
    if (session->expected_epoch != request.epoch) {
      plan.error = ErrorCode::INVALID_FETCH_SESSION_EPOCH;
      return plan;
    }
    if (session->uses_topic_ids != request.uses_topic_ids) {
      plan.error = ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR;
      return plan;
    }
    for (FetchPartition& partition : request.partitions) session->add(std::move(partition));
    for (const FetchKey& key : request.forgotten) session->forget(key);
    session->expected_epoch = epoch_after(session->expected_epoch);
    if (request.follower) {
      session->review_idle(*request.follower, clock_.monotonic(), plan.still_idle);
    } else {
      while (!session->idle.empty()) session->resume(session->idle.begin());
    }
    session->resumed.clear();
    session->on_resumed = {};
    count = session->index.size();
    bytes = session->bytes;
    if (count > 0 && count <= kMaxSessionPartitions) {
      plan.kind = FetchPlan::Kind::incremental;
      plan.next_epoch = session->expected_epoch;
      plan.follower = request.follower;
      plan.has_idle = !session->idle.empty();
      plan.partitions.reserve(session->partitions.size());
      for (const FetchSession::Known& known : session->partitions) plan.partitions.push_back(known.asked);
      plan.session = session;
    }
  }
  if (count == 0) {
    // Nothing left to fetch: the session is over, and this is answered like a full fetch of nothing.
    remove(request.session_id);
  } else if (count > kMaxSessionPartitions || !touch(request.session_id, count, bytes)) {
    remove(request.session_id);
    plan = FetchPlan();
    plan.error = ErrorCode::FETCH_SESSION_ID_NOT_FOUND;
  }
  return plan;
}

bool FetchSessionCache::add_resumed(FetchPlan& plan) {
  FetchSession& session = *plan.session;
  MutexLock lock(session.mu);
  if (session.expected_epoch != plan.next_epoch || session.resumed.empty()) return false;
  plan.partitions.insert(plan.partitions.end(), session.resumed.begin(), session.resumed.end());
  session.resumed.clear();
  return true;
}

void FetchSessionCache::on_resumed(const FetchPlan& plan, std::function<void()> wake) {
  FetchSession& session = *plan.session;
  MutexLock lock(session.mu);
  if (session.expected_epoch == plan.next_epoch) session.on_resumed = std::move(wake);
}

namespace {

bool is_news_for_session(const FetchSession::Known& known, const FetchVerdict& verdict) {
  return verdict.has_records || verdict.has_diverging_epoch || verdict.has_preferred_replica ||
         verdict.error != ErrorCode::NONE || known.high_watermark != verdict.high_watermark ||
         known.log_start_offset != verdict.log_start_offset;
}

}  // namespace

FetchSessionCache::Conclusion FetchSessionCache::preview(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  Conclusion conclusion;
  if (plan.kind != FetchPlan::Kind::incremental) {
    conclusion.include.assign(plan.partitions.size(), true);
    return conclusion;
  }
  FetchSession& session = *plan.session;
  MutexLock lock(session.mu);
  if (session.expected_epoch != plan.next_epoch) {
    conclusion.error = ErrorCode::INVALID_FETCH_SESSION_EPOCH;
    return conclusion;
  }
  conclusion.session_id = session.id;
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    const auto at = session.index.find(plan.partitions[i].key);
    conclusion.include.push_back(at != session.index.end() && is_news_for_session(*at->second, verdicts[i]));
  }
  return conclusion;
}

FetchSessionCache::Conclusion FetchSessionCache::finish(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  CHECK(verdicts.size() == plan.partitions.size(), "{} verdicts for {} partitions", verdicts.size(),
        plan.partitions.size());
  Conclusion conclusion;
  if (plan.kind != FetchPlan::Kind::incremental) {
    conclusion.include.assign(plan.partitions.size(), true);
    if (plan.kind == FetchPlan::Kind::new_session) conclusion.session_id = create(plan, verdicts);
    return conclusion;
  }

  FetchSession& session = *plan.session;
  MutexLock lock(session.mu);
  if (session.expected_epoch != plan.next_epoch) {
    // Another request of the same session overtook this one while it waited.
    conclusion.error = ErrorCode::INVALID_FETCH_SESSION_EPOCH;
    return conclusion;
  }
  conclusion.session_id = session.id;
  session.on_resumed = {};
  conclusion.include.assign(plan.partitions.size(), false);
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    auto at = session.index.find(plan.partitions[i].key);
    if (at == session.index.end()) continue;
    FetchSession::Known& known = *at->second;
    const FetchVerdict& verdict = verdicts[i];
    conclusion.include[i] = is_news_for_session(known, verdict);
    // An error is reported in every response while it lasts, and so is its end.
    known.high_watermark = verdict.error == ErrorCode::NONE ? verdict.high_watermark : -1;
    known.log_start_offset = verdict.log_start_offset;
    if (verdict.has_records) session.partitions.splice(session.partitions.end(), session.partitions, at->second);
    if (plan.follower && verdict.partition && !verdict.has_records && !verdict.has_diverging_epoch) {
      session.suspend_if_idle(at->second, verdict.partition, plan.follower->id);
    }
  }
  return conclusion;
}

std::size_t FetchSessionCache::size() const {
  MutexLock lock(mu_);
  return sessions_.size();
}

std::shared_ptr<FetchSession> FetchSessionCache::find(std::int32_t id) const {
  MutexLock lock(mu_);
  auto at = sessions_.find(id);
  return at == sessions_.end() ? nullptr : at->second.session;
}

void FetchSessionCache::remove(std::int32_t id) {
  MutexLock lock(mu_);
  remove_slot(id);
}

void FetchSessionCache::remove_slot(std::int32_t id) {
  auto at = sessions_.find(id);
  if (at == sessions_.end()) return;
  bytes_ -= at->second.bytes;
  by_use_.erase(at->second.place);
  sessions_.erase(at);
}

bool FetchSessionCache::touch(std::int32_t id, std::size_t partitions, std::size_t bytes) {
  MutexLock lock(mu_);
  auto at = sessions_.find(id);
  if (at == sessions_.end()) return true;
  at->second.last_used = clock_.monotonic();
  at->second.partitions = partitions;
  by_use_.splice(by_use_.end(), by_use_, at->second.place);
  bytes_ = bytes_ - at->second.bytes + bytes;
  at->second.bytes = bytes;
  return free_bytes(0, at->second.last_used);
}

bool FetchSessionCache::free_bytes(std::size_t bytes, MonotonicNs now) {
  while (bytes_ + bytes > kMaxCacheBytes) {
    if (by_use_.empty() || now - sessions_.at(by_use_.front()).last_used <= to_ns(kEvictionAge)) return false;
    remove_slot(std::int32_t{by_use_.front()});
  }
  return true;
}

std::int32_t FetchSessionCache::create(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  MonotonicNs now = clock_.monotonic();
  std::size_t bytes = 0;
  for (const FetchPartition& partition : plan.partitions) bytes += session_bytes(partition.key);
  MutexLock lock(mu_);
  if (!free_bytes(bytes, now)) return kNoFetchSession;
  if (sessions_.size() >= slots_ && !make_room(plan.privileged, plan.partitions.size(), now)) return kNoFetchSession;
  std::int32_t id = kNoFetchSession;
  do {
    id = static_cast<std::int32_t>(random_.next() & 0x7fffffff);
  } while (id == kNoFetchSession || sessions_.contains(id));

  auto session = std::make_shared<FetchSession>(id, plan.uses_topic_ids);
  {
    MutexLock fill(session->mu);
    for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
      FetchSession::Known& known = session->add(plan.partitions[i]);
      bool failed = verdicts[i].error != ErrorCode::NONE;
      known.high_watermark = failed ? -1 : verdicts[i].high_watermark;
      known.log_start_offset = verdicts[i].log_start_offset;
    }
  }
  by_use_.push_back(id);
  sessions_.emplace(id, Slot{std::move(session), now, now, plan.partitions.size(), plan.privileged,
                             std::prev(by_use_.end()), bytes});
  bytes_ += bytes;
  return id;
}

// In this order: the least recently used one when it has been idle for long; for a follower the smallest of the
// consumers' sessions; the smallest of those that have lived for long, when the new one is larger.
bool FetchSessionCache::make_room(bool privileged, std::size_t partitions, MonotonicNs now) {
  if (by_use_.empty()) return false;
  if (now - sessions_.at(by_use_.front()).last_used > to_ns(kEvictionAge)) {
    remove_slot(std::int32_t{by_use_.front()});
    return true;
  }
  std::optional<std::int32_t> smallest;
  for (const auto& [id, slot] : sessions_) {
    if (slot.privileged) continue;
    if (!privileged && (now - slot.created <= to_ns(kEvictionAge) || slot.partitions >= partitions)) continue;
    if (!smallest || slot.partitions < sessions_.at(*smallest).partitions) smallest = id;
  }
  if (!smallest) return false;
  remove_slot(*smallest);
  return true;
}

}  // namespace cordwood::broker
