#include "broker/coordinator/write_queue.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

namespace cordwood::broker::coordinator {

using protocol::ErrorCode;

namespace {

std::optional<std::int64_t> producer_of_append(const AppendKind& kind) {
  if (const auto* marker = std::get_if<TxnMarker>(&kind)) return marker->producer_id.value;
  if (const auto* transactional = std::get_if<TransactionalAppend>(&kind)) return transactional->producer.id;
  return std::nullopt;
}

}  // namespace

void WriteQueue::push(Write write) {
  entries_.push_back({.write = std::move(write)});
}

void WriteQueue::reject(Write write, ErrorCode error, WriteEvents& events) {
  undo(write.journal, error, events);
  for (Response& response : write.responses) events.responses.push_back({std::move(response), error});
  for (WriteCallback& callback : write.when_done) events.callbacks.push_back({std::move(callback), error});
}

bool WriteQueue::has_unfinished_write(std::string_view key) {
  for (Id id = std::max(indexed_end_id_, first_id_); id < end_id(); ++id) {
    for (const std::string& written : entry(id).write.journal.keys_) last_write_[written] = id;
  }
  indexed_end_id_ = end_id();
  return last_write_.contains(key);
}

void WriteQueue::hold(std::string_view key, Response response, WriteEvents& events) {
  const Id id = last_write_.find(key)->second;
  if (id < timed_out_end_id_) {
    events.responses.push_back({std::move(response), ErrorCode::COORDINATOR_NOT_AVAILABLE});
  } else {
    entry(id).held_responses.push_back(std::move(response));
  }
}

std::optional<WriteQueue::NextAppend> WriteQueue::next_append() {
  next_append_id_ = std::max(next_append_id_, first_id_);
  while (next_append_id_ < end_id() && entry(next_append_id_).stage != Stage::queued) ++next_append_id_;
  if (next_append_id_ == end_id()) return std::nullopt;
  Write& write = entry(next_append_id_).write;
  const std::vector<std::string>& keys = write.journal.keys_;
  return NextAppend{next_append_id_, write.batch, &write.kind, keys.empty() ? std::string_view() : keys.front()};
}

bool WriteQueue::appended(Id id, const AppendOutcome& outcome, WriteEvents& events) {
  if (outcome.error != ErrorCode::NONE) {
    fail_with_dependents(id, outcome.error, events);
    return false;
  }
  Entry& written = entry(id);
  written.stage = outcome.is_flush_due || written.write.needs_flush ? Stage::flushing : Stage::replicating;
  written.end_offset = outcome.end_offset;
  written.write.batch = ByteVector();
  written.write.journal.undo_steps_.clear();
  return written.stage == Stage::flushing;
}

void WriteQueue::fail_with_dependents(Id id, ErrorCode error, WriteEvents& events) {
  std::set<std::string_view> failed_keys;
  const auto has_failed = [&](const std::string& key) { return failed_keys.contains(key); };
  std::set<std::int64_t> failed_producers;
  std::vector<Entry*> failed;
  for (Id later = id; later < end_id(); ++later) {
    Entry& candidate = entry(later);
    if (candidate.stage != Stage::queued) continue;
    const std::vector<std::string>& keys = candidate.write.journal.keys_;
    const std::optional<std::int64_t> producer = producer_of_append(candidate.write.kind);
    // The keys that a marker changes depend on the state that it finds, so it may build on any earlier write.
    const bool is_dependent = std::ranges::any_of(keys, has_failed) ||
                              (producer && failed_producers.contains(*producer)) ||
                              std::holds_alternative<TxnMarker>(candidate.write.kind);
    if (later == id) {
      candidate.error = error;
    } else if (candidate.write.continues_previous && failed.back() == &entry(later - 1)) {
      candidate.error = failed.back()->error;
    } else if (is_dependent) {
      // Nothing is wrong with a dependent write itself, so its client gets an error that makes it retry.
      candidate.error = ErrorCode::NOT_COORDINATOR;
    } else {
      continue;
    }
    candidate.stage = Stage::finished;
    failed_keys.insert(keys.begin(), keys.end());
    if (producer) failed_producers.insert(*producer);
    failed.push_back(&candidate);
  }
  std::ranges::reverse(failed);
  for (Entry* undone : failed) undo(undone->write.journal, undone->error, events);
}

void WriteQueue::undo(Journal& journal, ErrorCode error, WriteEvents& events) {
  for (; !journal.undo_steps_.empty(); journal.undo_steps_.pop_back()) journal.undo_steps_.back()();
  journal.commit_steps_.clear();
  for (const std::string& key : journal.keys_) events.rolled_back_keys.push_back({key, error});
}

void WriteQueue::flushed(Id id, ErrorCode error) {
  if (id < first_id_) return;  // It was abandoned.
  entry(id).stage = error == ErrorCode::NONE ? Stage::replicating : Stage::finished;
  entry(id).error = error;
}

void WriteQueue::complete(std::optional<Offset> high_watermark, WriteEvents& events) {
  for (; !empty(); pop_front()) {
    Entry& front = entries_.front();
    if (front.stage == Stage::replicating) {
      if (high_watermark && *high_watermark < front.end_offset) return;
      if (!high_watermark) front.error = ErrorCode::NOT_COORDINATOR;
    } else if (front.stage != Stage::finished) {
      return;
    }
    run_commit_steps(front);
    release(front, front.error, front.error == ErrorCode::NONE ? ErrorCode::NONE : ErrorCode::NOT_COORDINATOR, events);
    for (WriteCallback& done : front.write.when_done) events.callbacks.push_back({std::move(done), front.error});
  }
}

void WriteQueue::run_commit_steps(Entry& entry) {
  std::vector<std::function<void()>>& steps = entry.write.journal.commit_steps_;
  if (entry.error != ErrorCode::NONE) {
    for (std::function<void()>& step : steps) postponed_commit_steps_.push_back(std::move(step));
    return;
  }
  for (const std::function<void()>& step : postponed_commit_steps_) step();
  postponed_commit_steps_.clear();
  for (const std::function<void()>& step : steps) step();
}

void WriteQueue::release(Entry& entry, ErrorCode own_error, ErrorCode held_error, WriteEvents& events) {
  for (Response& response : entry.write.responses) events.responses.push_back({std::move(response), own_error});
  for (Response& response : entry.held_responses) events.responses.push_back({std::move(response), held_error});
  entry.write.responses.clear();
  entry.held_responses.clear();
}

void WriteQueue::pop_front() {
  if (first_id_ < indexed_end_id_) {
    for (const std::string& key : entries_.front().write.journal.keys_) {
      const auto last = last_write_.find(key);
      if (last != last_write_.end() && last->second == first_id_) last_write_.erase(last);
    }
  }
  entries_.pop_front();
  ++first_id_;
}

void WriteQueue::start_timeouts(MonotonicNs deadline) {
  for (Id id = std::max(deadline_end_id_, first_id_); id < end_id(); ++id) entry(id).deadline = deadline;
  deadline_end_id_ = end_id();
}

std::optional<MonotonicNs> WriteQueue::next_timeout() const {
  const Id next = std::max(timed_out_end_id_, first_id_);
  if (next >= deadline_end_id_) return std::nullopt;
  return entries_[next - first_id_].deadline;
}

void WriteQueue::time_out(MonotonicNs now, WriteEvents& events) {
  constexpr ErrorCode kTimedOut = ErrorCode::COORDINATOR_NOT_AVAILABLE;
  for (Id id = std::max(timed_out_end_id_, first_id_); id < deadline_end_id_ && entry(id).deadline <= now; ++id) {
    Entry& late = entry(id);
    release(late, late.error == ErrorCode::NONE ? kTimedOut : late.error, kTimedOut, events);
    for (WriteCallback& callback : late.write.when_timed_out)
      events.callbacks.push_back({std::move(callback), kTimedOut});
    timed_out_end_id_ = id + 1;
  }
}

void WriteQueue::abandon(WriteEvents& events) {
  for (; !empty(); pop_front())
    release(entries_.front(), ErrorCode::NOT_COORDINATOR, ErrorCode::NOT_COORDINATOR, events);
}

}  // namespace cordwood::broker::coordinator
