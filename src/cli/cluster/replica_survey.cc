#include "cli/cluster/replica_survey.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "protocol/messages/alter_replica_log_dirs.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "record/batch.h"

namespace cordwood::cli {
namespace {

using client::Outcome;
using client::PartitionKey;
using protocol::ErrorCode;

// Apache Kafka 4.4.0 serves both from any replica, up to its log end.
constexpr std::int32_t kSurveyListOffsetsReplicaId = -2;
constexpr std::int32_t kSurveyFetchReplicaId = -3;
constexpr std::int16_t kSurveyListOffsetsVersion = 7;
constexpr std::int16_t kSurveyFetchVersion = 12;
constexpr std::int64_t kSurveyLatest = -1;
constexpr std::int64_t kSurveyEarliest = -2;
constexpr std::int32_t kSurveyFetchBytes = 1 << 20;
constexpr DurationMs kSurveyConnectTimeout{10'000};
// In place of a log directory in AlterReplicaLogDirs.
constexpr const char* kAcceptLossDirectory = "cordwood:accept-loss";

// Returns the only partition of a response.
template <class Partition, class Topics>
Outcome<const Partition*> sole_partition(const Topics& topics) {
  if (topics.size() != 1 || topics.front().partitions.size() != 1) {
    return client::failure_of(ErrorCode::UNKNOWN_SERVER_ERROR);
  }
  const Partition& partition = topics.front().partitions.front();
  if (partition.error_code != ErrorCode::NONE) return client::failure_of(partition.error_code);
  return &partition;
}

Outcome<protocol::ListOffsetsResponse::Partition> list_replica_offset(client::Link& link, const PartitionKey& partition,
                                                                      std::int64_t timestamp) {
  protocol::ListOffsetsRequest request;
  request.replica_id = kSurveyListOffsetsReplicaId;
  auto& topic = request.topics.emplace_back();
  topic.name = partition.first;
  topic.partitions.push_back({.partition_index = partition.second, .timestamp = timestamp});
  const auto response = TRY(link.ask<protocol::ListOffsetsResponse>(request, kSurveyListOffsetsVersion));
  const auto* listed = TRY(sole_partition<protocol::ListOffsetsResponse::Partition>(response->topics));
  return *listed;
}

// Returns the last whole batch of one fetch.
Outcome<std::optional<record::BatchHeader>> fetch_last_header(client::Link& link, const PartitionKey& partition,
                                                              std::int64_t offset) {
  protocol::FetchRequest request;
  request.replica_id = kSurveyFetchReplicaId;
  auto& topic = request.topics.emplace_back();
  topic.topic = partition.first;
  topic.partitions.push_back(
      {.partition = partition.second, .fetch_offset = offset, .partition_max_bytes = kSurveyFetchBytes});
  const auto response = TRY(link.ask<protocol::FetchResponse>(request, kSurveyFetchVersion));
  if (response->error_code != ErrorCode::NONE) return client::failure_of(response->error_code);
  const auto* fetched = TRY(sole_partition<protocol::FetchResponse::Partition>(response->responses));

  std::optional<record::BatchHeader> last;
  for (BytesView rest = fetched->records ? fetched->records->bytes : BytesView(); rest.size() >= record::kHeaderSize;) {
    const record::BatchHeader header = record::BatchView(rest).header();
    const std::int64_t size = header.total_size().value;
    if (header.magic != 2 || std::cmp_less(size, record::kHeaderSize) || std::cmp_greater(size, rest.size())) break;
    if (header.last_offset().value >= offset) last = header;
    rest = rest.subspan(static_cast<std::size_t>(size));
  }
  return last;
}

Outcome<LogReach> read_log_reach(client::Link& link, const PartitionKey& partition) {
  const auto start = TRY(list_replica_offset(link, partition, kSurveyEarliest));
  // The epoch in this response is that of the present leader, not that of the last batch.
  const std::int64_t end = TRY(list_replica_offset(link, partition, kSurveyLatest)).offset;
  if (start.offset < 0 || end < start.offset) return client::failure_of(ErrorCode::OFFSET_NOT_AVAILABLE);

  // Compaction and truncation can leave a gap before the log end.
  std::optional<record::BatchHeader> last;
  for (std::int64_t from = end; !last && from > start.offset;) {
    from -= std::min(from - start.offset, std::max<std::int64_t>(end - from, 1));
    last = TRY(fetch_last_header(link, partition, from));
  }
  if (!last) return LogReach{.last_epoch = end > 0 ? start.leader_epoch : -1, .end_offset = end};
  while (last->next_offset().value < end) {
    const std::optional<record::BatchHeader> later = TRY(fetch_last_header(link, partition, last->next_offset().value));
    if (!later) break;
    last = later;
  }
  return LogReach{.last_epoch = last->partition_leader_epoch, .end_offset = end};
}

}  // namespace

ReplicaChoice choose_replica(const std::vector<SurveyedReplica>& replicas) {
  const SurveyedReplica* best = nullptr;
  for (const SurveyedReplica& replica : replicas) {
    if (replica.log && !replica.is_offline && (best == nullptr || *replica.log > *best->log)) best = &replica;
  }
  for (const SurveyedReplica& replica : replicas) {
    const bool is_better = replica.log && (best == nullptr || *replica.log > *best->log);
    // Other replicas without a log are on a stopped broker or a failed disk. Those are the ones to give up.
    const bool is_unknown = !replica.log && (replica.accepts_loss || !replica.is_offline);
    if (is_better || is_unknown) return {.awaited = &replica};
  }
  return {.best = best};
}

Outcome<client::Link*> ReplicaSurvey::link_to(std::int32_t broker) {
  if (const auto failed = unreachable_.find(broker); failed != unreachable_.end()) return failed->second;
  if (!cluster_.nodes().contains(broker)) {
    return client::Failure{ErrorCode::BROKER_NOT_AVAILABLE, "the broker is stopped or fenced"};
  }
  const DurationMs timeout = cluster_.options().api_timeout;
  const MonotonicNs deadline = cluster_.deadline() - to_ns(timeout - std::min(timeout, kSurveyConnectTimeout));
  Outcome<client::Link*> link = cluster_.broker(broker, "recoverPartition", deadline);
  if (!link) unreachable_.emplace(broker, link.error());
  return link;
}

Outcome<client::Nothing> ReplicaSurvey::read(const PartitionKey& partition, SurveyedReplica& replica) {
  const Outcome<client::Link*> link = link_to(replica.broker);
  const Outcome<LogReach> log = link ? read_log_reach(**link, partition) : Outcome<LogReach>(link.error());
  replica.is_reachable = link && !(*link)->broken();
  replica.log = log ? std::optional(*log) : std::nullopt;
  if (log) return client::Nothing{};

  const client::Failure& failure = log.error();
  if (client::is_authentication_failure(failure.code) || failure.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED ||
      failure.code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED) {
    return failure;
  }
  if (link && !replica.is_reachable) unreachable_.emplace(replica.broker, failure);
  replica.problem = replica.is_reachable ? std::string(protocol::name_of(failure.code)) : failure.message;
  return client::Nothing{};
}

bool ReplicaSurvey::permit_loss(const PartitionKey& partition, std::int32_t broker) {
  const Outcome<client::Link*> link = link_to(broker);
  if (!link) return false;
  protocol::AlterReplicaLogDirsRequest request;
  request.dirs.push_back({kAcceptLossDirectory, {{partition.first, {partition.second}}}});
  const auto response = (*link)->ask<protocol::AlterReplicaLogDirsResponse>(request);
  if (!response) unreachable_.emplace(broker, response.error());
  return response && sole_partition<protocol::AlterReplicaLogDirsResponse::Partition>((*response)->results).has_value();
}

}  // namespace cordwood::cli
