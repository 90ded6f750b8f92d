#include "broker/simulation/scheduler.h"

#include <algorithm>

#include "base/check.h"

namespace cordwood::broker::simulation {
namespace {

constexpr TimestampMs kStartTime{1'700'000'000'000};
constexpr DurationNs kStepDuration{1'000};
// Executors that never become idle are a busy loop, which would also occupy a real core.
constexpr std::uint64_t kMaxStepsWithoutIdle = 200'000;

}  // namespace

TimestampMs Scheduler::now() const {
  return kStartTime + elapsed();
}

DurationMs Scheduler::elapsed() const {
  return {now_.value / 1'000'000};
}

void Scheduler::run_for(DurationMs duration) {
  run_until([] { return false; }, duration);
}

bool Scheduler::run_until(const std::function<bool()>& condition, DurationMs timeout) {
  CHECK(running_ == nullptr, "{} must not wait", running_->name_);
  const MonotonicNs limit = now_ + to_ns(timeout);
  while (!condition()) {
    if (!step(limit)) return condition();
  }
  return true;
}

void Scheduler::record(std::uint64_t value) {
  constexpr std::uint64_t kFnvPrime = 0x100000001b3;
  digest_ = (digest_ ^ value) * kFnvPrime;
}

bool Scheduler::step(MonotonicNs limit) {
  while (now_ <= limit) {
    release_due_timers();
    if (!runnable_.empty()) {
      if (runnable_[random_.below(runnable_.size())]->run_next()) return true;
      continue;
    }
    steps_since_idle_ = 0;
    if (timers_.empty() || timers_.begin()->first.first > limit) {
      now_ = limit;
      return false;
    }
    now_ = timers_.begin()->first.first;
  }
  return false;
}

void Scheduler::release_due_timers() {
  while (!timers_.empty()) {
    const auto first = timers_.begin();
    if (first->first.first.value > now_.value) return;
    first->second.executor->timer_is_due(first->first.second, std::move(first->second.function));
    timers_.erase(first);
  }
}

void Process::set_frozen(bool is_frozen) {
  is_frozen_ = is_frozen;
  for (SimulatedExecutor* executor : executors_) executor->update_runnable();
}

void Process::kill() {
  is_killed_ = true;
  for (SimulatedExecutor* executor : executors_) executor->update_runnable();
}

void Process::discard_functions() {
  // Destroying a function may post another, or destroy an executor.
  const auto has_functions = [](const SimulatedExecutor* executor) {
    return !executor->ready_.empty() || !executor->deadlines_.empty();
  };
  while (true) {
    const auto executor = std::ranges::find_if(executors_, has_functions);
    if (executor == executors_.end()) return;
    (*executor)->discard_functions();
  }
}

SimulatedExecutor::SimulatedExecutor(Process& process, std::string name)
    : process_(process),
      scheduler_(process.scheduler_),
      name_(process.name_ + " " + std::move(name)),
      id_(++scheduler_.last_id_) {
  process_.executors_.push_back(this);
}

SimulatedExecutor::~SimulatedExecutor() {
  stop();
  while (!ready_.empty() || !deadlines_.empty()) discard_functions();
  std::erase(process_.executors_, this);
}

void SimulatedExecutor::post(std::function<void()> function) {
  ready_.push_back({.function = std::move(function)});
  update_runnable();
}

TimerId SimulatedExecutor::schedule(MonotonicNs deadline, std::function<void()> function) {
  const TimerId id = ++scheduler_.last_id_;
  deadlines_.emplace(id, deadline);
  scheduler_.timers_.emplace(std::pair(deadline, id), Scheduler::Timer{this, std::move(function)});
  return id;
}

TimerId SimulatedExecutor::schedule_after(DurationMs delay, std::function<void()> function) {
  return schedule(scheduler_.now_ + to_ns(delay), std::move(function));
}

void SimulatedExecutor::cancel(TimerId id) {
  if (id == 0) return;
  // The function is destroyed last, because its destructor may call this executor.
  if (const auto waiting = deadlines_.extract(id)) {
    const auto timer = scheduler_.timers_.extract(std::pair(waiting.mapped(), id));
    return;
  }
  const auto due = std::ranges::find(ready_, id, &Task::timer);
  if (due == ready_.end()) return;
  const Task cancelled = std::move(*due);
  ready_.erase(due);
  update_runnable();
}

void SimulatedExecutor::stall(DurationMs duration) {
  cancel(stall_timer_);
  stall_timer_ = schedule_after(duration, nullptr);
  update_runnable();
}

void SimulatedExecutor::stop() {
  is_stopped_ = true;
  update_runnable();
}

void SimulatedExecutor::timer_is_due(TimerId id, std::function<void()> function) {
  deadlines_.erase(id);
  if (id == stall_timer_) {
    stall_timer_ = 0;
  } else {
    ready_.push_back({id, std::move(function)});
  }
  update_runnable();
}

bool SimulatedExecutor::run_next() {
  Scheduler& scheduler = scheduler_;
  const Stalls& stalls = process_.stalls_;
  if (stalls.one_in != 0 && scheduler.random_.below(stalls.one_in) == 0) {
    const auto max_ms = static_cast<std::uint64_t>(stalls.max_duration.value);
    stall({1 + static_cast<std::int64_t>(scheduler.random_.below(max_ms))});
    return false;
  }
  ++scheduler.steps_;
  ++scheduler.steps_since_idle_;
  CHECK(scheduler.steps_since_idle_ < kMaxStepsWithoutIdle, "busy loop in {} at {} ms", name_, scheduler.elapsed());
  scheduler.record(id_);
  scheduler.record(static_cast<std::uint64_t>(scheduler.now_.value));

  std::function<void()> function = std::move(ready_.front().function);
  ready_.pop_front();
  update_runnable();
  scheduler.running_ = this;
  function();
  function = nullptr;
  scheduler.running_ = nullptr;
  scheduler.now_.value += kStepDuration.value;
  return true;
}

void SimulatedExecutor::update_runnable() {
  const bool is_runnable = !ready_.empty() && !is_stopped() && !process_.is_frozen_ && stall_timer_ == 0;
  if (is_runnable == is_runnable_) return;
  is_runnable_ = is_runnable;
  if (is_runnable) {
    scheduler_.runnable_.push_back(this);
  } else {
    std::erase(scheduler_.runnable_, this);
  }
}

void SimulatedExecutor::discard_functions() {
  std::list<Task> discarded = std::exchange(ready_, {});
  for (const auto& [id, deadline] : std::exchange(deadlines_, {})) {
    discarded.push_back({id, std::move(scheduler_.timers_.extract(std::pair(deadline, id)).mapped().function)});
  }
  stall_timer_ = 0;
  update_runnable();
}

}  // namespace cordwood::broker::simulation
