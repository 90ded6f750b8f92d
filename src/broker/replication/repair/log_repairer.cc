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
      client_(context.config, *loop_, context.remote_tier) {}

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
  queue_.push_back(partition);
  loop_->post([this] { run_queued(); });
}

void LogRepairer::run_queued() {
  if (jobs_.empty()) client_.disconnect();
  if (queue_.empty() || running_ == kMaxRunningRepairs) return;
  const TopicPartition partition = std::move(queue_.front());
  queue_.pop_front();
  Job& job = jobs_.at(partition);
  job.is_queued = false;
  job.is_running = true;
  ++running_;
  run(partition);
}

void LogRepairer::end_round(const TopicPartition& partition, Next next) {
  --running_;
  loop_->post([this] { run_queued(); });
  Job& job = jobs_.at(partition);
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
  const LeaderEpoch epoch{round.state.leader_epoch};
  if (round.state.replicas.size() == 1) return release(round, std::nullopt);

  const bool must_wait = awaits_next_epoch(round.state, context_.config.node_id, job.history);
  const auto pause = [&] {
    end_round(round.partition, Next::after_pause);
    return Result<void>();
  };
  if (health.is_stale && !health.has_holes()) {
    if (must_wait) return pause();
    const auto wait = [this, round](const RepairStep& step) {
      if (step.has_leader || !step.has_heard_all()) {
        return step.done(RepairOutcome{RepairOutcome::Kind::must_wait, "no other replica can be read to its end"});
      }
      if (round.log->health().has_holes()) return step.done(RepairOutcome());
      // No replica has more, so this one has missed nothing.
      if (const Result<void> released = release(round, std::nullopt); !released) step.done(released.error());
    };
    ask_peers(round, [wait](RepairStep step) { refill_log(std::move(step), wait); });
    return {};
  }
  if (health.needs_repair()) {
    std::optional<storage::Hole> hole = TRY(round.log->next_hole());
    // Recovery rejects a few batches that a survey accepts. It then cuts the log as on a single node.
    if (!hole && (must_wait || health.is_stale)) return pause();
    if (!hole) return release(round, job.fruitless_releases < 3 ? std::optional(epoch) : std::nullopt);
    repair_hole(round, std::move(*hole));
    return {};
  }
  const ShortVerdict verdict =
      health.is_short ? decide_short_replica(round.state, context_.config.node_id, job.history) : ShortVerdict::cured;
  if (verdict == ShortVerdict::compare) {
    // The controller waits for the members of the ELR anyway.
    const bool is_blocked =
        is_last_resort(round.state, context_.config.node_id) && !round.state.eligible_leader_replicas.empty();
    if (is_blocked && !health.has_evidence()) job.stuck_since.reset();
    ask_peers(round, complete_log);
    return {};
  }
  return verdict == ShortVerdict::wait || must_wait ? pause() : release(round, epoch);
}

void LogRepairer::repair_hole(const Round& round, storage::Hole hole) {
  const storage::HeldLog::Checkpoints checkpoints = round.log->checkpoints();
  const Offset known_end = std::max(checkpoints.recovery_point, checkpoints.high_watermark);
  // The last batch may follow a gap that all replicas have. A later epoch would show that the logs have diverged.
  if (!hole.to && hole.doubtful_end > hole.from && hole.doubtful_end <= known_end) {
    hole.to = hole.doubtful_end;
    hole.epoch_after = std::ranges::max(hole.first_doubtful, {}, &storage::BatchInfo::leader_epoch).leader_epoch;
  }
  if (!hole.to && !hole.whole_until) return on_outcome(round, cut_at_hole(*context_.environment.fs, *round.log, hole));
  const auto replace = [hole](RepairStep step) {
    if (step.tiered && hole.precedes_segments) return repair_tiered_head(std::move(step), hole);
    return hole.to ? fill_hole(std::move(step), hole) : step.done(cut_at_hole(step.fs, *step.log, hole));
  };
  if (!hole.whole_until) return ask_peers(round, replace);
  ask_peers(round, [hole, replace](RepairStep step) { confirm_epochs(std::move(step), hole, replace); });
}

// Kafka would elect such a replica at once, so it waits no longer than the controller waits for a silent broker.
bool LogRepairer::is_within_grace(const Job& job) const {
  const DurationNs grace = to_ns(context_.config.broker_session_timeout_ms);
  return !job.stuck_since || context_.environment.clock->monotonic() - *job.stuck_since < grace;
}

void LogRepairer::ask_peers(const Round& round, std::function<void(RepairStep)> step) {
  std::optional<remote_log::TopicIdPartition> tiered;
  if (round.log->is_tiered()) tiered = {round.image->topic(round.partition.topic)->id, round.partition};
  const PeerClient::Tiering tiering = tiered ? PeerClient::Tiering::on : PeerClient::Tiering::off;
  client_.survey(
      *round.image, round.partition, tiering, [this, round, tiered, step = std::move(step)](PeerSurvey peers) {
        step({.fs = *context_.environment.fs,
              .client = client_,
              .log = round.log,
              .peers = std::move(peers),
              .has_leader = is_led_by_other(round.state, context_.config.node_id),
              .is_compacted = round.config.cleanup_compact,
              .accepts_loss = jobs_.at(round.partition).history.accepts_loss,
              .is_impatient = !round.log->health().has_evidence() && !is_within_grace(jobs_.at(round.partition)),
              .counts_as_complete = counts_as_complete(round.state, context_.config.node_id),
              .tiered = tiered,
              .done = [this, round](const Result<RepairOutcome>& outcome) { on_outcome(round, outcome); }});
      });
}

Result<void> LogRepairer::release(const Round& round, std::optional<LeaderEpoch> guard_epoch) {
  TRY(context_.logs.held_logs().release(*round.log, round.config, guard_epoch));
  ++jobs_.at(round.partition).fruitless_releases;
  end_round(round.partition, context_.logs.held_logs().find(round.partition) ? Next::again : Next::done);
  return {};
}

void LogRepairer::on_outcome(const Round& round, const Result<RepairOutcome>& outcome) {
  Logger& logger = *context_.environment.logger;
  if (!outcome) {
    const Error& error = outcome.error();
    if (error.code == Errc::io && !storage::is_shortage(error)) {
      context_.logs.mark_offline(io::Path(io::parent_of(round.log->directory())), error);
    }
    // What was staged may be what has filled the disk.
    round.log->discard().has_value();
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
  job = {.history = job.history, .is_running = true};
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
  const bool is_quiet = condition == ReplicaCondition::waiting && now - *job.stuck_since < to_ns(quiet_for);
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
