#include "broker/controller_node/log_service.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "broker/metadata/controller/node_descriptions.h"

namespace cordwood::broker::controller_node {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using protocol::FetchSnapshotRequest;
using protocol::FetchSnapshotResponse;

constexpr std::int64_t kMaxMetadataFetchBytes = 8 * MiB;
// As in Kafka, DescribeQuorum lists an observer for this long after its last fetch.
constexpr DurationMs kObserverTimeout{300'000};
constexpr std::size_t kMaxObservers = 1'000;

template <class Request>
bool names_one_partition(const Request& request) {
  return request.topics.size() == 1 && request.topics.front().partitions.size() == 1;
}

const FetchRequest::Partition& fetched_partition(const FetchRequest& request) {
  return request.topics.front().partitions.front();
}

// Whether the observer may append to its log as it is.
bool continues_log(const FetchResponse::Partition& result) {
  return result.error_code == ErrorCode::NONE && result.diverging_epoch.end_offset < 0 &&
         result.snapshot_id.end_offset < 0;
}

}  // namespace

void LogService::fetch(Exchange exchange, FetchRequest request) {
  if (request.cluster_id && *request.cluster_id != log_.cluster_id()) {
    return exchange.answer(FetchResponse{.error_code = ErrorCode::INCONSISTENT_CLUSTER_ID});
  }
  if (!names_one_partition(request) || request.topics.front().topic_id != kMetadataTopicId ||
      fetched_partition(request).partition != 0) {
    return exchange.answer(FetchResponse{.error_code = ErrorCode::INVALID_REQUEST});
  }
  const FetchResponse response = read(request);
  const FetchResponse::Partition& result = response.responses.front().partitions.front();
  if (!continues_log(result)) return exchange.answer(response);
  note_observer(request);
  // KIP-1166: a newer high watermark is news too.
  const bool has_news = result.records->size() > 0 || result.high_watermark > fetched_partition(request).high_watermark;
  if (has_news || request.max_wait_ms == 0) return exchange.answer(response);

  const std::uint64_t id = ++last_fetch_id_;
  const TimerId timeout = executor_.schedule(clock_.monotonic() + to_ns(DurationMs{request.max_wait_ms}),
                                             [this, id] { complete_fetch(id); });
  waiting_.emplace(id, WaitingFetch{std::move(exchange), std::move(request), timeout});
}

void LogService::complete_fetch(std::uint64_t id) {
  auto entry = waiting_.extract(id);
  if (entry.empty()) return;
  WaitingFetch& fetch = entry.mapped();
  executor_.cancel(fetch.timeout);
  if (!log_.is_open()) return fetch.exchange.close("the controller has stopped");
  fetch.exchange.answer(read(fetch.request));
}

void LogService::complete_fetches() {
  while (!waiting_.empty()) complete_fetch(waiting_.begin()->first);
}

void LogService::drop_fetches(std::uint64_t connection_id) {
  std::erase_if(waiting_, [&](const auto& entry) {
    if (entry.second.exchange.peer().connection_id != connection_id) return false;
    executor_.cancel(entry.second.timeout);
    return true;
  });
}

ErrorCode LogService::check_leader_epoch(std::int32_t epoch) const {
  if (epoch < log_.epoch()) return ErrorCode::FENCED_LEADER_EPOCH;
  return epoch > log_.epoch() ? ErrorCode::UNKNOWN_LEADER_EPOCH : ErrorCode::NONE;
}

FetchResponse LogService::read(const FetchRequest& request) const {
  FetchResponse response;
  auto& topic = response.responses.emplace_back();
  topic.topic_id = kMetadataTopicId;
  auto& result = topic.partitions.emplace_back();
  result.high_watermark = -1;
  result.log_start_offset = log_.partition().log_start_offset().value;
  result.current_leader = {config_.node_id.value, log_.epoch()};
  result.aborted_transactions.emplace();
  result.records.emplace();
  read_partition(request, result);
  response.node_endpoints.push_back(
      {config_.node_id.value, config_.controller_listener.host, config_.controller_listener.port, std::nullopt});
  return response;
}

void LogService::read_partition(const FetchRequest& request, FetchResponse::Partition& result) const {
  const FetchRequest::Partition& wanted = fetched_partition(request);
  const bool is_valid = request.max_wait_ms >= 0 && wanted.fetch_offset >= 0 && wanted.last_fetched_epoch >= 0 &&
                        wanted.last_fetched_epoch <= wanted.current_leader_epoch;
  result.error_code = is_valid ? check_leader_epoch(wanted.current_leader_epoch) : ErrorCode::INVALID_REQUEST;
  if (result.error_code != ErrorCode::NONE) return;

  const storage::PartitionLog& log = log_.partition();
  const Offset offset{wanted.fetch_offset};
  const Offset committed = log.high_watermark();
  result.high_watermark = committed.value;
  const std::optional<metadata::SnapshotId> snapshot = log_.latest_snapshot();
  const bool follows_snapshot = snapshot == metadata::SnapshotId{offset, wanted.last_fetched_epoch};
  if (!follows_snapshot && needs_snapshot(offset, wanted.last_fetched_epoch)) {
    result.snapshot_id = {snapshot->end_offset.value, snapshot->epoch};
    return;
  }
  if (!follows_snapshot && offset > Offset{0}) {
    const storage::EpochEndOffset end = log.end_offset_for_epoch(wanted.last_fetched_epoch);
    const Offset end_offset = std::min(end.end_offset, committed);
    if (end.epoch != wanted.last_fetched_epoch || end_offset < offset) {
      result.diverging_epoch = {end.epoch, end_offset.value};
      return;
    }
  }
  const ByteCount max_bytes{std::clamp<std::int64_t>(request.max_bytes, 1, kMaxMetadataFetchBytes)};
  const auto found = log.read({.from = offset, .max_bytes = max_bytes, .at_least_one_batch = true});
  if (found) {
    result.records->range = found->range;
  } else {
    logger_.error("Cannot read the metadata log at offset {}: {}", offset, found.error().message());
    result.error_code = ErrorCode::UNKNOWN_SERVER_ERROR;
  }
}

// True if the log cannot tell whether the observer's records match its own. As in Kafka, an empty observer gets a
// snapshot even if the log still starts at offset 0.
bool LogService::needs_snapshot(Offset fetch_offset, std::int32_t last_fetched_epoch) const {
  if (!log_.latest_snapshot()) return false;
  const storage::PartitionLog& log = log_.partition();
  if (fetch_offset <= log.log_start_offset()) return true;
  const std::optional<storage::EpochEntry> earliest = log.earliest_epoch();
  return log.log_start_offset() > Offset{0} && (!earliest || last_fetched_epoch < earliest->epoch.value);
}

FetchSnapshotResponse LogService::fetch_snapshot(const FetchSnapshotRequest& request) const {
  if (request.cluster_id && *request.cluster_id != log_.cluster_id()) {
    return {.error_code = ErrorCode::INCONSISTENT_CLUSTER_ID};
  }
  if (!names_one_partition(request)) return {.error_code = ErrorCode::INVALID_REQUEST};
  FetchSnapshotResponse response;
  auto& topic = response.topics.emplace_back();
  topic.name = request.topics.front().name;
  auto& result = topic.partitions.emplace_back();
  result.index = request.topics.front().partitions.front().partition;
  if (topic.name != kClusterMetadata || result.index != 0) {
    result.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    return response;
  }
  result.current_leader = {config_.node_id.value, log_.epoch()};
  result.error_code = read_snapshot(request, result);
  response.node_endpoints.push_back(
      {config_.node_id.value, config_.controller_listener.host, config_.controller_listener.port});
  return response;
}

ErrorCode LogService::read_snapshot(const FetchSnapshotRequest& request,
                                    FetchSnapshotResponse::Partition& result) const {
  const FetchSnapshotRequest::Partition& wanted = request.topics.front().partitions.front();
  if (const ErrorCode code = check_leader_epoch(wanted.current_leader_epoch); code != ErrorCode::NONE) return code;
  const auto file = log_.open_snapshot({Offset{wanted.snapshot_id.end_offset}, wanted.snapshot_id.epoch});
  const Result<ByteCount> size = file ? (*file)->size() : file.error();
  if (!size && size.error().code == Errc::not_found) return ErrorCode::SNAPSHOT_NOT_FOUND;
  if (!size) {
    logger_.error("Cannot read a metadata snapshot: {}", size.error().message());
    return ErrorCode::UNKNOWN_SERVER_ERROR;
  }
  if (wanted.position < 0 || wanted.position >= size->value) return ErrorCode::POSITION_OUT_OF_RANGE;
  const std::int64_t max_bytes = std::clamp<std::int64_t>(request.max_bytes, 1, kMaxMetadataFetchBytes);
  result.snapshot_id = {wanted.snapshot_id.end_offset, wanted.snapshot_id.epoch};
  result.size = size->value;
  result.position = wanted.position;
  result.unaligned_records.range = {*file, FilePosition{wanted.position},
                                    ByteCount{std::min(max_bytes, size->value - wanted.position)}};
  return ErrorCode::NONE;
}

void LogService::note_observer(const FetchRequest& request) {
  // A request has only one of the two fields, depending on its version.
  const NodeId id{std::max(request.replica_id, request.replica_state.replica_id)};
  if (observers_.size() >= kMaxObservers) forget_silent_observers();
  if (id.value < 0 || (observers_.size() >= kMaxObservers && !observers_.contains(id))) return;
  const FetchRequest::Partition& position = fetched_partition(request);
  auto& observer = observers_[id];
  observer.replica_id = id.value;
  observer.replica_directory_id = position.replica_directory_id;
  observer.log_end_offset = position.fetch_offset;
  observer.last_fetch_timestamp = clock_.now().value;
  if (Offset{position.fetch_offset} >= log_.partition().high_watermark()) {
    observer.last_caught_up_timestamp = observer.last_fetch_timestamp;
  }
}

void LogService::forget_silent_observers() {
  const TimestampMs oldest = clock_.now() - kObserverTimeout;
  std::erase_if(observers_, [&](const auto& entry) { return entry.second.last_fetch_timestamp < oldest.value; });
}

protocol::DescribeQuorumResponse LogService::describe_quorum(const protocol::DescribeQuorumRequest& request) {
  forget_silent_observers();
  metadata::SoleVoterQuorum quorum{log_.epoch(), log_.partition().high_watermark(), log_.directory_id()};
  for (const auto& [id, observer] : observers_) quorum.observers.push_back(observer);
  return metadata::describe_quorum(request, config_, quorum, clock_.now());
}

}  // namespace cordwood::broker::controller_node
