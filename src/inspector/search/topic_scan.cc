#include "inspector/search/topic_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <queue>
#include <utility>

#include "inspector/search/partition_scan.h"

namespace cordwood::inspector {
namespace {

// A slice ends at the first of these limits.
constexpr DurationMs kSliceTime{50};
constexpr ByteCount kSliceScannedBytes{32 * MiB};
constexpr ByteCount kSliceResponseBytes{1 * MiB};

constexpr ByteCount kStretchBytes{1 * MiB};
// Each stretch decompresses its first batch again, so it should be allowed more than a match or two.
constexpr std::size_t kMinStretchMatches = 10;
constexpr std::size_t kMaxScanWarnings = 10;
// How many of the newest records a follower starts with.
constexpr std::int64_t kFollowBacklog = 20;

void add_scan_warning(api::MatchPage& page, const TopicPartition& partition, const std::string& warning) {
  if (warning.empty() || page.warnings.size() >= kMaxScanWarnings) return;
  page.warnings.push_back(fmt::format("{}: {}", partition.to_string(), warning));
}

// Returns the first offset that may have a timestamp of `time` or later. The time index does the work.
Offset first_offset_since(Source& source, const PartitionAt& at, TimestampMs time, Offset from, Offset end) {
  const auto log = at.log ? at.log : source.log(at.partition);
  if (log == nullptr) return from;
  const Offset known_end = log->log_end_offset();
  const auto found = log->find_by_timestamp_within(time, kLargestShownBatch);
  if (!found) return from;
  return std::clamp(*found ? (*found)->offset : known_end, from, end);
}

}  // namespace

TopicScan::TopicScan(Kind kind, std::string topic, RecordQuery query)
    : kind_(kind), topic_(std::move(topic)), query_(std::move(query)) {}

Result<TopicScan> TopicScan::start(Source& source, Kind kind, std::string topic, std::optional<std::int64_t> partition,
                                   RecordQuery query) {
  const TopicShape shape = TRY(source.shape(topic));
  TopicScan scan(kind, std::move(topic), std::move(query));
  scan.topic_id_ = shape.topic_id;
  if (partition) {
    const auto found = std::ranges::find(shape.partitions, *partition, &PartitionId::value);
    if (found == shape.partitions.end()) {
      return Error{Errc::not_found, fmt::format("topic '{}' has no partition {}", scan.topic_, *partition)};
    }
    scan.only_partition_ = *found;
  }
  scan.add_new_partitions(source, shape);
  if (kind == Kind::follow) {
    api::MatchPage unused;
    scan.move_ends(source, unused);
    scan.skip_backlog(kFollowBacklog);
    for (Position& position : scan.positions_) position.start = position.next;
  }
  return scan;
}

void TopicScan::add_new_partitions(Source& source, const TopicShape& shape) {
  for (const PartitionId partition : shape.partitions) {
    if (only_partition_ && partition != *only_partition_) continue;
    const auto place = std::ranges::lower_bound(positions_, partition, {}, &Position::partition);
    if (place != positions_.end() && place->partition == partition) continue;
    const PartitionBounds bounds = source.bounds({topic_, partition});
    const Offset start = bounds.log_start.value_or(Offset{0});
    const Offset end = kind_ == Kind::search ? std::max(start, bounds.log_end.value_or(start)) : start;
    positions_.insert(place, {.partition = partition, .start = start, .next = start, .end = end});
  }
}

void TopicScan::move_ends(Source& source, api::MatchPage& page) {
  for (Position& position : positions_) {
    const PartitionBounds bounds = source.bounds({topic_, position.partition});
    if (!bounds.log_end) continue;
    const Offset stable = std::min(*bounds.log_end, bounds.last_stable.value_or(*bounds.log_end));
    position.end = std::max(position.end, stable);
    page.waiting_offsets += (*bounds.log_end - stable).value;
  }
}

void TopicScan::warn_of_skipped_partitions(Source& source, api::MatchPage& page) {
  const Placement here = source.placement();
  for (Position& position : positions_) {
    if (std::exchange(position.is_visited, true)) continue;
    const TopicPartition name{topic_, position.partition};
    if (here.is_remote(name)) {
      add_scan_warning(page, name, "skipped: " + here.where_to_look(name));
    } else if (here.in_cluster && page.warnings.size() < kMaxScanWarnings && !source.bounds(name).log_end) {
      const Result<PartitionAt> at = source.partition_files(name);
      if (!at && at.error().code == Errc::closed) add_scan_warning(page, name, "skipped: " + at.error().message());
    }
  }
}

std::int64_t TopicScan::skip_backlog(std::int64_t limit) {
  const auto backlog_of = [](const Position* position) { return (position->end - position->next).value; };
  std::vector<Position*> behind;
  for (Position& position : positions_) {
    if (position.next < position.end) behind.push_back(&position);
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

Result<ByteCount> TopicScan::read_stretch(Source& source, Position& position, std::size_t max_matches,
                                          api::MatchPage& page) {
  const PartitionAt at = TRY(source.partition_files({topic_, position.partition}));
  const ExtentAt extent = TRY(extent_of(at));
  const bool is_first_search_visit = kind_ == Kind::search && !position.is_visited;
  position.is_visited = true;
  // Source::bounds() may underestimate the end of a log in a directory.
  if (is_first_search_visit && !at.is_live) position.end = std::max(position.end, extent.high_watermark);
  if (position.next < extent.log_start) {
    const Offset first_left = std::min(extent.log_start, position.end);
    page.deleted_offsets += (first_left - position.next).value;
    position.next = first_left;
  }
  if (is_first_search_visit && query_.from_time()) {
    position.next = first_offset_since(source, at, *query_.from_time(), position.next, position.end);
  }
  if (position.next >= position.end) return ByteCount{0};

  Stretch stretch =
      TRY(scan_stretch(source, at, extent, query_, {position.next, position.end, max_matches, kStretchBytes}));
  position.next = stretch.next;
  position.reached = stretch.last_timestamp;
  page.scanned_bytes += stretch.scanned_bytes.value;
  std::ranges::move(stretch.matches, std::back_inserter(page.rows));
  add_scan_warning(page, at.partition, stretch.warning);
  return stretch.match_bytes;
}

Result<api::MatchPage> TopicScan::advance(Source& source, const Clock& clock, std::size_t limit) {
  const MonotonicNs deadline = clock.monotonic() + to_ns(kSliceTime);
  const Result<TopicShape> shape = source.shape(topic_);
  if (!shape || shape->topic_id != topic_id_) {
    return Error{Errc::not_found, fmt::format("topic '{}' has been deleted", topic_)};
  }
  api::MatchPage page;
  if (kind_ == Kind::follow) {
    add_new_partitions(source, *shape);
    warn_of_skipped_partitions(source, page);
    move_ends(source, page);
    if (query_.matches_everything()) page.skipped_offsets = skip_backlog(static_cast<std::int64_t>(limit));
  }

  const auto has_work = [&](const Position& position) {
    return position.next < position.end || (kind_ == Kind::search && !position.is_visited);
  };
  const auto is_later = [](const Position* a, const Position* b) {
    return std::pair(a->reached, a->partition) > std::pair(b->reached, b->partition);
  };
  std::priority_queue<Position*, std::vector<Position*>, decltype(is_later)> queue(is_later);
  for (Position& position : positions_) {
    if (has_work(position)) queue.push(&position);
  }
  ByteCount response_bytes{0};
  while (!queue.empty()) {
    const std::size_t share = std::min(std::max(limit / queue.size(), kMinStretchMatches), limit - page.rows.size());
    Position& position = *queue.top();
    queue.pop();
    if (const Result<ByteCount> read = read_stretch(source, position, share, page)) {
      response_bytes += *read;
    } else {
      add_scan_warning(page, {topic_, position.partition}, "skipped: " + read.error().message());
      position.is_visited = true;
      position.next = position.end;
    }
    if (has_work(position)) queue.push(&position);
    const bool is_full = page.rows.size() >= limit || response_bytes >= kSliceResponseBytes;
    if (is_full || page.scanned_bytes >= kSliceScannedBytes.value || clock.monotonic() >= deadline) break;
  }

  page.caught_up = queue.empty();
  for (const Position& position : positions_) {
    page.scanned_offsets += (position.next - position.start).value;
    page.total_offsets += (position.end - position.start).value;
  }
  std::ranges::stable_sort(page.rows, {}, [](const api::Match& match) { return match.record.timestamp_ms; });
  return page;
}

}  // namespace cordwood::inspector
