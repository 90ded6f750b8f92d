#include "broker/replication/follower/followed_partitions.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>

#include "broker/common/node_errors.h"
#include "broker/replication/follower/remote_starter.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/manager/maintenance/log_start_saving.h"
#include "storage/segment/open_files.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kFollowerThrottlePause{100};
constexpr DurationMs kFollowerLogCheckInterval{1'000};

}  // namespace

FollowedPartitions::FollowedPartitions(const FetcherContext& context, FetcherCounters& counters,
                                       FetchSessionClient& session, NodeId leader)
    : context_(context), counters_(counters), session_(session), leader_(leader) {}

// --- the set of partitions ---

void FollowedPartitions::assign(const FollowerAssignment& assignment) {
  // The response under way will be dropped for this partition, and the leader would not repeat its high watermark.
  if (followers_.contains(assignment.key)) session_.reset();
  remove(assignment.key);
  Follower& follower = followers_[assignment.key];
  follower.key = assignment.key;
  follower.was_in_sync = assignment.is_in_sync;
  follower.status = {.partition = assignment.partition, .leader = leader_, .leader_epoch = assignment.leader_epoch};
  publish(follower);
  activate(follower);
}

void FollowedPartitions::remove(const FollowerKey& key) {
  const auto found = followers_.find(key);
  if (found == followers_.end()) return;
  deactivate(found->second);
  followers_.erase(found);
  MutexLock lock(status_mu_);
  statuses_.erase(key);
}

void FollowedPartitions::activate(Follower& follower) {
  // A repair closes the log, and opens it as another object.
  if (follower.log && follower.log->partition()->check_replica(-1) == protocol::ErrorCode::NOT_LEADER_OR_FOLLOWER) {
    follower.log.reset();
    follower.has_lost_log = true;
  }
  if (!follower.log) {
    // PartitionTable has logged why a log is missing.
    std::shared_ptr<Partition> partition = context_.partitions.find(follower.key.topic_id, follower.key.partition);
    follower.was_in_sync = follower.was_in_sync && partition && !follower.has_lost_log;
    if (!partition) return retry(follower, Retry::quickly, FollowerState::failed, "this broker has no open log for it");
    // The leader must repeat its offsets for the new log. A deleted log never comes here, and costs no new session.
    if (std::exchange(follower.has_lost_log, false)) session_.reset();
    follower.log.emplace(context_, counters_, std::move(partition), leader_, follower.status.leader_epoch);
    if (follower.was_in_sync) follower.log->note_in_sync();
    if (const Result<void> prepared = follower.log->prepare(); !prepared) {
      follower.log.reset();
      return on_log_error(follower, prepared.error());
    }
  }
  // An idle partition must leave the session too, or the leader would keep it in the ISR.
  if (follower.log->is_offline()) {
    return retry(follower, Retry::after_backoff, FollowerState::failed, "its log directory is offline");
  }
  session_.set(follower.key, follower.log->position(), follower.last_served);
  if (follower.status.lag > OffsetDelta{0}) {
    lagging_.insert(follower.key);
  } else {
    lagging_.erase(follower.key);
  }
}

void FollowedPartitions::deactivate(Follower& follower) {
  session_.remove(follower.key);
  lagging_.erase(follower.key);
  out_of_range_.erase(follower.key);
  follower.awaits_remote_start = false;
  if (const auto until = std::exchange(follower.paused_until, std::nullopt)) paused_.erase({*until, follower.key});
}

bool FollowedPartitions::is_in_session(const Follower& follower) const {
  return !follower.paused_until && !follower.awaits_remote_start && !out_of_range_.contains(follower.key);
}

void FollowedPartitions::pause(Follower& follower, DurationMs delay) {
  deactivate(follower);
  // Without a delay, prepare_request() would resume and pause it for ever.
  follower.paused_until = context_.clock.monotonic() + to_ns(std::max(delay, DurationMs{1}));
  paused_.emplace(*follower.paused_until, follower.key);
}

// --- requests ---

struct FollowedPartitions::LogStartSave {
  MonotonicNs began;
  std::vector<std::pair<FollowerKey, Offset>> starts;
  bool must_repeat = false;  // valid once it has ended
  std::atomic<bool> has_ended{false};
};

void FollowedPartitions::prepare_request(MonotonicNs now) {
  while (!paused_.empty() && paused_.begin()->first <= now) {
    Follower& follower = followers_.at(paused_.begin()->second);
    deactivate(follower);
    activate(follower);
  }
  check_logs(now);
  if (!log_start_save_ && has_unsaved_log_starts_) save_log_starts();
  if (log_start_save_ && log_start_save_->has_ended.load()) report_saved_log_starts();
  if (!lagging_.empty() && context_.quota.is_exceeded()) throttle_lagging();
}

std::optional<MonotonicNs> FollowedPartitions::next_resume() const {
  const std::optional<MonotonicNs> resume = paused_.empty() ? std::nullopt : std::optional(paused_.begin()->first);
  if (!log_start_save_) return resume;
  // A long poll would delay the report. The polls get longer if the disk is slow.
  const MonotonicNs now = context_.clock.monotonic();
  const MonotonicNs check = now + to_ns(DurationMs{1}) + DurationNs{(now - log_start_save_->began).value / 2};
  return std::min(check, resume.value_or(check));
}

// Finds logs that have gone offline, and log starts that local retention has moved.
void FollowedPartitions::check_logs(MonotonicNs now) {
  const std::ptrdiff_t offline = std::ranges::count_if(
      context_.logs.directories(), [](const storage::LogDirectory& one) { return one.offline.has_value(); });
  const std::uint64_t withdrawals = context_.partitions.withdrawals();
  const bool has_withdrawn = std::exchange(withdrawals_, withdrawals) != withdrawals;
  if (std::exchange(offline_directories_, offline) == offline && !has_withdrawn && now < next_check_) return;
  next_check_ = now + to_ns(kFollowerLogCheckInterval);
  for (auto& [key, follower] : followers_) {
    if (is_in_session(follower)) activate(follower);
  }
}

// The leader acknowledges a DeleteRecords request once every follower has reported the new log start.
void FollowedPartitions::save_log_starts() {
  has_unsaved_log_starts_ = false;
  log_start_save_ = std::make_shared<LogStartSave>();
  log_start_save_->began = context_.clock.monotonic();
  std::vector<std::shared_ptr<storage::PartitionLog>> logs;
  for (const auto& [key, follower] : followers_) {
    if (!follower.log || !follower.log->has_unsaved_log_start()) continue;
    logs.push_back(follower.log->partition()->log());
    log_start_save_->starts.emplace_back(key, logs.back()->log_start_offset());
  }
  const auto end = [save = log_start_save_](const Result<void>& saved) {
    save->must_repeat = !saved && storage::is_shortage(saved.error());
    save->has_ended.store(true);
  };
  if (context_.io_pool == nullptr) return end(context_.logs.write_checkpoints());
  storage::save_log_starts_later(*context_.io_pool, context_.logs, logs, end);
}

void FollowedPartitions::report_saved_log_starts() {
  const std::shared_ptr<LogStartSave> save = std::move(log_start_save_);
  if (save->must_repeat) {
    has_unsaved_log_starts_ = true;
    return;
  }
  has_unsaved_log_starts_ = false;
  for (const auto& [key, start] : save->starts) {
    const auto found = followers_.find(key);
    if (found == followers_.end() || !found->second.log || !found->second.log->has_unsaved_log_start()) continue;
    found->second.log->on_earlier_log_start_saved(start);
    if (is_in_session(found->second)) activate(found->second);
  }
  const auto is_unsaved = [](const auto& one) { return one.second.log && one.second.log->has_unsaved_log_start(); };
  if (std::ranges::any_of(followers_, is_unsaved)) save_log_starts();
}

// A replica in the ISR is never behind the high watermark, so it is never held back.
void FollowedPartitions::throttle_lagging() {
  for (auto key = lagging_.begin(); key != lagging_.end();) {
    Follower& follower = followers_.at(*key++);
    if (!context_.quota.is_throttled(follower.status.partition)) continue;
    pause(follower, kFollowerThrottlePause);
    if (follower.status.state != FollowerState::fetching) continue;
    follower.status.state = FollowerState::throttled;
    publish(follower);
  }
}

// --- responses ---

void FollowedPartitions::on_response(const protocol::FetchResponse& response) {
  bool has_appended = false;
  for (const protocol::FetchResponse::Topic& topic : response.responses) {
    for (const protocol::FetchResponse::Partition& partition : topic.partitions) {
      const FollowerKey key{topic.topic_id, PartitionId{partition.partition_index}};
      if (!session_.is_current(key)) continue;
      Follower& follower = followers_.at(key);
      const protocol::FetchResponse::DivergingEpoch& diverging = partition.diverging_epoch;
      const bool is_out_of_range = partition.error_code == protocol::ErrorCode::OFFSET_OUT_OF_RANGE;
      if (partition.error_code == protocol::ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE ||
          (is_out_of_range && skips_uploaded(follower))) {
        await_remote_start(follower);
      } else if (is_out_of_range) {
        deactivate(follower);
        out_of_range_.insert(key);
      } else if (partition.error_code != protocol::ErrorCode::NONE) {
        on_leader_error(follower, partition.error_code);
      } else if (diverging.epoch < 0) {
        has_appended |= on_records(follower, partition, !has_appended);
      } else if (diverging.end_offset < 0) {
        retry(follower, Retry::after_backoff, FollowerState::retrying, "the leader sent an invalid diverging epoch");
        log_problem_once(follower);
      } else {
        on_truncated(follower, follower.log->truncate_diverged({diverging.epoch, Offset{diverging.end_offset}}),
                     "the leader reports a divergence beyond the end of the local log");
      }
    }
  }
}

bool FollowedPartitions::on_records(Follower& follower, const protocol::FetchResponse::Partition& response,
                                    bool is_first) {
  const BytesView records = response.records ? response.records->bytes : BytesView();
  FollowerStatus& status = follower.status;
  if (!records.empty() && context_.quota.is_throttled(status.partition)) context_.quota.record({std::ssize(records)});
  const Offset high_watermark{std::max<std::int64_t>(response.high_watermark, 0)};
  const Result<ByteCount> appended = follower.log->append(records, high_watermark, Offset{response.log_start_offset});
  has_unsaved_log_starts_ = has_unsaved_log_starts_ || follower.log->has_unsaved_log_start();
  const OffsetDelta lag = std::max(high_watermark - follower.log->partition()->log()->log_end_offset(), OffsetDelta{0});
  const bool has_new_lag = std::exchange(status.lag, lag) != lag;
  if (!appended) {
    on_log_error(follower, appended.error());
    return false;
  }
  const bool has_appended = *appended > ByteCount{0};
  // A leader sends the first batch of a response whole. Fetching again at once would get the same useless bytes.
  if (!has_appended && !records.empty() && is_first) {
    retry(follower, Retry::quickly, FollowerState::retrying, "the leader sent no complete batch of its epoch");
    return false;
  }
  // An incremental response leaves out a partition without news.
  if (follower.log->awaits_empty_response(high_watermark, records)) session_.reset();
  if (has_appended) follower.last_served = ++last_served_;
  follower.failures = 0;
  if (std::exchange(follower.has_logged_problem, false)) {
    context_.logger.info("{}: replication from broker {} has resumed", status.partition.to_string(), leader_);
  }
  if (std::exchange(status.state, FollowerState::fetching) != FollowerState::fetching || has_new_lag) {
    status.problem.clear();
    publish(follower);
  }
  activate(follower);
  return has_appended;
}

void FollowedPartitions::on_truncated(Follower& follower, const Result<bool>& has_moved, std::string problem_if_not) {
  if (!has_moved) return on_log_error(follower, has_moved.error());
  if (!*has_moved) return retry(follower, Retry::quickly, FollowerState::retrying, std::move(problem_if_not));
  // The leader counts its high watermark as delivered, although it could not be applied before the truncation.
  session_.reset();
  follower.status.last_truncation = follower.log->last_truncation();
  publish(follower);
  deactivate(follower);
  activate(follower);
}

std::vector<FollowerAssignment> FollowedPartitions::out_of_range() const {
  std::vector<FollowerAssignment> assignments;
  for (const FollowerKey& key : out_of_range_) {
    const FollowerStatus& status = followers_.at(key).status;
    assignments.push_back({key, status.partition, status.leader_epoch});
  }
  return assignments;
}

FollowedPartitions::Follower* FollowedPartitions::find_out_of_range(const FollowerAssignment& assignment) {
  if (!out_of_range_.contains(assignment.key)) return nullptr;
  Follower& follower = followers_.at(assignment.key);
  return follower.status.leader_epoch == assignment.leader_epoch ? &follower : nullptr;
}

void FollowedPartitions::on_leader_bounds(const FollowerAssignment& assignment, const LogBounds& bounds) {
  if (Follower* follower = find_out_of_range(assignment)) {
    on_truncated(*follower, follower->log->move_into_range(bounds),
                 "the leader responds with OFFSET_OUT_OF_RANGE although its log contains the offset");
  }
}

void FollowedPartitions::on_leader_bounds_error(const FollowerAssignment& assignment, protocol::ErrorCode error) {
  if (Follower* follower = find_out_of_range(assignment)) on_leader_error(*follower, error);
}

// --- remote storage ---

bool FollowedPartitions::skips_uploaded(const Follower& follower) const {
  const storage::PartitionLog& log = *follower.log->partition()->log();
  return context_.remote_tier != nullptr && context_.remote_tier->starts_at_last_tiered_offset() &&
         log.log_end_offset() == Offset{0} && log.tiering().is_tiered();
}

void FollowedPartitions::await_remote_start(Follower& follower) {
  if (context_.remote_tier == nullptr) {
    retry(follower, Retry::after_backoff, FollowerState::failed,
          "the next records are in remote storage, which this broker has no settings for. Give it those of the leader");
    return log_problem_once(follower);
  }
  deactivate(follower);
  follower.awaits_remote_start = true;
  FollowerStatus& status = follower.status;
  new_remote_starts_.push_back({{follower.key, status.partition, status.leader_epoch}, skips_uploaded(follower)});
  // The problem of the previous attempt says more.
  if (!status.problem.empty()) return;
  status.state = FollowerState::retrying;
  status.problem = "it is fetching its state from remote storage";
  publish(follower);
}

void FollowedPartitions::on_remote_start(const FollowerAssignment& assignment, const Result<FollowerStart>& start) {
  const auto found = followers_.find(assignment.key);
  if (found == followers_.end()) return;
  Follower& follower = found->second;
  if (!follower.awaits_remote_start || follower.status.leader_epoch != assignment.leader_epoch) return;
  if (start) {
    return on_truncated(follower, follower.log->start_after_remote(*start),
                        "the leader does not serve an offset that its local log contains");
  }
  // The catalog of this broker may be loading, or lag the leader's.
  const bool is_early = start.error().code == Errc::locked || start.error().code == Errc::out_of_range;
  retry(follower, is_early ? Retry::quickly : Retry::after_backoff, FollowerState::retrying,
        "cannot fetch its state from remote storage: " + start.error().message());
}

// --- errors ---

void FollowedPartitions::on_leader_error(Follower& follower, protocol::ErrorCode error) {
  retry(follower, is_metadata_race(error) ? Retry::quickly : Retry::after_backoff, FollowerState::retrying,
        fmt::format("the leader responds with {}", describe_node_error(error)));
}

void FollowedPartitions::on_log_error(Follower& follower, const Error& error) {
  // The role has changed and a new assignment is on its way, or the directory has failed and that was logged.
  if (error.code == Errc::closed) return retry(follower, Retry::quickly, FollowerState::retrying, error.message());
  retry(follower, Retry::after_backoff, FollowerState::failed, error.message());
  log_problem_once(follower);
}

void FollowedPartitions::retry(Follower& follower, Retry when, FollowerState state, std::string problem) {
  const DurationMs backoff = context_.config.replica_fetch_backoff_ms;
  follower.failures = std::min(follower.failures, INT32_MAX - 1) + 1;
  const DurationMs delay = when == Retry::quickly ? quick_retry_delay(follower.failures, backoff) : backoff;
  pause(follower, delay);
  if (follower.status.state != state) follower.has_logged_problem = false;
  follower.status.state = state;
  follower.status.problem = std::move(problem);
  publish(follower);
  // Most of these errors belong to a change of leader, and are gone before they are worth a line.
  if (state == FollowerState::retrying && follower.failures > 2 && delay >= backoff) log_problem_once(follower);
}

void FollowedPartitions::log_problem_once(Follower& follower) {
  if (std::exchange(follower.has_logged_problem, true)) return;
  const FollowerStatus& status = follower.status;
  const std::string line = fmt::format("{}: cannot replicate from broker {} in epoch {}, and will keep trying: {}",
                                       status.partition.to_string(), leader_, status.leader_epoch, status.problem);
  if (status.state == FollowerState::failed) {
    context_.logger.error("{}", line);
  } else {
    context_.logger.warn("{}", line);
  }
}

// --- status ---

void FollowedPartitions::publish(const Follower& follower) {
  MutexLock lock(status_mu_);
  statuses_[follower.key] = follower.status;
}

void FollowedPartitions::for_each_status(const std::function<void(const FollowerStatus&)>& visit) const {
  MutexLock lock(status_mu_);
  for (const auto& [key, status] : statuses_) visit(status);
}

}  // namespace cordwood::broker
