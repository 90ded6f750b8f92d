#include "broker/share_fetch/partition/window.h"

#include <algorithm>
#include <limits>

#include "base/clock.h"
#include "broker/share_fetch/partition/acknowledgement.h"
#include "broker/share_fetch/partition/acquisition.h"

namespace cordwood::broker::share_fetch {
namespace {

using share_state::StateBatch;

constexpr auto kAnyDelivery = [](const Delivery&) { return true; };
constexpr auto kAcquiredDelivery = [](const Delivery& delivery) { return delivery.is_acquired(); };

void append_state_batch(std::vector<StateBatch>& batches, const Range& range) {
  const Delivery& delivery = range.delivery;
  if (!batches.empty() && next(batches.back().last_offset) == range.first && batches.back().state == delivery.state &&
      batches.back().delivery_count == delivery.count) {
    batches.back().last_offset = range.last;
  } else {
    batches.push_back({range.first, range.last, delivery.state, delivery.count});
  }
}

// For records that will not be read again, even if this change is never stored.
void archive_without_write(Range& range) {
  range.delivery = {.state = DeliveryState::archived, .count = range.delivery.count};
}

}  // namespace

Result<Window> Window::load(Offset start_offset, std::vector<StateBatch> batches, const WindowLimits& limits) {
  if (start_offset < Offset{0})
    return Error{Errc::corrupt, fmt::format("the start offset {} is negative", start_offset)};
  Window window(start_offset, limits);
  std::ranges::sort(batches, {}, &StateBatch::first_offset);
  Offset expected = start_offset;
  for (const StateBatch& batch : batches) {
    if (batch.first_offset < expected || batch.last_offset < batch.first_offset || batch.last_offset == kMaxOffset ||
        batch.state < DeliveryState::available || batch.state > DeliveryState::archived || batch.delivery_count < 0) {
      return Error{Errc::corrupt, fmt::format("the state batch for offsets {} to {} is invalid", batch.first_offset,
                                              batch.last_offset)};
    }
    if (batch.first_offset > expected && !window.state_.unread_from) window.state_.unread_from = expected;
    expected = next(batch.last_offset);

    Delivery delivery{.state = batch.state, .count = batch.delivery_count};
    if (delivery.is_acquired()) delivery.state = DeliveryState::available;
    if (delivery.state == DeliveryState::archiving) {
      // The cause is not stored, so Kafka infers it.
      if (delivery.count >= limits.delivery_count_limit) delivery.cause = DeadLetterCause::delivery_limit;
      window.dead_letters_.push_back({batch.first_offset, batch.last_offset, delivery.count, delivery.cause});
    }
    window.state_.ranges.add_batch(batch.first_offset, batch.last_offset, std::move(delivery));
  }
  window.may_have_acquirable_ = true;
  window.advance_start();
  return window;
}

void Window::set_limits(const WindowLimits& limits) {
  has_wakeup_ |= limits.max_record_locks > limits_.max_record_locks;
  limits_ = limits;
}

std::optional<Offset> Window::first_acquirable_offset() const {
  std::optional<Offset> unread = state_.unread_from;
  for (auto it = state_.ranges.reaching(state_.start); it != state_.ranges.end(); ++it) {
    const Range& range = it->second;
    if (unread && *unread < range.first) return unread;
    if (unread) unread = std::max(*unread, next(range.last));
    if (range.delivery.is_acquirable()) return std::max(range.first, state_.start);
  }
  return std::nullopt;
}

std::optional<Offset> Window::next_fetch_offset() {
  if (may_have_acquirable_) {
    if (const auto offset = first_acquirable_offset()) return offset;
    may_have_acquirable_ = false;
  }
  if (is_full()) {
    // Normally the start offset moves after a write. A window that is full of aborted or compacted records causes none.
    state_.unread_from.reset();
    advance_start();
    if (is_full()) return std::nullopt;
  }
  return state_.end();
}

Acquired Window::acquire(const AcquireRequest& request, MonotonicNs now) {
  if (request.batches.empty() || request.max_records <= 0 || request.batches.back().last_offset < state_.start)
    return {};
  const Offset first_read = request.batches.front().base_offset;
  if (request.fetch_offset < first_read)
    archive_available(request.fetch_offset, previous(first_read));  // compacted away

  const Offset last_before = state_.last();
  const AcquisitionPlan plan = plan_acquisition(state_, request, limits_);
  if (plan.grants.empty()) {
    if (state_.unread_from && plan.examined_last) {
      set_unread_from(std::max(*state_.unread_from, next(*plan.examined_last)), last_before);
    }
    return {};
  }

  if (!last_owner_ || *last_owner_ != request.member_id)
    last_owner_ = std::make_shared<const std::string>(request.member_id);
  Delivery lock{.state = DeliveryState::acquired, .owner = last_owner_, .lock_deadline = start_lock(now)};
  Acquired acquired;
  acquired.ranges.reserve(plan.grants.size());
  for (const Grant& grant : plan.grants) {
    lock.count = grant.range.delivery_count;
    apply(grant, lock);
    acquired.ranges.push_back(grant.range);
  }
  if (state_.unread_from) set_unread_from(next(acquired.ranges.back().last_offset), last_before);
  if (!request.aborted.empty()) skip_aborted(request, acquired);
  for (const AcquiredRange& range : acquired.ranges)
    acquired.count += offset_count(range.first_offset, range.last_offset);
  return acquired;
}

void Window::apply(const Grant& grant, const Delivery& lock) {
  RangeMap& ranges = state_.ranges;
  const Offset first = grant.range.first_offset;
  const Offset last = grant.range.last_offset;
  if (grant.split_batch) ranges.mark_split(*grant.split_batch);
  if (!grant.new_batch_last)
    return ranges.update(first, last, kAnyDelivery, [&](Range& range) { range.delivery = lock; });

  ranges.add_batch(first, *grant.new_batch_last, lock);
  if (ranges.begin()->first == first) state_.start = std::max(state_.start, first);  // the log has nothing in between
  if (last < *grant.new_batch_last) {
    ranges.update(next(last), *grant.new_batch_last, kAnyDelivery, [](Range& range) { range.delivery = {}; });
    archive_available(next(last), previous(state_.start));
    note_available();
  }
}

void Window::skip_aborted(const AcquireRequest& request, Acquired& acquired) {
  const std::vector<LogBatch> aborted = aborted_batches(request.batches, request.aborted);
  for (const LogBatch& batch : aborted) {
    state_.ranges.update(batch.base_offset, batch.last_offset, kAcquiredDelivery, archive_without_write);
  }
  acquired.ranges = without_batches(acquired.ranges, aborted);
  // Kafka acquires while the write is under way, so the end of that write moves the start offset past these too.
  if (request.follows_write) advance_start();
}

void Window::archive_available(Offset first, Offset last) {
  if (first > last) return;
  const auto is_available = [](const Delivery& delivery) { return delivery.state == DeliveryState::available; };
  state_.ranges.update(first, last, is_available, archive_without_write);
}

// Once the window has grown beyond the loaded state, all holes in that state have been read.
void Window::set_unread_from(Offset offset, Offset loaded_last) {
  const bool is_within = offset <= loaded_last && state_.last() == loaded_last;
  state_.unread_from = is_within ? std::optional(std::max(offset, state_.start)) : std::nullopt;
}

void Window::move_log_start(Offset log_start_offset) {
  if (log_start_offset <= state_.start) return;
  // Acquired records stay with their owners until the locks end.
  archive_available(state_.start, previous(log_start_offset));
  has_wakeup_ |= is_full();
  const Offset last_before = state_.last();
  state_.start = log_start_offset;
  if (state_.unread_from) set_unread_from(*state_.unread_from, last_before);
}

Window::Outcome Window::acknowledge(std::string_view member_id, std::span<const Acknowledgement> batches,
                                    MonotonicNs now) {
  AcknowledgementPlan plan = plan_acknowledgement(state_, member_id, batches, limits_);
  for (const Offset batch_first : plan.split_batches) state_.ranges.mark_split(batch_first);

  Outcome outcome{.status = std::move(plan.status)};
  for (const AcknowledgementPlan::Change& change : plan.changes) {
    state_.ranges.update(change.first, change.last, kAnyDelivery, [&](Range& range) {
      Delivery& delivery = range.delivery;
      switch (change.type) {
        case AcknowledgeType::renew:
          delivery.lock_deadline = start_lock(now);
          return;
        case AcknowledgeType::gap:
          delivery.state = DeliveryState::archived;
          break;
        case AcknowledgeType::accept:
          delivery.state = DeliveryState::acknowledged;
          break;
        case AcknowledgeType::release:
          give_back(range);
          break;
        case AcknowledgeType::reject:
          give_up(delivery, DeadLetterCause::rejected);
          break;
      }
      queue(delivery);
      outcome.needs_write = true;
    });
  }
  return outcome;
}

Window::Outcome Window::release(std::string_view member_id) {
  Outcome outcome;
  const auto is_held = [&](const Delivery& delivery) { return delivery.is_acquired() && *delivery.owner == member_id; };
  const auto release_range = [&](Range& range) {
    give_back(range);
    queue(range.delivery);
    outcome.needs_write = true;
  };
  state_.ranges.update(kMinOffset, previous(state_.start), is_held, release_range);
  state_.ranges.update(state_.start, kMaxOffset, is_held, release_range);
  return outcome;
}

std::int64_t Window::expire_locks(MonotonicNs now) {
  std::int64_t count = 0;
  const auto has_expired = [&](const Delivery& delivery) {
    return delivery.is_acquired() && delivery.lock_deadline <= now;
  };
  const auto expire = [&](Range& range) {
    count += offset_count(range.first, range.last);
    give_back(range);
    range.delivery.unlock();
    if (range.delivery.state != DeliveryState::available) return queue(range.delivery);
    append_state_batch(timed_out_, range);
    note_available();
  };
  state_.ranges.update(kMinOffset, previous(state_.start), has_expired, expire);
  state_.ranges.update(state_.start, kMaxOffset, has_expired, expire);

  lock_deadline_.reset();
  for (const auto& [first, range] : state_.ranges) {
    if (range.delivery.is_acquired()) note_lock(range.delivery.lock_deadline);
  }
  return count;
}

void Window::give_up(Delivery& delivery, DeadLetterCause cause) const {
  if (!limits_.has_dead_letter_topic) {
    delivery.state = DeliveryState::archived;
    return;
  }
  delivery.state = DeliveryState::archiving;
  delivery.cause = cause;
}

// Ends a delivery that has not succeeded. The range must lie on one side of the start offset.
void Window::give_back(Range& range) const {
  if (range.last < state_.start) {
    range.delivery.state = DeliveryState::archived;
  } else if (range.delivery.count >= limits_.delivery_count_limit) {
    give_up(range.delivery, DeadLetterCause::delivery_limit);
  } else {
    range.delivery.state = DeliveryState::available;
  }
}

void Window::queue(Delivery& delivery) {
  delivery.progress = WriteProgress::queued;
  has_queued_ranges_ = true;
}

void Window::note_available() {
  may_have_acquirable_ = true;
  has_wakeup_ = true;
}

MonotonicNs Window::start_lock(MonotonicNs now) {
  const MonotonicNs deadline = now + to_ns(limits_.record_lock_duration_ms);
  note_lock(deadline);
  return deadline;
}

void Window::note_lock(MonotonicNs deadline) {
  lock_deadline_ = std::min(lock_deadline_.value_or(deadline), deadline);
}

std::int64_t Window::delivery_complete_count() const {
  std::int64_t count = 0;
  for (auto it = state_.ranges.reaching(state_.start); it != state_.ranges.end(); ++it) {
    if (it->second.delivery.is_complete()) count += offset_count(std::max(it->first, state_.start), it->second.last);
  }
  return count;
}

share_state::PartitionState Window::take_write() {
  constexpr std::int64_t kMaxCount = std::numeric_limits<std::int32_t>::max();
  share_state::PartitionState change;
  change.start_offset = state_.start;
  change.delivery_complete_count = static_cast<std::int32_t>(std::min(delivery_complete_count(), kMaxCount));
  change.batches = std::exchange(timed_out_, {});
  const auto is_queued = [](const Delivery& delivery) { return delivery.progress == WriteProgress::queued; };
  state_.ranges.update(kMinOffset, kMaxOffset, is_queued, [&](Range& range) {
    range.delivery.progress = WriteProgress::writing;
    append_state_batch(change.batches, range);
  });
  has_queued_ranges_ = false;
  return change;
}

void Window::finish_write(WriteResult result) {
  const auto confirm = [&](Range& range) {
    Delivery& delivery = range.delivery;
    delivery.progress = WriteProgress::settled;
    delivery.unlock();
    if (delivery.state == DeliveryState::available) note_available();
    if (delivery.state == DeliveryState::archiving) {
      dead_letters_.push_back({range.first, range.last, delivery.count, delivery.cause});
    }
  };
  const auto is_writing = [](const Delivery& delivery) { return delivery.progress == WriteProgress::writing; };
  if (result == WriteResult::failed) return roll_back(WriteProgress::writing);
  state_.ranges.update(kMinOffset, kMaxOffset, is_writing, confirm);
  advance_start();
}

void Window::roll_back(WriteProgress progress) {
  const auto matches = [&](const Delivery& delivery) { return delivery.progress == progress; };
  if (progress == WriteProgress::queued) has_queued_ranges_ = false;
  state_.ranges.update(kMinOffset, kMaxOffset, matches, [&](Range& range) {
    Delivery& delivery = range.delivery;
    if (!delivery.owner) return queue(delivery);
    delivery.state = DeliveryState::acquired;
    delivery.progress = WriteProgress::settled;
    delivery.cause = {};
    note_lock(delivery.lock_deadline);  // it may have passed meanwhile
  });
}

void Window::finish_dead_letters(std::span<const DeadLetters> letters) {
  const auto is_archiving = [](const Delivery& delivery) { return delivery.state == DeliveryState::archiving; };
  for (const DeadLetters& sent : letters) {
    state_.ranges.update(sent.first_offset, sent.last_offset, is_archiving, [&](Range& range) {
      range.delivery = {.state = DeliveryState::archived, .count = range.delivery.count};
      queue(range.delivery);
    });
  }
}

void Window::advance_start() {
  RangeMap& ranges = state_.ranges;
  const auto at_start = ranges.reaching(state_.start);
  if (at_start != ranges.end() && at_start->first <= state_.start && !at_start->second.delivery.is_finished()) return;
  // Kafka keeps a split batch that the log start has passed until the next acquisition. Its errors show the difference.
  if (at_start == ranges.end() && !ranges.empty() && ranges.back().is_split) return;

  const Offset unread_from = state_.unread_from.value_or(kMaxOffset);
  const auto stop = std::find_if(ranges.begin(), ranges.end(), [&](const auto& entry) {
    return !entry.second.delivery.is_finished() || entry.second.batch_last >= unread_from;
  });
  if (stop == ranges.begin()) return;

  const bool was_full = is_full();
  if (stop == ranges.end()) {
    state_.start = std::max(state_.start, next(ranges.back().last));
    state_.unread_from.reset();
    ranges.erase_before(stop);
  } else {
    state_.start = std::max(state_.start, std::min(stop->first, unread_from));
    ranges.erase_before(ranges.floor(stop->second.batch_first));
  }
  has_wakeup_ |= was_full && !is_full();
}

WindowSnapshot Window::snapshot() const {
  WindowSnapshot snapshot{
      .start_offset = state_.start, .end_offset = state_.end(), .delivery_complete_count = delivery_complete_count()};
  for (auto it = state_.ranges.reaching(state_.start); it != state_.ranges.end(); ++it) {
    const Delivery& delivery = it->second.delivery;
    WindowSnapshot::Range range{.first_offset = std::max(it->first, state_.start),
                                .last_offset = it->second.last,
                                .state = delivery.state,
                                .delivery_count = delivery.count,
                                .is_being_written = delivery.progress != WriteProgress::settled};
    if (delivery.is_acquired()) {
      range.owner = *delivery.owner;
      range.lock_deadline = delivery.lock_deadline;
    }
    snapshot.ranges.push_back(std::move(range));
  }
  return snapshot;
}

}  // namespace cordwood::broker::share_fetch
