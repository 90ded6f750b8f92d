#include "inspector/reading/readers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "inspector/reading/broker_requests.h"
#include "inspector/reading/leader_offsets.h"
#include "inspector/reading/leader_reader.h"
#include "inspector/reading/local_reader.h"

namespace cordwood::inspector {
namespace {

constexpr int kMaxReadAttempts = 5;
constexpr DurationMs kReadRetryTime{1'000};

// Adds why the local replica is no help either, if its log is closed.
Error with_replica_problem(Source& source, const TopicPartition& partition, Error error) {
  const Result<PartitionAt> at = source.partition_files(partition);
  if (!at && at.error().code == Errc::closed) error.what += ". On this broker: " + at.error().message();
  return error;
}

Result<void> read_at_leader(Source& source, const TopicPartition& partition, const Clock& clock,
                            const std::function<Result<void>(PartitionReader&)>& use) {
  const Placement placement = source.placement();
  BrokerRequests& requests = *source.broker_requests();
  const Result<LogBounds> bounds = bounds_at_leaders(requests, placement, {&partition, 1}, clock).front();
  if (!bounds) return bounds.error();
  const auto reader = TRY(open_leader_reader(requests, placement, partition, *bounds));
  return use(*reader);
}

Result<void> read_local_files(Source& source, const TopicPartition& partition, std::string doubt,
                              const std::function<Result<void>(PartitionReader&)>& use) {
  const PartitionAt at = TRY(source.partition(partition));
  const auto reader = TRY(open_local_reader(at, &source));
  reader->set_doubt(std::move(doubt));
  return use(*reader);
}

}  // namespace

Result<void> read_partition(Source& source, const TopicPartition& partition, const Clock& clock,
                            const std::function<Result<void>(PartitionReader&)>& use) {
  const MonotonicNs deadline = clock.monotonic() + to_ns(kReadRetryTime);
  for (int attempt = 1; source.standing(partition) == ReplicaStanding::behind; ++attempt) {
    Result<void> read = read_at_leader(source, partition, clock, use);
    if (read) return read;
    const Error& error = read.error();
    const bool is_about_request =
        error.code == Errc::invalid || error.code == Errc::out_of_range || error.code == Errc::not_found;
    if (is_about_request) return read;
    const bool may_retry = is_transient(error) && attempt < kMaxReadAttempts && clock.monotonic() < deadline;
    if (may_retry && source.broker_requests()->back_off()) continue;
    if (source.log(partition) == nullptr) {
      const Error explained = with_replica_problem(source, partition, error);
      return Error{error.code, fmt::format("{}: {}", partition.to_string(), explained.message())};
    }
    return read_local_files(source, partition, error.message(), use);
  }
  return read_local_files(source, partition, source.doubt_about(partition), use);
}

Result<LogBounds> replica_bounds(Source& source, const TopicPartition& partition) {
  const PartitionBounds known = source.bounds(partition);
  if (!known.log_end) {
    TRY(source.partition_files(partition));
    return Error{Errc::closed, "its log has only just been opened"};
  }
  const Offset start = known.log_start.value_or(Offset{0});
  const Offset end = std::max(start, *known.log_end);
  return LogBounds{start, std::clamp(known.last_stable.value_or(end), start, end), end, end};
}

std::vector<Result<LogBounds>> committed_bounds(Source& source, std::span<const TopicPartition> partitions,
                                                const Clock& clock) {
  std::vector<Result<LogBounds>> bounds;
  std::vector<TopicPartition> asked;
  std::vector<std::size_t> places;  // of `asked` in `bounds`
  for (const TopicPartition& partition : partitions) {
    if (source.standing(partition) == ReplicaStanding::authoritative) {
      bounds.push_back(replica_bounds(source, partition));
      continue;
    }
    asked.push_back(partition);
    places.push_back(bounds.size());
    bounds.emplace_back(LogBounds{});
  }
  if (asked.empty()) return bounds;
  const auto found = bounds_at_leaders(*source.broker_requests(), source.placement(), asked, clock);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    bounds[places[i]] = found[i] ? found[i] : with_replica_problem(source, asked[i], found[i].error());
  }
  return bounds;
}

Result<std::unique_ptr<PartitionReader>> open_replica_reader(Source& source, const TopicPartition& partition) {
  const PartitionAt at = TRY(source.partition_files(partition));
  return open_local_reader(at, &source);
}

Result<std::unique_ptr<PartitionReader>> open_reader(Source& source, const TopicPartition& partition,
                                                     const LogBounds& bounds) {
  const ReplicaStanding standing = source.standing(partition);
  if (standing == ReplicaStanding::authoritative) return open_replica_reader(source, partition);
  if (standing == ReplicaStanding::in_sync) {
    // Each replica applies retention by itself, so a follower's log may also start later than its leader's.
    const Result<LogBounds> own = replica_bounds(source, partition);
    if (own && own->log_start <= bounds.log_start && own->high_watermark >= bounds.high_watermark) {
      return open_replica_reader(source, partition);
    }
  }
  return open_leader_reader(*source.broker_requests(), source.placement(), partition, bounds);
}

}  // namespace cordwood::inspector
