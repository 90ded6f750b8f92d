#include "broker/replication/repair/replica_healer.h"

#include <utility>
#include <vector>

#include "broker/configs/log/unclean_elections.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/manager/held_logs.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kHealerReviewInterval{1'000};
// A full disk is noticed every second, so this long without a notice means that it has space again.
constexpr DurationMs kFullDiskMemory{2'500};
// If all disks are full, the replicas would otherwise hand the partition round and round.
constexpr DurationMs kFullLeaderPause{30'000};

// A controller from a backup assigns epochs that the log has passed. Its earlier batches must not look corrupt then.
void allow_lower_epoch(io::FileSystem& fs, storage::PartitionLog& log, LeaderEpoch epoch) {
  if (epoch >= log.last_record_epoch().value_or(epoch)) return;
  const auto allow = [end = next(log.log_end_offset())](storage::ReplicaHealth& health) {
    health.unordered_below = std::max(health.unordered_below, end);
  };
  if (!log.integrity().save(fs, log.directory(), allow)) log.integrity().update(allow);
}

Result<void> save_epoch_start(io::FileSystem& fs, storage::PartitionLog& log, LeaderEpoch epoch) {
  // An epoch from a restored controller would erase the entries of records that the log still has.
  if (epoch < log.last_record_epoch().value_or(epoch)) return {};
  TRY(log.begin_leader_epoch(epoch));
  TRY(log.flush_up_to(log.recovery_point()));
  // On a full disk, a flush leaves this file out.
  const auto saved =
      TRY(storage::read_epoch_checkpoint(fs, io::join(log.directory(), storage::kLeaderEpochCheckpoint)));
  if (saved.empty() || saved.back().epoch != epoch) return Error{Errc::no_space, "the disk is full"};
  return {};
}

}  // namespace

ReplicaHealer::ReplicaHealer(RepairContext context, PartitionTable& table, Executor& timers, Hooks hooks,
                             bool stopped_cleanly)
    : context_(std::move(context)),
      us_(context_.config.node_id),
      table_(table),
      timers_(timers),
      hooks_(std::move(hooks)),
      stopped_cleanly_(stopped_cleanly) {}

ReplicaHealer::~ReplicaHealer() = default;

void ReplicaHealer::stop() {
  for (const auto& [partition, entry] : entries_) {
    if (const auto held = context_.logs.held_logs().find(partition)) held->abandon();
  }
  repairer_.reset();
  for (const std::shared_ptr<storage::PartitionLog>& log : context_.logs.all()) {
    // A fault that is found from here on is still in the files at the next start.
    log->integrity().mute();
  }
}

// --- admission ---

std::optional<storage::ReplicaHealth> ReplicaHealer::judge_missing_log(const TopicPartition& partition,
                                                                       const metadata::PartitionState& state) {
  if (state.replicas.size() == 1) return std::nullopt;
  const std::optional<storage::LogManager::LostLog> lost = context_.logs.take_lost_log(partition);
  if (decide_short_replica(state, us_, {}) == ShortVerdict::cured) return std::nullopt;
  return storage::ReplicaHealth{.is_short = true,
                                .committed_end = lost ? lost->high_watermark : Offset{0},
                                .cause = "its log is missing",
                                .flushed_end = lost ? lost->recovery_point : Offset{0}};
}

std::optional<storage::ReplicaHealth> ReplicaHealer::doubt_at_start(const metadata::PartitionState& state) const {
  if (!is_starting_ || state.replicas.size() == 1) return std::nullopt;
  if (stopped_cleanly_ && is_last_resort(state, us_)) {
    return storage::ReplicaHealth{
        .is_short = true, .cause = "its directory is older than this broker's last run", .may_diverge = true};
  }
  if (stopped_cleanly_ || is_led_by_other(state, us_) || !counts_as_complete(state, us_)) return std::nullopt;
  return storage::ReplicaHealth{.is_short = true, .cause = "its broker has crashed", .is_unproven = true};
}

bool ReplicaHealer::allows_unclean_election(const TopicPartition& partition) const {
  return configs::allows_unclean_elections(context_.config, *context_.image(), partition.topic);
}

bool ReplicaHealer::admit(const TopicPartition& partition, Uuid topic_id, const metadata::PartitionState& state) {
  // In this order, because a repair may release the log between the two calls.
  const std::shared_ptr<storage::HeldLog> held = context_.logs.held_logs().find(partition);
  const std::shared_ptr<storage::PartitionLog> log = held ? nullptr : context_.logs.find(partition);
  if (held) {
    if (const auto doubt = doubt_at_start(state)) held->add_faults(*doubt);
    const storage::ReplicaHealth health = held->health();
    Entry& entry = enter(partition, topic_id, ReplicaCondition::repairing, health);
    entry.was_stale = entry.was_stale || health.is_stale;
    keep_held(partition, entry, state);
    return false;
  }
  if (!log) return true;  // Its directory is offline.
  storage::LogIntegrity& integrity = log->integrity();
  if (state.replicas.size() == 1) {
    integrity.watch({});
    leave(partition);
    return true;
  }
  if (!integrity.is_watched()) watch(*log);
  if (const auto doubt = doubt_at_start(state)) integrity.report(*doubt);
  const storage::ReplicaHealth health = integrity.health();
  if (health.is_intact()) {
    admit_intact(*log, topic_id, state);
    return true;
  }

  const std::shared_ptr<Partition> served = table_.find(partition);
  const auto known = entries_.find(partition);
  ShortHistory history = known != entries_.end() ? known->second.history : ShortHistory();
  if (served && (health.needs_repair() || known == entries_.end())) {
    history = {.served_in_epoch = served->leadership().leader_epoch};
  }
  history.has_caught_up = integrity.has_caught_up();
  history.allows_unclean_election = allows_unclean_election(partition);
  const ShortVerdict verdict = decide_short_replica(state, us_, history);
  if (!health.needs_repair() && (verdict == ShortVerdict::cured || verdict == ShortVerdict::follow)) {
    return admit_short(*log, topic_id, state, history);
  }
  Entry& entry = enter(partition, topic_id, ReplicaCondition::repairing, health);
  entry.history = history;
  entry.history.has_left_isr = entry.history.has_caught_up = false;
  entry.was_stale = health.is_stale;
  table_.withdraw(partition);
  if (context_.logs.held_logs().hold(partition)) keep_held(partition, entry, state);
  return false;
}

void ReplicaHealer::on_failed_creation(const TopicPartition& partition, Uuid topic_id,
                                       const metadata::PartitionState& state, const Error& why) {
  // After a restart, an only replica that is recorded as lost would never get a log.
  if (state.replicas.size() == 1) return leave(partition);
  const auto condition = why.code == Errc::no_space ? ReplicaCondition::disk_full : ReplicaCondition::waiting;
  Entry& entry = enter(partition, topic_id, condition, {.cause = "its log cannot be created: " + why.message()});
  report_again(partition, entry, state);
}

void ReplicaHealer::review_failed_creation(const TopicPartition& partition, const metadata::PartitionState& state) {
  if (const auto known = entries_.find(partition); known != entries_.end())
    report_again(partition, known->second, state);
}

bool ReplicaHealer::give_up_only_replica(const TopicPartition& partition, Uuid topic_id, const std::string& cause,
                                         const metadata::Image& image) {
  enter(partition, topic_id, ReplicaCondition::needs_operator, {.cause = cause}).is_only_replica = true;
  if (!may_restart_empty(partition, image)) {
    board_.set_progress(partition, ReplicaCondition::needs_operator,
                        "there is no other replica. Bring the directory back, or run `cordwood recover-partition` to "
                        "restart the partition empty");
    return false;
  }
  leave(partition);
  const std::string text =
      "all records are lost with the log directory of the only replica. The partition restarts empty at offset 0, so "
      "offsets will be reused";
  logger().error("{}: {}", partition.to_string(), text);
  board_.add(
      {.time = context_.environment.clock->now(), .partition = partition, .text = text, .has_lost_records = true});
  return true;
}

bool ReplicaHealer::may_restart_empty(const TopicPartition& partition, const metadata::Image& image) const {
  const auto known = entries_.find(partition);
  if (known == entries_.end() || !known->second.is_only_replica) return false;
  return known->second.history.accepts_loss ||
         configs::allows_unclean_elections(context_.config, image, partition.topic);
}

// A replica that is still away may have a history that was given up, and after a crash this one may have to lead. A
// follower joins the ISR only once it has reached the start of the leader's epoch, so it can save that entry too.
void ReplicaHealer::note_isr(Partition& partition, const metadata::PartitionState& state) {
  if (!is_in_isr(state, us_)) {
    outside_isr_.insert(partition.name());
    return;
  }
  const bool has_joined = outside_isr_.erase(partition.name()) > 0 && is_led_by_other(state, us_) &&
                          state.leader_epoch == partition.leadership().leader_epoch;
  if (!has_joined || state.isr.size() == state.replicas.size() || partition.log()->integrity().is_short()) return;
  // On a full disk, the follower's batches remain the only evidence.
  save_epoch_start(*context_.environment.fs, *partition.log(), LeaderEpoch{state.leader_epoch}).has_value();
}

bool ReplicaHealer::prepare_leadership(Partition& partition, const metadata::PartitionState& state) {
  const TopicPartition& name = partition.name();
  note_isr(partition, state);
  const bool is_retry = unsaved_epochs_.erase(name) > 0;
  if (state.leader != us_ || state.replicas.size() == 1 || partition.leadership().leader == us_) return true;
  allow_lower_epoch(*context_.environment.fs, *partition.log(), LeaderEpoch{state.leader_epoch});
  if (state.leader_recovery_state != 0) may_lack_records_.insert(name);
  if (!may_lack_records_.contains(name)) return true;

  // Without a leader, no fetcher can move the log end any more.
  metadata::PartitionState leaderless = state;
  leaderless.leader.reset();
  Result<void> saved = partition.apply(leaderless);
  if (saved) saved = save_epoch_start(*context_.environment.fs, *partition.log(), LeaderEpoch{state.leader_epoch});
  if (saved) {
    may_lack_records_.erase(name);
    if (is_retry) ++changes_;
    return true;
  }
  if (!is_retry) {
    logger().error("{} is not served until its {} is saved: {}; retrying every second", name.to_string(),
                   storage::kLeaderEpochCheckpoint, saved.error().message());
  }
  unsaved_epochs_.insert(name);
  review_all_later();
  return false;
}

bool ReplicaHealer::admit_short(storage::PartitionLog& log, Uuid topic_id, const metadata::PartitionState& state,
                                const ShortHistory& history) {
  storage::LogIntegrity& integrity = log.integrity();
  const auto known = entries_.find(log.partition());
  const bool was_refilled = known != entries_.end() && std::exchange(known->second.was_stale, false);
  // The age of its files says nothing about a log that was restored or cut.
  if (integrity.complete_at() == TimestampMs{0}) {
    integrity.set_complete_at(was_refilled ? context_.environment.clock->now() : TimestampMs{1});
  }
  if (decide_short_replica(state, us_, history) == ShortVerdict::cured) {
    // If the file stays, the replica counts as short once more after a restart.
    const auto cure = [](storage::ReplicaHealth& health) { health.clear_short(); };
    if (!integrity.save(*context_.environment.fs, log.directory(), cure)) integrity.update(cure);
    admit_intact(log, topic_id, state);
  } else {
    Entry& entry = enter(log.partition(), topic_id, ReplicaCondition::catching_up, integrity.health());
    entry.history = history;
    entry.history.has_left_isr = true;
  }
  return true;
}

void ReplicaHealer::admit_intact(storage::PartitionLog& log, Uuid topic_id, const metadata::PartitionState& state) {
  const TopicPartition& partition = log.partition();
  const auto known = entries_.find(partition);
  const bool has_given_up = known != entries_.end() && known->second.condition == ReplicaCondition::disk_full;
  if (known != entries_.end() && !has_given_up) {
    if (known->second.has_fault) logger().info("{}: this replica is intact again", partition.to_string());
    leave(partition);
  }
  if (!must_give_way(partition, state, has_given_up)) return leave(partition);
  if (!has_given_up && state.leader == us_) {
    logger().warn("{}: handing the leadership over, because the disk is full", partition.to_string());
  }
  Entry& entry = enter(partition, topic_id, ReplicaCondition::disk_full, {.cause = "the disk is full"});
  // An idle follower rejoins the ISR. Writes would then wait for it until replica.lag.time.max.ms has passed.
  const bool has_failed_append = std::exchange(full_disks_.at(partition).has_failed_append, false);
  if (has_failed_append || state.leader == us_) report_again(partition, entry, state);
}

bool ReplicaHealer::must_give_way(const TopicPartition& partition, const metadata::PartitionState& state,
                                  bool has_given_up) {
  const auto full = full_disks_.find(partition);
  if (full == full_disks_.end()) return false;
  if (now() - full->second.seen_at > to_ns(kFullDiskMemory)) {
    full_disks_.erase(full);
    return false;
  }
  if (!state.leader) full->second.keeps_lead_until = now() + to_ns(kFullLeaderPause);
  if (state.leader == us_ && now() < full->second.keeps_lead_until) return false;
  return should_give_way(state, us_, has_given_up);
}

void ReplicaHealer::keep_held(const TopicPartition& partition, Entry& entry, const metadata::PartitionState& state) {
  report_again(partition, entry, state);
  if (!repairer_) {
    Result<std::unique_ptr<protocol::ClientLoop>> loop = context_.network.start_loop("repair");
    // The next review tries again.
    if (!loop) return board_.set_progress(partition, ReplicaCondition::waiting, loop.error().message());
    const auto on_released = [this](const TopicPartition& released) {
      hooks_.post([this, released](const metadata::Image& image) { review(released, image); });
    };
    repairer_ = std::make_unique<LogRepairer>(context_, board_, std::move(*loop), on_released);
  }
  entry.history.allows_unclean_election = allows_unclean_election(partition);
  repairer_->repair(partition, entry.history);
}

// A leader may add a lost replica to the ISR, and the controller may elect one in the request that reports it.
void ReplicaHealer::report_again(const TopicPartition& partition, Entry& entry, const metadata::PartitionState& state) {
  if (!state.leader || !is_in_isr(state, us_) || !is_recorded_as_lost(state, us_)) return;
  if (entry.reported_again_at && now() - *entry.reported_again_at < to_ns(kHealerReviewInterval)) return;
  entry.reported_again_at = now();
  hooks_.report_again(entry.topic_id, partition.partition);
}

// --- events ---

void ReplicaHealer::watch(storage::PartitionLog& log) {
  // The log owns the function, so it may point to the log.
  log.integrity().watch([this, &log](storage::LogIntegrity::Event event) {
    hooks_.post([this, partition = log.partition(), event](const metadata::Image& image) {
      on_event(partition, event, image);
    });
  });
}

void ReplicaHealer::on_event(const TopicPartition& partition, storage::LogIntegrity::Event event,
                             const metadata::Image& image) {
  if (event != storage::LogIntegrity::Event::fault && table_.find(partition)) {
    FullDisk& full = full_disks_[partition];
    full.seen_at = now();
    full.has_failed_append = full.has_failed_append || event == storage::LogIntegrity::Event::append_found_no_space;
  }
  review(partition, image);
}

void ReplicaHealer::review(const TopicPartition& partition, const metadata::Image& image) {
  const std::shared_ptr<Partition> before = table_.find(partition);
  const std::uint64_t changes_before = changes_;
  table_.review(partition, image);
  if (changes_ != changes_before || table_.find(partition) != before) hooks_.on_changed(partition, image);
}

void ReplicaHealer::review_all_later() {
  if (std::exchange(is_review_scheduled_, true)) return;
  const auto review_all = [this](const metadata::Image& image) {
    is_review_scheduled_ = false;
    std::vector<TopicPartition> partitions(unsaved_epochs_.begin(), unsaved_epochs_.end());
    for (const auto& [partition, entry] : entries_) partitions.push_back(partition);
    for (const TopicPartition& partition : partitions) review(partition, image);
    if (!entries_.empty() || !unsaved_epochs_.empty()) review_all_later();
  };
  timers_.schedule(now() + to_ns(kHealerReviewInterval), [this, review_all] { hooks_.post(review_all); });
}

bool ReplicaHealer::accept_loss(const TopicPartition& partition) {
  const std::optional<ReplicaCondition> condition = board_.condition_of(partition);
  if (!condition || *condition == ReplicaCondition::disk_full) return false;
  hooks_.post([this, partition](const metadata::Image& image) {
    const auto entry = entries_.find(partition);
    if (entry == entries_.end()) return;
    logger().warn("{}: the operator accepts the loss of what the reachable replicas lack", partition.to_string());
    entry->second.history.accepts_loss = true;
    may_lack_records_.insert(partition);
    review(partition, image);
  });
  return true;
}

// --- the list ---

ReplicaHealer::Entry& ReplicaHealer::enter(const TopicPartition& partition, Uuid topic_id, ReplicaCondition condition,
                                           const storage::ReplicaHealth& health) {
  const auto [found, is_new] = entries_.try_emplace(partition, Entry{.topic_id = topic_id, .condition = condition});
  Entry& entry = found->second;
  const bool is_first_fault = health.has_evidence() && !std::exchange(entry.has_fault, true);
  if (is_first_fault) may_lack_records_.insert(partition);
  entry.is_only_replica = false;
  if (!is_new && entry.condition == condition && !is_first_fault) return entry;
  entry.condition = condition;
  ++changes_;
  board_.list(partition, {condition, context_.environment.clock->now(), health.cause}, is_first_fault);
  review_all_later();
  if (condition == ReplicaCondition::repairing && health.has_evidence()) {
    logger().warn("{}: {}. This replica is closed until it is repaired from the others", partition.to_string(),
                  health.cause);
  }
  return entry;
}

void ReplicaHealer::leave(const TopicPartition& partition) {
  if (entries_.erase(partition) == 0) return;
  ++changes_;
  board_.remove(partition);
}

void ReplicaHealer::forget(const TopicPartition& partition) {
  // A load that finds another fault replaces the held log.
  while (const std::shared_ptr<storage::HeldLog> held = context_.logs.held_logs().find(partition)) {
    held->abandon();
    if (context_.logs.held_logs().find(partition) == held) break;
  }
  full_disks_.erase(partition);
  may_lack_records_.erase(partition);
  unsaved_epochs_.erase(partition);
  outside_isr_.erase(partition);
  leave(partition);
}

PartitionTable::Withheld ReplicaHealer::lost() const {
  PartitionTable::Withheld lost;
  for (const auto& [partition, entry] : entries_) {
    if (!entry.is_only_replica) lost.emplace(entry.topic_id, partition.partition);
  }
  return lost;
}

}  // namespace cordwood::broker
