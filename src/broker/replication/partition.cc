#include "broker/replication/partition.h"

#include <algorithm>
#include <mutex>

#include "broker/storage_errors.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

bool added_records(const Partition::Appended& appended) {
  return appended.fault == storage::AppendFault::none && !appended.duplicate;
}

Partition::Verification verification_of(const storage::VerificationStart& start) {
  return {start.is_fenced ? ErrorCode::INVALID_PRODUCER_EPOCH : ErrorCode::NONE, start.guard};
}

}  // namespace

Partition::Partition(TopicPartition name, Uuid topic_id, NodeId this_node, std::shared_ptr<storage::PartitionLog> log)
    : name_(std::move(name)), topic_id_(topic_id), this_node_(this_node), log_(std::move(log)) {}

bool Partition::leads() const { return applied_ && !retired_ && !lost_ && role_.leader == this_node_; }

ErrorCode Partition::why_not_leader() const {
  if (leads()) return ErrorCode::NONE;
  return lost_ && !retired_ ? ErrorCode::KAFKA_STORAGE_ERROR : ErrorCode::NOT_LEADER_OR_FOLLOWER;
}

void Partition::advance_high_watermark() {
  if (role_.isr_is_this_node) log_->set_high_watermark(log_->settled_end());
}

Result<void> Partition::apply(const metadata::PartitionState& state) {
  Result<void> noted;
  {
    std::unique_lock append_lock(append_mu_);
    Role role = {.leader = state.leader,
                 .leader_epoch = state.leader_epoch,
                 .isr_size = static_cast<std::uint32_t>(state.isr.size()),
                 .isr_is_this_node = state.isr == std::vector{this_node_},
                 .replicas = state.replicas};
    // The log is prepared first, because readers see the new role as soon as it is stored.
    if (role.leader == this_node_ && !retired_ && !lost_) {
      // An epoch without records is on the disk as well: OffsetForLeaderEpoch must know where it began.
      if (!leads() || role_.leader_epoch != role.leader_epoch) {
        noted = log_->begin_leader_epoch(LeaderEpoch{role.leader_epoch});
      }
      if (role.isr_is_this_node) log_->set_high_watermark(log_->settled_end());
    }
    std::unique_lock role_lock(role_mu_);
    role_ = std::move(role);
    applied_ = true;
  }
  wake_all();
  return noted;
}

Partition::Leadership Partition::leadership() const {
  std::shared_lock lock(role_mu_);
  if (!applied_) return {};
  return {leads(), role_.leader_epoch, role_.leader, role_.isr_size, role_.replicas.size()};
}

ErrorCode Partition::check_leader(std::int32_t current_epoch) const {
  std::shared_lock lock(role_mu_);
  // The epoch first: a client with an old epoch learns that rather than that we do not lead.
  if (current_epoch >= 0 && applied_ && !retired_ && !lost_) {
    if (current_epoch < role_.leader_epoch) return ErrorCode::FENCED_LEADER_EPOCH;
    if (current_epoch > role_.leader_epoch) return ErrorCode::UNKNOWN_LEADER_EPOCH;
  }
  return why_not_leader();
}

bool Partition::is_remote_replica(NodeId node) const {
  std::shared_lock lock(role_mu_);
  return applied_ && node != this_node_ && std::ranges::find(role_.replicas, node) != role_.replicas.end();
}

std::optional<Partition::Appended> Partition::refusal(storage::AppendOrigin origin) const {
  Appended appended;
  appended.fault = storage::AppendFault::storage_error;
  if (!leads()) {
    appended.error = Error{Errc::closed, name_.to_string() + " is not led by this broker"};
    appended.code = why_not_leader();
    return appended;
  }
  if (origin == storage::AppendOrigin::client && log_->is_short_of_space()) {
    appended.error =
        Error{Errc::no_space, "writes are rejected because the disk of " + log_->directory() + " is nearly full"};
    appended.code = ErrorCode::KAFKA_STORAGE_ERROR;
    return appended;
  }
  return std::nullopt;
}

Partition::Appended Partition::append_locked(MutableBytesView batch, storage::AppendOrigin origin,
                                             const storage::TransactionRules& rules, storage::DueFlush due_flush) {
  if (std::optional<Appended> refused = refusal(origin)) return std::move(*refused);
  Appended appended{log_->append_as_leader(batch, LeaderEpoch{role_.leader_epoch}, origin, rules, due_flush)};
  appended.code = error_code_of(appended);
  if (added_records(appended)) {
    count_appended(appended, batch.size());
    advance_high_watermark();
  }
  return appended;
}

std::vector<Partition::Appended> Partition::append_all_locked(std::span<const MutableBytesView> batches,
                                                              storage::AppendOrigin origin,
                                                              std::span<const storage::TransactionRules> rules) {
  if (batches.size() == 1) {
    return {append_locked(batches.front(), origin, rules.empty() ? storage::TransactionRules() : rules.front(),
                          storage::DueFlush::by_caller)};
  }
  if (std::optional<Appended> refused = refusal(origin)) return std::vector<Appended>(batches.size(), *refused);
  std::vector<storage::AppendResult> results;
  log_->append_all_as_leader(batches, LeaderEpoch{role_.leader_epoch}, origin, rules, results);
  std::vector<Appended> all;
  all.reserve(batches.size());
  for (std::size_t i = 0; i < results.size(); ++i) {
    Appended& appended = all.emplace_back(Appended{std::move(results[i])});
    appended.code = error_code_of(appended);
    if (added_records(appended)) count_appended(appended, batches[i].size());
  }
  if (std::ranges::any_of(all, added_records)) advance_high_watermark();
  return all;
}

Partition::Appended Partition::append(MutableBytesView batch, storage::AppendOrigin origin, storage::DueFlush due_flush) {
  return append(batch, origin, {}, due_flush);
}

Partition::Appended Partition::append(MutableBytesView batch, storage::AppendOrigin origin,
                                      const storage::TransactionRules& rules, storage::DueFlush due_flush) {
  write_queued();
  std::shared_lock lock(append_mu_);
  Appended appended = append_locked(batch, origin, rules, due_flush);
  lock.unlock();
  if (added_records(appended)) wake_all();
  return appended;
}

std::vector<Partition::Appended> Partition::append_all(std::span<const MutableBytesView> batches, storage::AppendOrigin origin) {
  return append_all(batches, origin, {});
}

std::vector<Partition::Appended> Partition::append_all(std::span<const MutableBytesView> batches,
                                                       storage::AppendOrigin origin,
                                                       std::span<const storage::TransactionRules> rules) {
  write_queued();
  std::shared_lock lock(append_mu_);
  std::vector<Appended> all = append_all_locked(batches, origin, rules);
  lock.unlock();
  if (std::ranges::any_of(all, added_records)) wake_all();
  return all;
}

bool Partition::append_may_wait(ByteCount size) const { return unwritten_ > 0 || log_->append_may_wait(size); }

std::optional<std::vector<Partition::Appended>> Partition::try_append_all(std::span<const MutableBytesView> batches,
                                                                          storage::AppendOrigin origin) {
  return try_append_all(batches, origin, {});
}

std::optional<std::vector<Partition::Appended>> Partition::try_append_all(
    std::span<const MutableBytesView> batches, storage::AppendOrigin origin,
    std::span<const storage::TransactionRules> rules) {
  std::shared_lock lock(append_mu_, std::try_to_lock);
  if (!lock) return std::nullopt;
  const auto is_marker_that_may_wait = [this](BytesView batch) {
    return record::BatchView(batch).header().is_control() && log_->marker_may_wait(batch);
  };
  if (origin != storage::AppendOrigin::client && std::ranges::any_of(batches, is_marker_that_may_wait)) {
    return std::nullopt;
  }
  std::int64_t size = 0;
  for (const MutableBytesView batch : batches) size += std::ssize(batch);
  std::optional<std::vector<Appended>> all;
  if (!append_may_wait(ByteCount{bytes_in_flight_ += size})) all = append_all_locked(batches, origin, rules);
  bytes_in_flight_ -= size;
  lock.unlock();
  if (all && std::ranges::any_of(*all, added_records)) wake_all();
  return all;
}

void Partition::queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin, AppendsDone done) {
  queue_appends(std::move(batches), origin, {}, std::move(done));
}

void Partition::queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin,
                              std::vector<storage::TransactionRules> rules, AppendsDone done) {
  MutexLock lock(queue_mu_);
  queue_.push_back({std::move(batches), origin, std::move(rules), std::move(done), {}});
  ++unwritten_;
}

Partition::Verification Partition::begin_verification(const storage::TransactionalWrite& write) {
  write_queued();
  std::shared_lock lock(append_mu_);
  if (!leads()) return {why_not_leader()};
  return verification_of(log_->begin_verification(write));
}

std::optional<Partition::Verification> Partition::try_begin_verification(const storage::TransactionalWrite& write) {
  std::shared_lock lock(append_mu_, std::try_to_lock);
  if (!lock || unwritten_ > 0) return std::nullopt;
  if (!leads()) return Verification{why_not_leader()};
  const std::optional<storage::VerificationStart> start = log_->try_begin_verification(write);
  if (!start) return std::nullopt;
  return verification_of(*start);
}

bool Partition::has_enough_replicas(std::int32_t min_insync_replicas) const {
  std::shared_lock lock(role_mu_);
  const auto wanted = static_cast<std::size_t>(std::max(min_insync_replicas, 0));
  return role_.isr_size >= std::min(wanted, role_.replicas.size());
}

void Partition::write_queued() {
  if (unwritten_ == 0) return;
  std::vector<QueuedAppends> queued;
  {
    std::unique_lock append_lock(append_mu_);
    {
      MutexLock queue_lock(queue_mu_);
      queued.swap(queue_);
    }
    for (QueuedAppends& entry : queued) entry.results = append_all_locked(entry.batches, entry.origin, entry.rules);
    unwritten_ -= queued.size();
  }
  wake_all();
  for (QueuedAppends& entry : queued) entry.done(std::move(entry.results));
}

void Partition::count_appended(const storage::AppendResult& result, std::size_t bytes) {
  records_in_.fetch_add(static_cast<std::uint64_t>(result.last_offset.value - result.base_offset.value + 1), std::memory_order_relaxed);
  bytes_in_.fetch_add(bytes, std::memory_order_relaxed);
}

void Partition::on_flushed() {
  {
    std::shared_lock lock(append_mu_);
    if (leads()) advance_high_watermark();
  }
  wake_all();
}

Partition::WaiterId Partition::add_waiter(std::function<void()> wake) {
  MutexLock lock(waiters_mu_);
  waiters_.emplace_back(++last_waiter_, std::move(wake));
  return last_waiter_;
}

void Partition::remove_waiter(WaiterId id) {
  // Destroyed after the lock is let go: it may own what waits, and that may come back here.
  std::function<void()> dropped;
  MutexLock lock(waiters_mu_);
  auto at = std::ranges::find(waiters_, id, &std::pair<WaiterId, std::function<void()>>::first);
  if (at == waiters_.end()) return;
  dropped = std::move(at->second);
  waiters_.erase(at);
}

void Partition::wake_all() {
  std::vector<std::pair<WaiterId, std::function<void()>>> woken;
  {
    MutexLock lock(waiters_mu_);
    woken.swap(waiters_);
  }
  for (auto& [id, wake] : woken) wake();
}

void Partition::retire() {
  retired_ = true;
  wake_all();
  // The caller removes the log next.
  const std::unique_lock wait_for_appends(append_mu_);
}

void Partition::lose_log() {
  lost_ = true;
  wake_all();
}

}  // namespace cordwood::broker
