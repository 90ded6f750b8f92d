#include "broker/replication/partition.h"

#include <algorithm>
#include <mutex>

#include "base/threads/spares.h"
#include "broker/config.h"
#include "broker/replication/leader/in_doubt_transactions.h"
#include "broker/replication/leader/replica_tracker.h"
#include "broker/storage_errors.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

bool added_records(const Partition::Appended& appended) {
  return appended.fault == storage::AppendFault::none && !appended.duplicate;
}

// Kafka's FailedProduceRequestsPerSec leaves out the errors that it expects.
bool counts_as_failed_produce(ErrorCode code) {
  switch (code) {
    case ErrorCode::NONE:
    case ErrorCode::NOT_LEADER_OR_FOLLOWER:
    case ErrorCode::MESSAGE_TOO_LARGE:
    case ErrorCode::RECORD_LIST_TOO_LARGE:
    case ErrorCode::CORRUPT_MESSAGE:
    case ErrorCode::KAFKA_STORAGE_ERROR:
    case ErrorCode::INVALID_TOPIC_EXCEPTION:
      return false;
    default:
      return true;
  }
}

// So does FailedFetchRequestsPerSec.
bool counts_as_failed_fetch(ErrorCode code) {
  switch (code) {
    case ErrorCode::NONE:
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode::NOT_LEADER_OR_FOLLOWER:
    case ErrorCode::UNKNOWN_LEADER_EPOCH:
    case ErrorCode::FENCED_LEADER_EPOCH:
    case ErrorCode::REPLICA_NOT_AVAILABLE:
    case ErrorCode::KAFKA_STORAGE_ERROR:
    case ErrorCode::INCONSISTENT_TOPIC_ID:
    case ErrorCode::OFFSET_OUT_OF_RANGE:
      return false;
    default:
      return true;
  }
}

std::int64_t record_count(const Partition::Appended& appended) {
  return appended.last_offset.value - appended.base_offset.value + 1;
}

Partition::Verification verification_of(const storage::VerificationStart& start) {
  return {start.is_fenced ? ErrorCode::INVALID_PRODUCER_EPOCH : ErrorCode::NONE, start.guard};
}

}  // namespace

Partition::Partition(TopicPartition name, Uuid topic_id, NodeId this_node, std::shared_ptr<storage::PartitionLog> log)
    : name_(std::move(name)), topic_id_(topic_id), this_node_(this_node), log_(std::move(log)),
      in_doubt_(std::make_unique<InDoubtTransactions>()) {}

Partition::~Partition() = default;

bool Partition::leads() const { return applied_ && !retired_ && !lost_ && role_.leader == this_node_; }

ErrorCode Partition::why_not_leader() const {
  if (leads()) return ErrorCode::NONE;
  return lost_ && !retired_ ? ErrorCode::KAFKA_STORAGE_ERROR : ErrorCode::NOT_LEADER_OR_FOLLOWER;
}

LeaderLog Partition::leader_log() const {
  return {log_->log_end_offset(), log_->settled_end(), log_->high_watermark(), log_->config().min_insync_replicas};
}

void Partition::advance_high_watermark() {
  if (!role_.has_followers) {
    log_->set_high_watermark(log_->settled_end());
    return;
  }
  Offset decided;
  {
    MutexLock lock(replicas_mu_);
    decided = replicas_->advance_high_watermark(leader_log());
  }
  if (decided > log_->high_watermark()) log_->set_high_watermark(decided);
}

Result<void> Partition::apply(const metadata::PartitionState& state) {
  Result<void> noted;
  {
    std::unique_lock append_lock(append_mu_);
    Role role = {.leader = state.leader, .leader_epoch = state.leader_epoch, .replicas = state.replicas};
    const bool will_lead = role.leader == this_node_ && !retired_ && !lost_;
    const bool continues_epoch = leads() && role_.leader_epoch == role.leader_epoch;
    if (!will_lead || !continues_epoch) in_doubt_->clear();
    // The log is prepared first, because readers see the new role as soon as it is stored.
    if (will_lead) {
      // An epoch without records is on the disk as well: OffsetForLeaderEpoch must know where it began.
      // An epoch from a restored controller would erase the entries of records that the log still has.
      const LeaderEpoch epoch{role.leader_epoch};
      if (!continues_epoch && epoch >= log_->last_record_epoch().value_or(epoch)) {
        noted = log_->begin_leader_epoch(epoch);
      }
      role.leader_since_epoch = leads() ? role_.leader_since_epoch : role.leader_epoch;
      role.epoch_start_offset = continues_epoch ? role_.epoch_start_offset : log_->log_end_offset();
      role.has_followers = std::ranges::any_of(state.replicas, [this](NodeId id) { return id != this_node_; });
      if (!role.has_followers) log_->set_high_watermark(log_->settled_end());
      if (!continues_epoch) in_doubt_->add_open(*log_);
    }
    std::optional<Offset> decided;
    {
      MutexLock replicas_lock(replicas_mu_);
      if (!role.has_followers) {
        replicas_.reset();
      } else if (replicas_ && continues_epoch) {
        replicas_->apply(state);
      } else {
        replicas_ = std::make_unique<ReplicaTracker>(state, role.epoch_start_offset);
      }
      isr_size_ = replicas_ ? replicas_->isr().size() : state.isr.size();
      if (replicas_) decided = replicas_->advance_high_watermark(leader_log());
    }
    if (decided) log_->set_high_watermark(*decided);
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
  return {leads(), role_.leader_epoch, role_.leader, isr_size_, role_.replicas.size(), role_.epoch_start_offset};
}

ErrorCode Partition::check_epoch(std::int32_t current_epoch) const {
  if (!applied_ || retired_ || lost_) return why_not_leader();
  if (current_epoch < 0 || current_epoch == role_.leader_epoch) return ErrorCode::NONE;
  return current_epoch < role_.leader_epoch ? ErrorCode::FENCED_LEADER_EPOCH : ErrorCode::UNKNOWN_LEADER_EPOCH;
}

ErrorCode Partition::check_leader(std::int32_t current_epoch) const {
  std::shared_lock lock(role_mu_);
  // The epoch first: a client with an old epoch learns that rather than that we do not lead.
  const ErrorCode error = check_epoch(current_epoch);
  return error != ErrorCode::NONE ? error : why_not_leader();
}

ErrorCode Partition::check_replica(std::int32_t current_epoch) const {
  std::shared_lock lock(role_mu_);
  return check_epoch(current_epoch);
}

std::optional<ErrorCode> Partition::replication_outcome(LeaderEpoch appended_in, Offset end_offset) const {
  // Read before the role: if the leadership is unbroken afterwards, this is a high watermark of that leadership.
  const bool has_passed = log_->high_watermark() >= end_offset;
  std::shared_lock lock(role_mu_);
  if (!leads()) return why_not_leader();
  if (appended_in.value < role_.leader_since_epoch) return ErrorCode::NOT_LEADER_OR_FOLLOWER;
  return has_passed ? std::optional(ErrorCode::NONE) : std::nullopt;
}

std::vector<ReplicaStatus> Partition::replica_status() const {
  std::shared_lock lock(role_mu_);
  if (!leads()) return {};
  const Offset log_end = log_->log_end_offset();
  std::vector<ReplicaStatus> all;
  read_replicas([&](const ReplicaTracker& replicas) { all = replicas.followers(log_end); });
  const auto place = std::ranges::find(role_.replicas, this_node_) - role_.replicas.begin();
  all.insert(all.begin() + std::min(place, std::ssize(all)), {.id = this_node_,
                                                              .is_leader = true,
                                                              .is_in_sync = true,
                                                              .log_start_offset = log_->log_start_offset(),
                                                              .log_end_offset = log_end,
                                                              .lag = OffsetDelta{0}});
  return all;
}

bool Partition::update_replicas(const std::function<void(ReplicaTracker&, const LeaderLog&)>& update) {
  MutexLock lock(replicas_mu_);
  if (!replicas_ || retired_ || lost_) return false;
  const LeaderLog log = leader_log();
  update(*replicas_, log);
  isr_size_ = replicas_->isr().size();
  return replicas_->advance_high_watermark(log) > log.high_watermark;
}

void Partition::read_replicas(const std::function<void(const ReplicaTracker&)>& read) const {
  MutexLock lock(replicas_mu_);
  if (replicas_ && !retired_ && !lost_) read(*replicas_);
}

void Partition::publish_high_watermark() {
  const Offset old_high_watermark = log_->high_watermark();
  {
    std::shared_lock lock(append_mu_);
    if (leads()) advance_high_watermark();
  }
  wake_after_write(false, old_high_watermark);
}

bool Partition::try_publish_high_watermark() {
  const Offset old_high_watermark = log_->high_watermark();
  {
    std::shared_lock lock(append_mu_, std::try_to_lock);
    // The high watermark moves under the log's append lock.
    if (!lock || log_->append_may_wait(ByteCount{0})) return false;
    if (leads()) advance_high_watermark();
  }
  wake_after_write(false, old_high_watermark);
  return true;
}

Result<void> Partition::change_as_follower(LeaderEpoch leader_epoch,
                                           const std::function<Result<void>(storage::PartitionLog&)>& change) {
  std::shared_lock lock(append_mu_);
  const bool follows = applied_ && !retired_ && !lost_ && role_.leader && role_.leader != this_node_;
  if (!follows || role_.leader_epoch != leader_epoch.value) {
    return Error{Errc::closed, fmt::format("{} follows no leader in epoch {}", name_.to_string(), leader_epoch)};
  }
  const Offset old_start = log_->log_start_offset();
  const Offset old_end = log_->log_end_offset();
  const Offset old_high_watermark = log_->high_watermark();
  Result<void> changed = change(*log_);
  lock.unlock();
  if (log_->log_start_offset() != old_start || log_->log_end_offset() < old_end) {
    wake_all();
  } else {
    wake_after_write(log_->log_end_offset() > old_end, old_high_watermark);
  }
  return changed;
}

bool Partition::is_remote_replica(NodeId node) const {
  std::shared_lock lock(role_mu_);
  return applied_ && node != this_node_ && std::ranges::find(role_.replicas, node) != role_.replicas.end();
}

std::optional<Partition::Appended> Partition::refusal(storage::AppendOrigin origin,
                                                      std::optional<LeaderEpoch> required_epoch) const {
  Appended appended;
  appended.fault = storage::AppendFault::storage_error;
  if (!leads() || (required_epoch && required_epoch->value != role_.leader_epoch)) {
    appended.error = Error{Errc::closed, name_.to_string() + " is not led by this broker"};
    appended.code = leads() ? ErrorCode::NOT_LEADER_OR_FOLLOWER : why_not_leader();
    return appended;
  }
  // Other brokers write the catalog of remote segments as clients, and only an upload lets them free a disk.
  if (origin == storage::AppendOrigin::client && log_->is_short_of_space() && name_.topic != kRemoteLogMetadataTopic) {
    appended.error =
        Error{Errc::no_space, "writes are rejected because the disk of " + log_->directory() + " is nearly full"};
    appended.code = ErrorCode::KAFKA_STORAGE_ERROR;
    return appended;
  }
  return std::nullopt;
}

Partition::Appended Partition::append_locked(MutableBytesView batch, storage::AppendOrigin origin,
                                             const storage::TransactionRules& rules, storage::DueFlush due_flush) {
  if (std::optional<Appended> refused = refusal(origin)) {
    count_produce_requests(1, refused->code);
    return std::move(*refused);
  }
  if (!in_doubt_->empty() && in_doubt_->blocks(record::BatchView(batch).header(), rules)) {
    Appended blocked;
    blocked.fault = storage::AppendFault::storage_error;
    blocked.code = ErrorCode::NOT_ENOUGH_REPLICAS;
    count_produce_requests(1, blocked.code);
    return blocked;
  }
  Appended appended{log_->append_as_leader(batch, LeaderEpoch{role_.leader_epoch}, origin, rules, due_flush)};
  appended.code = error_code_of(appended);
  appended.leader_epoch = LeaderEpoch{role_.leader_epoch};
  count_produce_requests(1, appended.code);
  if (added_records(appended)) {
    if (!in_doubt_->empty()) {
      const record::BatchHeader header = record::BatchView(batch).header();
      if (header.is_control()) in_doubt_->erase(ProducerId{header.producer_id});
    }
    count_appended(record_count(appended), batch.size());
    advance_high_watermark();
  }
  return appended;
}

std::vector<Partition::Appended> Partition::append_all_locked(std::span<const MutableBytesView> batches,
                                                              storage::AppendOrigin origin,
                                                              std::span<const storage::TransactionRules> rules) {
  auto all = take_spare<std::vector<Appended>>();
  const auto is_in_doubt = [this](BytesView batch) {
    return in_doubt_->contains(ProducerId{record::BatchView(batch).header().producer_id});
  };
  if (batches.size() == 1 || (!in_doubt_->empty() && std::ranges::any_of(batches, is_in_doubt))) {
    for (std::size_t i = 0; i < batches.size(); ++i) {
      const storage::TransactionRules own = rules.empty() ? storage::TransactionRules() : rules[i];
      // As in the log, no batch is tried after a failed write.
      const bool has_failed = i > 0 && all.back().error;
      all.push_back(has_failed ? all.back() : append_locked(batches[i], origin, own, storage::DueFlush::by_caller));
    }
    return all;
  }
  count_produce_requests(batches.size(), ErrorCode::NONE);
  if (std::optional<Appended> refused = refusal(origin)) return std::vector<Appended>(batches.size(), *refused);
  Reused<std::vector<storage::AppendResult>> results;
  log_->append_all_as_leader(batches, LeaderEpoch{role_.leader_epoch}, origin, rules, results);
  all.reserve(batches.size());
  std::int64_t records = 0;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const ErrorCode code = error_code_of(results[i]);
    const Appended& appended = all.emplace_back(std::move(results[i]), code, LeaderEpoch{role_.leader_epoch});
    if (counts_as_failed_produce(code)) failed_produce_requests_.fetch_add(1, std::memory_order_relaxed);
    if (!added_records(appended)) continue;
    records += record_count(appended);
    bytes += batches[i].size();
  }
  if (bytes > 0) {
    count_appended(records, bytes);
    advance_high_watermark();
  }
  return all;
}

Partition::Appended Partition::append(MutableBytesView batch, storage::AppendOrigin origin, storage::DueFlush due_flush) {
  return append(batch, origin, {}, due_flush);
}

Partition::Appended Partition::append(MutableBytesView batch, storage::AppendOrigin origin,
                                      const storage::TransactionRules& rules, storage::DueFlush due_flush,
                                      std::optional<LeaderEpoch> required_epoch) {
  write_queued();
  std::shared_lock lock(append_mu_);
  if (required_epoch) {
    if (std::optional<Appended> rejected = refusal(origin, required_epoch)) return std::move(*rejected);
  }
  const Offset old_high_watermark = log_->high_watermark();
  Appended appended = append_locked(batch, origin, rules, due_flush);
  lock.unlock();
  if (added_records(appended)) wake_after_write(true, old_high_watermark);
  return appended;
}

bool Partition::append_may_wait(ByteCount size) const { return has_queued_appends() || log_->append_may_wait(size); }

std::optional<std::vector<Partition::Appended>> Partition::try_append_all(
    std::span<const MutableBytesView> batches, storage::AppendOrigin origin,
    std::span<const storage::TransactionRules> rules, std::optional<LeaderEpoch> required_epoch) {
  std::shared_lock lock(append_mu_, std::try_to_lock);
  if (!lock) return std::nullopt;
  if (required_epoch) {
    if (const auto rejected = refusal(origin, required_epoch)) return std::vector<Appended>(batches.size(), *rejected);
  }
  const auto is_marker_that_may_wait = [this](BytesView batch) {
    return record::BatchView(batch).header().is_control() && log_->marker_may_wait(batch);
  };
  if (origin != storage::AppendOrigin::client && std::ranges::any_of(batches, is_marker_that_may_wait)) {
    return std::nullopt;
  }
  std::int64_t size = 0;
  for (const MutableBytesView batch : batches) size += std::ssize(batch);
  const Offset old_high_watermark = log_->high_watermark();
  std::optional<std::vector<Appended>> all;
  if (!append_may_wait(ByteCount{bytes_in_flight_ += size})) all = append_all_locked(batches, origin, rules);
  bytes_in_flight_ -= size;
  lock.unlock();
  if (all && std::ranges::any_of(*all, added_records)) wake_after_write(true, old_high_watermark);
  return all;
}

void Partition::queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin,
                              std::vector<storage::TransactionRules> rules, AppendsDone done) {
  queue_.push({std::move(batches), origin, std::move(rules), std::move(done)});
}

Partition::Verification Partition::begin_verification(const storage::TransactionalWrite& write) {
  write_queued();
  std::shared_lock lock(append_mu_);
  if (!leads()) return {why_not_leader()};
  return verification_of(log_->begin_verification(write));
}

std::optional<Partition::Verification> Partition::try_begin_verification(const storage::TransactionalWrite& write) {
  std::shared_lock lock(append_mu_, std::try_to_lock);
  if (!lock || has_queued_appends()) return std::nullopt;
  if (!leads()) return Verification{why_not_leader()};
  const std::optional<storage::VerificationStart> start = log_->try_begin_verification(write);
  if (!start) return std::nullopt;
  return verification_of(*start);
}

bool Partition::has_enough_replicas(std::int32_t min_insync_replicas) const {
  const auto wanted = static_cast<std::size_t>(std::max(min_insync_replicas, 0));
  if (isr_size_ >= wanted) return true;
  std::shared_lock lock(role_mu_);
  return isr_size_ >= std::min(wanted, role_.replicas.size());
}

void Partition::write_queued() {
  if (!has_queued_appends()) return;
  const Offset old_high_watermark = log_->high_watermark();
  std::unique_lock lock(append_mu_);
  std::vector<Queue::Entry> written = queue_.write_all(
      [this](const Queue::Entry& entry) { return append_all_locked(entry.batches, entry.origin, entry.rules); });
  lock.unlock();
  wake_after_write(!written.empty(), old_high_watermark);
  for (Queue::Entry& entry : written) entry.done(std::move(entry.results));
}

void Partition::count_appended(std::int64_t records, std::size_t bytes) {
  records_in_.fetch_add(static_cast<std::uint64_t>(records), std::memory_order_relaxed);
  bytes_in_.fetch_add(bytes, std::memory_order_relaxed);
}

void Partition::count_produce_requests(std::size_t count, ErrorCode outcome) {
  produce_requests_.fetch_add(count, std::memory_order_relaxed);
  if (counts_as_failed_produce(outcome)) failed_produce_requests_.fetch_add(count, std::memory_order_relaxed);
}

void Partition::count_fetch_request(ErrorCode outcome) {
  fetch_requests_.fetch_add(1, std::memory_order_relaxed);
  if (counts_as_failed_fetch(outcome)) failed_fetch_requests_.fetch_add(1, std::memory_order_relaxed);
}

Partition::Traffic Partition::traffic() const {
  constexpr auto kOrder = std::memory_order_relaxed;
  return {.records_in = records_in_.load(kOrder),
          .bytes_in = bytes_in_.load(kOrder),
          .bytes_out = bytes_out_.load(kOrder),
          .replication_bytes_out = replication_bytes_out_.load(kOrder),
          .produce_requests = produce_requests_.load(kOrder),
          .failed_produce_requests = failed_produce_requests_.load(kOrder),
          .fetch_requests = fetch_requests_.load(kOrder),
          .failed_fetch_requests = failed_fetch_requests_.load(kOrder)};
}

Partition::Traffic& Partition::Traffic::operator+=(const Traffic& other) {
  records_in += other.records_in;
  bytes_in += other.bytes_in;
  bytes_out += other.bytes_out;
  replication_bytes_out += other.replication_bytes_out;
  produce_requests += other.produce_requests;
  failed_produce_requests += other.failed_produce_requests;
  fetch_requests += other.fetch_requests;
  failed_fetch_requests += other.failed_fetch_requests;
  return *this;
}

void Partition::on_flushed() { publish_high_watermark(); }

Partition::WaiterId Partition::add_waiter(std::function<void()> wake) {
  return add_waiter(PartitionChanges::all(), std::move(wake));
}

Partition::WaiterId Partition::add_waiter(PartitionChanges interest, std::function<void()> wake) {
  return add_waiter(interest, BoundFunction(std::move(wake)));
}

Partition::WaiterId Partition::add_replication_waiter(Offset end_offset, std::function<void()> wake) {
  return add_replication_waiter(end_offset, BoundFunction(std::move(wake)));
}

void Partition::remove_waiter(WaiterId id) { waiters_.remove(id); }

void Partition::wake(PartitionChanges changes) { waiters_.wake(changes, log_->high_watermark()); }

void Partition::wake_all() { waiters_.wake_all(); }

void Partition::wake_after_write(bool has_appended, Offset old_high_watermark) {
  const Offset high_watermark = log_->high_watermark();
  const bool has_moved = high_watermark != old_high_watermark;
  if (has_appended || has_moved) waiters_.wake({.log_end = has_appended, .high_watermark = has_moved}, high_watermark);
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
