#include "broker/share_fetch/partition/acquisition.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

namespace cordwood::broker::share_fetch {
namespace {

// Walks through the offsets of a read, and grants those that are new or available until the request is satisfied.
class AcquisitionPlanner {
 public:
  AcquisitionPlanner(const WindowState& window, const AcquireRequest& request, const WindowLimits& limits)
      : window_(window),
        request_(request),
        limit_(limits.delivery_count_limit),
        throttle_from_(std::max(2, (limit_ + 1) / 2)),
        first_(request.batches.front().base_offset),
        last_(request.batches.back().last_offset),
        wanted_(std::min<std::int64_t>(request.max_records, limits.max_record_locks - window.in_flight())) {
    // A full window does not grow, but its own records can be delivered again.
    if (wanted_ <= 0 && request.fetch_offset <= window.last()) {
      wanted_ = std::min<std::int64_t>(request.max_records, offset_count(request.fetch_offset, window.last()));
      last_ = std::min(last_, window.last());
    }
  }

  AcquisitionPlan plan() && {
    if (wanted_ <= 0) return {};
    plan_.examined_last = last_;
    const RangeMap& ranges = window_.ranges;
    Offset cursor = ranges.floor(first_) == ranges.end() ? std::max(first_, window_.start) : first_;
    for (auto it = ranges.reaching(first_); it != ranges.end() && it->first <= last_ && wanted_ > 0;) {
      const Range& range = it->second;
      if (window_.unread_from && cursor < range.batch_first) grant_new(cursor, previous(range.batch_first));
      if (wanted_ <= 0) break;
      cursor = next(range.batch_last);
      auto batch_end = it;
      while (batch_end != ranges.end() && batch_end->first < cursor && batch_end->first <= last_) ++batch_end;
      grant_from_batch(it, batch_end);
      it = batch_end;
    }
    if (wanted_ > 0 && cursor <= last_) grant_new(cursor, last_);
    return std::move(plan_);
  }

 private:
  bool limits_records() const { return request_.mode == AcquireMode::record_limit; }

  void grant(const Grant& granted) {
    plan_.grants.push_back(granted);
    wanted_ -= offset_count(granted.range.first_offset, granted.range.last_offset);
  }

  // Returns the end of the log batch that holds `offset`, or `offset` itself if there is none.
  Offset end_of_log_batch(Offset offset) const {
    const auto batch = std::ranges::lower_bound(request_.batches, offset, {}, &LogBatch::last_offset);
    return batch != request_.batches.end() && batch->base_offset <= offset ? batch->last_offset : offset;
  }

  void grant_new(Offset first, Offset last) {
    const Offset last_wanted = first + OffsetDelta{std::min(wanted_, offset_count(first, last)) - 1};
    last = std::min(last, end_of_log_batch(last_wanted));
    if (limits_records()) return grant({.range = {first, last_wanted}, .new_batch_last = last});

    // Clients acknowledge range by range, so cut a long run at the log's batch boundaries.
    if (offset_count(first, last) > request_.batch_size) {
      const auto after_first = std::ranges::upper_bound(request_.batches, first, {}, &LogBatch::base_offset);
      for (auto batch = after_first; batch != request_.batches.end() && batch->base_offset <= last; ++batch) {
        if ((batch->base_offset - first).value < request_.batch_size) continue;
        grant({.range = {first, previous(batch->base_offset)}, .new_batch_last = previous(batch->base_offset)});
        first = batch->base_offset;
      }
    }
    grant({.range = {first, last}, .new_batch_last = last});
  }

  // The ranges are those of one batch that overlap the read.
  void grant_from_batch(RangeMap::Iterator begin, RangeMap::Iterator end) {
    std::optional<std::int16_t> max_count;
    for (auto it = begin; it != end; ++it) {
      const Delivery& delivery = it->second.delivery;
      if (delivery.is_acquirable()) max_count = std::max(max_count.value_or(0), delivery.count);
    }
    if (!max_count) return;

    // Records that keep coming back get a response of their own, so that one bad record does not use up the delivery
    // attempts of the others.
    const bool is_throttled = *max_count >= throttle_from_;
    if (is_throttled && !plan_.grants.empty()) {
      wanted_ = 0;
      return;
    }
    const Range& range = begin->second;
    const bool is_whole = !range.is_split && !is_throttled && range.first >= first_ && range.last <= last_ &&
                          (!limits_records() || offset_count(range.first, range.last) <= wanted_);
    if (is_whole) return grant({.range = {range.first, range.last, next_count(range.delivery)}});
    grant_parts(begin, end);
    if (is_throttled) wanted_ = 0;
  }

  void grant_parts(RangeMap::Iterator begin, RangeMap::Iterator end) {
    const std::int64_t batch_size = offset_count(begin->second.batch_first, begin->second.batch_last);
    std::int64_t capacity = limits_records() ? wanted_ : std::numeric_limits<std::int64_t>::max();
    std::int64_t taken = 0;
    bool has_met_throttled = false;
    for (auto it = begin; it != end && taken < capacity; ++it) {
      const Range& range = it->second;
      if (!range.delivery.is_acquirable()) continue;
      // A record travels alone on its last attempt.
      if (limit_ > 2 && range.delivery.count == limit_ - 1) {
        if (taken > 0) return;
        capacity = 1;
      }
      // The share of the batch halves with every attempt. Kafka ignores a share that the response has already reached.
      if (range.delivery.count >= throttle_from_ && !std::exchange(has_met_throttled, true)) {
        const int halvings = std::min(range.delivery.count - throttle_from_ + 1, 62);
        const std::int64_t share = std::max<std::int64_t>(1, batch_size >> halvings);
        if (share > taken) capacity = std::min(capacity, share);
      }
      const Offset first = std::max(range.first, first_);
      const std::int64_t count = std::min(offset_count(first, std::min(range.last, last_)), capacity - taken);
      const AcquiredRange part{first, first + OffsetDelta{count - 1}, next_count(range.delivery)};
      grant({.range = part, .split_batch = range.batch_first});
      taken += count;
    }
  }

  static std::int16_t next_count(const Delivery& delivery) {
    return static_cast<std::int16_t>(std::min<int>(delivery.count + 1, std::numeric_limits<std::int16_t>::max()));
  }

  const WindowState& window_;
  const AcquireRequest& request_;
  const int limit_;          // of the delivery count
  const int throttle_from_;  // a delivery count
  const Offset first_;       // the bounds of the offsets that may be granted
  Offset last_;
  std::int64_t wanted_;  // the number of records still to grant; finishing a batch can make it negative
  AcquisitionPlan plan_;
};

}  // namespace

AcquisitionPlan plan_acquisition(const WindowState& window, const AcquireRequest& request, const WindowLimits& limits) {
  return AcquisitionPlanner(window, request, limits).plan();
}

std::vector<LogBatch> aborted_batches(std::span<const LogBatch> batches, std::span<const AbortedTransaction> aborted) {
  std::vector<LogBatch> result;
  std::set<std::int64_t> aborting_producers;
  auto upcoming = aborted.begin();
  for (const LogBatch& batch : batches) {
    for (; upcoming != aborted.end() && upcoming->first_offset <= batch.last_offset; ++upcoming) {
      aborting_producers.insert(upcoming->producer_id);
    }
    // The first control batch of a producer within its aborted transaction can only be the abort marker.
    if (batch.is_control) {
      aborting_producers.erase(batch.producer_id);
    } else if (batch.is_transactional && aborting_producers.contains(batch.producer_id)) {
      result.push_back(batch);
    }
  }
  return result;
}

std::vector<AcquiredRange> without_batches(std::span<const AcquiredRange> ranges, std::span<const LogBatch> batches) {
  std::vector<AcquiredRange> result;
  auto batch = batches.begin();
  for (AcquiredRange rest : ranges) {
    for (; batch != batches.end() && batch->base_offset <= rest.last_offset; ++batch) {
      if (batch->base_offset > rest.first_offset) {
        result.push_back({rest.first_offset, previous(batch->base_offset), rest.delivery_count});
      }
      rest.first_offset = std::max(rest.first_offset, next(batch->last_offset));
      if (batch->last_offset > rest.last_offset) break;  // it may overlap the next range too
    }
    if (rest.first_offset <= rest.last_offset) result.push_back(rest);
  }
  return result;
}

}  // namespace cordwood::broker::share_fetch
