#include "broker/groups/shard/shard.h"

#include <optional>

#include "broker/groups/classic/responses.h"
#include "record/builder.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

Shard::Shard(std::unique_ptr<ShardLog> log, const ShardEnvironment& environment, ClassicSettings settings)
    : log_(std::move(log)), environment_(environment), state_(environment, settings) {}

Result<void> Shard::load(PreservedGroups& to_report) {
  Result<ReplayedGroups> replayed = log_->replay();
  if (!replayed) {
    status_ = Status::load_failed;
    return replayed.error();
  }
  to_report.add(*replayed);
  run_on_all_groups([&](ShardState& state, Effects& effects) {
    state.store.load(std::move(*replayed), environment_.clock.now());
    state.classic.start_sessions(effects);
  });
  status_ = Status::active;
  return {};
}

void Shard::unload() {
  status_ = Status::unloaded;
  stop();
  run_on_all_groups([](ShardState& state, Effects& effects) {
    for (auto& [id, group] : state.store.groups()) fail_waiting_members(group, ErrorCode::NOT_COORDINATOR, effects);
  });
}

void Shard::stop() {
  is_stopped_ = true;
  append_queued();
  MutexLock lock(mu_);
  appender_finished_.wait(mu_, [this]() REQUIRES(mu_) { return appender_ != Appender::running; });
}

void Shard::carry_out(Effects effects, const std::string* group, AfterUnlock& after) {
  do {
    enqueue(std::exchange(effects, {}), std::exchange(group, nullptr), after);
    append_without_waiting(effects, after);
    writes_.complete(effects, after.responses);
  } while (!effects.empty());
}

void Shard::enqueue(Effects effects, const std::string* group, AfterUnlock& after) {
  for (GroupTimer& timer : effects.timers) start_timer(std::move(timer));
  for (Write& write : effects.writes) {
    ByteVector batch = encode_batch(write.records);
    std::vector<PendingResponse> responses;
    if (&write == &effects.writes.back()) responses.swap(effects.responses);
    writes_.push(std::move(write), std::move(batch), std::move(responses));
  }
  // A response without a write of its own may still reveal an earlier one: a repeated deletion finds nothing to delete.
  if (group != nullptr) writes_.hold(*group, effects.responses);
  for (PendingResponse& response : effects.responses) after.responses.push_back({std::move(response)});
}

void Shard::append_without_waiting(Effects& effects, AfterUnlock& after) {
  while (appender_ == Appender::idle) {
    const std::optional<WriteQueue::NextAppend> next = writes_.next_append();
    if (!next) return;
    if (const std::optional<AppendOutcome> outcome = log_->try_append(next->batch)) {
      note_appended(next->id, *outcome, effects, after);
    } else {
      appender_ = Appender::requested;
      after.start_appender = true;
    }
  }
}

void Shard::append_queued() {
  {
    MutexLock lock(mu_);
    if (appender_ != Appender::requested) return;
    appender_ = Appender::running;
  }
  while (true) {
    std::optional<WriteQueue::NextAppend> next;
    {
      MutexLock lock(mu_);
      next = writes_.next_append();
      if (!next) {
        appender_ = Appender::idle;
        appender_finished_.notify_all();
        return;
      }
    }
    const AppendOutcome outcome = log_->append(next->batch);
    AfterUnlock after;
    {
      MutexLock lock(mu_);
      Effects effects;
      note_appended(next->id, outcome, effects, after);
      carry_out(std::move(effects), nullptr, after);
    }
    finish(after);
  }
}

void Shard::note_appended(WriteQueue::Id id, AppendOutcome outcome, Effects& effects, AfterUnlock& after) {
  writes_.appended(id, outcome, effects);
  if (outcome.error == ErrorCode::NONE && outcome.is_flush_due) after.flushes.push_back(id);
}

void Shard::note_flushed(WriteQueue::Id id, ErrorCode error) {
  AfterUnlock after;
  {
    MutexLock lock(mu_);
    writes_.flushed(id, error);
    carry_out({}, nullptr, after);
  }
  finish(after);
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
  for (const WriteQueue::ReleasedResponse& response : after.responses) response.send(response.write_error);
}

void Shard::start_timer(GroupTimer timer) {
  if (is_stopped_) return;
  const MonotonicNs deadline = timer.deadline;
  environment_.timers.schedule(deadline, [weak = weak_from_this(), timer = std::move(timer)] {
    const std::shared_ptr<Shard> self = weak.lock();
    if (!self || self->is_stopped_) return;
    self->run(timer.group, [&](ShardState&, Effects& effects) { timer.action(effects); });
  });
}

ByteVector Shard::encode_batch(const std::vector<GroupRecord>& records) const {
  const std::int16_t offset_value_version = log_->offset_value_version();
  const TimestampMs now = environment_.clock.now();
  // Kafka 4.4.0's coordinators write base sequence 0 with producer id -1.
  record::BatchBuilder builder({.base_sequence = 0});
  for (const GroupRecord& record : records) {
    const EncodedRecord encoded = encode(record, offset_value_version);
    builder.add(now, BytesView(encoded.key), encoded.value ? std::optional<BytesView>(*encoded.value) : std::nullopt);
  }
  return builder.build();
}

}  // namespace cordwood::broker::groups
