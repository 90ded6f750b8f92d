#include "inspector/actions/empty_topic.h"

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "client/admin/partition_leaders.h"
#include "protocol/messages/delete_records.h"

namespace cordwood::inspector {
namespace {

// The new log start offset of each partition, or its error.
using DeletionOutcomes = std::map<PartitionId, Result<Offset>>;

Error deletion_error(const client::Failure& failure) {
  if (failure.code != protocol::ErrorCode::REQUEST_TIMED_OUT) return error_of(failure);
  return {Errc::closed, "its leader or a follower did not respond in time, so its records may or may not be deleted"};
}

// `partitions` belong to one topic.
DeletionOutcomes delete_at_leaders(client::Cluster& cluster, const std::vector<client::PartitionKey>& partitions) {
  constexpr std::int64_t kHighWatermark = -1;
  using Codes = std::map<client::PartitionKey, protocol::ErrorCode>;
  std::map<client::PartitionKey, Offset> log_starts;
  const auto ask = [&](client::Link& link, const std::vector<client::PartitionKey>& led) -> client::Outcome<Codes> {
    protocol::DeleteRecordsRequest request;
    // The leader must stop waiting for its followers before the client stops waiting for the leader.
    request.timeout_ms = static_cast<std::int32_t>(cluster.options().request_timeout.value / 2);
    request.topics.push_back({led.front().first, {}});
    Codes codes;
    for (const client::PartitionKey& key : led) {
      request.topics.back().partitions.push_back({key.second, kHighWatermark});
      codes[key] = protocol::ErrorCode::UNKNOWN_SERVER_ERROR;  // if the response leaves it out
    }
    const auto response = TRY(link.ask<protocol::DeleteRecordsResponse>(request));
    for (const auto& topic : response->topics) {
      for (const auto& partition : topic.partitions) {
        const client::PartitionKey key{topic.name, partition.partition_index};
        codes[key] = partition.error_code;
        log_starts[key] = Offset{partition.low_watermark};
      }
    }
    return codes;
  };
  DeletionOutcomes outcomes;
  for (const auto& [key, failure] : client::ask_leaders(cluster, "deleteRecords", partitions, ask)) {
    if (failure.code == protocol::ErrorCode::NONE) {
      outcomes.emplace(PartitionId{key.second}, log_starts[key]);
    } else {
      outcomes.emplace(PartitionId{key.second}, deletion_error(failure));
    }
  }
  return outcomes;
}

Result<api::EmptiedTopic> summarize_deletion(const std::string& topic, const DeletionOutcomes& outcomes) {
  api::EmptiedTopic emptied;
  for (const auto& [id, outcome] : outcomes) {
    api::EmptiedPartition& row = emptied.partitions.emplace_back();
    row.partition = id.value;
    if (outcome) {
      row.log_start = outcome->value;
    } else {
      row.error = outcome.error().message();
      ++emptied.failed;
    }
  }
  const auto total = static_cast<std::int64_t>(outcomes.size());
  const auto& [first_id, first] = *outcomes.begin();
  if (emptied.failed == total) {
    return Error{first.error().code, fmt::format("cannot empty {}-{}{}: {}", topic, first_id,
                                                 total > 1 ? " or any other partition" : "", first.error().message())};
  }
  if (total == 1) {
    emptied.says = fmt::format("Emptied {}-{}. Its log starts at offset {}.", topic, first_id, *first);
  } else if (emptied.failed == 0) {
    emptied.says = fmt::format("Emptied all {} partitions of '{}'.", total, topic);
  } else {
    emptied.says = fmt::format("Emptied only {} of the {} partitions of '{}'.", total - emptied.failed, total, topic);
  }
  return emptied;
}

}  // namespace

Result<api::EmptiedTopic> delete_all_records(const ActionContext& context, const std::string& topic,
                                             const api::RecordDeletion& deletion) {
  TRY(check_not_internal(topic));
  if (deletion.confirm != topic) return Error{Errc::invalid, "confirm: must repeat the name of the topic"};
  const auto partitions = TRY(chosen_partitions(context.source.placement(), topic, deletion.partition));
  if (context.source.cleanup_policy(topic) == "compact") {
    return Error{Errc::unsupported, fmt::format("'{}' has cleanup.policy=compact, which does not allow deleting "
                                                "records; set cleanup.policy=compact,delete first",
                                                topic)};
  }
  DeletionOutcomes outcomes;
  std::vector<client::PartitionKey> available;
  for (const PartitionId id : partitions) {
    if (const auto why = why_unavailable(context.source, {topic, id})) {
      outcomes.emplace(id, Error{Errc::closed, "it " + *why});
    } else {
      available.emplace_back(topic, id.value);
    }
  }
  QuietListener listener;
  client::Cluster cluster(TRY(context.cluster_options()), context.clock, listener);
  outcomes.merge(delete_at_leaders(cluster, available));
  return summarize_deletion(topic, outcomes);
}

}  // namespace cordwood::inspector
