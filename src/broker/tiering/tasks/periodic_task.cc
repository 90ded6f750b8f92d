#include "broker/tiering/tasks/periodic_task.h"

#include <algorithm>
#include <cmath>

namespace cordwood::broker::tiering {
namespace {

// Limits the backoff, so that a short task interval also gives a quick recovery.
constexpr double kMaxBackoffIntervals = 10;
constexpr std::int32_t kMaxBackoffDoublings = 40;
constexpr double kMaxBackoffMs = 86'400'000;
constexpr std::uint64_t kJitterSteps = 1'000;

}  // namespace

DurationMs retry_pause(const RemoteLogConfig& settings, std::int32_t failures, double randomness) {
  const double doubled = std::ldexp(static_cast<double>(settings.manager_task_retry_backoff_ms.value),
                                    std::min(failures - 1, kMaxBackoffDoublings));
  const double pause =
      std::min({doubled, static_cast<double>(settings.manager_task_retry_backoff_max_ms.value), kMaxBackoffMs,
                kMaxBackoffIntervals * static_cast<double>(settings.manager_task_interval_ms.value)});
  return {
      std::max<std::int64_t>(std::llround(pause * (1 + settings.manager_task_retry_jitter * (2 * randomness - 1))), 1)};
}

PeriodicTask::PeriodicTask(const TaskContext& context, std::string activity)
    : context_(context),
      activity_(std::move(activity)),
      stops_with_broker_(context.stopping, std::function<void()>([this] { stop_.request_stop(); })) {}

void PeriodicTask::run_now(Ticket ticket) {
  if (is_cancelled()) return;
  if (ticket) next_tickets_.push_back(std::move(ticket));
  is_wanted_again_ = true;
  if (!is_running_) start_round();
}

void PeriodicTask::cancel() {
  stop_.request_stop();
  if (timer_ != 0) context_.control.executor().cancel(std::exchange(timer_, 0));
  next_tickets_.clear();
}

void PeriodicTask::start_round() {
  if (timer_ != 0) context_.control.executor().cancel(std::exchange(timer_, 0));
  is_running_ = true;
  is_wanted_again_ = false;
  tickets_ = std::exchange(next_tickets_, {});
  run();
}

void PeriodicTask::finish(const Result<void>& outcome) {
  const ServiceEnvironment& env = context_.env;
  if (outcome || is_cancelled()) {
    if (outcome) clear_failure();
    return end_round(env.config.remote_log.manager_task_interval_ms);
  }
  context_.failures.failed(activity_, outcome.error());
  {
    const MutexLock lock(mu_);
    last_failure_ = {outcome.error().message(), env.clock.now()};
  }
  const double randomness = static_cast<double>(env.random.below(kJitterSteps)) / kJitterSteps;
  end_round(retry_pause(env.config.remote_log, ++failures_, randomness));
}

void PeriodicTask::finish_and_resume_after(DurationMs pause) {
  end_round(std::min(pause, context_.env.config.remote_log.manager_task_interval_ms));
}

void PeriodicTask::clear_failure() {
  if (std::exchange(failures_, 0) == 0) return;
  if (!is_cancelled()) context_.failures.recovered(activity_);
  const MutexLock lock(mu_);
  last_failure_.reset();
}

void PeriodicTask::end_round(DurationMs pause) {
  is_running_ = false;
  tickets_.clear();
  if (is_cancelled()) return;
  if (is_wanted_again_) return start_round();
  timer_ = context_.control.after(pause, [weak = weak_from_this()] {
    if (const std::shared_ptr<PeriodicTask> task = weak.lock()) task->run_now();
  });
}

std::optional<TaskFailure> PeriodicTask::last_failure() const {
  const MutexLock lock(mu_);
  return last_failure_;
}

}  // namespace cordwood::broker::tiering
