#include "broker/replication/repair/log_repairer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "storage/manager/held_logs.h"
#include "storage/segment/open_files.h"

namespace cordwood::broker {
namespace {

constexpr std::size_t kMaxRunningRepairs = 16;
constexpr DurationMs kMaxRepairPause{1'000};
// When a whole cluster starts, it is normal that the other replicas are not running yet.
constexpr DurationMs kQuietRepairWait{5'000};
// With unclean elections, a repair waits this long for peers that are starting, or are behind with their metadata.
constexpr DurationMs kUncleanRepairWait{2'000};

}  // namespace

// What one step of a repair is based on.
struct LogRepairer::Round {
  TopicPartition partition;
  std::shared_ptr<storage::HeldLog> log;
  std::shared_ptr<const metadata::Image> image;
  const metadata::PartitionState& state;  // in the image
  storage::LogConfig config;
};

LogRepairer::LogRepairer(const RepairContext& context, RepairBoard& board, std::unique_ptr<protocol::ClientLoop> loop,
                         std::function<void(const TopicPartition&)> on_released)
    : context_(context),
      board_(board),
      on_released_(std::move(on_released)),
      loop_(std::move(loop)),
      client_(context.config, *context.environment.clock, *loop_, context.remote_tier) {}

LogRepairer::~LogRepairer() {
  loop_->stop();
}

// --- scheduling ---

void LogRepairer::repair(const TopicPartition& partition, const ShortHistory& history) {
  loop_->post([this, partition, history] {
    Job& job = jobs_[partition];
    job.history = history;
    job.failures = 0;
    job.was_woken = job.is_running;
    enqueue(partition);
  });
}

void LogRepairer::enqueue(const TopicPartition& partition) {
  const auto found = jobs_.find(partition);
  if (found == jobs_.end() || found->second.is_running || found->second.is_queued) return;
  if (const std::optional<TimerId> timer = std::exchange(found->second.timer, std::nullopt)) loop_->cancel(*timer);
  found->second.is_queued = true;
  const std::shared_ptr<const metadata::Image> image = context_.image();
  const metadata::PartitionState* const state = image->partition(partition);
  const std::size_t lane = state != nullptr && is_led_by_other(*state, context_.config.node_id) ? 1 : 0;
  found->second.lane = lane;
  lanes_.at(lane).queue.push_back(partition);
  loop_->post([this, lane] { run_queued(lane); });
}

void LogRepairer::run_queued(std::size_t lane) {
  if (jobs_.empty()) client_.disconnect();
  auto& [queue, running] = lanes_.at(lane);
  if (queue.empty() || running == kMaxRunningRepairs) return;
  const TopicPartition partition = std::move(queue.front());
  queue.pop_front();
  Job& job = jobs_.at(partition);
  job.is_queued = false;
  job.is_running = true;
  ++running;
  run(partition);
}

void LogRepairer::end_round(const TopicPartition& partition, Next next) {
  Job& job = jobs_.at(partition);
  --lanes_.at(job.lane).running;
  loop_->post([this, lane = job.lane] { run_queued(lane); });
  job.is_running = false;
  if (next == Next::done) on_released_(partition);
  if (std::exchange(job.was_woken, false) || next == Next::again) return enqueue(partition);
  if (next == Next::done) {
    jobs_.erase(partition);
    return;
  }
  job.failures = std::min(job.failures + 1, 10);
  const DurationMs pause = std::min(DurationMs{10 << job.failures}, kMaxRepairPause);
  job.timer = loop_->schedule(context_.environment.clock->monotonic() + to_ns(pause),
                              [this, partition] { enqueue(partition); });
}

// --- one round ---

void LogRepairer::run(const TopicPartition& partition) {
  std::shared_ptr<storage::HeldLog> log = context_.logs.held_logs().find(partition);
  std::shared_ptr<const metadata::Image> image = context_.image();
  const metadata::PartitionState* const state = image->partition(partition);
  if (!log || log->is_abandoned()) return end_round(partition, Next::done);
  if (state == nullptr) return end_round(partition, Next::after_pause);
  const storage::LogConfig config = context_.config_of(*image, partition.topic);
  const Round round{partition, std::move(log), std::move(image), *state, config};
  round.log->configure(config, LeaderEpoch{state->leader_epoch});
  if (const Result<void> started = choose_step(round); !started) on_outcome(round, started.error());
}

// Unless it fails, it sees to it that the round ends.
Result<void> LogRepairer::choose_step(const Round& round) {
  Job& job = jobs_.at(round.partition);
  const storage::ReplicaHealth health = round.log->health();
  // A guarded load rejects a few logs that the plan accepts. They are then loaded as by Kafka, and any cut is saved.
  const auto epoch = job.fruitless_releases < 3 ? std::optional(LeaderEpoch{round.state.leader_epoch}) : std::nullopt;
  if (round.state.replicas.size() == 1) return release(round, std::nullopt);

  const bool must_wait = awaits_next_epoch(round.state, context_.config.node_id, job.history);
  const auto pause = [&] {
    end_round(round.partition, Next::after_pause);
    return Result<void>();
  };
  if (health.is_stale && !health.has_holes()) {
    if (must_wait) return pause();
    attempt(round, std::nullopt);
    return {};
  }
  if (health.needs_repair()) {
    const std::optional<storage::Hole> hole = TRY(round.log->next_hole());
    if (!hole && (must_wait || health.is_stale)) return pause();
    if (!hole) return release(round, epoch);
    attempt(round, hole);
    return {};
  }
  const ShortVerdict verdict =
      health.is_short ? decide_short_replica(round.state, context_.config.node_id, job.history) : ShortVerdict::cured;
  if (verdict == ShortVerdict::compare) {
    // The controller waits for the members of the ELR anyway.
    const bool is_blocked =
        is_last_resort(round.state, context_.config.node_id) && !round.state.eligible_leader_replicas.empty();
    if (is_blocked && !health.has_evidence() && !job.history.allows_unclean_election) job.stuck_since.reset();
    attempt(round, std::nullopt);
    return {};
  }
  return verdict == ShortVerdict::wait || must_wait ? pause() : release(round, epoch);
}

storage::recovery::Facts LogRepairer::facts_of_partition(const Round& round) const {
  const Job& job = jobs_.at(round.partition);
  const auto has_waited = [&](DurationMs duration) {
    return job.stuck_since && context_.environment.clock->monotonic() - *job.stuck_since >= to_ns(duration);
  };
  const bool has_leader = is_led_by_other(round.state, context_.config.node_id);
  return {.leader_epoch = round.state.leader_epoch,
          .has_leader = has_leader,
          .must_lead = counts_as_complete(round.state, context_.config.node_id),
          .led_alone = !job.history.served_in_epoch && context_.led_alone && context_.led_alone(round.partition),
          .is_compacted = round.config.cleanup_compact,
          .accepts_loss = job.history.accepts_loss ||
                          (job.history.allows_unclean_election && !has_leader && has_waited(kUncleanRepairWait)),
          .has_waited = has_waited(context_.config.broker_session_timeout_ms)};
}

void LogRepairer::attempt(const Round& round, const std::optional<storage::Hole>& hole) {
  std::optional<remote_log::TopicIdPartition> tiered;
  if (round.log->is_tiered()) tiered = {round.image->topic(round.partition.topic)->id, round.partition};
  const auto begin = [this, round, hole, tiered](PeerSurvey peers) {
    RepairStep step{.client = client_,
                    .log = round.log,
                    .peers = std::move(peers),
                    .facts = facts_of_partition(round),
                    .hole = hole,
                    .tiered = tiered,
                    .follows_failed_read = jobs_.at(round.partition).has_failed_read,
                    .done = [this, round](const Result<RepairOutcome>& outcome) { on_outcome(round, outcome); }};
    for (PeerReplica& peer : step.peers.replicas) {
      if (step.facts.has_leader && context_.quotas != nullptr) peer.quota = &context_.quotas->follower();
    }
    tiered&& hole && hole->precedes_segments ? repair_tiered_head(std::move(step)) : attempt_repair(std::move(step));
  };
  // No peer can say anything about corrupt bytes at the end of our log.
  if (hole && !hole->to && !hole->whole_until) return begin({});
  client_.survey(*round.image, round.partition, tiered ? PeerClient::Tiering::on : PeerClient::Tiering::off, begin);
}

Result<void> LogRepairer::release(const Round& round, std::optional<LeaderEpoch> guard_epoch) {
  TRY(context_.logs.held_logs().release(*round.log, round.config, guard_epoch));
  const bool is_held = context_.logs.held_logs().find(round.partition) != nullptr;
  int& fruitless_releases = jobs_.at(round.partition).fruitless_releases;
  fruitless_releases = is_held ? fruitless_releases + 1 : 0;
  end_round(round.partition, is_held ? Next::again : Next::done);
  return {};
}

void LogRepairer::on_outcome(const Round& round, const Result<RepairOutcome>& outcome) {
  Logger& logger = *context_.environment.logger;
  // What was staged and not committed may be what has filled the disk.
  round.log->discard().has_value();
  jobs_.at(round.partition).has_failed_read = outcome && outcome->has_failed_read;
  if (!outcome) {
    const Error& error = outcome.error();
    if (error.code == Errc::io && !storage::is_shortage(error)) {
      context_.logs.mark_offline(io::Path(io::parent_of(round.log->directory())), error);
    }
    if (!round.log->is_abandoned()) report_problem(round, ReplicaCondition::waiting, error.message());
    return end_round(round.partition, Next::after_pause);
  }
  if (outcome->kind == RepairOutcome::Kind::must_wait || outcome->kind == RepairOutcome::Kind::needs_operator) {
    const bool must_wait = outcome->kind == RepairOutcome::Kind::must_wait;
    report_problem(round, must_wait ? ReplicaCondition::waiting : ReplicaCondition::needs_operator, outcome->text,
                   outcome->names_remedy);
    return end_round(round.partition, Next::after_pause);
  }
  const bool has_lost = outcome->kind == RepairOutcome::Kind::lost;
  if (!outcome->text.empty()) {
    const std::string line = fmt::format("{}: {}", round.partition.to_string(), outcome->text);
    has_lost ? logger.error("{}", line) : logger.info("{}", line);
    board_.add({context_.environment.clock->now(), round.partition, outcome->text, outcome->bytes, has_lost});
  }
  board_.set_progress(round.partition, ReplicaCondition::repairing, {});
  Job& job = jobs_.at(round.partition);
  const int fruitless_releases =
      outcome->text.empty() && !round.log->health().needs_repair() ? job.fruitless_releases : 0;
  job = {.history = job.history, .is_running = true, .lane = job.lane, .fruitless_releases = fruitless_releases};
  end_round(round.partition, Next::again);
}

void LogRepairer::report_problem(const Round& round, ReplicaCondition condition, const std::string& problem,
                                 bool names_remedy) {
  board_.set_progress(round.partition, condition, problem);
  Job& job = jobs_.at(round.partition);
  const MonotonicNs now = context_.environment.clock->monotonic();
  if (!job.stuck_since) job.stuck_since = now;
  const DurationMs quiet_for =
      kQuietRepairWait +
      (round.log->health().has_evidence() ? DurationMs{0} : context_.config.broker_session_timeout_ms);
  const bool may_end = condition == ReplicaCondition::waiting || job.history.allows_unclean_election;
  const bool is_quiet = may_end && now - *job.stuck_since < to_ns(quiet_for);
  if (is_quiet || std::exchange(job.logged_problem, problem) == problem) return;
  Logger& logger = *context_.environment.logger;
  const TopicPartition& name = round.partition;
  if (is_led_by_other(round.state, context_.config.node_id)) {
    return logger.warn("{}: this replica cannot be repaired yet: {}. The broker keeps trying", name.to_string(),
                       problem);
  }
  if (names_remedy) return logger.error("{} is offline, and no record is deleted: {}", name.to_string(), problem);
  logger.error(
      "{} is offline, and no record is deleted: {}. The broker keeps trying. To go on with the best log that can be "
      "reached, run `cordwood recover-partition --bootstrap-server HOST:PORT --topic {} --partition {}`",
      name.to_string(), problem, name.topic, name.partition);
}

}  // namespace cordwood::broker
