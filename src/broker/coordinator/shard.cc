#include "broker/coordinator/shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace cordwood::broker::coordinator {

using protocol::ErrorCode;

namespace {

// As in Kafka's coordinator runtime.
constexpr DurationMs kTimerRetryBackoff{500};
constexpr DurationMs kOversizedWriteLogInterval{10'000};

}  // namespace

Shard::Shard(std::unique_ptr<ShardLog> log, const ShardEnvironment& environment, ShardOptions options,
             MakeMachine make_machine)
    : log_(std::move(log)), environment_(environment), options_(options), make_machine_(std::move(make_machine)) {}

// Returns false if the shard needs no replay, or one is under way.
bool Shard::request_load() {
  MutexLock lock(mu_);
  if (status_ == Status::unloaded || machine_ != nullptr || loader_ != Job::idle) return false;
  status_ = Status::loading;
  loader_ = Job::requested;
  return true;
}

void Shard::load_now() {
  request_load();
  finish_loading();
}

void Shard::start_loading() {
  if (!request_load()) return;
  if (log_->is_empty()) return load();
  environment_.io_pool.post(environment_.load_lane, [self = shared_from_this()] { self->load(); });
}

void Shard::finish_loading() {
  load();
  MutexLock lock(mu_);
  job_finished_.wait(mu_, [this]() REQUIRES(mu_) { return loader_ != Job::running; });
}

void Shard::load() {
  {
    MutexLock lock(mu_);
    if (loader_ != Job::requested || status_ != Status::loading || is_stopped_) return;
    loader_ = Job::running;
  }
  std::unique_ptr<StateMachine> machine = make_machine_();
  const MonotonicNs began = environment_.clock.monotonic();
  const Result<Offset> end = log_->replay(*machine);
  load_time_ns_ = (environment_.clock.monotonic() - began).value;
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    if (status_ == Status::loading && end) {
      machine_ = std::move(machine);
      replayed_end_ = *end;
      advance(after);
    } else if (status_ == Status::loading) {
      status_ = Status::load_failed;
    }
    loader_ = Job::idle;
    job_finished_.notify_all();
  }
  finish(after);
}

// A new leader's log may end in records that the followers do not have yet. A response must not reveal those.
void Shard::activate_if_committed(AfterUnlock& after) {
  if (machine_ == nullptr || is_stopped_) return;
  std::optional<Offset> high_watermark = log_->high_watermark();
  if (high_watermark && *high_watermark < replayed_end_ && start_watching()) high_watermark = log_->high_watermark();
  if (!high_watermark || *high_watermark < replayed_end_) return;
  status_ = Status::active;
  operate(std::nullopt, [](StateMachine& machine, Operation& operation) { machine.on_loaded(operation); }, after);
  for (const MachineAction& action : std::exchange(when_loaded_, {})) operate(std::nullopt, action, after);
}

void Shard::unload() {
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    const bool was_active = status_.exchange(Status::unloaded) == Status::active;
    // The next shard of this partition must find the batch that is being appended when it replays the log.
    job_finished_.wait(mu_, [this]() REQUIRES(mu_) { return appender_ != Job::running; });
    writes_.abandon(after.events);
    when_loaded_.clear();
    if (was_active) {
      operate(std::nullopt, [](StateMachine& machine, Operation& operation) { machine.on_unloaded(operation); }, after);
      writes_.abandon(after.events);
    }
    timers_.clear();
    cancel_wake_up();
  }
  finish(after);
}

void Shard::stop() {
  const bool was_stopped = is_stopped_.exchange(true);
  append_queued();
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    job_finished_.wait(mu_, [this]() REQUIRES(mu_) { return appender_ != Job::running && loader_ != Job::running; });
    if (was_stopped) return;
    cancel_wake_up();
    advance(after);
  }
  finish(after);
}

ErrorCode Shard::run_untyped(std::optional<std::string_view> key, const MachineAction& action) {
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    if (status_ == Status::loading) return ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
    if (status_ != Status::active) return ErrorCode::NOT_COORDINATOR;
    operate(key, action, after);
    advance(after);
  }
  finish(after);
  return ErrorCode::NONE;
}

void Shard::run_when_loaded(MachineAction action) {
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    if (status_ == Status::unloaded) return;
    if (status_ != Status::active) return when_loaded_.push_back(std::move(action));
    operate(std::nullopt, action, after);
    advance(after);
  }
  finish(after);
}

void Shard::end_transaction(const TxnMarker& marker, Response done) {
  const ErrorCode error = run<StateMachine>(std::nullopt, [&](StateMachine& machine, Operation& operation) {
    machine.end_transaction(marker.producer_id.value, marker.result, operation.add_marker(marker));
    operation.respond(std::exchange(done, nullptr));
  });
  if (error != ErrorCode::NONE) done(error);
}

std::size_t Shard::timer_count() const {
  MutexLock lock(mu_);
  return timers_.size();
}

void Shard::operate(std::optional<std::string_view> key, const MachineAction& action, AfterUnlock& after) {
  Operation operation(*this, key, after.tasks);
  action(*machine_, operation);
  std::vector<Write>& writes = operation.writes_;
  if (writes.empty()) {
    // A response without a write of its own may still reveal an earlier one: a repeated deletion finds nothing to
    // delete.
    for (Response& response : operation.responses_) {
      if (operation.must_wait()) {
        writes_.hold(*key, std::move(response), after.events);
      } else {
        after.events.responses.push_back({std::move(response)});
      }
    }
    return;
  }
  operation.finish_batch();
  writes.back().responses = std::move(operation.responses_);
  writes.back().when_done = std::move(operation.when_done_);
  writes.back().when_timed_out = std::move(operation.when_timed_out_);
  writes.back().needs_flush = operation.needs_flush_;
  if (writes_.timed_out_count() < options_.max_timed_out_writes) {
    for (Write& write : writes) writes_.push(std::move(write));
    return;
  }
  std::ranges::reverse(writes);
  for (Write& write : writes) WriteQueue::reject(std::move(write), ErrorCode::COORDINATOR_NOT_AVAILABLE, after.events);
}

void Shard::advance(AfterUnlock& after) {
  if (status_ == Status::loading) activate_if_committed(after);
  if (status_ != Status::active) return;
  do {
    append_without_waiting(after);
    complete_writes(after);
  } while (run_follow_ups(after));
  schedule_wake_up();
}

void Shard::append_without_waiting(AfterUnlock& after) {
  while (appender_ == Job::idle) {
    const std::optional<WriteQueue::NextAppend> next = writes_.next_append();
    if (!next) return;
    if (const std::optional<AppendOutcome> outcome = log_->try_append(next->batch, *next->kind)) {
      note_appended(*next, *outcome, after);
    } else {
      appender_ = Job::requested;
      after.start_appender = true;
    }
  }
}

void Shard::note_appended(const WriteQueue::NextAppend& write, const AppendOutcome& outcome, AfterUnlock& after) {
  // The client gets only UNKNOWN_SERVER_ERROR, and keeps trying.
  if (outcome.exceeded_limit != nullptr && environment_.clock.monotonic() >= next_oversized_write_log_) {
    next_oversized_write_log_ = environment_.clock.monotonic() + to_ns(kOversizedWriteLogInterval);
    std::string line = fmt::format(
        "{0}: cannot store the state of '{1}', because its batch of {2} bytes exceeds {3}. Raise {3} of this topic "
        "with `cordwood configs`",
        name(), write.first_key, write.batch.size(), outcome.exceeded_limit);
    after.tasks.emplace_back([&logger = environment_.logger, line = std::move(line)] { logger.error("{}", line); });
  }
  if (writes_.appended(write.id, outcome, after.events)) after.flushes.push_back(write.id);
}

void Shard::complete_writes(AfterUnlock& after) {
  if (writes_.empty()) return;
  writes_.complete(log_->high_watermark(), after.events);
  if (!writes_.waits_for_high_watermark()) return;
  if (is_stopped_) return writes_.complete(std::nullopt, after.events);
  // The high watermark may have moved just before the watch began.
  if (start_watching()) writes_.complete(log_->high_watermark(), after.events);
  if (writes_.waits_for_high_watermark()) {
    writes_.start_timeouts(environment_.clock.monotonic() + to_ns(options_.write_timeout));
  }
}

bool Shard::run_follow_ups(AfterUnlock& after) {
  if (after.events.rolled_back_keys.empty() && after.events.callbacks.empty()) return false;
  const auto rolled_back = std::exchange(after.events.rolled_back_keys, {});
  const auto callbacks = std::exchange(after.events.callbacks, {});
  std::set<std::string_view> repaired;
  for (const auto& key : rolled_back) {
    if (!repaired.insert(key.value).second) continue;
    const auto repair = [&key](StateMachine& machine, Operation& operation) {
      machine.on_rolled_back(key.value, key.error, operation);
    };
    operate(std::nullopt, repair, after);
  }
  for (const auto& callback : callbacks) {
    const auto call = [&callback](StateMachine&, Operation& operation) { callback.value(callback.error, operation); };
    operate(std::nullopt, call, after);
  }
  return true;
}

void Shard::append_queued() {
  {
    MutexLock lock(mu_);
    if (appender_ != Job::requested) return;
    appender_ = Job::running;
  }
  while (true) {
    std::optional<WriteQueue::NextAppend> next;
    {
      MutexLock lock(mu_);
      if (status_ == Status::active) next = writes_.next_append();
      if (!next) {
        appender_ = Job::idle;
        job_finished_.notify_all();
        return;
      }
    }
    const AppendOutcome outcome = log_->append(next->batch, *next->kind);
    AfterUnlock after;
    {
      MutexLock lock(mu_);
      note_appended(*next, outcome, after);
      advance(after);
    }
    finish(after);
  }
}

void Shard::finish(AfterUnlock& after) {
  for (const WriteQueue::Id id : after.flushes) {
    log_->when_flushed([self = shared_from_this(), id](ErrorCode error) { self->note_flushed(id, error); });
  }
  if (after.start_appender && is_stopped_) {
    append_queued();
  } else if (after.start_appender) {
    // If the pool has stopped and drops this task, stop() appends the writes.
    environment_.io_pool.post(this, [self = shared_from_this()] { self->append_queued(); });
  }
  for (const auto& response : after.events.responses) response.value(response.error);
  for (const std::function<void()>& task : after.tasks) task();
}

void Shard::note_flushed(WriteQueue::Id id, ErrorCode error) {
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    writes_.flushed(id, error);
    advance(after);
  }
  finish(after);
}

// Returns false if the shard was already watching.
bool Shard::start_watching() {
  if (std::exchange(is_watching_, true)) return false;
  // The log may call back from an append of this shard, under its lock.
  log_->watch([&timers = environment_.timers, weak = weak_from_this()] {
    timers.post([weak] {
      if (const std::shared_ptr<Shard> self = weak.lock()) self->note_log_changed();
    });
  });
  return true;
}

void Shard::note_log_changed() {
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    is_watching_ = false;
    if (!is_stopped_) advance(after);
  }
  finish(after);
}

void Shard::schedule_wake_up() {
  std::optional<MonotonicNs> next = timers_.earliest_deadline();
  if (const std::optional<MonotonicNs> timeout = writes_.next_timeout())
    next = std::min(next.value_or(*timeout), *timeout);
  if (!next || is_stopped_ || (wake_up_id_ != 0 && wake_up_at_ <= *next)) return;
  cancel_wake_up();
  wake_up_at_ = *next;
  wake_up_id_ = environment_.timers.schedule(*next, [weak = weak_from_this()] {
    if (const std::shared_ptr<Shard> self = weak.lock()) self->wake_up();
  });
}

void Shard::cancel_wake_up() {
  if (wake_up_id_ != 0) environment_.timers.cancel(std::exchange(wake_up_id_, 0));
}

// The lock is released after each timer, so that requests do not wait for a long series of them.
void Shard::wake_up() {
  if (is_stopped_) return;
  const MonotonicNs now = environment_.clock.monotonic();
  for (bool has_more = true; has_more;) {
    AfterUnlock after;
    {
      MutexLock lock(mu_);
      if (status_ != Status::active || is_stopped_) return;
      std::optional<TimerTable::Timer> timer = timers_.take_due(now);
      has_more = timer.has_value();
      if (timer) {
        run_timer(std::move(*timer), after);
      } else {
        complete_writes(after);
        writes_.time_out(now, after.events);
        cancel_wake_up();
      }
      advance(after);
    }
    finish(after);
  }
}

void Shard::run_timer(TimerTable::Timer timer, AfterUnlock& after) {
  const auto fire = [&timer, &clock = environment_.clock](StateMachine&, Operation& operation) {
    timer.action(operation);
    if (!operation.has_written()) return;
    operation.when_done([timer, &clock](ErrorCode error, Operation& later) {
      if (error == ErrorCode::NONE || later.timer_deadline(timer.name())) return;
      later.set_timer(timer.name(), clock.monotonic() + to_ns(kTimerRetryBackoff), timer.action);
    });
  };
  operate(timer.key, fire, after);
}

}  // namespace cordwood::broker::coordinator
