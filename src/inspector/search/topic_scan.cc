#include "inspector/search/topic_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <queue>
#include <utility>

#include "inspector/reading/broker_requests.h"
#include "inspector/reading/readers.h"

namespace cordwood::inspector {
namespace {

// A slice ends at the first of these limits. It gets more time if it waits for the network, or starts a follower.
constexpr DurationMs kSliceTime{50};
constexpr DurationMs kClusterSliceTime{200};
constexpr DurationMs kFollowStartTime{1'000};
constexpr ByteCount kSliceScannedBytes{32 * MiB};
constexpr ByteCount kSliceResponseBytes{1 * MiB};

// A scan that starts with the newest records holds this much of its matches while it merges the partitions.
constexpr ByteCount kMaxCandidateBytes{8 * MiB};

constexpr ByteCount kStretchBytes{1 * MiB};
// Each stretch decompresses its first batch again, so it should be allowed more than a match or two.
constexpr std::size_t kMinStretchMatches = 10;
// How many of the newest records a follower starts with.
constexpr std::size_t kFollowBacklog = 20;

constexpr const char* kOnlyReplicaRead = "only this broker's replica was read, which may lack records: ";

}  // namespace

struct TopicScan::Slice {
  Source& source;
  const Clock& clock;
  std::size_t limit;
  MonotonicNs deadline;
  api::MatchPage page;
  bool has_read = false;

  bool is_over() const { return page.scanned_bytes >= kSliceScannedBytes.value || clock.monotonic() >= deadline; }
  // The matches that one of `partitions` may contribute in one stretch.
  std::size_t share(std::size_t partitions) const {
    return std::min(std::max(limit / partitions, kMinStretchMatches), limit);
  }
};

TopicScan::TopicScan(Kind kind, ScanOrder order, std::string topic, RecordQuery query)
    : kind_(kind), order_(order), topic_(std::move(topic)), query_(std::move(query)) {}

Result<TopicScan> TopicScan::start(Source& source, Kind kind, ScanOrder order, std::string topic,
                                   std::optional<std::int64_t> partition, RecordQuery query) {
  const TopicShape shape = TRY(source.shape(topic));
  TopicScan scan(kind, order, std::move(topic), std::move(query));
  scan.topic_id_ = shape.topic_id;
  if (partition) {
    const auto found = std::ranges::find(shape.partitions, *partition, &PartitionId::value);
    if (found == shape.partitions.end()) {
      return Error{Errc::not_found, fmt::format("topic '{}' has no partition {}", scan.topic_, *partition)};
    }
    scan.only_partition_ = *found;
  }
  scan.add_new_partitions(shape);
  return scan;
}

bool TopicScan::is_finished() const {
  return kind_ == Kind::search && std::ranges::none_of(positions_, &Position::has_work);
}

void TopicScan::add_new_partitions(const TopicShape& shape) {
  const bool goes_backward = order_ == ScanOrder::newest || (kind_ == Kind::follow && !is_following_);
  for (const PartitionId partition : shape.partitions) {
    if (only_partition_ && partition != *only_partition_) continue;
    const auto place = std::ranges::lower_bound(positions_, partition, {}, &Position::partition);
    if (place != positions_.end() && place->partition == partition) continue;
    positions_.insert(place, {.partition = partition,
                              .is_visited = kind_ == Kind::follow,
                              .seek_time = query_.from_time(),
                              .reached = TimestampMs{goes_backward ? INT64_MAX : 0}});
  }
}

void TopicScan::update_bounds(Slice& slice) {
  std::vector<Position*> asked;
  std::vector<TopicPartition> names;
  for (Position& position : positions_) {
    if (kind_ == Kind::search && (position.bounds || !position.has_work())) continue;
    asked.push_back(&position);
    names.push_back({topic_, position.partition});
  }
  const std::vector<Result<LogBounds>> found = committed_bounds(slice.source, names, slice.clock);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    Position& position = *asked[i];
    position.uses_replica = false;
    if (found[i]) {
      const std::string doubt = position.has_range ? std::string() : slice.source.doubt_about(names[i]);
      if (!doubt.empty()) coverage_.add_unread(position.partition, kOnlyReplicaRead + doubt);
      set_bounds(slice, position, *found[i]);
      if (!position.has_work()) position.trouble.reset();
      continue;
    }
    const Error& error = found[i].error();
    if (should_retry(slice, position, error)) continue;
    if (const Result<LogBounds> own = replica_bounds(slice.source, names[i])) {
      position.uses_replica = true;
      set_bounds(slice, position, *own);
      position.trouble->reason = kOnlyReplicaRead + error.message();
      if (kind_ == Kind::search) coverage_.add_unread(position.partition, std::exchange(position.trouble, {})->reason);
    } else if (kind_ == Kind::search) {
      give_up(position, error);
    }
  }
}

void TopicScan::set_bounds(Slice& slice, Position& position, const LogBounds& bounds) {
  position.bounds = bounds;
  const bool is_first = !std::exchange(position.has_range, true);
  if (is_first) position.next = position.end = bounds.log_start;
  if (kind_ == Kind::follow) {
    extend(position, bounds.last_stable);
    slice.page.waiting_offsets += (bounds.high_watermark - bounds.last_stable).value;
  } else if (is_first) {
    extend(position, bounds.high_watermark);
  }
}

void TopicScan::extend(Position& position, Offset end) {
  if (end <= position.end) return;
  coverage_.add_to_total(end - position.end);
  position.end = end;
}

bool TopicScan::should_retry(const Slice& slice, Position& position, const Error& error) {
  const MonotonicNs now = slice.clock.monotonic();
  const MonotonicNs since = position.trouble ? position.trouble->since : now;
  position.trouble = Trouble{error.message(), since};
  position.bounds.reset();
  return is_transient(error) && now - since < to_ns(kRetryTime);
}

void TopicScan::give_up(Position& position, const Error& error) {
  coverage_.add_unread(position.partition, "skipped: " + error.message(), position.end - position.next);
  position.next = position.end;
  position.is_visited = true;
  position.trouble.reset();
}

bool TopicScan::give_up_tier(Position& position, const Error& error) {
  if (position.local_start <= position.next || position.local_start >= position.end) return false;
  coverage_.add_unread(
      position.partition,
      fmt::format("skipped offsets {} to {}: {}", position.next, position.local_start.value - 1, error.message()),
      position.local_start - position.next);
  position.next = position.local_start;
  position.seek_time.reset();
  position.trouble.reset();
  return true;
}

Result<Stretch> TopicScan::try_read_stretch(Slice& slice, Position& position, ScanOrder order,
                                            std::size_t max_matches) {
  const TopicPartition name{topic_, position.partition};
  const auto reader = TRY(position.uses_replica ? open_replica_reader(slice.source, name)
                                                : open_reader(slice.source, name, *position.bounds));
  // Source::bounds() may underestimate the end of a log in a directory.
  if (!position.is_visited && !reader->partition().is_live) extend(position, reader->bounds().high_watermark);
  const Offset first_left = std::clamp(reader->bounds().log_start, position.next, position.end);
  slice.page.deleted_offsets += (first_left - position.next).value;
  position.next = first_left;
  position.local_start = reader->bounds().local_start;
  if (position.seek_time) {
    const Offset found = TRY(reader->first_offset_since(*position.seek_time));
    position.next = std::clamp(found, position.next, position.end);
    position.seek_time.reset();
  }
  StretchLimits limits{position.next, position.end, max_matches, kStretchBytes};
  if (order == ScanOrder::newest) limits.tallied_from = position.tallied_from;
  return order == ScanOrder::oldest ? scan_stretch(*reader, query_, limits)
                                    : scan_stretch_backward(*reader, query_, limits, position.backward);
}

Stretch TopicScan::read_stretch(Slice& slice, Position& position, ScanOrder order, std::size_t max_matches) {
  Result<Stretch> stretch = try_read_stretch(slice, position, order, max_matches);
  if (!stretch) {
    const Error& error = stretch.error();
    const bool is_retried = should_retry(slice, position, error) || (kind_ == Kind::follow && is_transient(error));
    if (!is_retried && !give_up_tier(position, error)) give_up(position, error);
    return {};
  }
  slice.has_read = true;
  slice.page.scanned_bytes += stretch->scanned_bytes.value;
  undecoded_.add(stretch->undecoded);
  position.tallied_from = std::min(position.tallied_from, stretch->lowest_undecoded);
  position.is_visited = true;
  (order == ScanOrder::oldest ? position.next : position.end) = stretch->next;
  if (!position.uses_replica) position.trouble.reset();
  if (!stretch->warning.empty()) coverage_.add_unread(position.partition, stretch->warning);
  return *std::move(stretch);
}

void TopicScan::read_oldest_first(Slice& slice) {
  const auto is_later = [](const Position* a, const Position* b) {
    return std::pair(a->reached, a->partition) > std::pair(b->reached, b->partition);
  };
  std::priority_queue<Position*, std::vector<Position*>, decltype(is_later)> queue(is_later);
  for (Position& position : positions_) {
    if (position.is_readable()) queue.push(&position);
  }
  std::vector<api::Match>& rows = slice.page.rows;
  ByteCount response_bytes{0};
  while (!queue.empty()) {
    const std::size_t share = std::min(slice.share(queue.size()), slice.limit - rows.size());
    Position& position = *queue.top();
    queue.pop();
    Stretch stretch = read_stretch(slice, position, ScanOrder::oldest, share);
    position.reached = stretch.last_timestamp.value_or(position.reached);
    response_bytes += stretch.match_bytes;
    std::ranges::move(stretch.matches, std::back_inserter(rows));
    if (position.is_readable()) queue.push(&position);
    if (rows.size() >= slice.limit || response_bytes >= kSliceResponseBytes || slice.is_over()) break;
  }
}

// Merges the partitions by time. A match is returned only once no partition can have a newer one. The others are put
// back into their partition's range, so that a scan stores no records between slices.
void TopicScan::read_newest_first(Slice& slice) {
  struct Candidate {
    TimestampMs time;  // never above that of an earlier candidate from its partition, which keeps their offset order
    Position* position;
    api::Match match;
  };
  std::vector<Candidate> candidates;  // the newest first
  ByteCount candidate_bytes{0};
  const auto is_full = [&] { return candidates.size() >= slice.limit || candidate_bytes >= kMaxCandidateBytes; };
  const auto is_overfull = [&] {
    return candidates.size() > slice.limit ||
           (is_full() && candidate_bytes - response_bytes_of(candidates.back().match.record) >= kMaxCandidateBytes);
  };
  const auto put_back_last = [&] {
    const Candidate& last = candidates.back();
    candidate_bytes -= response_bytes_of(last.match.record);
    last.position->end = std::max(last.position->end, Offset{last.match.record.offset + 1});
    last.position->reached = last.time;
    candidates.pop_back();
  };
  std::priority_queue<std::pair<TimestampMs, Position*>> queue;
  for (Position& position : positions_) {
    if (position.is_readable()) queue.emplace(position.reached, &position);
  }
  while (!queue.empty()) {
    if (is_full() && queue.top().first <= candidates.back().time) break;
    const std::size_t share = slice.share(queue.size());
    Position& position = *queue.top().second;
    queue.pop();
    Stretch stretch = read_stretch(slice, position, ScanOrder::newest, share);
    candidate_bytes += stretch.match_bytes;
    for (api::Match& match : stretch.matches) {
      position.reached = std::min(position.reached, TimestampMs{match.record.timestamp_ms});
      candidates.push_back({position.reached, &position, std::move(match)});
    }
    position.reached = std::min(position.reached, stretch.last_timestamp.value_or(position.reached));
    if (position.is_readable()) queue.emplace(position.reached, &position);
    std::ranges::stable_sort(candidates, std::greater(), &Candidate::time);
    while (is_overfull()) put_back_last();
    if (slice.is_over()) break;
  }
  // A follower gets only this one slice for its first records.
  if (kind_ == Kind::search && !queue.empty()) {
    while (!candidates.empty() && candidates.back().time < queue.top().first) put_back_last();
  }
  for (Candidate& candidate : candidates) slice.page.rows.push_back(std::move(candidate.match));
}

void TopicScan::start_following(Slice& slice) {
  std::vector<Offset> ends;
  for (const Position& position : positions_) ends.push_back(position.end);
  slice.limit = std::min(slice.limit, kFollowBacklog);
  slice.deadline = slice.clock.monotonic() + to_ns(kFollowStartTime);
  read_newest_first(slice);
  std::ranges::reverse(slice.page.rows);
  for (std::size_t i = 0; i < positions_.size(); ++i) {
    Position& position = positions_[i];
    coverage_.add_to_total(position.next - position.end);
    position.next = position.end = ends[i];
    position.reached = TimestampMs{0};
    // The partition's end is not known, so time must tell the new records from the old ones once it is back.
    if (!position.has_range) position.seek_time = slice.clock.now();
  }
  is_following_ = true;
}

std::int64_t TopicScan::skip_backlog(std::int64_t limit) {
  const auto backlog_of = [](const Position* position) { return (position->end - position->next).value; };
  std::vector<Position*> behind;
  for (Position& position : positions_) {
    if (position.is_readable() && !position.seek_time) behind.push_back(&position);
  }
  // Each partition gets an equal share of what is left. Quiet partitions go first and leave the rest to busy ones.
  std::ranges::stable_sort(behind, {}, backlog_of);
  std::int64_t skipped = 0;
  auto sharing = static_cast<std::int64_t>(behind.size());
  for (Position* position : behind) {
    const std::int64_t kept = std::min(backlog_of(position), limit / sharing--);
    limit -= kept;
    skipped += backlog_of(position) - kept;
    position->next = Offset{position->end.value - kept};
  }
  return skipped;
}

void TopicScan::describe_progress(api::MatchPage& page) const {
  OffsetDelta remaining{0};
  std::vector<api::UnreadPart> retrying;
  for (const Position& position : positions_) {
    remaining += position.end - position.next;
    if (position.trouble) retrying.push_back({position.partition.value, position.trouble->reason});
  }
  coverage_.describe(topic_, remaining, std::move(retrying), page);
  undecoded_.describe(page);
  page.caught_up = kind_ == Kind::search ? is_finished() && !page.incomplete
                                         : std::ranges::none_of(positions_, &Position::is_readable);
}

Result<api::MatchPage> TopicScan::advance(Source& source, const Clock& clock, std::size_t limit) {
  const Result<TopicShape> shape = source.shape(topic_);
  if (!shape || shape->topic_id != topic_id_) {
    return Error{Errc::not_found, fmt::format("topic '{}' has been deleted", topic_)};
  }
  if (kind_ == Kind::follow) add_new_partitions(*shape);
  Slice slice{.source = source, .clock = clock, .limit = limit};
  update_bounds(slice);
  slice.deadline = clock.monotonic() + to_ns(source.placement().in_cluster ? kClusterSliceTime : kSliceTime);

  if (order_ == ScanOrder::newest) {
    read_newest_first(slice);
  } else {
    if (kind_ == Kind::follow && !is_following_) start_following(slice);
    if (kind_ == Kind::follow && query_.matches_everything()) {
      slice.page.skipped_offsets = skip_backlog(static_cast<std::int64_t>(limit));
    }
    read_oldest_first(slice);
    std::ranges::stable_sort(slice.page.rows, {}, [](const api::Match& match) { return match.record.timestamp_ms; });
  }
  // A client asks for the next slice of a search at once, so the pause between retries must be here.
  const bool is_waiting = kind_ == Kind::search && !slice.has_read && !is_finished();
  if (BrokerRequests* requests = is_waiting ? source.broker_requests() : nullptr) requests->back_off();
  describe_progress(slice.page);
  return std::move(slice.page);
}

}  // namespace cordwood::inspector
