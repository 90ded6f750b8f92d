#include "broker/replication/fetch_session_state.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/replication/leader/replica_tracker.h"
#include "broker/replication/partition.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// Retention moves the log start offset without waking anybody. So each request of a consumer checks a few of its idle
// partitions, and more if that is needed to check all of them within this period.
constexpr std::size_t kMinReviewedPerFetch = 8;
constexpr DurationMs kConsumerReviewPeriod{5000};

std::int32_t epoch_after(std::int32_t epoch) {
  return epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
}

bool follower_has_everything(const Partition& partition, NodeId follower, Offset offset) {
  // With the high watermark at the log end, only an append, a new log start or a new role can bring news.
  if (partition.log()->log_end_offset() != offset) return false;
  bool is_recorded = false;
  const auto read = [&](const ReplicaTracker& replicas) {
    is_recorded = replicas.is_in_sync(follower) && replicas.position_of(follower) == offset;
  };
  partition.read_replicas(std::cref(read));
  return is_recorded;
}

bool consumer_has_everything(const Partition& partition, const IdleConsumer& consumer, const FetchPartition& asked) {
  const storage::PartitionLog& log = *partition.log();
  if (asked.fetch_offset != (consumer.read_committed ? log.last_stable_offset() : log.high_watermark()).value) {
    return false;
  }
  const std::int32_t epoch = asked.current_leader_epoch;
  return (consumer.needs_leader ? partition.check_leader(epoch) : partition.check_replica(epoch)) == ErrorCode::NONE;
}

}  // namespace

FetchSession::~FetchSession() {
  for (Entry& entry : idle_) remove_waiter(entry);
}

// A list node, a hash node and a waiter. Each fetch copies the name once more.
std::size_t FetchSession::bytes_for(const FetchKey& key) {
  return 256 + 3 * key.topic.size();
}

// --- Requests and responses ---

void FetchSession::open(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  MutexLock lock(mu_);
  for (std::size_t i = 0; i < verdicts.size(); ++i) remember(add(plan.partitions[i]), verdicts[i]);
}

FetchSession::Size FetchSession::begin(const FetchSessionCache::Request& request, MonotonicNs now, FetchPlan& plan) {
  MutexLock lock(mu_);
  if (expected_epoch_ != request.epoch) {
    plan.error = ErrorCode::INVALID_FETCH_SESSION_EPOCH;
    return {};
  }
  if (uses_topic_ids_ != request.uses_topic_ids) {
    plan.error = ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR;
    return {};
  }
  expected_epoch_ = epoch_after(expected_epoch_);
  resumed_.clear();
  on_resumed_ = {};
  for (const FetchPartition& partition : request.partitions) add(partition);
  for (const FetchKey& key : request.forgotten) forget(key);
  review_idle(request, now, plan);
  if (index_.empty() || index_.size() > FetchSessionCache::kMaxSessionPartitions) return {index_.size(), bytes_};

  plan.kind = FetchPlan::Kind::incremental;
  plan.next_epoch = expected_epoch_;
  plan.follower = request.follower;
  plan.has_idle = !idle_.empty();
  const auto comes_first = [](const Entry& a, const Entry& b) { return a.asked.rank < b.asked.rank; };
  if (!std::ranges::is_sorted(active_, comes_first)) active_.sort(comes_first);
  for (const Entry& entry : active_) append_reusing(plan.partitions, entry.asked);
  return {index_.size(), bytes_};
}

std::vector<FetchKey> FetchSession::keys() const {
  MutexLock lock(mu_);
  std::vector<FetchKey> keys;
  for (const auto& [key, place] : index_) keys.push_back(key.get());
  return keys;
}

FetchSessionCache::Conclusion FetchSession::preview(const FetchPlan& plan,
                                                    std::span<const FetchVerdict> verdicts) const {
  MutexLock lock(mu_);
  if (expected_epoch_ != plan.next_epoch) return {.error = ErrorCode::INVALID_FETCH_SESSION_EPOCH};
  FetchSessionCache::Conclusion conclusion{.session_id = id_, .include = take_spare<std::vector<bool>>()};
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    const auto found = index_.find(plan.partitions[i].key);
    conclusion.include.push_back(found != index_.end() && is_news(*found->second, verdicts[i]));
  }
  return conclusion;
}

FetchSessionCache::Conclusion FetchSession::finish(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) {
  MutexLock lock(mu_);
  // Another request of the same session may have overtaken this one while it waited.
  if (expected_epoch_ != plan.next_epoch) return {.error = ErrorCode::INVALID_FETCH_SESSION_EPOCH};
  on_resumed_ = {};
  FetchSessionCache::Conclusion conclusion{.session_id = id_, .include = take_spare<std::vector<bool>>()};
  conclusion.include.assign(verdicts.size(), false);
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    const auto found = index_.find(plan.partitions[i].key);
    if (found == index_.end() || found->second->waiter != 0) continue;
    const auto place = found->second;
    const FetchVerdict& verdict = verdicts[i];
    conclusion.include[i] = is_news(*place, verdict);
    remember(*place, verdict);
    if (verdict.has_records) {
      // It is read last next time, so that no partition starves.
      place->asked.rank = ++last_rank_;
      active_.splice(active_.end(), active_, place);
    } else if (verdict.partition && !verdict.has_diverging_epoch && !verdict.has_preferred_replica) {
      suspend_if_idle(place, verdict.partition);
    }
  }
  return conclusion;
}

bool FetchSession::is_news(const Entry& entry, const FetchVerdict& verdict) {
  return verdict.has_records || verdict.has_diverging_epoch || verdict.has_preferred_replica ||
         verdict.error != ErrorCode::NONE || entry.high_watermark != verdict.high_watermark ||
         entry.log_start_offset != verdict.log_start_offset;
}

// An error is reported in every response while it lasts, and so is its end.
void FetchSession::remember(Entry& entry, const FetchVerdict& verdict) {
  entry.high_watermark = verdict.error == ErrorCode::NONE ? verdict.high_watermark : -1;
  entry.log_start_offset = verdict.log_start_offset;
}

FetchSession::Entry& FetchSession::add(const FetchPartition& asked) {
  if (const auto found = index_.find(asked.key); found != index_.end()) {
    Entry& entry = *found->second;
    resume(found->second);
    const std::uint64_t rank = entry.asked.rank;
    entry.asked = asked;
    entry.asked.rank = rank;
    return entry;
  }
  bytes_ += bytes_for(asked.key);
  Entry& entry = active_.emplace_back();
  entry.asked.key.topic = reused_topic_name(asked.key.topic);
  entry.asked = asked;
  entry.asked.rank = ++last_rank_;
  index_.emplace(entry.asked.key, std::prev(active_.end()));
  return entry;
}

void FetchSession::forget(const FetchKey& key) {
  const auto found = index_.find(key);
  if (found == index_.end()) return;
  const auto place = found->second;
  bytes_ -= bytes_for(key);
  resume(place);
  index_.erase(found);
  recycle_topic_name(place->asked.key.topic);
  active_.erase(place);
}

// --- Idle partitions ---

void FetchSession::review_idle(const FetchSessionCache::Request& request, MonotonicNs now, FetchPlan& plan) {
  const bool tracks_topics = request.may_read_topic != nullptr;
  const bool is_same_reader =
      follower_ == request.follower && consumer_ == request.consumer && tracks_idle_topics_ == tracks_topics;
  follower_ = request.follower;
  consumer_ = request.consumer;
  tracks_idle_topics_ = tracks_topics;
  // Starting afresh also drops the topics that have left the session.
  if (!is_same_reader || idle_topics_.size() > 2 * index_.size() ||
      !std::ranges::all_of(idle_topics_, std::cref(request.may_read_topic))) {
    resume_all();
  }

  const DurationNs elapsed = now - reviewed_at_;
  if (follower_ && !idle_.empty() && elapsed < follower_->max_idle) return;
  reviewed_at_ = now;
  if (follower_) return review_next(idle_.size(), &plan.still_idle);
  const std::int64_t period = to_ns(kConsumerReviewPeriod).value;
  const std::int64_t due = std::ssize(idle_) * std::clamp<std::int64_t>(elapsed.value, 0, period) / period;
  review_next(std::min(idle_.size(), kMinReviewedPerFetch + static_cast<std::size_t>(due)), nullptr);
}

void FetchSession::review_next(std::size_t count, std::vector<FetchPartition>* still_idle) {
  for (std::size_t i = 0; i < count; ++i) {
    const auto place = idle_.begin();
    const std::shared_ptr<Partition> partition = place->watched.lock();
    if (!partition || !has_nothing_new(*place, *partition)) {
      resume(place);
      continue;
    }
    idle_.splice(idle_.end(), idle_, place);
    if (still_idle != nullptr) append_reusing(*still_idle, place->asked);
  }
}

bool FetchSession::has_nothing_new(const Entry& entry, const Partition& partition) const {
  const storage::PartitionLog& log = *partition.log();
  // A log that fails alone, as when its directory is removed, wakes nobody.
  if (log.has_failed() || log.log_start_offset().value != entry.log_start_offset) return false;
  if (follower_) {
    return entry.high_watermark == entry.asked.fetch_offset &&
           follower_has_everything(partition, follower_->id, Offset{entry.asked.fetch_offset});
  }
  return consumer_ && log.high_watermark().value == entry.high_watermark &&
         consumer_has_everything(partition, *consumer_, entry.asked);
}

void FetchSession::suspend_if_idle(Place place, const std::shared_ptr<Partition>& partition) {
  if (!has_nothing_new(*place, *partition)) return;
  const PartitionChanges interest{.log_end = follower_.has_value(), .high_watermark = !follower_};
  // The partition is alive while it runs its waiters. The entry may be gone by then.
  auto wake = [this, &changed = *partition] { on_change(changed); };
  place->watched = partition;
  place->waiter = partition->add_waiter(interest, BoundFunction::weak(weak_from_this(), wake));
  idle_.splice(idle_.end(), active_, place);
  if (tracks_idle_topics_) idle_topics_.insert(partition->name().topic);
  // The waiter does not report a change that came before it.
  if (!has_nothing_new(*place, *partition)) resume(place);
}

void FetchSession::remove_waiter(Entry& entry) {
  if (const auto partition = entry.watched.lock()) partition->remove_waiter(entry.waiter);
  entry.watched.reset();
  entry.waiter = 0;
}

bool FetchSession::resume(Place place) {
  if (place->waiter == 0) return false;
  remove_waiter(*place);
  active_.splice(active_.end(), idle_, place);
  return true;
}

void FetchSession::resume_all() {
  while (!idle_.empty()) resume(idle_.begin());
  idle_topics_.clear();
}

void FetchSession::on_change(const Partition& partition) {
  BoundFunction wake;
  {
    MutexLock lock(mu_);
    changed_key_.partition = partition.name().partition;
    if (uses_topic_ids_) {
      changed_key_.topic_id = partition.topic_id();
    } else {
      changed_key_.topic = partition.name().topic;
    }
    const auto found = index_.find(changed_key_);
    if (found == index_.end() || !resume(found->second)) return;
    resumed_.push_back(found->second);
    // The fetch that is woken takes all that have been resumed by then.
    wake = std::exchange(on_resumed_, {});
  }
  if (wake) wake();
}

bool FetchSession::add_resumed(FetchPlan& plan) {
  MutexLock lock(mu_);
  if (expected_epoch_ != plan.next_epoch || resumed_.empty()) return false;
  for (const auto place : resumed_) append_reusing(plan.partitions, place->asked);
  resumed_.clear();
  return true;
}

void FetchSession::on_resumed(const FetchPlan& plan, BoundFunction wake) {
  MutexLock lock(mu_);
  if (expected_epoch_ == plan.next_epoch) on_resumed_ = std::move(wake);
}

}  // namespace cordwood::broker
